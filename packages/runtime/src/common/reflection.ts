// Reads the objects of libraries whose types the runtime cannot import.

/** Reads a property of any value. */
export function propertyOf(value: unknown, name: string): unknown {
  return value === null || value === undefined ? undefined : (value as Record<string, unknown>)[name];
}

/** Whether a value has a method. */
export function hasMethod(value: unknown, name: string): boolean {
  return typeof propertyOf(value, name) === 'function';
}
