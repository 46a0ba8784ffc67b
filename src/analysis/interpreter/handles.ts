import { alternatives, union, UNKNOWN, type Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';

/**
 * What a field holds. Where all that is known is that it opens transactions, or that it takes part in none: the handle that code elsewhere was seen to put
 * there, a decorator that begins, `this.runner = runner`, or a unit of work, `this.manager = runner.manager`. While that is not open, it is as good as the other.
 */
export function handleOr(state: InterpreterState, field: string, declared: Value): Value {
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
