// Converts the arguments of a stored call to JSON and back. A value that would come back as another one is refused.
import { isObject, pack } from '../../message/snapshot.js';
import { unpack } from '../../message/unpack.js';
import { cannotStore } from '../shared/captured-message.js';
import { putTogether, takeApart } from './instances.js';
import type { Field, Parts } from './instances.js';

/** An object is stored once for each way to it, and entities that refer to each other have very many. */
const maxInstances = 10_000;

/** Returns JSON for primitives, dates, buffers, arrays, objects and instances. Throws for anything else. */
export function packArguments(name: string, args: readonly unknown[]): unknown {
  let instances = 0;
  /** `owners` are the instances around a value, to which it may refer. `parents` are the objects since the last one. */
  const packValue = (
    value: unknown,
    path: string,
    parents: readonly unknown[],
    owners: readonly unknown[],
  ): unknown => {
    const refuse = (what: string): Error => cannotStore(`${path} of '${name}' is ${what}. Pass plain data`);
    if (value === undefined) return { '@': 'undefined' };
    if (typeof value === 'function' || typeof value === 'symbol') throw refuse(`a ${typeof value}`);
    if (Object(value) !== value || value instanceof Date || Buffer.isBuffer(value)) return pack(value);
    if (owners.includes(value)) return { '@': 'owner', value: owners.indexOf(value) };
    if (parents.includes(value)) throw refuse('circular');
    const packField = (field: unknown, key: string | number): unknown =>
      packValue(field, `${path}.${key}`, [...parents, value], owners);
    if (Array.isArray(value)) return Array.from(value, packField);
    if (!hasClass(value)) {
      const entries = Object.entries(value as object).map(([key, field]) => [key, packField(field, key)] as const);
      return entries.some(([key]) => key === '@') ? { '@': 'entries', value: entries } : Object.fromEntries(entries);
    }
    const parts = (instances += 1) > maxInstances ? 'one of too many instances' : takeApart(value as object);
    if (typeof parts === 'string') throw refuse(parts);
    if (parts.form !== 'fields') return { '@': 'instance', ...parts, value: packField(parts.value, parts.form) };
    const fields = (parts.value as Field[]).map(([key, field, isEnumerable]) => [
      pack(key),
      packValue(field, `${path}.${key}`, [], [...owners, value]),
      isEnumerable,
    ]);
    return { '@': 'instance', ...parts, value: fields };
  };
  return args.map((each, at) => packValue(each, `argument ${at + 1}`, [], []));
}

/** Throws if the class of an instance cannot be found. */
export function unpackArguments(packed: unknown): unknown[] {
  if (!Array.isArray(packed)) throw new TypeError("its payload has no list of 'args'");
  return packed.map((each) => unpackValue(each, []));
}

function unpackValue(packed: unknown, owners: readonly object[]): unknown {
  if (Array.isArray(packed)) return packed.map((each) => unpackValue(each, owners));
  if (!isObject(packed)) return packed;
  const { '@': kind, value } = packed;
  if (kind === 'undefined') return undefined;
  if (kind === 'owner') return owners[Number(value)];
  if (kind === 'instance')
    return putTogether(packed as unknown as Parts, (made) => unpackValue(value, made ? [...owners, made] : owners));
  if (kind !== undefined && kind !== 'entries') return unpack(packed);
  return Object.fromEntries(
    unpackValue(kind === 'entries' ? value : Object.entries(packed), owners) as [string, unknown][],
  );
}

/** Counts prototypes, because a test runner's sandbox has an `Object` of its own. */
function hasClass(value: unknown): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== null && Object.getPrototypeOf(prototype) !== null;
}
