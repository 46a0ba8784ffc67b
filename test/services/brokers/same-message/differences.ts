// What may differ between two copies of a message. Each name is a row of the table in docs/brokers.md.

/** Whether a field of a copy may differ from the original's. */
type Rule = (field: { way: string; name: string; copy: unknown; original: unknown }) => boolean;

export const rules = {
  'Time of arrival': ({ name, copy, original }) => name === 'arrivedAt' && [copy, original].every(isRecent),
  Delay: ({ name, copy, original }) =>
    /^(?:x-)?delay$/.test(name) && Number(copy) <= Number(original) && Number(copy) > Number(original) / 2,
  Durability: ({ way, name, copy, original }) =>
    way === 'relay' && ((name === 'deliveryMode' && copy === 2) || (name === 'qos' && copy === 1 && original === 0)),
  'Event id': ({ way, name, original }) =>
    way === 'relay' && /^(?:event|message)Id$/.test(name) && original === undefined,
  Trace: ({ way, name, original }) =>
    way !== 'direct' &&
    /^(?:googclient_)?(?:traceparent|baggage)$|^Diagnostic-Id$/.test(name) &&
    original === undefined,
} satisfies Record<string, Rule>;

export type Difference = keyof typeof rules;

const startedAt = Date.now() - 1_000;

function isRecent(time: unknown): boolean {
  return Number(time) >= startedAt && Number(time) <= Date.now();
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Returns the copy, with the original's value wherever a difference is allowed. */
export function allow(differences: readonly Difference[], { way, copy, original }, name = ''): unknown {
  if (differences.some((each) => rules[each]({ way, name, copy, original }))) return original;
  if (!isObject(copy) || !isObject(original)) return copy;
  const allowField = (key: string) => allow(differences, { way, copy: copy[key], original: original[key] }, key);
  return Object.fromEntries(Object.keys(copy).map((key) => [key, allowField(key)]));
}

/** Bytes become text of one character each, and lists become objects. */
export function toComparable(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (value instanceof Date) return value.toISOString();
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, toComparable(field)]));
}

const eventId = /^.{19}b0c5-e1.{10}$/;

/** Removes what a scope adds to a message. */
export function withoutIds(value: unknown): unknown {
  if (typeof value === 'string') return value.replace(/,\\?"eventId\\?":\\?"[\w-]{36}\\?"/, '');
  if (!isObject(value)) return value;
  const isAdded = (name: string, field: unknown): boolean =>
    /^event(?:Id|Hash|For)$/.test(name) || (typeof field === 'string' && eventId.test(field));
  const kept = Object.entries(value).filter(([name, field]) => !isAdded(name, field));
  return Object.fromEntries(kept.map(([name, field]) => [name, withoutIds(field)]));
}
