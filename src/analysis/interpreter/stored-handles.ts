// Notes the transactions whose handle is stored in an object, as by an interceptor: `request.context.manager = manager`.
// Code that runs meanwhile may take it from there in ways that are not followed.
import type { Transaction } from '../domain/effects.js';
import { alternatives, type Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';
import { holdsHandle } from './transaction-handles.js';

const stored = new WeakSet<Transaction>();

/** Called with a value that is put into a property or a map. */
export function noteStoredHandle(state: InterpreterState, value: Value): void {
  const parts = alternatives(value).flatMap((each) => (each.kind === 'object' ? [...each.fields.values()] : each));
  for (const each of parts)
    if (each.kind === 'external' && 'transaction' in each.transaction && holdsHandle(state, each))
      stored.add(each.transaction.transaction);
}

export function hasStoredHandle(transaction: Transaction): boolean {
  return stored.has(transaction);
}
