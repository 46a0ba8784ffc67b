// Inserts the rows of stores in a transaction of the application. A failure costs only the rows, unless it has ended that.
import { now } from '../common/real-timers.js';
import { LockLimit } from '../core/connection/lock-timeout.js';
import { ignore, resolved } from '../core/connection/pool.js';
import { noWrite } from '../core/state/commit-note.js';
import { outside } from '../core/state/frames.js';
import { insertCompleted } from '../core/state/incomplete-rows.js';
import { hasCode } from '../store/shared/database-errors.js';
import type { OutboxRow } from '../store/shared/types.js';
import { guard } from './guard.js';
import type { CommitWith, Insertion, WriteState } from './guard-types.js';
import type { Entered } from './library-types.js';
import type { StoredPublish } from './stored-publish.js';

/** The transaction that gets the rows. */
export interface Target {
  readonly entered: Entered;
  readonly findWriteState?: (() => Promise<WriteState>) | undefined;
}

/** Says that the transaction's callback has ended. */
export interface End {
  readonly commitWith?: CommitWith | undefined;
}

/** These stay below the limits of one statement, also after encryption. */
const batchLimits = { rows: 1_000, characters: 150_000 };
/** A table may refuse every row, and the transaction may have a time limit. */
const maxHalvings = 40;
/** A missing or locked table, a missing right or a read-only server, on PostgreSQL and MySQL. */
const ofTable = /^(?:42\w{3}|3F000|55P03|57014|25006|40\w{3}|1054|1142|1146|1205|1290|1969)$/;

interface Turn {
  /** Null once its insert has begun. */
  stores: StoredPublish[] | null;
  readonly done: Promise<void>;
}

const turns = new WeakMap<object, Turn>();

/** The stores of one transaction take turns, and those that wait together share an insert. */
export function insertInTurn(store: StoredPublish, target: Target): Promise<void> {
  const key = target.entered.attempt as object;
  const last = turns.get(key);
  if (last?.stores) {
    last.stores.push(store);
    return last.done;
  }
  const insert = (): Promise<void> => {
    const stores = turn.stores ?? [];
    turn.stores = null;
    return insertStores(stores, target);
  };
  const turn: Turn = { stores: [store], done: (last?.done ?? resolved).catch(ignore).then(insert) };
  turns.set(key, turn);
  return turn.done;
}

/** Rejects if the transaction cannot commit any more. With `end`, it may commit too. */
export function insertStores(stores: readonly StoredPublish[], target: Target, end?: End): Promise<void> {
  return outside(async () => {
    for (const { paused } of stores) await paused;
    const due = stores.filter(({ isThrown }) => !isThrown);
    if (due[0] !== undefined) await new Insert(due[0], target).run(due, end);
  });
}

class Insert {
  private written: WriteState = 'unknown';
  private transactionId = '';
  private halvings = 0;
  /** By the id of a row. */
  private readonly insertions = new Map<string, Insertion>();
  private readonly first: StoredPublish;
  private readonly target: Target;

  constructor(first: StoredPublish, target: Target) {
    this.first = first;
    this.target = target;
  }

  async run(stores: readonly StoredPublish[], end?: End): Promise<void> {
    const { entered, findWriteState } = this.target;
    const { refusal, attempt } = this.first;
    if (refusal.emptyAttempt === (attempt ?? entered.attempt)) this.written = 'empty';
    else this.written = findWriteState ? await findWriteState() : (guard.findWriteState?.(entered) ?? 'unknown');
    // Each row says whether its transaction had written nothing, as when the write went through another connection.
    const listRows = (): OutboxRow[] =>
      stores.flatMap((each) => each.toRows(this.written === 'empty' ? noWrite : null));
    const isDone = end !== undefined && this.written === 'unknown' && (await this.insertLast(listRows(), end));
    if (!isDone && !(await this.insertAll(listRows()))) await this.insertAll(listRows());
    if (this.written === 'empty') refusal.emptyAttempt = attempt ?? entered.attempt;
    if (this.insertions.size === 0 && attempt === undefined)
      this.transactionId = (await guard.readTransactionId?.(entered)) ?? '';
    for (const store of stores) store.noteInsert(this.insertions, this.transactionId, this.written);
  }

  private async insertLast(rows: readonly OutboxRow[], { commitWith }: End): Promise<boolean> {
    if (rows.length === 0) return false;
    const failure = await this.withLimit(async (limit) =>
      guard.insertLast?.(this.target.entered, (handle) => insertCompleted(handle, rows), limit, commitWith),
    );
    if (failure) this.noteFailure(failure.error);
    if (failure !== null) return false;
    this.written = 'written';
    for (const { id } of rows) this.insertions.set(id, { kind: 'stored' });
    return true;
  }

  /** Resolves to false, with nothing inserted, if the transaction turns out to have written nothing. */
  private async insertAll(rows: readonly OutboxRow[]): Promise<boolean> {
    for (const batch of toBatches(rows)) if (!(await this.insertBatch(batch))) return false;
    return true;
  }

  private async insertBatch(rows: readonly OutboxRow[]): Promise<boolean> {
    const { refusal } = this.first;
    const needsWrite = this.written === 'unknown' && this.insertions.size === 0 && this.halvings === 0;
    const insertion = await this.withLimit((limit) =>
      guard.insert(this.target.entered, (handle) => insertCompleted(handle, rows), { limit, refusal, needsWrite }),
    );
    if (insertion.kind === 'empty') {
      this.written = 'empty';
      return false;
    }
    if (insertion.kind === 'stored' && needsWrite) this.written = insertion.written ?? 'unknown';
    this.transactionId ||= insertion.transactionId ?? '';
    const isOfData = insertion.kind === 'failed' && !this.noteFailure(insertion.error);
    if (isOfData && rows.length > 1 && this.halvings < maxHalvings) {
      this.halvings += 1;
      const half = Math.ceil(rows.length / 2);
      return (await this.insertBatch(rows.slice(0, half))) && this.insertBatch(rows.slice(half));
    }
    for (const { id } of rows) this.insertions.set(id, insertion);
    return true;
  }

  /** Returns true if other rows would fail too. */
  private noteFailure(error: unknown): boolean {
    const { refusal } = this.first;
    if (hasCode(error, ofTable)) refusal.since ??= now();
    return hasCode(error, ofTable) || refusal.failure !== undefined;
  }

  /** Only one of an event's inserts waits for a locked outbox. */
  private withLimit<T>(work: (limit: LockLimit) => Promise<T>): Promise<T> {
    const { pool, refusal } = this.first;
    const limit = new LockLimit(
      pool,
      refusal.since === undefined ? (this.target.entered.timeoutMs ?? Infinity) / 3 : 1,
    );
    return limit.endWith(work(limit));
  }
}

function toBatches(rows: readonly OutboxRow[]): OutboxRow[][] {
  const batches: OutboxRow[][] = [];
  let batch: OutboxRow[] = [];
  let size = Infinity;
  for (const row of rows) {
    const own = row.payload.length + (row.delivery?.length ?? 0);
    if (batch.length === batchLimits.rows || size + own > batchLimits.characters) {
      batch = [];
      size = 0;
      batches.push(batch);
    }
    batch.push(row);
    size += own;
  }
  return batches;
}
