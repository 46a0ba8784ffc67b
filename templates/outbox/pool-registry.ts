/** The package that makes the pool. All generated folders that use this pool have the same name here. */
const poolName = 'example-pool';

/** Where the package that makes a pool and the services that use it meet, whichever is loaded first. */
export interface Registry {
  /** Pools that were made before a service was loaded. */
  readonly waiting: unknown[];
  /** The first service of the process. */
  host?: { readonly joinPool: <Pool>(pool: Pool) => Pool; readonly state: unknown };
}

const key = Symbol.for(`outboxify.pool.v1:${poolName}`);
if (!Reflect.has(globalThis, key)) Reflect.set(globalThis, key, { waiting: [] });

export const registry = Reflect.get(globalThis, key) as Registry;
