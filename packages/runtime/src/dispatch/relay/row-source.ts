// Claims a batch of rows for the relay, publishes it, and stores the outcome of each row.

import {
  canLock,
  claimRows,
  holdAtMost,
  isAnyDue,
  leaseRows,
  markRowsSent,
  markRowsUnsent,
} from '../../store/relay-rows.js';
import type { ClaimedRow, Lease, RowInOrder, UnsentRow } from '../../store/shared/claimed-row.js';
import { inTransaction } from '../../store/shared/database.js';
import type { Database, Transaction } from '../../store/shared/database.js';
import { sentNote, unconfirmable, writeNote } from '../../store/shared/row-notes.js';
import { publishBatch } from '../engine/batch.js';
import type { BatchParts, BatchResult } from '../engine/batch.js';
import { findRetryDelay, findWornOut, toRetry } from '../engine/retry.js';
import { fitBatch } from './fit-batch.js';
import { Frontier } from './frontier.js';
import { partsOf } from './options.js';
import type { Leading, OptionalParts, RelayOptions } from './options.js';
import type { Handover } from './overlap.js';

/** The maximum number of rejected messages that a relay remembers. */
const mostRefused = 100_000;

/** The outcome of one batch. */
export interface Turn extends BatchResult {
  /** Messages that were sent after their lease was over: another relay sends them, too. */
  readonly late: number;
}

/**
 * Processes one batch at a time, normally in one transaction that locks the rows. If a message crashed the process,
 * that transaction would roll back its attempt count, and it would be retried forever. So a retried row is leased
 * instead, which commits the attempt first, and is sent alone. The first batches after a start are leased too, because
 * one of their rows may have crashed the previous relay. Rows that were rejected without a crash are batched again once
 * one of them succeeds.
 */
export class Turns {
  private batchesInDoubt = 10;
  /** Every other batch skips retries, so that they do not delay new messages. */
  private isFirstTry = false;
  private wasEmpty = false;
  /** Messages that the broker rejected, and that did not crash this relay. */
  private readonly refused = new Set<string>();
  /** How many of those are retried in one batch. It doubles while all succeed. */
  private together = 1;
  private readonly parts: OptionalParts;
  private readonly leader: Leading | null;
  /** Halved after a broker failure, because every unconfirmed message is sent again. It then grows slowly. */
  private batchSize: number;
  private readonly heldUp = new Map<string, number>();
  private readonly types: readonly string[];
  private readonly frontier: Frontier;
  private readonly lockMs: number;
  private readonly leaseMs: number;

  private readonly database: Database;
  private readonly options: RelayOptions;
  private readonly batch: BatchParts;
  /** The explicit form has no recovery that could ask for a copy, so its types are always repeated. */
  private readonly explicitTypes: readonly string[];

  constructor(database: Database, options: RelayOptions, batch: BatchParts, explicitTypes: readonly string[] = []) {
    this.explicitTypes = explicitTypes;
    this.database = database;
    this.options = options;
    this.batch = batch;
    this.batchSize = options.batchSize;
    this.types = [...batch.destinations.keys()];
    this.frontier = new Frontier(options.cutOverAt);
    this.lockMs = 4 * options.publishTimeoutMs + 5_000; // a broker in doubt is tried up to three times
    this.leaseMs = options.publishTimeoutMs + 1_000; // when that is too short, another relay publishes copies
    this.parts = partsOf(options);
    const [, createLeader] = this.parts.leaders?.find(([name]) => name === options.leader) ?? [];
    this.leader = createLeader?.(options.leaderUrl, { leaseMs: this.leaseMs, batchMs: this.lockMs }, database) ?? null;
  }

  /** Publishes the next batch; null when there is none. */
  async next(exceptTypes: readonly string[], handover: Handover): Promise<Turn | null> {
    this.frontier.begin();
    if (this.wasEmpty && !(await isAnyDue(this.database, this.frontier.from, this.types))) {
      this.frontier.end([], false);
      return null;
    }
    if (this.leader !== null && !(await this.leader.isMine())) return null;
    const taken = await inTransaction(this.database, (transaction) =>
      holdAtMost(transaction, this.lockMs, () => this.take(transaction, exceptTypes, handover)),
    );
    this.wasEmpty = taken === null;
    if (taken === null) return null;
    if (!('leases' in taken)) return taken;
    const { leases } = taken;
    const result = await this.publish(leases.flatMap(({ rows }) => rows));
    const late = await inTransaction(this.database, async (transaction) => {
      let count = 0;
      for (const lease of leases) count += await this.settle(transaction, result, lease);
      return count;
    });
    return { ...result, late };
  }

