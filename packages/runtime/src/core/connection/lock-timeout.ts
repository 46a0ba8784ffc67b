// A locked outbox must neither hold a handler up nor fill the pool, so the insert of its rows waits only briefly.

import { isTestRun } from '../../common/mocks.js';
import { now } from '../../common/real-timers.js';
import { propertyOf } from '../../common/reflection.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { deleteRows } from '../../store/update-rows.js';
import { findPools } from '../state/join-link.js';
import { withMysqlLimit } from './mysql-lock-limit.js';
import { allowsReadCommitted } from './mysql-traits.js';
import { limits } from './pool.js';
import type { Connection, Pool } from './pool.js';
import { endsInTime, runAlone } from './separate-connection.js';
import type { Work } from './separate-connection.js';

/** For PostgreSQL. No statement of the code follows in this transaction. */
export function lockTimeout(ms = limits.patienceMs): string {
  return `SET LOCAL lock_timeout = ${ms}`;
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
    return pool.dialect === 'mysql' ? withMysqlLimit(pool, handle, ms) : handle;
  }

  /** Ends the limit with an insert that resolves to its failure, or to undefined if it was not tried. */
  async endWith<T>(inserting: Promise<T>): Promise<T> {
    try {
      const outcome = await inserting;
      if (outcome === undefined || propertyOf(outcome, 'kind') === 'empty') this.leave();
      else this.end(propertyOf(outcome, 'error'));
      return outcome;
    } catch (error) {
      this.end(error);
      throw error;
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
