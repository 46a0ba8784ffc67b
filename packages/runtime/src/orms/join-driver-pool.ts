import { poolBelow } from '../core/connection/pool.js';
import { tryDriverPool } from '../scope/join/join-check.js';
import { joinReplicas } from './drizzle/replicas.js';
import { joinDriverPool } from './sql-client.js';

/**
 * Makes every query on a driver's pool part of the scope that it runs in. It also takes the database
 * object of Drizzle or pg-promise. Returns its argument.
 */
export function joinPool<Pool>(pool: Pool): Pool {
  joinReplicas(pool);
  joinDriverPool(poolBelow(pool));
  tryDriverPool(poolBelow(pool));
  return pool;
}
