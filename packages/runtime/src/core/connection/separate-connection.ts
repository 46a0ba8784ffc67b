// Tracks the joined pools, and runs the runtime's own statements on a connection outside any scope, for example to mark
// rows as sent.
import { clearTimeout, setTimeout } from 'timers';
import { processWide } from '../../common/process-wide.js';
import { isTestRun } from '../../common/mocks.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import { allowsReadCommitted, noteRefusedLevel } from './mysql-traits.js';
import { ignore, limits } from './pool.js';
import type { Connection, Pool } from './pool.js';

export type Work = (handle: Handle) => Promise<void>;

type WorkOn = (handle: Handle, connection: Connection) => Promise<void>;

const known = processWide<{ joined: Pool | null; used: Pool | null }>('pools', { joined: null, used: null });

/** Oldest first. A process that makes pools again and again without closing them must not keep them all. */
const open = processWide('openPools', new Set<Pool>());
const maxOpen = 8;
/** Callbacks for clients that connect after `joinPool`. Each registers its pool if that exists by now. */
export const lateJoins = processWide<((mayConnect: boolean) => void)[]>('lateJoins', []);

export function notePool(pool: Pool, state: 'joined' | 'used' | 'closed'): void {
  if (state === 'closed') return void open.delete(pool);
  known[state] = pool;
  if (open.add(pool).size > maxOpen) open.delete(Array.from(open)[0] ?? pool);
}

/** With `mayConnect`, a client that connects at its first command counts as open before that. */
export function findOpenPools(mayConnect = false): readonly Pool[] {
  if (known.joined === null && known.used === null) for (const join of lateJoins) join(mayConnect);
  return Array.from(open);
}

/** Returns the pool for a scope that has sent no statement. A unit test must not be the first to connect. */
export function findProcessPool(): Pool | null {
  const isReplaced = known.used !== null && !open.has(known.used) && known.joined !== null && open.has(known.joined);
  if (isReplaced && !isTestRun) return known.joined;
  return known.used ?? (isTestRun ? null : known.joined);
}

/** Only on MySQL does work that locks rows take several statements, and so a transaction. */
export async function runAlone(pool: Pool, work: WorkOn, isOneStatement = false): Promise<void> {
  return runOn(await pool.acquire(), pool, work, isOneStatement);
}

/** Opens an extra connection if the pool has none within `waitMs`. The service's own statements may hold them all for long. */
export async function runUrgently(pool: Pool, work: Work, waitMs: number, isOneStatement = false): Promise<void> {
  const usual = pool.acquire();
  const isInTime = pool.isLazy !== true && (await endsInTime(usual, waitMs).catch(() => false));
  const extra = isInTime ? null : await pool.acquireExtra?.()?.catch((): null => null);
  if (extra) usual.then((connection) => connection.release(false), ignore);
  return runOn(extra ?? (await usual), pool, work, isOneStatement);
}

/** Releases the connection afterwards. */
export async function runOn(connection: Connection, pool: Pool, work: WorkOn, isOneStatement: boolean): Promise<void> {
  const needsTransaction = pool.dialect === 'mysql' && !isOneStatement && connection.resumeTransaction?.() !== true;
  const transact = async (): Promise<void> => {
    await connection.begin(await allowsReadCommitted(pool, connection));
    await work(connection.handle, connection);
    await connection.commit();
  };
  let isBroken = true;
  try {
    isBroken = !(await endsInTime(
      needsTransaction ? transact() : work(connection.handle, connection),
      limits.statementMs,
      false,
    ));
  } catch (error) {
    noteRefusedLevel(pool, error);
    // A missing or locked table leaves the connection intact, and Knex logs each connection that it has to drop.
    isBroken = !hasCode(error, /^(?:42P01|55P03|ER_LOCK_WAIT_TIMEOUT|ER_NO_SUCH_TABLE)$/);
    if (needsTransaction) await connection.rollBack().catch(() => (isBroken = true));
    throw error;
  } finally {
    connection.release(isBroken);
  }
  if (isBroken) throw new Error(`The database gave no answer within ${limits.statementMs} ms.`);
}

/** Rejects if it takes too long: the caller may itself hold the last connection of the pool. */
export async function runAloneInTime(pool: Pool, work: WorkOn, isOneStatement = false): Promise<void> {
  let isLate = false;
  const workInTime: WorkOn = (...given) => (isLate ? Promise.resolve() : work(...given));
  isLate = !(await endsInTime(runAlone(pool, workInTime, isOneStatement)));
  if (isLate) throw new Error(`The database had no connection or no answer within ${limits.patienceMs} ms.`);
}

/** Resolves to false if a promise is still pending after that time. Only with `isRef` does the wait keep the process alive. */
export function endsInTime(promise: Promise<unknown>, waitMs = limits.patienceMs, isRef = true): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, waitMs, false);
    if (!isRef) timer.unref();
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      settle();
    };
    promise.then(
      () => end(() => resolve(true)),
      (error: Error) => end(() => reject(error)),
    );
  });
}
