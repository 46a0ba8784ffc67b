import { alternatives, union, UNKNOWN, type Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';

/** Returns the transaction handle assigned to this field elsewhere, or else its declared value. Examples: `this.runner = runner` in a decorator, `this.manager = runner.manager` in a unit of work. Applies only if the declared value has no known transaction; outside its transaction, the handle behaves like that value. */
export function resolveTransactionField(state: InterpreterState, field: string, declared: Value): Value {
  if (declared.kind !== 'external' || (declared.transaction.kind !== 'none' && !isOnlyDeclared(declared)))
    return declared;
  const isMeant = (value: Value): boolean =>
    value.kind === 'external' &&
    !isOnlyDeclared(value) &&
    (declared.transaction.kind === 'none'
      ? value.transaction.kind === 'runner' && value.type === declared.type
      : value.transaction.kind !== 'none');
  const handles = alternatives(state.assigned.get(field) ?? UNKNOWN).filter(isMeant);
  return handles.length === 0 ? declared : union(...handles);
}

function isOnlyDeclared(value: Value): boolean {
  return (
    value.kind === 'external' &&
    value.transaction.kind === 'runner' &&
    value.transaction.transaction.site.span.end === 0
  );
}
