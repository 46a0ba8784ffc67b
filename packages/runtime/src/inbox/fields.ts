// Reads the messages of any client, without ever throwing.

export function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function has(value: unknown, ...names: string[]): boolean {
  return names.every((name) => read(value, name) !== undefined);
}

/** Returns undefined for null, too, and where a getter throws. */
export function read(value: unknown, name: string): unknown {
  try {
    return isRecord(value) ? ((value as Readonly<Record<string, unknown>>)[name] ?? undefined) : undefined;
  } catch {
    return undefined;
  }
}

export function callMethod(value: unknown, name: string, ...args: unknown[]): unknown {
  const method = read(value, name);
  try {
    return typeof method === 'function' ? Reflect.apply(method, value, args) : undefined;
  } catch {
    return undefined;
  }
}
