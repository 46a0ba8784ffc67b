// One call of `store`: a publisher that is paused at its `capture`, with its rows in a transaction of the application.
import { isTestRun } from '../common/mocks.js';
import { setImmediate } from '../common/real-timers.js';
import type { Stored } from '../core/capture/ordered-sends.js';
import { ignore } from '../core/connection/pool.js';
import type { Pool } from '../core/connection/pool.js';
import { runAloneInTime } from '../core/connection/separate-connection.js';
import { findRecovery, heldRows, holdRows, releaseRows } from '../core/sends/recovery-link.js';
import type { Separation } from '../core/state/commit-note.js';
import { outside } from '../core/state/frames.js';
import type { LevelOptions } from '../core/state/options.js';
import { runInLevel, runTraced } from '../core/state/run.js';
import { createOneWriteScope } from '../core/state/scope.js';
import type { OneWriteMessage } from '../core/state/scope.js';
import { currentTrace } from '../prove/trace.js';
import type { Trace } from '../prove/trace.js';
import type { RowState, StoredRow } from '../store/shared/row-state.js';
import type { OutboxRow } from '../store/shared/types.js';
import { deleteRows } from '../store/update-rows.js';
import { log } from '../telemetry/logger.js';
import { noteWriteSeen, reportNoWrite, reportStoreFailure } from '../telemetry/scope-reports.js';
import type { Insertion, Refusal, WriteState } from './guard-types.js';
import type { Entered } from './library-types.js';
import { watchEnd } from './look-up.js';
import { storedIn, toRows, UnjoinedScope } from './unjoined-scope.js';

export type State = RowState | 'unknown';

/** What has become of a transaction that `transaction` has opened. It stays `unknown` if that may have ended in either way. */
export interface Outcome {
  state: State;
}

/** A publisher that waits for `send`. */
export interface Pending {
  /** Both are equal for the stores of one attempt of a transaction, where they are known. */
  readonly identity: readonly [attempt: unknown, transactionId?: string];
  /** Those that were inserted. */
  readonly rows: readonly OutboxRow[];
  /** Returns the state of its transaction, or else the row by which the database can tell. */
  findState(): State | StoredRow;
  /** Resolves to the publisher's result. */
  send(state: State): Promise<unknown>;
  /** Whether the code still has the connection of its transaction. */
  isHeld?(): boolean;
  /** Returns the messages that it has sent, unless their transaction may still be open. */
  takeCommitted(): readonly OneWriteMessage[];
  /** Deletes rows of its transaction. Never rejects. */
  remove?(rows: readonly OutboxRow[], state: State): Promise<void>;
}

/** Where a publisher's rows go. */
export interface Destination {
  readonly pool: Pool;
  readonly entered: Entered;
  /** Missing for a transaction of the application's own. */
  readonly attempt: Outcome | undefined;
  readonly refusal: Refusal;
}

/** Runs a publisher in a context of its own, in which `capture` passes its messages to `messages`. */
export function runPublisher(
  pool: Pool | null,
  given: LevelOptions,
  publish: (messages: UnjoinedScope) => Promise<unknown>,
): Promise<unknown> {
  const options = { ...given, isUnjoined: true };
  const scope = createOneWriteScope(options);
  const messages = (scope.quiet.transaction = new UnjoinedScope(scope, pool));
  return outside(() =>
    runTraced(
      options,
      (work) => runInLevel(scope, null, options, work),
      () => publish(messages),
    ),
  );
}

/** Keeps the rows from recovery until they are deleted. After a failure, each heartbeat tries again. Never rejects. */
async function deleteHeldRows(pool: Pool, rows: readonly OutboxRow[], isRetry = false): Promise<void> {
  const ids = rows.map(({ id }) => id);
  if (!isRetry) holdRows(rows);
  try {
    for (let at = 0; at < ids.length; at += 1_000)
      await outside(() => runAloneInTime(pool, (handle) => deleteRows(handle, ids.slice(at, at + 1_000)), true));
    releaseRows(rows);
  } catch (error) {
    if (!isRetry)
      log.error(`the rows ${ids.join(', ')} could not be deleted. Unless a retry succeeds, they may be sent.`, error);
    if (ids.some((id) => heldRows.has(id))) findRecovery()?.retry(() => void deleteHeldRows(pool, rows, true));
  }
}

export class StoredPublish implements Pending {
  readonly pool: Pool;
  readonly attempt: Outcome | undefined;
  readonly refusal: Refusal;
  /** Resolves when the publisher has reached its `capture` or has ended, or else waits for something. */
  readonly paused: Promise<void>;
  /** Set if the publisher has failed up to there, and `store` is to throw that. */
  isThrown = false;
  error: unknown;
  rows: readonly OutboxRow[] = [];
  private readonly entered: Entered;
  private readonly site: string;
  private trace: Trace | undefined;
  private quiet: UnjoinedScope | undefined;
  private result: Promise<unknown> = Promise.resolve();
  private messages: readonly OneWriteMessage[] = [];
  private kind: Insertion['kind'] = 'failed';
  private mayBeOpen = false;
  private row: StoredRow = { id: '', transactionId: '' };

