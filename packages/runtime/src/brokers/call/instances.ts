// Takes an instance apart into values that a row can hold, and puts it together again.
import { URL } from 'url';
import { types } from 'util';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { findClass, isClass, listLineage, readSource, rememberClass } from './classes.js';
import type { StoredClass } from './classes.js';

/** `fields` has a name, a value and whether it is enumerable, for each own property. */
export interface Parts {
  readonly form: 'fields' | 'text' | 'document' | 'map' | 'set' | 'url';
  readonly class?: string;
  readonly value: unknown;
}

export type Field = [string, unknown, boolean];

/** Private fields, also as compilers write them, a `WeakMap` by instance, and the slots of a built-in class. */
const hiddenState =
  /\.#[\w$]|_class_?private_?(?:field|method)|__private[A-Z]|\.(?:set|add)\(this[,)]|\[native code\]/i;

/** Returns the parts of an instance, or else what it is, for a refusal. */
export function takeApart(value: object): Parts | string {
  const type = propertyOf(value, 'constructor');
  if (!isClass(type) || type.prototype !== Object.getPrototypeOf(value)) return 'an object without a known class';
  const isMap: boolean = types.isMap(value) && type.name === 'Map';
  const isSet: boolean = types.isSet(value) && type.name === 'Set';
  if (isMap || isSet) return { form: isMap ? 'map' : 'set', value: Array.from(value as Iterable<unknown>) };
  if (value instanceof URL && type.name === 'URL') return { form: 'url', value: value.href };
  if (isMadeFromText(type)) return { form: 'text', class: rememberClass(type), value: call(value, 'toString') };
  if (isMongooseModel(type)) return takeDocumentApart(value, type);
  const properties = Object.entries(Object.getOwnPropertyDescriptors(value));
  const hasHiddenState =
    types.isProxy(value) ||
    Object.getOwnPropertySymbols(value).length > 0 ||
    properties.some(([, property]) => !('value' in property)) ||
    hidesState(type);
  if (hasHiddenState) return `an instance of '${type.name}', which has private state`;
  const fields = properties.map(([key, each]): Field => [key, each.value, each.enumerable === true]);
  return { form: 'fields', class: rememberClass(type), value: 'sequelize' in type ? fields.map(withoutQuery) : fields };
}

const hiding = new WeakMap<object, boolean>();

function hidesState(type: StoredClass): boolean {
  const hides = hiding.get(type) ?? listLineage(type).some((each) => hiddenState.test(readSource(each)));
  hiding.set(type, hides);
  return hides;
}

/** A row of Sequelize keeps the options of its query, with models and associations. Its values need only these. */
function withoutQuery([key, value, isEnumerable]: Field): Field {
  if (key !== '_options') return [key, value, isEnumerable];
  const kept = /^(?:isNewRecord|raw|attributes|includeNames|_schema|_schemaDelimiter)$/;
  const options = Object.entries(Object(value) as Record<string, unknown>).filter(([name]) => kept.test(name));
  return [key, Object.fromEntries(options), isEnumerable];
}

/** `hydrate` makes a document as a plain query would return it. */
function takeDocumentApart(document: object, type: StoredClass): Parts | string {
  const state = propertyOf(document, '$__');
  const has = (name: string): boolean => Object.keys(Object(propertyOf(state, name)) as object).length > 0;
  if (has('populated') || call(document, 'isModified') === true) return 'a document that is populated or not saved';
  const data = call(document, 'toObject', {
    transform: false,
    virtuals: false,
    getters: false,
    minimize: false,
    flattenMaps: true,
  });
  return {
    form: 'document',
    class: rememberClass(type),
    value: [data, has('selected') ? propertyOf(state, 'selected') : undefined],
  };
}

/** `restore` returns the values of the parts. It is given the instance, if these may refer to it. */
export function putTogether({ form, class: id = '' }: Parts, restore: (instance?: object) => unknown): unknown {
  if (form === 'map') return new Map(restore() as [unknown, unknown][]);
  if (form === 'set') return new Set(restore() as unknown[]);
  if (form === 'url') return new URL(restore() as string);
  const type = findClass(id, form === 'text');
  if (form === 'text' && isMadeFromText(type)) return new type(restore());
  if (form === 'document' && isMongooseModel(type)) return call(type, 'hydrate', ...(restore() as unknown[]));
  if (form !== 'fields') throw new TypeError(`an argument of class '${type.name}' is stored in an unknown form`);
  const instance = Object.create(type.prototype) as object;
  for (const [key, value, enumerable] of restore(instance) as Field[])
    Object.defineProperty(instance, key, { value, enumerable, configurable: true, writable: true });
  return instance;
}

/** True for MongoDB's ids and decimals, and for decimal.js, which Prisma uses. */
function isMadeFromText({ prototype }: StoredClass): boolean {
  const bsonType = '_bsontype' in prototype ? propertyOf(prototype, '_bsontype') : '';
  return (
    /^(?:ObjectI[dD]|Decimal128)$/.test(String(bsonType)) ||
    Reflect.getOwnPropertyDescriptor(prototype, 'toDecimalPlaces') !== undefined
  );
}

function isMongooseModel(type: StoredClass): boolean {
  return 'modelName' in type && hasMethod(type, 'hydrate');
}

function call(owner: object, method: string, ...args: unknown[]): unknown {
  return Reflect.apply(propertyOf(owner, method) as () => unknown, owner, args);
}
