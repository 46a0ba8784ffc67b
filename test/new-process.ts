import { createRequire } from 'node:module';

const { cache } = createRequire(import.meta.url);

/** Makes the next runtime that is loaded start as in a new process. Those that are loaded already keep their state. */
export function forgetRuntimes() {
  for (const key of Object.getOwnPropertySymbols(globalThis))
    if (/^outboxify\.(?:state|settings|lender)\./.test(key.description ?? '')) Reflect.deleteProperty(globalThis, key);
  for (const file of Object.keys(cache))
    if (file.includes('/node_modules/@outboxify/')) Reflect.deleteProperty(cache, file);
}
