// A locked outbox must neither hold a handler up nor fill the pool, so the insert of its rows waits only briefly.

import { now } from '../../common/real-timers.js';
import { hasMethod } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { limits } from '../connection/pool.js';
import type { Pool } from '../connection/pool.js';
import { runAloneInTime } from '../connection/separate-connection.js';
import type { Work } from '../connection/separate-connection.js';

/** For PostgreSQL. No statement of the code follows in this transaction. */
export function lockTimeout(ms = limits.patienceMs): string {
  return `SET LOCAL lock_timeout = ${ms}`;
}

/**
 * For MariaDB, which reads the first comment, and MySQL 8, which reads the second. Neither changes the session.
 * @public Earlier releases export it.
 */
export function withLockTimeout(handle: Handle, ms = limits.patienceMs): Handle {
  if (!hasMethod(handle, 'runStatement')) return handle;
  const setting = (least: number): string => `lock_wait_timeout = ${Math.max(least, Math.floor(ms / 1_000))}`;
  const insert = `/*M! SET STATEMENT ${setting(0)} FOR */ INSERT /*+ SET_VAR(${setting(1)}) */`;
  const runner: unknown = {
    runStatement: (statement: string, values: readonly unknown[]): Promise<unknown> =>
      (handle as unknown as Runner).runStatement(statement.replace(/^INSERT/, insert), values),
  };
  return runner as Handle;
}

/** The inserts under way in each pool. */
const running = new WeakMap<Pool, Set<LockLimit>>();

/** How long one insert may wait for a lock. Only a third of the pool gets the full time. Call `end` afterwards. */
export class LockLimit {
  readonly isShortened: boolean;
  readonly ms: number;
  private readonly beganAt = now();
  private readonly pool: Pool;

  constructor(pool: Pool, maxMs = Infinity) {
    const others = running.get(pool) ?? new Set<LockLimit>();
    this.pool = pool;
    this.isShortened = pool.dialect !== 'mongodb' && others.size >= Math.max(1, Math.floor((pool.size ?? 10) / 3));
    const briefMs = limits.patienceMs / 10;
    const seemsLocked = this.isShortened && Array.from(others).some(({ beganAt }) => this.beganAt - beganAt > briefMs);
    const shortMs = seemsLocked ? briefMs / 20 : briefMs;
    this.ms = Math.max(1, Math.ceil(Math.min(maxMs, this.isShortened ? shortMs : limits.patienceMs)));
    running.set(pool, others.add(this));
  }

  addTo(handle: Handle): Handle {
    return this.pool.dialect === 'mysql' ? withLockTimeout(handle, this.ms) : handle;
  }

  end(): void {
    running.get(this.pool)?.delete(this);
  }
}

/** Stores rows on a connection of their own. On PostgreSQL a limit costs a transaction, so only a shortened one is set. */
export function storeApart(pool: Pool, work: Work): Promise<void> {
  return runAloneInTime(pool, async (handle, connection) => {
    const limit = new LockLimit(pool);
    const needsTransaction =
      pool.dialect === 'postgresql' && limit.isShortened && connection.resumeTransaction?.() !== true;
    try {
      if (!needsTransaction) return await work(limit.addTo(handle));
      await connection.begin(false);
      await connection.sql?.control([lockTimeout(limit.ms)]);
      await work(handle);
      await connection.commit();
    } catch (error) {
      if (needsTransaction) await connection.rollBack();
      throw error;
    } finally {
      limit.end();
    }
  });
}
