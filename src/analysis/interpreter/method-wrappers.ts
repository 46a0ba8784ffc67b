import type { Value } from '../domain/values.js';

/** Functions that a loop has made for each method of an object. */
const wrappers = new WeakSet<Value>();

export function markMethodWrapper(value: Value): void {
  if (value.kind === 'function') wrappers.add(value);
}

/**
 * Returns the value of a field after an assignment. A wrapper that replaces its own method, as for tracing, leaves what the
 * method does. Keeping the method saves steps, and keeps the wrapper out of paths and so out of the ids of findings.
 */
export function overwrite(before: Value | undefined, value: Value): Value {
  return before?.kind === 'function' && wrappers.has(value) ? before : value;
}