  /** Lets another relay lead at once. */
  async end(): Promise<void> {
    await this.leader?.end();
  }

  /** Claims rows. It either publishes them under their locks, or returns leases for the caller to publish. */
  private async take(
    transaction: Transaction,
    exceptTypes: readonly string[],
    handover: Handover,
  ): Promise<Turn | { readonly leases: readonly Lease[] } | null> {
    const { cutOverAt, hold, order, afterFailed, graceMs } = this.options;
    const { isFirstTry, batchSize, leader } = this;
    const { ordering } = this.parts;
    if ((await leader?.takeIn?.(transaction)) === false) return null;
    const limits = { batchSize, types: this.types, exceptTypes, isFirstTry, graceMs };
    const claimed =
      order === 'none' || ordering === undefined
        ? await claimRows(transaction, { ...limits, from: this.frontier.from })
        : await ordering.claim(transaction, { ...limits, from: cutOverAt }, this.heldUp, afterFailed);
    const unsent = await this.skipDelivered(transaction, claimed);
    const rows = await fitBatch(transaction, unsent);
    if (rows.length < unsent.length) this.batchSize = rows.length; // what does not fit need not be read
    this.frontier.end(rows, rows.length >= this.batchSize);
    if (!(await handover.mayPublish)) {
      this.frontier.rewind();
      return nothing;
    }
    const refused = this.refusedIn(rows);
    const doubtful = refused === null ? findTriedBefore(this.headsOf(rows)) : null;
    this.isFirstTry = refused !== null || doubtful !== null;
    if (rows.length === 0) return isFirstTry || claimed.length > 0 ? nothing : null;
    if (leader !== null && !(await leader.isMine())) return null; // the leadership expired during the claim
    if (doubtful !== null) return { leases: await this.leaseDoubtful(transaction, doubtful) };
    if (!canLock || hold === 'lease' || refused !== null || this.batchesInDoubt > 0) {
      if (refused === null) this.batchesInDoubt -= 1;
      return { leases: [await leaseRows(transaction, refused ?? rows, this.leaseMs, 1, graceMs)] };
    }
    const publishing = this.publish(rows);
    // An ordered claim would find its aggregates held up by this batch, and a leader's row is locked by it.
    if (rows.length >= this.options.batchSize && order === 'none' && leader === null)
      handover.allowNext(
        publishing.then(
          ({ sent }) => sent.length === rows.length,
          () => false,
        ),
      );
    const result = await publishing;
    await this.settle(transaction, result, null);
    return { ...result, late: 0 };
  }

  /** Marks the rows as sent that need no second copy, and returns the others. */
  private async skipDelivered(transaction: Transaction, rows: readonly ClaimedRow[]): Promise<readonly ClaimedRow[]> {
    if (this.parts.repeat === undefined) return rows;
    const isDelivered = ({ type, lastError }: ClaimedRow): boolean =>
      (lastError === sentNote || lastError === unconfirmable) && !this.explicitTypes.includes(type);
    const ids = rows.filter(isDelivered).map(({ id }) => id);
    if (ids.length === 0) return rows;
    await markRowsSent(transaction, ids, { note: sentNote, clears: this.options.clearsSent !== false });
    return rows.filter((row) => !isDelivered(row));
  }

  private async leaseDoubtful(transaction: Transaction, [row, ...others]: Doubtful): Promise<readonly Lease[]> {
    const { graceMs } = this.options;
    const lease = await leaseRows(
      transaction,
      [row],
      Math.max(this.leaseMs, findRetryDelay(row.attempts, this.options) ?? 0),
      1,
      graceMs,
    );
    return others.length === 0 ? [lease] : [lease, await leaseRows(transaction, others, this.leaseMs, 0, graceMs)];
  }

