import { ANY_FIELD } from '../../ir/facts.js';
import { valueKey } from '../domain/keys.js';
import {
  alternatives,
  externalOf,
  MOST_ITEMS,
  NOTHING,
  union,
  UNKNOWN,
  varying,
  type Value,
} from '../domain/values.js';
import type { Call } from './calls.js';
import { hang } from './function-properties.js';
import { callMap, held } from './maps.js';
import { overwrite } from './method-wrappers.js';
import type { InterpreterState } from './state.js';
import { asObject } from './whole-modules.js';

/** Whether a list is known to have nothing in it. */
export function isEmptyList(value: Value): boolean {
  return value === NOTHING || (value.kind === 'array' && value.isWhole === true && value.items.length === 0);
}

/** What going through a value gives, one by one: of a map its pairs. */
export function itemsOf(value: Value): Value {
  return value.kind === 'map' ? { kind: 'array', items: [pairOf(UNKNOWN, held(value))] } : value;
}

/** What `forEach` gives. */
export function valuesOf(value: Value): Value {
  return value.kind === 'map' ? { kind: 'array', items: [held(value)] } : value;
}

/** What a call on a map yields, or one that makes a list of what a list, an object or a map holds; null: the call is another. */
export function callCollection(state: InterpreterState, object: Value, call: Call): Value | null {
  if (object.kind === 'map')
    return call.method === 'values'
      ? valuesOf(object)
      : call.method === 'entries'
        ? itemsOf(object)
        : callMap(state, object, call);
  if (object.kind === 'array' && COPIES.has(call.method ?? '')) {
    const parts = [object, ...(call.method === 'concat' ? call.args : [])];
    return {
      kind: 'array',
      items: parts.flatMap((each) => (each.kind === 'array' ? each.items : [each])).slice(0, MOST_ITEMS),
      isWhole: parts.every(isEmptyList),
    };
  }
  if (object.kind === 'array' && PICKS.has(call.method ?? '')) return anyOf(object);
  if (object.kind === 'array' && call.method === 'flat') return flattened(object.items);
  if (object.kind === 'array' && call.method === 'entries')
    return { kind: 'array', items: [pairOf(UNKNOWN, anyOf(object))] };
  if (call.receiver?.kind !== 'name') return null;
  const maker = `${call.receiver.name}.${call.method ?? ''}`;
  const given = maker.startsWith('Object.') ? asObject(state, call.args[0] ?? UNKNOWN) : (call.args[0] ?? UNKNOWN);
  if (maker === 'Array.from' && call.args.length === 1 && (given.kind === 'array' || given.kind === 'map'))
    return itemsOf(given);
  if (maker === 'Object.fromEntries') return objectOf(given);
  if (SAME.has(maker) && (given.kind === 'object' || given.kind === 'function')) return given;
  // A copy has the methods of the original: `Object.create(Object.getPrototypeOf(this))`.
  if ((SAME.has(maker) || maker === 'Object.getPrototypeOf') && given.kind === 'instance') return given;
  if (maker === 'Object.values' && given.kind === 'enum')
    return namesAmongOthers(
      state.program
        .facts(given.file)
        .enums.find(({ name }) => name === given.name)
        ?.members.flatMap(({ value }) => value ?? []) ?? [],
    );
  if (given.kind !== 'object') return null;
  const isTable = (): boolean => [...given.fields.values()].every(({ kind }) => kind === 'function');
  if (maker === 'Object.getOwnPropertyNames' || (maker === 'Object.keys' && isTable())) return methodNames(given);
  if (maker === 'Object.values') return { kind: 'array', items: [...given.fields.values()] };
  return maker === 'Object.entries'
    ? { kind: 'array', items: [...given.fields].map(([name, value]) => pairOf({ kind: 'string', value: name }, value)) }
    : null;
}

/** Returns the keys of an object that mostly holds functions. Null for data, which has more fields than are seen. */
export function methodNames({ fields }: Extract<Value, { kind: 'object' }>): Value | null {
  const functions = [...fields.values()].filter(({ kind }) => kind === 'function');
  return !fields.has(ANY_FIELD) && 2 * functions.length > fields.size ? namesAmongOthers([...fields.keys()]) : null;
}

/** A list of texts that may have others, too. Null: there are none, or too many to tell apart. */
function namesAmongOthers(names: readonly string[]): Value | null {
  return names.length === 0 || names.length > MOST_ITEMS
    ? null
    : { kind: 'array', items: names.map((value) => ({ kind: 'string', value, varies: true })) };
}

