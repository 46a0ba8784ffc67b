// A locked outbox must neither hold a handler up nor fill the pool, so the insert of its rows waits only briefly.

import { isTestRun } from '../../common/mocks.js';
import { now } from '../../common/real-timers.js';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { deleteRows } from '../../store/update-rows.js';
import { findPools } from '../state/join-link.js';
import { allowsReadCommitted } from './mysql-traits.js';
import { ignore, limits } from './pool.js';
import type { Connection, Pool } from './pool.js';
import { endsInTime, runAlone } from './separate-connection.js';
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

  /** Ends the limit without an insert, which tells nothing about the lock. */
  leave(): void {
    running.get(this.pool)?.delete(this);
  }

  /** `error` is that of a failed insert. */
  end(error?: unknown): void {
    this.leave();
    if (!hasCode(error, /^(?:55P03|1205|ER_LOCK_WAIT_TIMEOUT)$/)) locked.delete(this.pool);
    else if (!this.isShortened || locked.has(this.pool)) locked.set(this.pool, now());
  }
}

/**
 * Stores rows on a connection of their own, and rejects if that takes too long. The message is then sent without a row, so
 * a late insert is rolled back: recovery would repeat the send, or follow its error. Without a transaction, `rows` are deleted.
 */
export async function storeApart(pool: Pool, work: Work, rows: readonly OutboxRow[] = []): Promise<void> {
  const state = { isGivenUp: false, isCommitting: false };
  const store = async (handle: Handle, connection: Connection): Promise<void> => {
    if (state.isGivenUp) return;
    const limit = new LockLimit(pool);
    const needsTransaction = mayBegin(pool, connection, limit);
    try {
      // With a pool that is only registered, this waits for the connection.
      if (needsTransaction)
        await connection.begin(pool.dialect === 'mysql' && (await allowsReadCommitted(pool, connection)));
      if (state.isGivenUp) return void (await connection.rollBack());
      if (needsTransaction && pool.dialect === 'postgresql') await connection.sql?.control([lockTimeout(limit.ms)]);
      await work(limit.addTo(handle));
      limit.end();
      state.isCommitting = !state.isGivenUp;
      if (needsTransaction) await (state.isGivenUp ? connection.rollBack() : connection.commit());
      // A query would connect some clients again that the service has closed.
      else if (state.isGivenUp && findPools().includes(pool))
        await deleteRows(
          handle,
          rows.map(({ id }) => id),
        );
    } catch (error) {
      limit.end(error);
      if (needsTransaction) await connection.rollBack();
      throw error;
    } finally {
      limit.leave();
    }
  };
  const storing = runAlone(pool, store, true);
  if ((await endsInTime(storing)) || state.isCommitting) return storing;
  state.isGivenUp = true;
  throw new Error(`The database had no connection or no answer within ${limits.patienceMs} ms.`);
}

/** A test may have begun a transaction behind its library's back, which a commit on PostgreSQL would end. */
function mayBegin({ dialect }: Pool, connection: Connection, { isShortened }: LockLimit): boolean {
  if (dialect === 'mongodb' || (dialect === 'postgresql' && isTestRun && !isShortened)) return false;
  return connection.isShared?.() !== true && connection.resumeTransaction?.() !== true;
}
