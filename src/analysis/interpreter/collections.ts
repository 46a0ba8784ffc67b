// Models arrays, maps and `Object.*`. The field `ANY_FIELD` of an object holds the values stored under unknown keys.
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
import { setFunctionProperty } from './function-properties.js';
import { callMap, anyValueIn } from './maps.js';
import { overwrite } from './method-wrappers.js';
import type { InterpreterState } from './state.js';
import { asObject } from './whole-modules.js';

/** True for a value that is certainly absent (`NOTHING`), or an empty array whose items are all known (`isWhole`). */
export function isEmptyList(value: Value): boolean {
  return value === NOTHING || (value.kind === 'array' && value.isWhole === true && value.items.length === 0);
}

/** Returns what `for…of` iterates over: a map's entries, or else the value itself. */
export function itemsOf(value: Value): Value {
  return value.kind === 'map' ? { kind: 'array', items: [pairOf(UNKNOWN, anyValueIn(value))] } : value;
}

/** Returns what `forEach` iterates over: a map's values, or else the value itself. */
export function valuesOf(value: Value): Value {
  return value.kind === 'map' ? { kind: 'array', items: [anyValueIn(value)] } : value;
}

/** Models methods of maps and arrays, `Array.from` and `Object.*`. Returns null for any other call. */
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
  const builtIn = `${call.receiver.name}.${call.method ?? ''}`;
  const argument = builtIn.startsWith('Object.') ? asObject(state, call.args[0] ?? UNKNOWN) : (call.args[0] ?? UNKNOWN);
  if (builtIn === 'Array.from' && call.args.length === 1 && (argument.kind === 'array' || argument.kind === 'map'))
    return itemsOf(argument);
  if (builtIn === 'Object.fromEntries') return objectOf(argument);
  if (RETURNS_ARGUMENT.has(builtIn) && (argument.kind === 'object' || argument.kind === 'function')) return argument;
  // A copy has the methods of the original: `Object.create(Object.getPrototypeOf(this))`.
  if ((RETURNS_ARGUMENT.has(builtIn) || builtIn === 'Object.getPrototypeOf') && argument.kind === 'instance')
    return argument;
  if (builtIn === 'Object.values' && argument.kind === 'enum')
    return toPartialNameList(
      state.program
        .facts(argument.file)
        .enums.find(({ name }) => name === argument.name)
        ?.members.flatMap(({ value }) => value ?? []) ?? [],
    );
  if (argument.kind !== 'object') return null;
  const hasOnlyFunctions = (): boolean => [...argument.fields.values()].every(({ kind }) => kind === 'function');
  if (builtIn === 'Object.getOwnPropertyNames' || (builtIn === 'Object.keys' && hasOnlyFunctions()))
    return methodNames(argument);
  if (builtIn === 'Object.values') return { kind: 'array', items: [...argument.fields.values()] };
  return builtIn === 'Object.entries'
    ? {
        kind: 'array',
        items: [...argument.fields].map(([name, value]) => pairOf({ kind: 'string', value: name }, value)),
      }
    : null;
}

/** Returns the keys of an object that mostly holds functions. Null for data, which has more fields than are seen. */
export function methodNames({ fields }: Extract<Value, { kind: 'object' }>): Value | null {
  const functions = [...fields.values()].filter(({ kind }) => kind === 'function');
  return !fields.has(ANY_FIELD) && 2 * functions.length > fields.size ? toPartialNameList([...fields.keys()]) : null;
}

/** Returns an array of these strings, each marked `varies` since the list may be incomplete. Null if there are none or too many. */
function toPartialNameList(names: readonly string[]): Value | null {
  return names.length === 0 || names.length > MOST_ITEMS
    ? null
    : { kind: 'array', items: names.map((value) => ({ kind: 'string', value, varies: true })) };
}

/** Returns the union of an array's items, or unknown if any is a primitive or unknown. */
export function anyOf(list: Value): Value {
  return list.kind === 'array' && list.items.every(isObjectLike) ? union(...list.items) : UNKNOWN;
}

