// Finds out whether the transaction in which a row was stored has committed. Its message is sent only then.
import { now } from '../../common/real-timers.js';
import { findRowState } from '../../store/read-back.js';
import type { RowState, StoredRow } from '../../store/shared/row-state.js';
import type { Pool } from '../connection/pool.js';
import { endsInTime, runAlone } from '../connection/separate-connection.js';
import type { Library } from './library-types.js';
import type { WriteState } from './write-check.js';

/** One run of the callback of `transaction`. */
export interface Attempt {
  /** It stays `unknown` if the transaction may have ended in either way. */
  state: RowState | 'unknown';
  /** True from the end of a store until the code waits for anything. So no statement can have failed after it. */
  isStoreLast: boolean;
  readonly onRollBack: (() => void)[];
  /** Only on MySQL, while the callback is watched. */
  findWriteState?: (() => Promise<WriteState>) | undefined;
}

const running = new WeakMap<object, Attempt>();

/** Returns nothing for a transaction of the application's own. */
export function findAttempt(transaction: unknown): Attempt | undefined {
  return running.get(Object(transaction) as object);
}

export function noteStore(attempt: Attempt): void {
  attempt.isStoreLast = true;
  // A tick follows all promises that have settled, and precedes any answer of the database.
  process.nextTick(() => (attempt.isStoreLast = false));
}

export async function runAttempt<T>(
  library: Library,
  database: unknown,
  work: (handle: unknown) => Promise<T>,
): Promise<T> {
  let result: T | undefined;
  let attempt: Attempt | undefined;
  let isSure = false;
  const discard = (): void => {
    if (attempt === undefined) return;
    attempt.state = 'gone';
    for (const each of attempt.onRollBack.splice(0)) each();
  };
  try {
    await library.transact(database, async (handle, isNew) => {
      if (!isNew) return void (result = await work(handle));
      discard();
      attempt = { state: 'open', isStoreLast: false, onRollBack: [] };
      running.set(handle as object, attempt);
      try {
        result = await work(handle);
        // After an error that the code has caught, PostgreSQL answers COMMIT with a rollback, which libraries do not report.
        isSure = attempt.isStoreLast;
      } finally {
        running.delete(handle as object);
      }
    });
  } catch (error) {
    discard();
    throw error;
  }
  if (attempt !== undefined) attempt.state = isSure ? 'committed' : 'unknown';
  return result as T;
}

/** Times are in milliseconds. */
export const probeLimits = {
  /** The caller may itself hold the last connection of the pool. */
  waitMs: 250,
  /** No row is looked up for this long after that has happened. */
  pauseMs: 10_000,
};
let pausedUntil = 0;

/** Asks the database. Never rejects. */
export async function probeRow(pool: Pool, row: StoredRow): Promise<RowState | 'unknown'> {
  if (now() < pausedUntil) return 'unknown';
  let state: RowState | 'unknown' = 'unknown';
  const asking = runAlone(pool, async (handle) => void (state = await findRowState(handle, row)), true);
  if (!(await endsInTime(asking, probeLimits.waitMs).catch(() => true))) pausedUntil = now() + probeLimits.pauseMs;
  return state;
}
