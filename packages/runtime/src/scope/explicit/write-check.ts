// Finds out whether a transaction has written before its `store`. No hook sees the application's statements, so it asks the database.
import { isTestRun } from '../../common/mocks.js';
import { propertyOf } from '../../common/reflection.js';
import { isTraceOn } from '../../prove/trace.js';
import type { Runner } from '../../store/run.js';
import type { Entered } from './library-types.js';

export type WriteState = 'written' | 'empty' | 'unknown';

/**
 * For PostgreSQL 10 and later. A transaction gets its id with its first changed row. A statement that matches no row leaves
 * only its lock, which is slower to look up.
 */
export const hasWrittenSql = `CASE WHEN txid_current_if_assigned() IS NOT NULL THEN true ELSE EXISTS
  (SELECT 1 FROM pg_catalog.pg_locks WHERE pid = pg_backend_pid() AND mode = 'RowExclusiveLock') END`;

/** MongoDB's driver knows only whether any command was sent. */
export function findSessionState({ attempt }: Entered): WriteState {
  return propertyOf(attempt, 'state') === 'STARTING_TRANSACTION' ? 'empty' : 'unknown';
}

/** The source text of each callback of `transaction` that was last seen to write, or to store without a write. */
const seenWriting = new Set<string>();
const seenEmpty = new Set<string>();
const maxSeen = 10_000;

/**
 * MySQL and MariaDB tell an ordinary user only how many writes a session has sent. Comparing that costs two round trips, so
 * outside `prove` it ends once a callback has written. Call it at the start of a transaction. Neither function rejects.
 */
export async function watchMysql({ handle }: Entered, work: unknown): Promise<(() => Promise<WriteState>) | undefined> {
  const key = String(work);
  if (!isTraceOn() && (isTestRun || seenWriting.has(key) || seenWriting.size >= maxSeen)) return undefined;
  const before = await countWrites(handle as unknown as Runner);
  // So a callback that stores nothing is not watched again either.
  if (!seenEmpty.has(key)) seenWriting.add(key);
  return async () => {
    const after = before === null ? null : await countWrites(handle as unknown as Runner);
    if (after === null) return 'unknown';
    const [now, other] = after === before ? [seenEmpty, seenWriting] : [seenWriting, seenEmpty];
    now.add(key);
    other.delete(key);
    return after === before ? 'empty' : 'written';
  };
}

async function countWrites(runner: Runner): Promise<number | null> {
  const show = "SHOW SESSION STATUS WHERE Variable_name REGEXP '^Com_(insert|update|delete|replace|load|call)'";
  try {
    const { rows } = await runner.runStatement<{ readonly Value: unknown }>(show, []);
    const total = rows.reduce((sum, { Value }) => sum + Number(Value), 0);
    return rows.length === 0 || Number.isNaN(total) ? null : total;
  } catch {
    return null;
  }
}
