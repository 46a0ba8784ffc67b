// Inserts rows in a transaction of the application. A failure costs only the rows, unless it has ended that transaction.
import { now } from '../../common/real-timers.js';
import { propertyOf } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { hasCode, isConflict, isTransient } from '../../store/shared/database-errors.js';
import { limits } from '../connection/pool.js';
import type { Pool } from '../connection/pool.js';
import type { Work } from '../connection/separate-connection.js';
import { LockLimit } from '../quiet/lock-timeout.js';
import { toHandle } from './library-types.js';
import type { Entered } from './library-types.js';
import { hasWrittenSql } from './write-check.js';

export type Insertion =
  /** `transactionId` is empty except on PostgreSQL. */
  | { readonly kind: 'stored'; readonly transactionId: string }
  | { readonly kind: 'failed'; readonly error: unknown }
  | { readonly kind: 'no-transaction' }
  /** Nothing is inserted, because the transaction has written nothing, or the server cannot tell. */
  | { readonly kind: 'empty' | 'unknown' };

/** What an event remembers across its stores, and the attempts of its transaction. */
export interface Refusal {
  /** When the first insert failed. */
  since?: number;
  /** Set once a further attempt is not to insert. */
  failure?: { readonly error: unknown };
  /** The attempt that had written nothing. The rows of its first store must not count as a write for the next. */
  emptyAttempt?: unknown;
}

/** Rejects if the transaction cannot commit any more. `needsWrite` is for PostgreSQL. */
export async function insertIn(
  pool: Pool,
  entered: Entered,
  insert: Work,
  { refusal, needsWrite }: { readonly refusal: Refusal; readonly needsWrite: boolean },
): Promise<Insertion> {
  if (pool.dialect === 'mongodb') return insertInMongodb(entered.handle, insert, refusal);
  // Only one of an event's stores waits for a locked outbox.
  const limit = new LockLimit(pool, refusal.since === undefined ? Infinity : 1);
  try {
    const insertion = await (pool.dialect === 'mysql'
      ? insertInMysql(entered.handle, () => insert(limit.addTo(entered.handle)))
      : insertInPostgres(entered, insert, limit.ms, needsWrite));
    if (insertion.kind === 'failed') refusal.since ??= now();
    return insertion;
  } finally {
    limit.end();
  }
}

function runOn<Row>(
  handle: Handle,
  statement: string,
  values: readonly unknown[] = [],
): Promise<{ rows: readonly Row[] }> {
  return (handle as unknown as Runner).runStatement<Row>(statement, values);
}

/** The insert puts the earlier lock timeout back, so that it applies to no statement of the application and not to its commit. */
const restoring =
  " RETURNING set_config('lock_timeout', current_setting('outbox.lock_timeout'), true), txid_current()::text AS id";

const nothingWritten = new Error('The transaction has written nothing.');

async function insertInPostgres(
  { handle, takesOneStatement, inSavepoint }: Entered,
  insert: Work,
  ms: number,
  needsWrite: boolean,
): Promise<Insertion> {
  // Libraries do not return the rows of two statements that are sent at once, so the insert reports this.
  const check = needsWrite ? `, set_config('outbox.has_written', (${hasWrittenSql})::text, true)` : '';
  const reporting = needsWrite ? ", current_setting('outbox.has_written') AS written" : '';
  const setLimit = `SELECT set_config('lock_timeout', '${ms}', true) AS timeout${check}
    FROM (SELECT set_config('outbox.lock_timeout', current_setting('lock_timeout'), true) OFFSET 0) AS kept`;
  let transactionId = '';
  const failures: unknown[] = [];
  let lacksCheck = false;
  const noteSetUpError = (error: unknown): void => {
    lacksCheck = needsWrite && hasCode(error, /^(?:42\w{3}|0A000)$/);
    failures.push(error);
  };
  const store: Work = async (on) => {
    const returning = toHandle(async (statement, values) => {
      const text = statement.startsWith('INSERT') ? statement + restoring + reporting : statement;
      const { rows } = await runOn<{ readonly id?: string; readonly written?: string }>(on, text, values);
      if (rows[0]?.written === 'false') throw nothingWritten;
      transactionId = rows[0]?.id ?? transactionId;
      return { rows, affected: rows.length };
    });
    await insert(returning).catch((error: unknown) => failures.push(error));
  };
  if (inSavepoint !== undefined) {
    const storeOrThrow: Work = async (on) => {
      await runOn(on, setLimit).then(() => store(on), noteSetUpError);
      if (failures.length > 0) throw failures[0];
    };
    await inSavepoint(storeOrThrow);
  } else {
    const statements = ['SAVEPOINT outbox_store', setLimit];
    try {
      for (const each of takesOneStatement === true ? statements : [statements.join('; ')]) await runOn(handle, each);
    } catch (error) {
      if (hasCode(error, /^25P01$/)) return { kind: 'no-transaction' };
      noteSetUpError(error);
      if (!lacksCheck) throw error;
    }
    if (!lacksCheck) await store(handle);
    if (failures.length > 0)
      await runOn(handle, 'ROLLBACK TO SAVEPOINT outbox_store').catch(() => Promise.reject(failures[0] as Error));
  }
  if (lacksCheck) return { kind: 'unknown' };
  if (failures[0] === nothingWritten) return { kind: 'empty' };
  return failures.length > 0 ? { kind: 'failed', error: failures[0] } : { kind: 'stored', transactionId };
}

/** A failed statement leaves the transaction as it was, except after a deadlock, and with a setting after a lock timeout. */
async function insertInMysql(handle: Handle, insert: () => Promise<void>): Promise<Insertion> {
  try {
    await insert();
    return { kind: 'stored', transactionId: '' };
  } catch (error) {
    if (isConflict(error)) throw error;
    // This also fails if the connection is lost.
    const { rows } = await runOn<{ readonly ends: unknown }>(
      handle,
      'SELECT @@innodb_rollback_on_timeout AS ends',
    ).catch(() => Promise.reject(error as Error));
    if (Number(rows[0]?.ends) === 1 && hasCode(error, /^1205$/)) throw error;
    return { kind: 'failed', error };
  }
}

interface Labelled {
  addErrorLabel?(label: string): void;
}

async function insertInMongodb(session: Handle, insert: Work, refusal: Refusal): Promise<Insertion> {
  if (refusal.failure !== undefined) return { kind: 'failed', error: refusal.failure.error };
  try {
    await insert(session);
    return { kind: 'stored', transactionId: '' };
  } catch (error) {
    refusal.since ??= now();
    // A locked collection is a transient error too, for as long as the lock lasts.
    if (!isTransient(error) || now() - refusal.since > limits.patienceMs) refusal.failure = { error };
    // MongoDB has no savepoint, so an error of the server has aborted the transaction. With this label, the driver runs that again.
    if (typeof propertyOf(error, 'code') === 'number') (error as Labelled).addErrorLabel?.('TransientTransactionError');
    else if (!isTransient(error)) return { kind: 'failed', error };
    throw error;
  }
}

/** Only PostgreSQL can later tell the outcome of a transaction that has no row of the outbox. Rejects if that is aborted. */
export async function readTransactionId({ dialect }: Pool, { handle }: Entered): Promise<string> {
  if (dialect !== 'postgresql') return '';
  return (await runOn<{ readonly id: string }>(handle, 'SELECT txid_current()::text AS id')).rows[0]?.id ?? '';
}
