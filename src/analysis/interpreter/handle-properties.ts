// Tracks properties that the project puts on a transaction handle, such as a list of callbacks: `tx.afterCommit = []`.
import type { ExternalValue, Value } from '../domain/values.js';
import type { InterpreterState } from './state.js';

const TRACKED: ReadonlySet<Value['kind']> = new Set(['array', 'function', 'object', 'map', 'instance']);

const listsOnHandles = new WeakSet<Value>();

/** Returns a property's key in `state.assigned`. Null for a row, or for a value that belongs to no known transaction. */
function keyOf({ transaction: ref, module, type, isRow }: ExternalValue, name: string): string | null {
  return 'transaction' in ref && isRow !== true ? `transaction ${ref.transaction.id} ${module}:${type}.${name}` : null;
}

/** True for a member that an adapter describes. It keeps its meaning when the project wraps it: `client.query = traced(client.query)`. */
function isDescribed({ catalog }: InterpreterState, handle: ExternalValue, name: string): boolean {
  const type = `${handle.module}:${handle.type}`;
  const members = catalog.type(type)?.members ?? {};
  return (
    (catalog.effect(type, name) ?? catalog.transaction(type, name) ?? members[name] ?? members[`${name}()`]) !==
    undefined
  );
}

/** Records a property, so that every function that is passed the handle sees it. Does nothing if `handle` is no transaction handle. */
export function setHandleProperty(
  state: InterpreterState,
  handle: Value,
  [name, value]: readonly [string, Value],
): void {
  const key =
    handle.kind === 'external' && TRACKED.has(value.kind) && !isDescribed(state, handle, name)
      ? keyOf(handle, name)
      : null;
  if (key === null) return;
  state.assigned.set(key, value);
  if (value.kind === 'array') listsOnHandles.add(value);
  state.asyncContext.handleUses += 1;
}

/** Returns the property's last assigned value. It differs for each transaction, so the run is not memoized. */
export function findHandleProperty(state: InterpreterState, handle: ExternalValue, name: string): Value | undefined {
  const key = keyOf(handle, name);
  const value = key === null ? undefined : state.assigned.get(key);
  if (value !== undefined) state.asyncContext.handleUses += 1;
  return value;
}

export function isListOnHandle(list: Value): boolean {
  return listsOnHandles.has(list);
}

/** Returns the items that are added to a list, with callbacks marked if the list is a property of a handle. */
export function markHandleCallbacks(list: Value, items: readonly Value[]): readonly Value[] {
  if (!listsOnHandles.has(list)) return items;
  return items.map((item) => (item.kind === 'function' ? { ...item, isOnHandle: true } : item));
}
