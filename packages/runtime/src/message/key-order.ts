// A JSON column changes spacing and the order of keys. A row notes that order, so that the body's own text can be
// restored, while `payload` can still be queried and holds the only copy of the values.

import { isObject, isStorable, isStorableNumber } from './snapshot.js';

/** The keys of each kind of object in a body, in their order. */
export type KeyOrder = readonly (readonly string[])[];

/** MariaDB refuses JSON that is nested 32 deep. */
const maxDepth = 30;

/** A claim reads the whole `delivery` of each row, so the keys must not make it large. */
const maxKeyCharacters = 16_000;

/** Returns null unless `restoreText` can rebuild `text`, which parses to `value`, from what a JSON column returns. */
export function findKeyOrder(value: unknown, text: string): KeyOrder | null {
  const orders = new Map<string, readonly string[]>();
  let characters = 0;
  const noteKeys = (keys: readonly string[]): boolean => {
    if (keys.length < 2) return keys.every(isStorable);
    const kind = kindOf(keys);
    const known = orders.get(kind);
    if (known !== undefined) return known.every((key, at) => key === keys[at]);
    orders.set(kind, keys);
    characters += kind.length;
    return characters <= maxKeyCharacters && keys.every(isStorable);
  };
  const isKept = (each: unknown, depth: number): boolean => {
    if (typeof each === 'string') return isStorable(each);
    if (typeof each === 'number') return isStorableNumber(String(each));
    if (!isObject(each)) return true;
    if (depth > maxDepth) return false;
    if (!Array.isArray(each) && !noteKeys(Object.keys(each))) return false;
    return Object.values(each).every((inner) => isKept(inner, depth + 1));
  };
  return isKept(value, 1) && JSON.stringify(value) === text ? Array.from(orders.values()) : null;
}

/** An object whose keys were edited in the table keeps the column's order. */
export function restoreText(json: string, keyOrder: KeyOrder): string {
  const orders = new Map(keyOrder.map((keys) => [kindOf(keys), keys] as const));
  return JSON.stringify(JSON.parse(json), (_, each: unknown) => {
    if (!isObject(each) || Array.isArray(each)) return each;
    const keys = orders.get(kindOf(Object.keys(each)));
    return keys === undefined ? each : Object.fromEntries(keys.map((key) => [key, each[key]]));
  });
}

function kindOf(keys: readonly string[]): string {
  return keys.slice().sort().join('\0');
}
