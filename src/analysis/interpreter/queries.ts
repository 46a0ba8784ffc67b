import { externalOf, union, UNKNOWN, within, type ExternalValue, type Value } from '../domain/values.js';
import { instanceOf } from './instances.js';
import type { InterpreterState } from './state.js';

/** A query builder (`of`) whose write is already recorded: `knex('orders').insert(order)`. */
export type WrittenQuery = Extract<Value, { kind: 'written' }> & { readonly of: ExternalValue };

/** Whether a value is a library's query builder, according to its adapter. */
export function isQuery(state: InterpreterState, value: Value): value is ExternalValue {
  return value.kind === 'external' && state.catalog.type(`${value.module}:${value.type}`)?.isQuery === true;
}

/** Whether a value is a query builder that holds a write. */
export function isWrittenQuery(state: InterpreterState, value: Value): value is WrittenQuery {
  return value.kind === 'written' && isQuery(state, value.of);
}

/** Returns the result of awaiting a value. For a query, that is its rows. */
export function awaitedValue(state: InterpreterState, value: Value): Value {
  if (value.kind === 'array' && value.items.some((item) => isWrittenQuery(state, item) || isQuery(state, item)))
    return { kind: 'array', items: value.items.map((item) => awaitedValue(state, item)) };
  if (value.kind === 'union') return union(...value.of.map((each) => awaitedValue(state, each)));
  if (isWrittenQuery(state, value) && value.of.row !== undefined)
    return { ...value, of: within(value.of.row, value.of.transaction) };
  if (isWrittenQuery(state, value))
    return { ...value, of: value.of.entity === undefined ? UNKNOWN : instanceOf(value.of.entity) };
  if (!isQuery(state, value)) return value;
  if (value.row !== undefined) return within(value.row, value.transaction); // the query's known result, tagged with its transaction
  const row = externalOf('database:Row', { target: value.target, isUncertain: true }); // a plain row of the table `target`
  return value.entity === undefined
    ? { kind: 'array', items: [row] }
    : union(instanceOf(value.entity), { kind: 'array', items: [union(row, instanceOf(value.entity))] });
}

/** Whether a method runs a query and takes a callback: `query.exec((error, order) => …)`. */
export function runsWithCallback(state: InterpreterState, value: Value, method: string | null): boolean {
  const query = value.kind === 'written' ? value.of : value;
  return (
    method !== null &&
    isQuery(state, query) &&
    state.catalog.type(`${query.module}:${query.type}`)?.callbacks?.includes(method) === true
  );
}
