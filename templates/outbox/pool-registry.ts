/** The package that makes the pool. All generated folders that use this pool have the same name here. */
const poolName = 'example-pool';

/** Where the package that makes a pool and the services that use it meet, whichever is loaded first. */
export interface Registry {
  /** Pools that were made before a service was loaded. */
  readonly waiting: unknown[];
  /** The first service of the process that joins the pool. */
  host?: { readonly joinPool: <Pool>(pool: Pool) => Pool; readonly state: unknown };
  /** The services that register the pool. */
  guests?: {
    readonly register: (pool: unknown) => unknown;
    readonly followHost: () => void;
    readonly state: unknown;
  }[];
}

const key = Symbol.for(`outboxify.pool.v1:${poolName}`);
if (!Reflect.has(globalThis, key)) Reflect.set(globalThis, key, { waiting: [] });

export const registry = Reflect.get(globalThis, key) as Registry;

/** A process without scopes may open pools again and again, and must not keep them all. */
const maxWaiting = 100;

/** Passes a pool to the services of this process, also to those that are loaded later. */
export function offerPool<Pool>(pool: Pool): Pool {
  if (registry.host !== undefined) return registry.host.joinPool(pool);
  if (registry.waiting.length < maxWaiting) registry.waiting.push(pool);
  for (const guest of registry.guests ?? []) guest.register(pool);
  return pool;
}
