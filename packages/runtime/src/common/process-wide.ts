/// <reference lib="es2020" />
// Shares state between the copies of the runtime that one process has loaded.

import { settings } from './settings.js';

const key = Symbol.for(`outboxify.state.v1:${settings.name}`);
if (!Reflect.has(globalThis, key)) Reflect.set(globalThis, key, new Map());
const values = Reflect.get(globalThis, key) as Map<string, unknown>;

/**
 * Returns the value that was first given under a name. Bundles and hot reloads load the runtime several times, while a
 * pool on `globalThis` is joined only once, so all copies need the same state.
 */
export function processWide<T>(name: string, initial: T): T {
  if (!values.has(name)) values.set(name, initial);
  return values.get(name) as T;
}
