// A row has the message of a replayed call as plain JSON. These note where it had dates, and restore them.
import { isObject, setField } from '../../message/snapshot.js';

type Path = readonly string[];

/** Returns the way to each valid date in a value that JSON can hold. */
export function listDates(value: unknown, path: Path = []): Path[] {
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? [] : [path];
  if (!isObject(value) || ArrayBuffer.isView(value)) return [];
  return Object.entries(value).flatMap(([key, field]) => listDates(field, [...path, key]));
}

/** Changes `value` in place, and returns it. A row without `paths` has no dates. */
export function withDates(value: unknown, paths: unknown): unknown {
  return Array.isArray(paths) ? (paths as Path[]).reduce(withDateAt, value) : value;
}

function withDateAt(value: unknown, [key, ...rest]: Path): unknown {
  if (key === undefined) return typeof value === 'string' ? new Date(value) : value;
  if (isObject(value) && Object.prototype.hasOwnProperty.call(value, key))
    setField(value, key, withDateAt(value[key], rest));
  return value;
}