  constructor(destination: Destination, options: LevelOptions, publish: () => unknown, rollsBack: boolean) {
    ({ pool: this.pool, entered: this.entered, attempt: this.attempt, refusal: this.refusal } = destination);
    this.site = options.origin?.site ?? '';
    let hasFailed = false;
    this.paused = new Promise<void>((resolve) => {
      this.result = runPublisher(this.pool, options, async (quiet) => {
        this.quiet = quiet;
        this.trace = currentTrace();
        quiet.pause(resolve);
        try {
          const result = publish();
          if (!quiet.isUncommitted) setImmediate(resolve);
          return await result;
        } catch (error) {
          [hasFailed, this.error] = [true, error];
          throw error;
        } finally {
          resolve();
        }
      });
      this.result.catch(ignore);
    }).then(() => {
      this.isThrown = rollsBack && hasFailed;
      this.messages = this.quiet?.takeWaiting() ?? [];
    });
  }

  get identity(): Pending['identity'] {
    return [this.attempt ?? this.entered.attempt, this.attempt ? '' : this.row.transactionId];
  }

  toRows(separation: Separation | null): readonly OutboxRow[] {
    return toRows(this.messages, separation);
  }

  /** `insertions` has the outcome for the id of each row. */
  noteInsert(insertions: ReadonlyMap<string, Insertion>, transactionId: string, written: WriteState): void {
    const all = this.messages.flatMap(({ rows }) => rows);
    const type = all[0]?.type ?? '';
    const refused = all.map(({ id }) => insertions.get(id)).find((each) => each?.kind !== 'stored');
    this.kind = refused?.kind ?? (all.length === 0 ? 'failed' : 'stored');
    this.rows = refused === undefined ? all : all.filter(({ id }) => insertions.get(id)?.kind === 'stored');
    this.row = { id: this.rows[0]?.id ?? '', transactionId };
    holdRows(this.rows);
    if (refused?.kind === 'no-transaction') return;
    if (refused?.kind === 'failed') reportStoreFailure(type, all.length, refused.error);
    this.trace?.noteStore(this.messages.length === 0 ? 'late' : written);
    if (written !== 'empty') noteWriteSeen(this.site);
    else if (all.length > 0)
      reportNoWrite(type, this.site, "does not use the transaction that 'store' gets, or follows 'store'");
  }

  findState(): State | StoredRow {
    const { attempt, row } = this;
    if (attempt !== undefined && attempt.state !== 'unknown') return attempt.state;
    if (attempt !== undefined && row.id === '') return 'committed';
    return this.entered.findState?.() ?? (row.id === '' && row.transactionId === '' ? 'unknown' : row);
  }

  send(state: State): Promise<unknown> {
    const { kind, messages, quiet, rows } = this;
    this.mayBeOpen = kind === 'stored' && state !== 'committed';
    releaseRows(rows);
    // The whole message is sent without a row, so recovery must not send a part of it again.
    if (kind !== 'stored') void this.remove(rows, state);
    if (kind === 'no-transaction') quiet?.resume(messages);
    else quiet?.resume(messages, kind === 'stored' ? this.toStored(state, rows) : null);
    return this.result;
  }

  isHeld(): boolean {
    return this.entered.isHeld?.() === true;
  }

  takeCommitted(): readonly OneWriteMessage[] {
    return this.mayBeOpen ? [] : (this.quiet?.takeCommitted() ?? []);
  }

  async remove(rows: readonly OutboxRow[], state: State): Promise<void> {
    const { pool, row } = this;
    if (rows.length === 0) return;
    const onEnd = (isCommitted: boolean): void => {
      if (isCommitted) void deleteHeldRows(pool, rows);
      else if (state === 'open') releaseRows(rows);
    };
    // See `toStored`.
    if (isTestRun) onEnd(false);
    else if (state === 'open' || state === 'unknown') watchEnd(pool, row, onEnd);
    if (state !== 'open') await deleteHeldRows(pool, rows);
  }

  /**
   * In a transaction that nobody expected, no other connection sees the rows. So marking and deleting them wait for its end.
   * If it is not known to be open, they are tried at once as well.
   */
  private toStored(state: State, rows: readonly OutboxRow[]): Stored {
    const { pool, row } = this;
    const stored = storedIn(pool);
    if (state === 'committed') return stored;
    const afterCommit = (act: () => unknown): void => {
      // A test rolls back, and must leave no timer behind.
      if (!isTestRun) watchEnd(pool, row, (isCommitted) => (isCommitted ? act() : releaseRows(rows)));
      else if (state === 'open') releaseRows(rows);
    };
    const atOnce = state === 'open' ? null : stored;
    const note = (ids: readonly string[]): void => {
      afterCommit(() => {
        // A note that came before the commit has found no row, and has released it.
        if (atOnce !== null) holdRows(ids.map((id) => ({ id })));
        stored.note(ids);
      });
      atOnce?.note(ids);
    };
    const remove = async (ids: readonly string[]): Promise<void> => {
      afterCommit(() => stored.remove(ids));
      await atOnce?.remove(ids);
    };
    return { ...atOnce, note: Object.assign(note, atOnce?.note), remove };
  }
}
