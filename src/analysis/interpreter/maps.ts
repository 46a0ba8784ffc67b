// Models a JavaScript `Map`: `keyed` holds the values under known keys, `values` those under unknown keys, `declared` the value type.
// `OF_THE_LANGUAGE` is an unknown value that comes from a built-in rather than from project code or a package.
import { oncePerObject } from '../../core/memo.js';
import { mayBeStatement } from '../domain/strings.js';
import {
  addItem,
  alternatives,
  MOST_ITEMS,
  OF_THE_LANGUAGE,
  orElse,
  union,
  UNKNOWN,
  varying,
  type Value,
} from '../domain/values.js';
import { classKey } from '../symbols/keys.js';
import type { Call } from './calls.js';
import { handOver, noteStoredCallbacks } from './closures.js';
import { findHandleProperty, setHandleProperty } from './handle-properties.js';
import type { InterpreterState } from './state.js';
import { noteStoredHandle } from './stored-handles.js';

export type MapValue = Extract<Value, { kind: 'map' }>;

/** Returns an empty map whose declared value type is these values, without the unknown ones. */
export function mapOf(values: readonly Value[]): MapValue {
  return { kind: 'map', declared: values.filter(({ kind }) => kind !== 'unknown'), values: [], keyed: new Map() };
}

/** Returns the union of all values that a map may hold. It is marked as `varying`, since the map may hold others too. */
export function anyValueIn(map: MapValue): Value {
  return varying(orElse(union(...valuesIn(map)), OF_THE_LANGUAGE));
}

export function valuesIn({ declared, values, keyed }: MapValue): readonly Value[] {
  return [...declared, ...values, ...[...keyed.values()].flat()];
}

/** Returns the result of a method call on a map. Null for `forEach`, which the caller handles. */
export function callMap(
  state: InterpreterState,
  map: MapValue,
  { method, args: [key = UNKNOWN, value = UNKNOWN] }: Pick<Call, 'method' | 'args'>,
): Value | null {
  const name = keyIdentity(key);
  switch (method) {
    case 'get':
      return (
        (key.kind === 'external' ? findHandleProperty(state, key, nameOf(map)) : undefined) ??
        (name === null ? anyValueIn(map) : valueUnder(map, name))
      );
    case 'set':
      handOver(state, [value]); // a stored closure escapes: it may be called at any time
      noteStoredCallbacks(state, [value]);
      noteStoredHandle(state, value);
      if (isList(value)) setHandleProperty(state, key, [nameOf(map), value]);
      put(map, name, value);
      return map;
    case 'forEach':
      return null;
    default:
      return OF_THE_LANGUAGE;
  }
}

let mapsNamed = 0;

/** The list that a map holds for a transaction's handle counts as a property of the handle, under this name: `afterCommit.set(tx, [])`. */
const nameOf = oncePerObject<MapValue, string>(() => `[map ${(mapsNamed += 1)}]`);

/** Returns the identity of a key that is a constant string or a class, or else null. */
function keyIdentity(key: Value): string | null {
  if (key.kind === 'class') return classKey(key.ref);
  return key.kind === 'string' && key.varies !== true ? `'${key.value}'` : null;
}

/**
 * Returns the values stored under this key or an unknown one, or else the declared value type. In a map of arrays, the first read
 * of a key stores an empty array, so that `map.get(name).push(listener)` adds to that key only.
 */
function valueUnder(map: MapValue, name: string): Value {
  const underKey = map.keyed.get(name) ?? (map.declared.some(isList) ? [{ kind: 'array' as const, items: [] }] : []);
  if (underKey.length > 0 && map.keyed.size < MOST_ITEMS) map.keyed.set(name, underKey);
  const found = [...underKey, ...map.values];
  const declared = found.some(isInformative)
    ? []
    : map.declared.map((value) => (value.kind === 'array' ? { ...value, items: [...value.items] } : value));
  return varying(orElse(union(...found, ...declared), OF_THE_LANGUAGE));
}

function isList({ kind }: Value): boolean {
  return kind === 'array';
}

function isInformative(value: Value): boolean {
  return value.kind === 'array' ? value.items.some(isInformative) : value.kind !== 'unknown';
}

/** Stores the tracked alternatives of a value; `name` is null for an unknown key. Only the first `MOST_ITEMS` keys are kept apart. */
function put(map: MapValue, name: string | null, value: Value): void {
  if (name !== null && (map.keyed.has(name) || map.keyed.size < MOST_ITEMS)) {
    const underKey = map.keyed.get(name) ?? [];
    map.keyed.set(name, underKey);
    for (const each of alternatives(value)) if (isTracked(each) || isList(each)) addItem(underKey, each);
    return;
  }
  // A value under an unknown key shows up under every key. So skip the arrays and items that a known key already holds.
  const known = new Set(
    [...map.keyed.values()].flat().flatMap((each) => (each.kind === 'array' ? [each, ...each.items] : [each])),
  );
  for (const each of alternatives(value)) {
    if (each.kind !== 'array') {
      if (isTracked(each)) addItem(map.values, each);
    } else if (!known.has(each)) {
      const items = each.items.filter((item) => isTracked(item) && !known.has(item));
      if (items.length > 0) addItem(map.values, { kind: 'array', items });
    }
  }
}

/** True for a value that may lead to an effect: an SQL string, a library value, a class, an instance, a function or an object. */
function isTracked(value: Value): boolean {
  return (
    mayBeStatement(value) ||
    value.kind === 'external' ||
    value.kind === 'class' ||
    value.kind === 'instance' ||
    value.kind === 'function' ||
    value.kind === 'object'
  );
}
