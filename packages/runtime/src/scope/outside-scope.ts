// A limiter starts a waiting callback in the async context of the call that has just ended, which is another request's.
import type { AsyncLocalStorage } from 'async_hooks';
import { storedCalls } from '../brokers/call/running-call.js';
import { hasMethod } from '../common/reflection.js';
import { output } from '../output/state.js';
import { bindToScope, claimed, outside, switchedOff } from '../core/state/frames.js';
import { runWithSharedFunctions, shareFunctions } from '../core/state/shared-functions.js';

type Run = (call: () => unknown) => unknown;
type Callable = (...args: unknown[]) => unknown;

/** The contexts that `bindToScope` leaves alone. */
const storages: readonly AsyncLocalStorage<unknown>[] = [switchedOff, claimed, storedCalls.running, output.response];

/**
 * Wraps a limiter, a pool or a mutex for one call: `await outsideScope(limit)(() => send(order))`. The limiter runs
 * outside the scope, so that other requests' work stays out of it. The callbacks that you pass run in your scope.
 * `rewrite` adds it for p-limit, p-queue, Bottleneck, async-mutex and similar packages. Wrap any other limiter yourself.
 */
export function outsideScope<Limiter>(limiter: Limiter): Limiter {
  if (limiter === null || limiter === undefined) return limiter;
  const wrap = (method: unknown, owner?: Limiter): unknown =>
    typeof method === 'function' ? (...args: unknown[]) => enter(method as Callable, owner, args) : method;
  return new Proxy(Object(typeof limiter === 'function' ? wrap(limiter) : {}) as object, {
    get: (_, name) => wrap(Reflect.get(Object(limiter) as object, name), limiter),
  }) as unknown as Limiter;
}

function enter(method: Callable, owner: unknown, args: readonly unknown[]): unknown {
  const stores = storages.map((storage) => storage.getStore());
  const inScope: Run = bindToScope((call: () => unknown) => runWithSharedFunctions(() => runWith(stores, call)));
  // A callback may get a `done`, which starts the next caller's work. Its other arguments come from the caller.
  const passOn = (given: unknown): unknown => (bound.includes(given) ? given : bind(given, runOutside));
  const bound: readonly unknown[] = args.map((each) => bind(each, inScope, passOn));
  return runOutside(() => method.apply(owner, bound.slice()));
}

function runOutside(call: () => unknown): unknown {
  return outside(() => runWith([], call));
}

function runWith(stores: readonly unknown[], call: () => unknown, at = 0): unknown {
  const storage = storages[at];
  if (storage === undefined) return call();
  const next = (): unknown => runWith(stores, call, at + 1);
  return storage.getStore() === stores[at] ? next() : storage.run(stores[at], next);
}

/** A proxy keeps `length`, by which some limiters tell how a callback ends. */
function bind(value: unknown, run: Run, passOn = (given: unknown): unknown => given): unknown {
  if (typeof value !== 'function') return value;
  return new Proxy(value as Callable, {
    apply: (callback, owner, args: unknown[]) => run(() => start(callback.apply(owner, args.map(passOn)))),
  });
}

/** A query builder runs in the context of whoever awaits it, which would be the limiter. */
function start(result: unknown): unknown {
  return hasMethod(result, 'then') ? Promise.resolve(result) : result;
}

shareFunctions({ outsideScope });
