import type { TransactionRef } from '../../domain/effects.js';
import type { ExternalValue } from '../../domain/values.js';
import { transactionAt, type InterpreterState } from '../../interpreter/state.js';
import { MODULE } from '../../symbols/keys.js';

/** Returns a value's own transaction or, if it has none and is shared within a request, the one that the request began. */
export function transactionOfValue(state: InterpreterState, value: ExternalValue): TransactionRef {
  if (value.transaction.kind !== 'none' || state.catalog.type(`${value.module}:${value.type}`)?.isShared !== true)
    return value.transaction;
  // The empty span marks a transaction whose opening is not seen. There is one per package, so all its shared values have the same.
  const site = { style: 'query-runner' as const, span: { file: value.module, start: 0, end: 0 }, function: MODULE };
  return { kind: 'runner', transaction: transactionAt(state, site, null), orAmbient: true };
}
