import type { TransactionRef } from './effects.js';
import { MODULE, transactionAt, type Machine } from '../run/machine.js';
import type { ExternalValue } from '../values/values.js';

/** The transaction of a value: its own, or where it has none and is shared by a request, whichever the request has begun. */
export function transactionOfValue(machine: Machine, value: ExternalValue): TransactionRef {
  if (value.transaction.kind !== 'none' || machine.catalog.type(`${value.module}:${value.type}`)?.isShared !== true)
    return value.transaction;
  const site = { style: 'query-runner' as const, span: { file: value.module, start: 0, end: 0 }, function: MODULE };
  return { kind: 'runner', transaction: transactionAt(machine, site, null), orAmbient: true };
}
