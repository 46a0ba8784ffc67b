// Bluebird runs the callbacks of all requests from one queue. From 3.7 on it can give each its own async context.
import { AsyncResource } from 'async_hooks';
import * as nodeModule from 'module';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { outside } from '../../core/state/frames.js';

const mainFile = /[\\/]bluebird[\\/]js[\\/]release[\\/]bluebird\.js$/;

/** Does nothing for any other class of promises. */
export function enableAsyncHooks(library: unknown): void {
  if (!hasMethod(library, 'config') || !hasMethod(library, 'promisifyAll')) return;
  // Early releases do not tell their version.
  const version = propertyOf(library, 'version');
  if (typeof version !== 'string' || /^3\.[0-6]\./.test(version)) keepContexts(library as object);
  else (library as { config(options: object): void }).config({ asyncHooks: true });
}

const patchedKey = Symbol.for('outboxify.bluebird.v1');
const iterators = ['map', 'filter', 'reduce', 'each', 'mapSeries'];

/** Binds the callbacks that `asyncHooks` binds. Those of `then`, `catch`, `tap` and the like all pass through `_then`. */
function keepContexts(library: object): void {
  const prototype = Object(propertyOf(library, 'prototype')) as object;
  if (Reflect.has(prototype, patchedKey)) return;
  Reflect.defineProperty(prototype, patchedKey, { value: true });
  runQueueApart(library);
  bindCallbacks(prototype, '_then', (at) => at < 2);
  bindCallbacks(library, 'join', (at, count) => at > 0 && at === count - 1);
  for (const name of iterators) {
    bindCallbacks(prototype, name, (at) => at === 0);
    bindCallbacks(library, name, (at) => at === 1);
  }
}

/** Code may have imported `map` before it was wrapped. Its callbacks then run in no scope, and never in another request's. */
function runQueueApart(library: object): void {
  type Schedule = (drain: () => void) => void;
  if (!hasMethod(library, 'setScheduler')) return;
  const schedule: Schedule = (library as { setScheduler(own: Schedule): Schedule }).setScheduler((drain) =>
    outside(() => schedule(drain)),
  );
}

function bindCallbacks(owner: object, name: string, isCallback: (at: number, count: number) => boolean): void {
  const method = propertyOf(owner, name);
  if (typeof method !== 'function') return;
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]): unknown {
    const bound = args.map((each, at): unknown => (isCallback(at, args.length) ? bindToContext(each) : each));
    const result: unknown = Reflect.apply(method, this, bound);
    return result;
  });
}

function bindToContext(callback: unknown): unknown {
  if (typeof callback !== 'function') return callback;
  const context = new AsyncResource('OutboxBluebird');
  return function (this: unknown, ...args: unknown[]): unknown {
    return context.runInAsyncScope((): unknown => Reflect.apply(callback, this, args));
  };
}

/** Covers a global Bluebird, and each copy that the service or one of its libraries has loaded. */
export function enableAllAsyncHooks(): void {
  enableAsyncHooks(Promise);
  const loaded = Object(propertyOf(nodeModule, '_cache')) as object;
  for (const file of Object.keys(loaded).filter((each) => mainFile.test(each)))
    enableAsyncHooks(propertyOf(propertyOf(loaded, file), 'exports'));
}