/** True if every alternative is an object, array or function, and so may have something to call. */
export function isObjectLike(value: Value): boolean {
  return alternatives(value).every(({ kind }) =>
    ['instance', 'external', 'function', 'object', 'array'].includes(kind),
  );
}

/** Flattens values by one level into an array whose one item is their union. */
export function flattened(values: readonly Value[]): Value {
  return {
    kind: 'array',
    items: [union(...values.flatMap(alternatives).flatMap((each) => (each.kind === 'array' ? each.items : each)))],
  };
}

/** Array methods that return one item. */
const PICKS = new Set(['at', 'pop', 'shift']);

/** Array methods that return some or all of the items. */
const COPIES = new Set(['slice', 'splice', 'concat', 'reverse', 'toReversed', 'toSorted', 'values']);

/** Functions that return their argument, or an object with the same members. */
const RETURNS_ARGUMENT = new Set([
  'Object.freeze',
  'Object.seal',
  'Object.preventExtensions',
  'Object.create',
  'Object.defineProperty',
  'Object.defineProperties',
  'Object.setPrototypeOf',
]);

/** Models `Object.fromEntries` on an array of pairs or a map. */
function objectOf(entries: Value): Value | null {
  if (entries.kind === 'map')
    return { kind: 'object', fields: new Map([[ANY_FIELD, anyValueIn(entries)]]), id: 'pairs' };
  if (entries.kind !== 'array') return null;
  const fields = new Map<string, Value>();
  for (const pair of entries.items) {
    const [key, value = UNKNOWN] = pair.kind === 'array' ? pair.items : [];
    if (key?.kind === 'string') fields.set(key.value, value);
    else fields.set(ANY_FIELD, union(fields.get(ANY_FIELD) ?? UNKNOWN, value));
  }
  return { kind: 'object', fields, id: `pairs:${[...fields.keys()].join()}` };
}

function pairOf(key: Value, value: Value): Value {
  return { kind: 'array', items: [key, value] };
}

/** Models `Object.assign`: copies the sources' members into the first argument and returns it. */
export function assignMembers([first = UNKNOWN, ...sources]: readonly Value[]): Value {
  const all = sources.flatMap(alternatives);
  // An unknown target still has the members copied into it.
  const target: Value =
    first.kind === 'unknown' && all.some(({ kind }) => kind === 'object')
      ? { kind: 'object', fields: new Map(), id: `merged:${all.map((source) => valueKey(source)).join()}` }
      : first;
  for (const each of alternatives(target))
    for (const source of all) {
      if (each.kind === 'function' && source.kind === 'object')
        source.fields.forEach((value, name) => setFunctionProperty(each, name, value));
      if (each.kind === 'object' && source.kind === 'object')
        source.fields.forEach((value, name) => each.fields.set(name, overwrite(each.fields.get(name), value)));
      // An unknown source may overwrite any known member.
      if (each.kind === 'object' && source.kind === 'unknown')
        each.fields.forEach((value, name) => each.fields.set(name, varying(value)));
    }
  return target;
}

/** Models `pick(options, 'transaction')` and `pick(options, ['transaction', 'user'])`. */
export function pickMembers([source, ...names]: readonly Value[]): Value {
  const keys = names
    .flatMap((each) => (each.kind === 'array' ? each.items : [each]))
    .map((each) => (each.kind === 'string' ? each.value : null));
  if (source?.kind !== 'object' || keys.includes(null)) return UNKNOWN;
  return {
    kind: 'object',
    fields: new Map([...source.fields].filter(([name]) => keys.includes(name))),
    id: `${source.id}:${keys.join()}`,
  };
}

/** Returns the members that spreading a value adds. A library object may have members of any name (`anyMember`): `{ ...sequelize.models }`. */
export function spreadable(state: InterpreterState, value: Value): Value {
  if (value.kind === 'union') return union(...value.of.map((each) => spreadable(state, each)));
  const any = value.kind === 'external' ? state.catalog.type(`${value.module}:${value.type}`)?.anyMember : undefined;
  return value.kind !== 'external' || any === undefined
    ? asObject(state, value)
    : { kind: 'object', fields: new Map([[ANY_FIELD, externalOf(any, { transaction: value.transaction })]]), id: any };
}
