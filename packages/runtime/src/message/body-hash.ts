import { createHash } from 'crypto';

/**
 * Returns a short hash of a body: bytes, text or a parsed value. JSON counts by its value, because a JSON column changes the
 * spacing and the order of keys, and some clients parse a body before the subscriber gets it.
 */
export function hashBody(body: unknown): string {
  const content = typeof body === 'string' || body instanceof Uint8Array ? toContent(body) : toSortedJson(body);
  return createHash('sha256').update(content).digest('hex').slice(0, 16);
}

function toContent(body: string | Uint8Array): string | Uint8Array {
  const value = parse(typeof body === 'string' ? body : Buffer.from(body).toString());
  return value === undefined ? body : toSortedJson(value);
}

function parse(text: string): unknown {
  try {
    return /^\s*[{[]/.test(text) ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

function toSortedJson(value: unknown): string {
  return JSON.stringify(value ?? null, (_, each: unknown) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([one], [other]) => (one < other ? -1 : 1)))
      : each,
  );
}
