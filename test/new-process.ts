/** Makes the next runtime that is loaded start as in a new process. Those that are loaded already keep their state. */
export function forgetRuntimes() {
  for (const key of Object.getOwnPropertySymbols(globalThis))
    if (key.description?.startsWith('outboxify.state.')) Reflect.deleteProperty(globalThis, key);
}
