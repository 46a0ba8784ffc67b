import type { Value } from '../domain/values.js';

/** Functions assigned under a computed name, as in `for (const name of names) service[name] = traced(service[name])`. */
const wrappers = new WeakSet<Value>();

export function markMethodWrapper(value: Value): void {
  if (value.kind === 'function') wrappers.add(value);
}

/**
 * Returns the value of a field after an assignment. A wrapper that replaces a method, as for tracing, is ignored: it keeps the
 * method's effects. Ignoring it saves steps, and keeps the wrapper out of paths and so out of the ids of findings.
 */
export function overwrite(before: Value | undefined, value: Value): Value {
  return before?.kind === 'function' && wrappers.has(value) ? before : value;
}
