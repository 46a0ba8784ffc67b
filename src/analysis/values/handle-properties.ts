/** Properties that the project adds to the handle of a transaction: `tx.afterCommit = callbacks`. */
import type { Machine } from '../run/machine.js';
import type { ExternalValue, Value } from './values.js';

const TRACKED: ReadonlySet<Value['kind']> = new Set(['array', 'function', 'object', 'map', 'instance']);

const listsOnHandles = new WeakSet<Value>();

function keyOf({ transaction: ref, module, type, isRow }: ExternalValue, name: string): string | null {
  return 'transaction' in ref && isRow !== true ? `transaction ${ref.transaction.id} ${module}:${type}.${name}` : null;
}

/** A member that an adapter describes keeps its meaning when the project wraps it: `client.query = traced(client.query)`. */
function isDescribed({ catalog }: Machine, handle: ExternalValue, name: string): boolean {
  const type = `${handle.module}:${handle.type}`;
  const members = catalog.type(type)?.members ?? {};
  return (
    (catalog.effect(type, name) ?? catalog.transaction(type, name) ?? members[name] ?? members[`${name}()`]) !==
    undefined
  );
}

/** Records a property for every function that is given the handle. Does nothing for other values. */
export function setHandleProperty(machine: Machine, handle: Value, [name, value]: readonly [string, Value]): void {
  const key =
    handle.kind === 'external' && TRACKED.has(value.kind) && !isDescribed(machine, handle, name)
      ? keyOf(handle, name)
      : null;
  if (key === null) return;
  machine.assigned.set(key, value);
  if (value.kind === 'array') listsOnHandles.add(value);
  machine.kept.changes += 1;
}

/** Returns the value that was last assigned. The next transaction has another one, so the running calls are not memoized. */
export function findHandleProperty(machine: Machine, handle: ExternalValue, name: string): Value | undefined {
  const key = keyOf(handle, name);
  const value = key === null ? undefined : machine.assigned.get(key);
  if (value !== undefined) machine.kept.changes += 1;
  return value;
}

/** Returns the items that are added to a list, with callbacks marked if the list is a property of a handle. */
export function asItemsOf(list: Value, items: readonly Value[]): readonly Value[] {
  if (!listsOnHandles.has(list)) return items;
  return items.map((item) => (item.kind === 'function' ? { ...item, isOnHandle: true } : item));
}
