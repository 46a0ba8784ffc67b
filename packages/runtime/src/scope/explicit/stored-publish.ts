// One call of `store`: a publisher that is paused at its `capture`, with its rows in a transaction of the application.
import { isTestRun } from '../../common/mocks.js';
import { clearTimeout, now, setImmediate, setTimeout } from '../../common/real-timers.js';
import { currentTrace } from '../../prove/trace.js';
import type { Trace } from '../../prove/trace.js';
import type { RowState } from '../../store/shared/row-state.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { noteWriteSeen, reportNoWrite, reportStoreFailure } from '../../telemetry/scope-reports.js';
import { ignore, limits } from '../connection/pool.js';
import type { Pool } from '../connection/pool.js';
import type { Work } from '../connection/separate-connection.js';
import { enterScope } from '../enter.js';
import type { Stored } from '../quiet/sends.js';
import { holdRows, releaseRows } from '../sends/recovery-link.js';
import { noWrite } from '../state/commit-note.js';
import { openFrame, outside } from '../state/frames.js';
import { insertCompleted } from '../state/incomplete-rows.js';
import type { LevelOptions } from '../state/options.js';
import type { QuietMessage, ScopeWithLevels } from '../state/scope.js';
import { findAttempt, noteStore, probeRow } from './attempts.js';
import type { Attempt } from './attempts.js';
import { insertIn, readTransactionId } from './insert.js';
import type { Insertion, Refusal } from './insert.js';
import type { Entered } from './library-types.js';
import { storedIn, toRows, UnjoinedScope } from './unjoined-scope.js';
import { findSessionState } from './write-check.js';
import type { WriteState } from './write-check.js';

export type State = RowState | 'unknown';

/** A publisher that waits for `send`. */
export interface Pending {
  /** Equal for the stores of one attempt of a transaction. */
  readonly attempt: readonly unknown[];
  /** Never rejects. */
  findState(): Promise<State> | State;
  /** Resolves to the publisher's result. */
  send(state: State): Promise<unknown>;
  /** Gives the message up. With `deletes`, its committed rows go too. Never rejects. */
  drop?(deletes: boolean): Promise<void> | undefined;
}

interface Inserted {
  readonly rows: readonly OutboxRow[];
  readonly insertion: Insertion | null;
  readonly written: WriteState;
}

/** The databases that lack a function of `hasWrittenSql`, such as PostgreSQL 9. */
const cannotTell = new WeakSet<object>();

export class StoredPublish implements Pending {
  attempt: readonly unknown[] = [];
  /** The error of the publisher, once it has failed. */
  failure: { readonly error: unknown } | null = null;
  private trace: Trace | undefined;
  private quiet: UnjoinedScope | null = null;
  private result: Promise<unknown> = Promise.resolve();
  private messages: readonly QuietMessage[] = [];
  private rows: readonly OutboxRow[] = [];
  private insertion: Insertion | null = null;
  private known: Attempt | undefined;
  private askLibrary: Entered['findState'];
  /** Empty except on PostgreSQL. */
  private transactionId = '';
  private expiry: ReturnType<typeof setTimeout> | undefined;

  private readonly pool: Pool;
  private readonly options: LevelOptions;

  constructor(pool: Pool, options: LevelOptions) {
    this.pool = pool;
    this.options = { ...options, isUnjoined: true };
  }

  /** Calls the publisher. Resolves when it has reached its `capture` or has ended, or else waits for something. */
  start(publish: () => unknown): Promise<void> {
    return new Promise((resolve) => {
      const work = async (): Promise<unknown> => {
        const scope = openFrame()?.scope as ScopeWithLevels;
        const quiet = (this.quiet = scope.quiet.transaction = new UnjoinedScope(scope, this.pool));
        this.trace = currentTrace();
        quiet.pause();
        quiet.onMessage = resolve;
        try {
          const result = publish();
          if (!quiet.isUncommitted) setImmediate(resolve);
          return await result;
        } catch (error) {
          this.failure = { error };
          throw error;
        } finally {
          resolve();
        }
      };
      this.result = outside(() => enterScope(this.options, work));
      this.result.catch(ignore);
    });
  }

  /** Rejects if the transaction cannot commit any more. */
  async insert(transaction: unknown, entered: Entered, refusal: Refusal): Promise<void> {
    this.messages = this.quiet?.takeWaiting() ?? [];
    this.known = findAttempt(transaction);
    this.askLibrary = entered.findState;
    const { rows, insertion, written } = await this.insertRows(entered, refusal);
    this.insertion = insertion;
    if (insertion?.kind !== 'no-transaction') this.trace?.noteStore(this.messages.length === 0 ? 'late' : written);
    if (insertion?.kind === 'failed') reportStoreFailure(rows[0]?.type ?? '', rows.length, insertion.error);
    if (insertion?.kind === 'stored') {
      this.transactionId = insertion.transactionId;
      this.keepFromRecovery(rows);
    } else if (insertion?.kind !== 'no-transaction' && this.known === undefined)
      this.transactionId = await readTransactionId(this.pool, entered);
    this.attempt = [this.known ?? entered.attempt, this.transactionId];
    if (this.known !== undefined) noteStore(this.known);
  }

