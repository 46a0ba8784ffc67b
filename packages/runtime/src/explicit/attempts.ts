// Runs the callback of `transaction`, inserts what it has stored, and records whether that has committed.
import { now } from '../common/real-timers.js';
import { releaseRows } from '../core/sends/recovery-link.js';
import { isPoolJoined } from '../core/state/join-link.js';
import { guard } from './guard.js';
import { insertStores } from './insert.js';
import type { End, Target } from './insert.js';
import type { Library } from './library-types.js';
import type { Outcome, StoredPublish } from './stored-publish.js';

/** One run of that callback, in a new transaction. */
export interface Attempt extends Outcome, Target {
  /** All of its stores. */
  readonly stores: StoredPublish[];
  /** Those that wait for the insert before the commit. */
  readonly remembered: StoredPublish[];
  /** When the first of those was stored. */
  rememberedAt?: number;
  inserted?: Promise<void>;
  /** True from the end of an insert until the code waits for anything. So no statement can have failed after it. */
  isInsertLast: boolean;
}

/** How far `runAttempt` has come. */
export interface Progress {
  hasBegun: boolean;
  /** Set if the callback has thrown in a new transaction, before any `store`. */
  earlyFailure?: { readonly isAborted: boolean };
}

const running = new WeakMap<object, Attempt>();

/** Returns nothing for a transaction of the application's own. */
export function findAttempt(transaction: unknown): Attempt | undefined {
  return running.get(Object(transaction) as object);
}

export function noteInsert(attempt: Attempt): void {
  attempt.isInsertLast = true;
  // A tick follows all promises that have settled, and precedes any answer of the database.
  process.nextTick(() => (attempt.isInsertLast = false));
}

/** A server may end a transaction that sends nothing for a while. */
export function isInLongLoop({ remembered, rememberedAt = Infinity }: Attempt): boolean {
  return remembered.length >= 100 && now() - rememberedAt >= 200;
}

/** Parallel handlers that have joined the transaction may each call it, so it waits for an earlier call. */
export function insertRemembered(attempt: Attempt, end?: End): Promise<void> | undefined {
  const stores = attempt.remembered.splice(0);
  const insert = (): Promise<void> => insertStores(stores, attempt, end).then(() => noteInsert(attempt));
  if (stores.length > 0) attempt.inserted = attempt.inserted?.then(insert) ?? insert();
  return attempt.inserted;
}

export async function runAttempt<T>(
  library: Library,
  database: unknown,
  work: (handle: unknown) => PromiseLike<T> | T,
  progress: Progress,
): Promise<T> {
  let result: T | undefined;
  let last: Attempt | undefined;
  let isSure = false;
  const discard = (): void => {
    if (last === undefined) return;
    last.state = 'gone';
    for (const { rows } of last.stores) releaseRows(rows);
  };
  try {
    await library.transact(database, async (handle, isNew, commitWith) => {
      progress.hasBegun = true;
      delete progress.earlyFailure;
      const entered = isNew ? library.enter(handle) : null;
      if (entered === null) return void (result = await work(handle));
      discard();
      const findWriteState = guard.watchWrites && (await guard.watchWrites(entered, work));
      const attempt: Attempt = {
        entered,
        findWriteState,
        state: 'open',
        stores: [],
        remembered: [],
        isInsertLast: false,
      };
      running.set(handle as object, (last = attempt));
      try {
        result = await work(handle);
      } catch (error) {
        if (attempt.stores.length === 0) progress.earlyFailure = { isAborted: entered.findState?.() === 'gone' };
        throw error;
      } finally {
        running.delete(handle as object);
      }
      // A joined pool follows the transactions of its connections, and has to see the commit.
      await insertRemembered(attempt, { commitWith: isPoolJoined() ? undefined : commitWith });
      // After an error that the code has caught, PostgreSQL answers COMMIT with a rollback, which libraries do not report.
      isSure = attempt.isInsertLast;
    });
  } catch (error) {
    discard();
    throw error;
  }
  if (last !== undefined) last.state = isSure ? 'committed' : 'unknown';
  return result as T;
}
