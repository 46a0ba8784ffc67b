import { poolBelow } from '../../core/connection/pool.js';
import { tryBeforeFirstScope, tryDriverPool } from '../../scope/join/join-check.js';
import { joinReplicas } from '../drizzle/replicas.js';
import { joinDriverPool } from '../sql-client.js';
import { isPostgresJs, joinPostgresJs } from './client.js';

/**
 * Makes every query on the `sql` of Postgres.js, or on a Pool of pg, part of the scope that it runs in.
 * It also takes the database object of Drizzle. Use the result: a tagged template joins only through that.
 */
export function joinPool<Pool>(pool: Pool): Pool {
  joinReplicas(pool);
  const below = poolBelow(pool);
  if (!isPostgresJs(below)) {
    joinDriverPool(below);
    tryDriverPool(below);
    return pool;
  }
  const joined: unknown = joinPostgresJs(below);
  tryBeforeFirstScope(() => (joined as { unsafe(sql: string): PromiseLike<unknown> }).unsafe('SELECT 1'));
  return below === (pool as unknown) ? (joined as Pool) : pool;
}
