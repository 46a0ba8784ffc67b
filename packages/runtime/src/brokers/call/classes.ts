// Names the class of an argument in a row, and finds it again in another process. A class is known by its name and its
// source, so no row is restored with another class of that name, or with one that expects other fields.
import { createHash } from 'crypto';
import * as nodeModule from 'module';
import { propertyOf } from '../../common/reflection.js';

export interface StoredClass {
  new (...args: unknown[]): object;
  readonly name: string;
  readonly prototype: object;
}

interface Shared {
  /** The classes of stored arguments, by id. Two are enough to show that an id is ambiguous. */
  readonly seen: Map<string, StoredClass[]>;
  readonly lists: (() => readonly unknown[])[];
}

/** One for the process: each service in it may have its own instance of this file. */
const sharedKey = Symbol.for('outboxify.stored-classes.v1');
const globals = globalThis as unknown as { [sharedKey]?: Shared };
export const knownClasses: Shared = (globals[sharedKey] ??= { seen: new Map<string, StoredClass[]>(), lists: [] });

const searched = new Set<string>();
const ids = new WeakMap<object, string>();

/** Returns a class and those that it extends. */
export function listLineage(type: StoredClass): StoredClass[] {
  const parent: unknown = Object.getPrototypeOf(type);
  return isClass(parent) ? [type, ...listLineage(parent)] : [type];
}

export function isClass(value: unknown): value is StoredClass {
  return typeof value === 'function' && typeof propertyOf(value, 'prototype') === 'object';
}

export function readSource(type: StoredClass): string {
  return Function.prototype.toString.call(type);
}

/** Mongoose gives all models one name and one source. */
function readName(type: StoredClass): string {
  const modelName = readField(type, 'modelName');
  return typeof modelName === 'string' ? modelName : type.name;
}

function toId(type: StoredClass): string {
  const known = ids.get(type);
  if (known !== undefined) return known;
  const text = [readSource(type), ...listLineage(type).map(({ name }) => name)].join();
  const id = `${readName(type)}#${createHash('sha256').update(text).digest('hex').slice(0, 12)}`;
  ids.set(type, id);
  return id;
}

/** Returns the id under which a row names a class. */
export function rememberClass(type: StoredClass): string {
  const id = toId(type);
  const known = knownClasses.seen.get(id) ?? [];
  if (known.length < 2 && !known.includes(type)) knownClasses.seen.set(id, [...known, type]);
  return id;
}

/** Throws unless the process has the class. `allowsCopies`: any copy of its package will do. */
export function findClass(id: string, allowsCopies: boolean): StoredClass {
  const name = id.slice(0, id.lastIndexOf('#'));
  if (!searched.has(id)) {
    const candidates = [...knownClasses.lists.flatMap((list) => attempt(list) ?? []), ...listExports(name)];
    for (const each of candidates)
      if (attempt(() => isClass(each) && readName(each) === name)) rememberClass(each as StoredClass);
  }
  const [found, other] = knownClasses.seen.get(id) ?? [];
  if (found === undefined)
    throw new TypeError(
      `the class '${name}' of an argument has changed, or is not loaded. If it is unchanged, name it at start-up: storedClasses(() => [${name}])`,
    );
  searched.add(id);
  if (other !== undefined && !allowsCopies)
    throw new TypeError(`several classes match the argument of class '${name}'`);
  return found;
}

/** Lists what the loaded CommonJS modules export, and their members of this name, as in `db.models.Order`. */
function listExports(name: string): unknown[] {
  const modules = Object.values(Object(propertyOf(nodeModule, '_cache')) as Record<string, unknown>);
  const exported = modules.map((each) => attempt(() => propertyOf(each, 'exports')));
  const members = exported.flatMap((each) => attempt(() => listMembers(each)) ?? []);
  const holders = [...exported, ...members];
  const registries = holders.map((each) => readField(each, 'models'));
  return [...holders, ...[...holders, ...registries].map((each) => readField(each, name))];
}

/** A compiled ES module exports through getters. Any other getter may load code or warn, so it is not run. */
function listMembers(exported: unknown): unknown[] {
  if (Object(exported) !== exported || ArrayBuffer.isView(exported)) return [];
  const isCompiled = readField(exported, '__esModule') === true;
  return Object.keys(exported as object).map((key) =>
    isCompiled && /^(?:[A-Z]|default$)/.test(key) ? attempt(() => propertyOf(exported, key)) : readField(exported, key),
  );
}

function readField(owner: unknown, key: string): unknown {
  if (Object(owner) !== owner) return undefined;
  return attempt((): unknown => Object.getOwnPropertyDescriptor(owner, key)?.value);
}

/** A module may still be loading, and an export may be a proxy that throws. */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
