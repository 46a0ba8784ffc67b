import { alternatives, union, UNKNOWN, type Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';

/**
 * Returns the transaction handle assigned to this field elsewhere, or else its declared value: `this.runner = runner` in a decorator,
 * `this.manager = runner.manager` in a unit of work. Applies only if the declared value is a library's (`external`) and has no known
 * transaction. Outside its transaction, the handle behaves like the declared value.
 */
export function resolveTransactionField(state: InterpreterState, field: string, declared: Value): Value {
  if (declared.kind !== 'external' || (declared.transaction.kind !== 'none' && !isOnlyDeclared(declared)))
    return declared;
  const isMatchingHandle = (value: Value): boolean =>
    value.kind === 'external' &&
    !isOnlyDeclared(value) &&
    (declared.transaction.kind === 'none'
      ? value.transaction.kind === 'runner' && value.type === declared.type
      : value.transaction.kind !== 'none');
  const handles = alternatives(state.assigned.get(field) ?? UNKNOWN).filter(isMatchingHandle);
  return handles.length === 0 ? declared : union(...handles);
}

/** True for a handle known only by its type. It has a query runner's placeholder transaction, whose span is empty (`end` is 0). */
function isOnlyDeclared(value: Value): boolean {
  return (
    value.kind === 'external' &&
    value.transaction.kind === 'runner' &&
    value.transaction.transaction.site.span.end === 0
  );
}