/** Some item of a list of things. Of data, and beside what is not known, nothing can be said. */
export function anyOf(list: Value): Value {
  return list.kind === 'array' && list.items.every(isThing) ? union(...list.items) : UNKNOWN;
}

/** Whether there is something to call in a value. */
export function isThing(value: Value): boolean {
  return alternatives(value).every(({ kind }) =>
    ['instance', 'external', 'function', 'object', 'array'].includes(kind),
  );
}

/** One list of some values, with the items of those that are lists. */
export function flattened(values: readonly Value[]): Value {
  return {
    kind: 'array',
    items: [union(...values.flatMap(alternatives).flatMap((each) => (each.kind === 'array' ? each.items : each)))],
  };
}

/** Calls on a list that give one of its items. */
const PICKS = new Set(['at', 'pop', 'shift']);

/** Calls on a list that give its items, or some of them. */
const COPIES = new Set(['slice', 'splice', 'concat', 'reverse', 'toReversed', 'toSorted', 'values']);

/** Calls that give what they are given, or something that has its members. */
const SAME = new Set([
  'Object.freeze',
  'Object.seal',
  'Object.preventExtensions',
  'Object.create',
  'Object.defineProperty',
  'Object.defineProperties',
  'Object.setPrototypeOf',
]);

/** What pairs make, or a map. */
function objectOf(given: Value): Value | null {
  if (given.kind === 'map') return { kind: 'object', fields: new Map([[ANY_FIELD, held(given)]]), id: 'pairs' };
  if (given.kind !== 'array') return null;
  const fields = new Map<string, Value>();
  for (const pair of given.items) {
    const [key, value = UNKNOWN] = pair.kind === 'array' ? pair.items : [];
    if (key?.kind === 'string') fields.set(key.value, value);
    else fields.set(ANY_FIELD, union(fields.get(ANY_FIELD) ?? UNKNOWN, value));
  }
  return { kind: 'object', fields, id: `pairs:${[...fields.keys()].join()}` };
}

function pairOf(key: Value, value: Value): Value {
  return { kind: 'array', items: [key, value] };
}

/** What `Object.assign` gives: its first argument, which has the members of the others from then on. */
export function merged([given = UNKNOWN, ...sources]: readonly Value[]): Value {
  const all = sources.flatMap(alternatives);
  // Whatever it is, it has what the others put into it.
  const target: Value =
    given.kind === 'unknown' && all.some(({ kind }) => kind === 'object')
      ? { kind: 'object', fields: new Map(), id: `merged:${all.map((source) => valueKey(source)).join()}` }
      : given;
  for (const each of alternatives(target))
    for (const source of all) {
      if (each.kind === 'function' && source.kind === 'object')
        source.fields.forEach((value, name) => hang(each, name, value));
      if (each.kind === 'object' && source.kind === 'object')
        source.fields.forEach((value, name) => each.fields.set(name, overwrite(each.fields.get(name), value)));
      // Of what is not known, any member may take the place of one that is.
      if (each.kind === 'object' && source.kind === 'unknown')
        each.fields.forEach((value, name) => each.fields.set(name, varying(value)));
    }
  return target;
}

/** Some members of an object: `pick(options, 'transaction')`, `pick(options, ['transaction', 'user'])`. */
export function picked([of, ...names]: readonly Value[]): Value {
  const keys = names
    .flatMap((each) => (each.kind === 'array' ? each.items : [each]))
    .map((each) => (each.kind === 'string' ? each.value : null));
  if (of?.kind !== 'object' || keys.includes(null)) return UNKNOWN;
  return {
    kind: 'object',
    fields: new Map([...of.fields].filter(([name]) => keys.includes(name))),
    id: `${of.id}:${keys.join()}`,
  };
}

/** What a value puts into the object that it is spread into: one of a package may have members of any name, `{ ...sequelize.models }`. */
export function spreadable(state: InterpreterState, value: Value): Value {
  if (value.kind === 'union') return union(...value.of.map((each) => spreadable(state, each)));
  const any = value.kind === 'external' ? state.catalog.type(`${value.module}:${value.type}`)?.anyMember : undefined;
  return value.kind !== 'external' || any === undefined
    ? asObject(state, value)
    : { kind: 'object', fields: new Map([[ANY_FIELD, externalOf(any, { transaction: value.transaction })]]), id: any };
}
