import { isObject, setField } from './snapshot.js';

/**
 * Prepares a snapshot for a custom serializer, which expects a Decimal or an ObjectId where the snapshot has its JSON.
 * An object that carries the event id stays as it is.
 */
export function withInstances(copy: unknown, given: unknown, seen = new Set<unknown>()): unknown {
  if (!isObject(given) || given instanceof Uint8Array || given instanceof Date) return copy;
  if (typeof given['toJSON'] === 'function') return isObject(copy) && 'eventId' in copy ? copy : given;
  if (!isObject(copy) || seen.has(copy)) return copy;
  seen.add(copy);
  for (const [name, field] of Object.entries(copy)) setField(copy, name, withInstances(field, given[name], seen));
  return copy;
}
