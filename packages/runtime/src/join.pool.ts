import { joinDriverPool } from './pool/client.js';
import { joinReplicas } from './pool/drizzle-replicas.js';
import { poolBelow } from './pool/pool.js';
import { tryDriverPool } from './pool/self-test.js';

/**
 * Makes every query on a driver's pool part of the `withOutbox` or `withInbox` that it runs in. It also takes the database
 * object of Drizzle or pg-promise. Returns its argument.
 */
export function joinPool<Pool>(pool: Pool): Pool {
  joinReplicas(pool);
  joinDriverPool(poolBelow(pool));
  tryDriverPool(poolBelow(pool));
  return pool;
}
