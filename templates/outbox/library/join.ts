import { registry } from './pool-registry.js';

/** A process without scopes may open pools again and again, and must not keep them all. */
const maxWaiting = 100;

/** Offers this library's pool to the service that runs it. In a process without scopes it changes nothing. Returns its argument. */
export function joinPool<Pool>(pool: Pool): Pool {
  if (registry.host !== undefined) return registry.host.joinPool(pool);
  if (registry.waiting.length < maxWaiting) registry.waiting.push(pool);
  return pool;
}
