// A locked outbox must neither hold a handler up nor fill the pool, so the insert of its rows waits only briefly.

import { now } from '../../common/real-timers.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import { ignore, limits } from './pool.js';
import type { Pool } from './pool.js';
import { runAloneInTime } from './separate-connection.js';
import type { Work } from './separate-connection.js';

/** For PostgreSQL. No statement of the code follows in this transaction. */
export function lockTimeout(ms = limits.patienceMs): string {
  return `SET LOCAL lock_timeout = ${ms}`;
}

/**
 * For MariaDB, which reads the first comment, and MySQL 8, which reads the second. Neither changes the session. MySQL's
 * comment does not cover InnoDB's row locks.
 * @public Earlier releases export it.
 */
export function withLockTimeout(handle: Handle, ms = limits.patienceMs): Handle {
  if (!hasMethod(handle, 'runStatement')) return handle;
  const setting = (least: number): string => `lock_wait_timeout = ${Math.max(least, Math.floor(ms / 1_000))}`;
  const insert = `/*M! SET STATEMENT ${setting(0)}, ${rowLockTimeout(ms)} FOR */ INSERT /*+ SET_VAR(${setting(1)}) */`;
  const runner: unknown = {
    runStatement: (statement: string, values: readonly unknown[]): Promise<unknown> =>
      (handle as unknown as Runner).runStatement(statement.replace(/^INSERT/, insert), values),
  };
  return runner as Handle;
}

/** Where a timeout rolls the whole transaction back, waiting is the lesser harm. */
function rowLockTimeout(ms: number): string {
  const seconds = Math.max(1, Math.floor(ms / 1_000));
  return `innodb_lock_wait_timeout = IF(@@innodb_rollback_on_timeout, @@innodb_lock_wait_timeout, ${seconds})`;
}

/** By pool: whether its server is MySQL, which limits row locks only for a whole session. */
const needsSetting = new WeakMap<Pool, boolean>();

function withRowLockTimeout(pool: Pool, handle: Handle, ms: number): Handle {
  if (!hasMethod(handle, 'runStatement') || needsSetting.get(pool) === false) return handle;
  const runner = handle as unknown as Runner;
  const set = `SET @outbox_lock_wait = @@innodb_lock_wait_timeout, ${rowLockTimeout(ms)}`;
  const restore = 'SET innodb_lock_wait_timeout = @outbox_lock_wait';
  const runStatement = async (statement: string, values: readonly unknown[]): Promise<unknown> => {
    if (!statement.includes('INSERT')) return runner.runStatement(statement, values);
    if (!needsSetting.has(pool)) {
      const { rows } = await runner.runStatement(
        "SELECT 1 AS found FROM DUAL WHERE VERSION() NOT LIKE '%MariaDB%'",
        [],
      );
      needsSetting.set(pool, rows.length > 0);
    }
    // A server that only speaks MySQL's protocol may lack these variables.
    const isSet = needsSetting.get(pool) === true && (await runner.runStatement(set, []).then(Boolean, () => false));
    const inserting = runner.runStatement(statement, values);
    return isSet ? inserting.finally(() => runner.runStatement(restore, []).catch(ignore)) : inserting;
  };
  return { runStatement } as unknown as Handle;
}

/** The inserts under way in each pool. */
const running = new WeakMap<Pool, Set<LockLimit>>();

/** For each pool whose last insert has waited in vain, the time of that. */
const locked = new WeakMap<Pool, number>();

/** True just after an insert has waited in vain. Any other statement on the outbox would only occupy a connection. */
export function isOutboxLocked(pool: Pool): boolean {
  return now() - (locked.get(pool) ?? -Infinity) < 2 * limits.patienceMs;
}

/**
 * How long one insert may wait for a lock. Only a third of the pool gets the full time, and none does after that has passed
 * in vain, until an insert succeeds. Call `end` afterwards.
 */
export class LockLimit {
  readonly isShortened: boolean;
  readonly ms: number;
  private readonly beganAt = now();
  private readonly pool: Pool;
  private isGivenUp = false;

  constructor(pool: Pool, maxMs = Infinity) {
    const others = running.get(pool) ?? new Set<LockLimit>();
    this.pool = pool;
    const isCrowded = others.size >= Math.max(1, Math.floor((pool.size ?? 10) / 3));
    this.isShortened = pool.dialect !== 'mongodb' && (isCrowded || locked.has(pool));
    const briefMs = limits.patienceMs / 10;
    const seemsLocked =
      locked.has(pool) || (isCrowded && Array.from(others).some(({ beganAt }) => this.beganAt - beganAt > briefMs));
    const shortMs = seemsLocked ? briefMs / 20 : briefMs;
    this.ms = Math.max(1, Math.ceil(Math.min(maxMs, this.isShortened ? shortMs : limits.patienceMs)));
    running.set(pool, others.add(this));
  }

  addTo(handle: Handle): Handle {
    const { pool, ms } = this;
    return pool.dialect === 'mysql' ? withLockTimeout(withRowLockTimeout(pool, handle, ms), ms) : handle;
  }

  /** Ends the limit with an insert that resolves to its failure. */
  async endWith<T>(inserting: Promise<T>): Promise<T> {
    let failure: unknown;
    try {
      const outcome = await inserting;
      failure = propertyOf(outcome, 'error');
      return outcome;
    } finally {
      this.end(failure);
    }
  }

  /** Takes an insert that is still unanswered for one that waits for a lock. */
  giveUp(): void {
    this.isGivenUp = true;
    if (running.get(this.pool)?.has(this) === true) locked.set(this.pool, now());
  }

  /** `error` is that of a failed insert. */
  end(error?: unknown): void {
    running.get(this.pool)?.delete(this);
    if (this.isGivenUp && error !== undefined) return;
    if (!hasCode(error, /^(?:55P03|1205|ER_LOCK_WAIT_TIMEOUT)$/)) locked.delete(this.pool);
    else if (!this.isShortened || locked.has(this.pool)) locked.set(this.pool, now());
  }
}

/** Stores rows on a connection of their own. On PostgreSQL a limit costs a transaction, so only a shortened one is set. */
export function storeApart(pool: Pool, work: Work): Promise<void> {
  let ownLimit: LockLimit | undefined;
  const storing = runAloneInTime(pool, async (handle, connection) => {
    const limit = (ownLimit = new LockLimit(pool));
    const needsTransaction =
      pool.dialect === 'postgresql' && limit.isShortened && connection.resumeTransaction?.() !== true;
    let failure: unknown;
    try {
      if (!needsTransaction) return await work(limit.addTo(handle));
      await connection.begin(false);
      await connection.sql?.control([lockTimeout(limit.ms)]);
      await work(handle);
      await connection.commit();
    } catch (error) {
      failure = error;
      if (needsTransaction) await connection.rollBack();
      throw error;
    } finally {
      limit.end(failure);
    }
  });
  storing.catch(() => ownLimit?.giveUp());
  return storing;
}
