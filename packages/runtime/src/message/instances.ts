// A message is copied at its publish, so that a later change by the handler cannot alter it. In that copy, each object with
// a `toJSON` method has become its JSON: `{ price: new Decimal(5) }` is `{ price: '5' }`. That is right for a client that
// sends JSON. But a client with a custom serializer expects the Decimal itself, so this file puts such objects back.
import { isObject, setField } from './snapshot.js';

/** Returns the copy with the original's objects in place of their JSON. It changes the copy. `visited` stops at cycles. */
export function withInstances(copy: unknown, original: unknown, visited = new Set<unknown>()): unknown {
  // The copy has its own bytes and dates, with their types.
  const keptItsType = original instanceof Uint8Array || original instanceof Date;
  if (!isObject(original) || keptItsType) return copy;

  if (typeof original['toJSON'] === 'function') {
    // The event id may have been added to the copy, and the original would lack it.
    const hasEventId = isObject(copy) && 'eventId' in copy;
    return hasEventId ? copy : original;
  }

  if (!isObject(copy) || visited.has(copy)) return copy;
  visited.add(copy);
  for (const [name, value] of Object.entries(copy)) setField(copy, name, withInstances(value, original[name], visited));
  return copy;
}
