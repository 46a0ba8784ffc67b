// Converts the arguments of a stored call to JSON and back. A value that would come back as another one is refused.
import { pack } from '../../message/snapshot.js';
import { unpack } from '../../message/unpack.js';
import { cannotStore } from '../shared/captured-message.js';

/** Returns JSON for plain data: primitives, dates, buffers, arrays and objects without a class. Throws for anything else. */
export function packArguments(name: string, args: readonly unknown[]): unknown {
  const packValue = (value: unknown, path: string, parents: readonly unknown[]): unknown => {
    const refuse = (what: string): Error => cannotStore(`${path} of '${name}' is ${what}. Pass plain data`);
    if (value === undefined) return { '@': 'undefined' };
    if (typeof value === 'function' || typeof value === 'symbol') throw refuse(`a ${typeof value}`);
    if (Object(value) !== value || value instanceof Date || Buffer.isBuffer(value)) return pack(value);
    if (parents.includes(value)) throw refuse('circular');
    const packField = (field: unknown, key: string | number): unknown =>
      packValue(field, `${path}.${key}`, [...parents, value]);
    if (Array.isArray(value)) return Array.from(value, packField);
    if (hasClass(value)) throw refuse('an instance of a class');
    const entries = Object.entries(value as object).map(([key, field]) => [key, packField(field, key)] as const);
    return entries.some(([key]) => key === '@') ? { '@': 'entries', value: entries } : Object.fromEntries(entries);
  };
  return args.map((each, at) => packValue(each, `argument ${at + 1}`, []));
}

export function unpackArguments(packed: unknown): unknown[] {
  if (!Array.isArray(packed)) throw new TypeError("its payload has no list of 'args'");
  return packed.map(unpack);
}

/** Counts prototypes, because a test runner's sandbox has an `Object` of its own. */
function hasClass(value: unknown): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}
