import { offerPool } from './pool-registry.js';

/** Tells the services that run this library which database they use. Only one with a scope hooks it. Returns its argument. */
export function registerDatabase<Pool>(pool: Pool): Pool {
  return offerPool(pool);
}
