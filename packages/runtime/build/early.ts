// A bundle that is an ES module runs its imports of this package before its own code, and so before `configure`. The
// modules need the settings when they load, so such an import gets stand-ins, which are connected to the exports later.
import { afterConfiguration } from './index.js';

type Exports = Record<string, unknown>;
type Callable = (...args: unknown[]) => unknown;

export function standIn(exports: Exports, functions: string[], objects: string[], load: () => Exports): void {
  for (const name of functions) exports[name] = forward(() => load()[name] as Callable);
  for (const name of objects) exports[name] = {};
  afterConfiguration(() => {
    for (const name of [...functions, ...objects]) {
      const [early, actual] = [exports[name] as object, load()[name]];
      if (typeof actual === 'function') Reflect.set(early, 'prototype', actual.prototype);
      if (Object(actual) === actual) Object.assign(Object.setPrototypeOf(early, actual as object), actual);
      exports[name] = actual;
    }
  });
}

function forward(find: () => Callable): Callable {
  return function (this: unknown, ...args: unknown[]): unknown {
    return new.target === undefined ? find().apply(this, args) : Reflect.construct(find(), args, new.target);
  };
}
