// Helps `joinPool` replace the method that checks a connection out of a pool, without bypassing the application's
// overrides.

import { processWide } from '../../common/process-wide.js';
import { propertyOf } from '../../common/reflection.js';
import { log } from '../../telemetry/logger.js';

type Method = (...args: unknown[]) => unknown;

/** For each patched method of a library's class: the replacement that each pool has. */
const replacements = processWide('replacements', new WeakMap<Method, WeakMap<object, Method>>());

/**
 * Returns an object through which methods of a pool are read and replaced. If a subclass overrides one, for example to set a
 * tenant, the library's method below it is replaced, so that the override still runs for each borrower.
 */
export function belowOverrides<Target extends object>(target: Target, names: readonly string[]): Target {
  const access = {};
  for (const name of names) {
    const owners = ownersOf(target, name);
    const lowest = owners.find((owner) => !mayCallParent(owner, name)) ?? owners[owners.length - 1];
    const base = owners[0] === target || owners[0] === lowest ? undefined : lowest;
    const { original, pools } =
      base === undefined ? { original: propertyOf(target, name), pools: null } : split(base, name);
    Object.defineProperty(access, name, {
      get: () => (original as Method).bind(target),
      set(method: Method) {
        if (pools === null) Reflect.set(target, name, method);
        else pools.set(target, method);
      },
    });
  }
  return access as Target;
}

/**
 * False for a class that never asks its parent for the method. A tracer such as dd-trace gives it a wrapper that keeps the
 * inherited function, and so would bypass a replacement further down.
 */
function mayCallParent(prototype: object, name: string): boolean {
  const source = String(prototype.constructor) + String(propertyOf(prototype, name));
  return (
    !/^class\b/.test(source) ||
    new RegExp(`super\\s*\\[|(?:super|prototype)\\s*\\.${name}\\b|getPrototypeOf|__superGet`).test(source)
  );
}

function ownersOf(target: object | null, name: string): object[] {
  if (target === null) return [];
  const above = ownersOf(Object.getPrototypeOf(target) as object | null, name);
  return Object.prototype.hasOwnProperty.call(target, name) ? [target, ...above] : above;
}

/** Lets each pool of a class have its own version of a method. The entry of the prototype is the library's version. */
function split(prototype: object, name: string): { original: unknown; pools: WeakMap<object, Method> } {
  const present = propertyOf(prototype, name) as Method;
  const pools = replacements.get(present) ?? new WeakMap([[prototype, present]]);
  if (!replacements.has(present)) {
    const choose = function (this: object, ...args: unknown[]): unknown {
      return (pools.get(this) ?? present).apply(this, args);
    };
    replacements.set(choose, pools);
    Reflect.set(prototype, name, choose);
  }
  return { original: pools.get(prototype), pools };
}

/** Returns true, with a warning, if the application has wrapped the checkout before the join. That wrapper runs only for real connections. */
export function checkEarlierWrapper(target: object, name: string): boolean {
  const owners = ownersOf(target, name);
  const isWrapped = owners.length > 1 && owners[0] === target;
  if (isWrapped)
    log.warn(
      `'${name}' of the pool was replaced before joinPool, so a scope commits early at its second checkout. Call joinPool first.`,
    );
  return isWrapped;
}