  /** Each row says whether its transaction had written nothing, as when the write went through another connection. */
  private async insertRows(entered: Entered, refusal: Refusal): Promise<Inserted> {
    const { pool, known } = this;
    const attempt = known ?? entered.attempt;
    let written: WriteState = pool.dialect === 'mongodb' ? findSessionState(entered) : 'unknown';
    if (attempt !== undefined && refusal.emptyAttempt === attempt) written = 'empty';
    else if (known?.findWriteState !== undefined) written = await known.findWriteState();
    let rows = toRows(this.messages, written === 'empty' ? noWrite : null);
    if (rows.length === 0) return { rows, insertion: null, written };
    const insert: Work = (handle) => insertCompleted(handle, rows);
    const needsWrite = pool.dialect === 'postgresql' && written === 'unknown' && !cannotTell.has(pool.database);
    let insertion = await insertIn(pool, entered, insert, { refusal, needsWrite });
    if (insertion.kind === 'empty' || insertion.kind === 'unknown') {
      written = insertion.kind;
      if (written === 'unknown') cannotTell.add(pool.database);
      else rows = toRows(this.messages, noWrite);
      insertion = await insertIn(pool, entered, insert, { refusal, needsWrite: false });
    } else if (needsWrite && insertion.kind === 'stored') written = 'written';
    const site = this.options.origin?.site ?? '';
    if (written !== 'empty') noteWriteSeen(site);
    else {
      refusal.emptyAttempt = attempt;
      reportNoWrite(rows[0]?.type ?? '', site, "does not use the transaction that 'store' gets, or follows 'store'");
    }
    return { rows, insertion, written };
  }

  /** Nothing reports the rollback of the application's own transaction, so this expires. */
  private keepFromRecovery(rows: readonly OutboxRow[]): void {
    this.rows = rows;
    holdRows(rows);
    this.expiry = setTimeout(releaseRows, limits.leftOpenMs, rows);
    this.expiry.unref();
    this.known?.onRollBack.push(() => void this.drop(false));
  }

  findState(): Promise<State> | State {
    const { insertion, known } = this;
    if (known !== undefined && known.state !== 'unknown') return known.state;
    return insertion?.kind !== 'stored' && known !== undefined ? 'committed' : this.probe();
  }

  private probe(): Promise<State> | State {
    const row = { id: this.rows[0]?.id ?? '', transactionId: this.transactionId };
    const canAsk = row.id !== '' || row.transactionId !== '';
    return this.askLibrary?.() ?? (canAsk ? probeRow(this.pool, row) : 'unknown');
  }

  send(state: State): Promise<unknown> {
    void this.drop(false);
    const { insertion, messages, quiet } = this;
    if (insertion?.kind === 'no-transaction') quiet?.resume(messages);
    else if (insertion?.kind !== 'stored') quiet?.resume(messages, null);
    else quiet?.resume(messages, state === 'open' ? this.whileOpen() : storedIn(this.pool));
    return this.result;
  }

  drop(deletes: boolean): Promise<void> | undefined {
    if (this.expiry !== undefined) clearTimeout(this.expiry);
    const ids = this.rows.map(({ id }) => id);
    if (!deletes || ids.length === 0) return void releaseRows(this.rows);
    return storedIn(this.pool)
      .remove(ids)
      .then(() => releaseRows(this.rows));
  }

  /** In a transaction that nobody expected, no other connection sees the rows. So marking and deleting them wait for its end. */
  private whileOpen(): Stored {
    const { note, remove } = storedIn(this.pool);
    const until = now() + limits.leftOpenMs;
    const afterCommit = (act: () => unknown, waitMs = 10): void => {
      // A test rolls back, and must leave no timer behind.
      if (isTestRun || now() > until) return releaseRows(this.rows);
      const look = async (): Promise<void> => {
        const state = await this.probe();
        if (state === 'committed') act();
        else if (state === 'gone') releaseRows(this.rows);
        else afterCommit(act, Math.min(2 * waitMs, 1_000));
      };
      outside(() => setTimeout((): void => void look(), waitMs).unref());
    };
    return {
      note: (ids) => afterCommit(() => note(ids)),
      remove: (ids) => Promise.resolve(afterCommit(() => remove(ids))),
    };
  }
}
