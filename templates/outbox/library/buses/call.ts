import { callPackage, lendBus, type Bus } from '../service-scope.js';

/** Returns the bus of a client that has none of its own. */
export function callBus(...args: unknown[]): Bus {
  return lendBus('callBus', args);
}

/** Returns the bus that stores a call of a function. */
export function storedCall(...args: unknown[]): Bus {
  return lendBus('storedCall', args);
}

/** Names classes whose instances are passed to stored calls. */
export function storedClasses(list: () => readonly unknown[]): void {
  callPackage('storedClasses', list);
}
