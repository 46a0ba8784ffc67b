import { isObject } from '../../message/snapshot.js';

/** `instanceof` by the name of the class, which also holds for another copy of Nest. */
export function isInstance(value: unknown, className: string, isExact = false): boolean {
  const prototype: unknown = isObject(value) ? Object.getPrototypeOf(value) : null;
  if (!isObject(prototype)) return false;
  return prototype.constructor?.name === className || (!isExact && isInstance(prototype, className));
}