  private async publish(claimed: readonly ClaimedRow[]): Promise<BatchResult> {
    const { ordering, lowPriority } = this.parts;
    const dropped = new Set(claimed.filter((row) => lowPriority?.isDropped(row, this.options)));
    const rows: readonly ClaimedRow[] = claimed.filter((row) => !dropped.has(row));
    const wornOut = rows.map((row) => findWornOut(row, this.options)).find(Boolean);
    if (wornOut) return { ...nothing, faulty: [wornOut] };
    const batch = { ...this.batch, trustsRetries: rows.length > 2 && rows.every(({ id }) => this.refused.has(id)) };
    const result =
      ordering !== undefined && areInOrder(rows)
        ? await ordering.publish(rows, (heads) => publishBatch(heads, batch), batch.timeoutMs)
        : await publishBatch(rows, batch);
    this.remember(result);
    if (result.down.length > 0) this.batchSize = Math.ceil(this.batchSize / 2);
    else if (result.heldBack === 0) this.batchSize = Math.min(Math.ceil(this.batchSize * 1.1), this.options.batchSize);
    return { ...result, dropped: [...dropped] };
  }

  private remember({ sent, faulty, down }: BatchResult): void {
    if (faulty.length + down.length > 0) this.together = 1;
    else if (sent.some(({ id }) => this.refused.has(id)))
      this.together = Math.min(this.together * 2, this.options.batchSize);
    for (const { id } of sent) this.refused.delete(id);
    if (this.refused.size < mostRefused) for (const { row } of faulty) this.refused.add(row.id);
  }

  /** Returns the rejected rows to retry in one batch, or null if there are too few. */
  private refusedIn(rows: readonly ClaimedRow[]): readonly ClaimedRow[] | null {
    const found = this.together === 1 ? [] : this.headsOf(rows).filter(({ id }) => this.refused.has(id));
    return found.length > 2 ? found.slice(0, Math.max(3, this.together)) : null;
  }

  /** Returns the rows that wait for no other one. */
  private headsOf(rows: readonly ClaimedRow[]): readonly ClaimedRow[] {
    return this.parts.ordering !== undefined && areInOrder(rows) ? this.parts.ordering.headsOf(rows) : rows;
  }

  /** Stores each row's outcome. Returns how many sent rows had lost their lease by then. */
  private async settle(transaction: Transaction, result: BatchResult, lease: Lease | null): Promise<number> {
    const until = lease?.until ?? null;
    const leased = new Set(lease?.rows.map(({ id }) => id));
    const isOwn = ({ id }: { readonly id: string }): boolean => lease === null || leased.has(id);
    const sent = result.sent.filter(isOwn);
    const mark = { lease: until, clears: this.options.clearsSent !== false };
    const toIds = (rows: readonly ClaimedRow[]): string[] => rows.map(({ id }) => id);
    const marked = await markRowsSent(transaction, toIds(sent), { ...mark, note: null });
    const dropped = (result.dropped ?? []).filter(isOwn);
    await markRowsSent(transaction, toIds(dropped), { ...mark, note: writeNote({ kind: 'dropped' }) });
    const failures = this.failures(result).filter(isOwn);
    const done = new Set([...sent, ...dropped, ...failures].map(({ id }) => id));
    const untouched = (lease?.rows ?? [])
      .filter(({ id }) => !done.has(id))
      .map(({ id, attempts }): UnsentRow => ({ id, attempts, reason: null, retryInMs: 0 }));
    await markRowsUnsent(transaction, [...failures, ...untouched], until);
    return lease === null ? 0 : sent.length - marked;
  }

  private failures(result: BatchResult): readonly UnsentRow[] {
    const unknown = result.unknown.map(({ id, type, attempts }): UnsentRow => ({
      id,
      attempts,
      reason: `no route for the message type '${type}' in the relay's routes.ts`,
      retryInMs: 0,
    }));
    return [...unknown, ...result.faulty.map((rejection) => toRetry(rejection, this.options))];
  }
}

const nothing: Turn = { sent: [], faulty: [], unknown: [], answered: [], down: [], heldBack: 0, late: 0 };

/** A message that was tried before, and one for comparison, if there is one. */
type Doubtful = readonly [ClaimedRow, ...ClaimedRow[]];

/**
 * Returns a row to retry, and a second row that shows whether the broker works. The row with the fewest attempts goes
 * first, so rows that merely shared a batch with a crash are sent before the one that caused it.
 */
function findTriedBefore(candidates: readonly ClaimedRow[]): Doubtful | null {
  const [first] = candidates.filter(({ attempts }) => attempts > 0).sort((one, other) => one.attempts - other.attempts);
  if (first === undefined) return null;
  const others = candidates.filter((row) => row !== first);
  return [first, ...others.slice(-1)];
}

function areInOrder(rows: readonly ClaimedRow[]): rows is readonly RowInOrder[] {
  return rows[0] !== undefined && 'aggregate' in rows[0];
}
