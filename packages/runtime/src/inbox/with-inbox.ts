// Implements `withInbox`, which records a message's id in the subscriber's transaction and skips duplicates.

import { afterCommit } from '../scope/api.js';
import { inOwnTurn } from '../scope/enlist/turns.js';
import { runScope } from '../scope/one-transaction/run.js';
import { leaveOneWrite, openScope } from '../scope/open.js';
import { driver } from '../scope/orm-transaction/driver.js';
import { ScopeTransaction } from '../scope/orm-transaction/transaction.js';
import { openDelivery } from '../core/state/deliveries.js';
import { frames, openFrame } from '../core/state/frames.js';
import type { LevelOptions } from '../core/state/options.js';
import type { RecordedDelivery } from '../core/state/scope.js';
import { findSharedFunction } from '../core/state/shared-functions.js';
import * as rows from '../store/rows.js';
import { hasCode, isCopyAtOnce, repeat } from '../store/shared/database-errors.js';
import type { Transaction } from '../store/shared/database.js';
import { findChannel } from './client-hooks.js';
import { delayStart } from './delayed-start.js';
import { read } from './fields.js';
import { countFailures, explainRepeat, isOfOtherMessage, noteRun, readJobRun } from './job-runs.js';
import type { JobRun } from './job-runs.js';
import { identify, noteSource, withOwnKey } from './message-id.js';
import type { MessageIds } from './message-id.js';
import { reportDelivery, reportUnusableTable } from './reports.js';

/** The options of `withInbox`. */
export interface InboxOptions {
  /** The subscriber's name. Duplicates are detected separately for each name, so keep it when you move or rename the code. */
  readonly consumer: string;
  /** The message as the subscriber received it. A message without an id is never skipped. */
  readonly message: unknown;
  /** Returns what the work writes to, or a promise of it: a pool, a client, a repository or a model. */
  readonly database: () => unknown;
  /** The message type. It is stored for information only. */
  readonly type?: string;
  /** Gives each query a savepoint, for work that catches a database error and goes on. */
  readonly savepoints?: boolean;
  /** On MySQL, `read-committed` lets each read see the latest commits instead of a snapshot. */
  readonly isolation?: 'read-committed';
  /** With a joined pool: runs the work again after a deadlock or write conflict. Only for work without other effects. */
  readonly retry?: boolean;
  /** With a joined pool: the scope commits early if the work runs no query for this many milliseconds. The default is 5,000. */
  readonly idleMs?: number;
  /** With a joined pool: if the work throws, what it has written and published so far commits without the record, so a redelivery runs all of it again. */
  readonly keep?: boolean;
  /**
   * When the inbox record commits. By default, it commits with the work's writes. With `before`, it commits first, so
   * the work runs at most once; use that for effects such as mail. Use `last` for work that calls `commitSoFar`: the
   * part after the last call runs once, and a duplicate can rerun the earlier parts.
   */
  readonly record?: 'before' | 'last';
  /** Runs instead of the work if the message is a duplicate. Use it to acknowledge the message if the work normally does that. */
  readonly onDuplicate?: () => unknown;
}

/**
 * Runs `work` once for each message: its writes commit together with the record of the delivery. For a
 * duplicate it skips the work and resolves to undefined. Acknowledge the message after it has resolved. While the table is
 * missing, or the database user may not write it, the work runs unrecorded.
 */
export async function withInbox<T>(options: InboxOptions, work: () => Promise<T>): Promise<T | undefined> {
  if (openFrame()?.scope.quiet !== undefined) return leaveOneWrite(() => withInbox(options, work));
  const ids = identify(options.message);
  if (ids === null) return openScope(toScope(options), work);
  const noteStart = delayStart(ids);
  let hasStarted = false;
  const open = openDelivery(findChannel(ids.envelopes));
  const start = async (): Promise<T> => {
    hasStarted = true;
    noteStart();
    try {
      return await work();
    } finally {
      open.isWorkOver = true;
    }
  };
  try {
    const { owner } = await ownerOf(options);
    let delivery: Delivery = { ...ids, options, owner, run: await readJobRun(ids), next: null };
    let result = await deliver(delivery, start);
    while (delivery.next !== null) {
      delivery = delivery.next;
      result = await deliver(delivery, start);
    }
    if (hasStarted && isRejected(delivery, result))
      await driver.transaction(owner, async (handle) => inbox.forgetDelivery?.(handle, delivery.id, options.consumer));
    return result;
  } catch (error) {
    // The subscriber has worked without that table, and a broker may give a failed message up.
    if (!hasStarted && hasCode(error, unusableTable) && options.record !== 'before' && openFrame() === null) {
      reportUnusableTable(options.consumer);
      return await openScope(toScope(options), start);
    }
    if (!hasStarted && isObject(error)) ownErrors.add(error);
    throw error;
  } finally {
    noteStart();
    open.close();
  }
}

/** A missing table or right, on PostgreSQL and MySQL. No retry of the message would help. */
const unusableTable = /^(?:42P01|42501|1146|1142)$/;

/** The errors that have kept work from starting. */
const ownErrors = new WeakSet<object>();

/**
 * Throws the error again if it has kept `withInbox` from starting the work, as when the database is down. Call it first
 * in a `catch` that would swallow it, so that the message is not acknowledged unhandled.
 */
export function rethrowInboxError(error: unknown): void {
  if (ownErrors.has(error as object)) throw error;
}

/** True if the work has returned golevelup's `Nack`, or called its job's `moveToFailed`. */
function isRejected({ job, run, options }: Delivery, result: unknown): boolean {
  if (options.record === 'before') return false;
  return run === null ? typeof read(result, 'requeue') === 'boolean' : countFailures(job?.value) > run.failures;
}

function toScope(options: InboxOptions): LevelOptions {
  return { ...options, stage: 'dual-publish', events: [], inbox: 'unrecorded' };
}

async function deliver<T>(delivery: Delivery, work: () => Promise<T>): Promise<T | undefined> {
  const { id, eventId, options } = delivery;
  const scope = toScope(options);
  let recorded: RecordedDelivery | undefined;
  const run = async (): Promise<T> => {
    const open = openFrame()?.scope;
    open?.eventIds.received.add(eventId);
    recorded = open?.deliveries.find((each) => each.id === id && each.consumer === options.consumer && !each.hasFailed);
    try {
      return await work();
    } catch (error) {
      if (recorded !== undefined) recorded.hasFailed = true;
      throw error;
    }
  };
  if (options.record !== 'before' && openFrame() !== null) return openScope(scope, () => joinWith(delivery, run));
  if (options.record !== 'before' && mayBeJoined(delivery)) {
    const { isFirst, result } = await openScope({ ...scope, inbox: 'recorded' }, async () => {
      const answer = await recordThroughPool(delivery);
      return { isFirst: answer, result: answer === true ? await run() : undefined };
    }).catch((error: unknown) => {
      if (recorded?.isOvertaken !== true) throw error;
      report(delivery, false);
      return { isFirst: false, result: undefined as T | undefined };
    });
    if (isFirst === false && delivery.next === null) await options.onDuplicate?.();
    if (isFirst !== null) return result;
    unjoined.add(delivery.owner);
  }
  const { transaction, isFirst } = await frames.exit(() => beginWith(delivery));
  if (isFirst && options.record !== 'before') return runScope({ ...scope, inbox: 'recorded' }, run, transaction);
  await transaction.commit(() => Promise.resolve());
  if (isFirst) return openScope(scope, run);
  if (delivery.next === null) await options.onDuplicate?.();
  return undefined;
}

/**
 * Links a parsed `body` to the `message` that it came from, and returns `body`. Use it in a wrapper that passes only
 * the body to its subscribers, so that the inbox still finds the id in the message's headers or options.
 */
export function fromMessage<Body>(message: unknown, body: Body): Body {
  noteSource(body, message);
  return body;
}

interface Delivery extends MessageIds {
  readonly options: InboxOptions;
  /** The connection pool. */
  readonly owner: object;
  readonly run: JobRun | null;
  /**
   * The attempt to make after this one has committed. It has another key if the id belongs to another message. It has
   * the same if the record of an earlier run of this job has been deleted, which a rollback of the work must not undo.
   */
  next: Delivery | null;
}

/** An older `rows` file takes no type, and cannot look a record up. */
const inbox: {
  recordDelivery(transaction: Transaction, id: string, consumer: string, type?: string): Promise<boolean>;
  hasDelivery?(transaction: Transaction, id: string, consumer: string): Promise<boolean>;
  readDeliveryNote?(transaction: Transaction, id: string, consumer: string): Promise<string>;
  forgetDelivery?(transaction: Transaction, id: string, consumer: string): Promise<void>;
} = rows;

/** Returns whether the delivery is the first. */
async function recordIn(handle: Transaction, delivery: Delivery): Promise<boolean> {
  const { id, eventId, hasFormerId, options, run } = delivery;
  const { consumer, type } = options;
  delivery.next = null;
  const isNew = await inbox.recordDelivery(handle, id, consumer, noteRun(type ?? '', delivery, run));
  if (isNew && !(hasFormerId && (await inbox.hasDelivery?.(handle, eventId, consumer)) === true)) return true;
  const note = (await inbox.readDeliveryNote?.(handle, isNew ? eventId : id, consumer)) ?? '';
  if (isNew) return isOfOtherMessage(note, delivery);
  // The queue's own retry stays a duplicate: the writes have committed, and only something after them has failed.
  const isReopened = explainRepeat(note, run) === 'asked';
  if (isReopened) await inbox.forgetDelivery?.(handle, id, consumer);
  if (isReopened) delivery.next = { ...delivery };
  else if (isOfOtherMessage(note, delivery)) delivery.next = withOwnKey(delivery);
  return false;
}

function report({ options, eventId, next }: Delivery, isFirst: boolean): void {
  if (next === null) reportDelivery(options.consumer, eventId, isFirst);
}

async function record(delivery: Delivery, transaction: ScopeTransaction): Promise<boolean> {
  const { handle } = await transaction.open(delivery.owner);
  const isFirst = await recordIn(handle, delivery);
  report(delivery, isFirst);
  return isFirst;
}

/** Begins a transaction whose first statement records the delivery. */
function beginWith(delivery: Delivery): Promise<{ readonly transaction: ScopeTransaction; readonly isFirst: boolean }> {
  return repeat(async () => {
    const transaction = new ScopeTransaction(delivery.options.isolation);
    try {
      return { transaction, isFirst: await record(delivery, transaction) };
    } catch (error) {
      await transaction.rollBack();
      throw error;
    }
  }, isCopyAtOnce);
}

/** Pools that are not joined, in a process that has joined another one. */
const unjoined = new WeakSet<object>();

function mayBeJoined({ owner }: Delivery): boolean {
  return findSharedFunction('recordInScope') !== undefined && !unjoined.has(owner);
}

async function recordThroughPool(delivery: Delivery): Promise<boolean | null> {
  const { id, owner } = delivery;
  const { consumer } = delivery.options;
  const recordInScope = findSharedFunction('recordInScope');
  const isFirst = (await recordInScope?.({ id, consumer, owner }, (handle) => recordIn(handle, delivery))) ?? null;
  if (isFirst !== null) report(delivery, isFirst);
  return isFirst;
}

/** Records the delivery in the transaction of the scope around it. If the work fails, that scope cannot commit the record. */
async function joinWith<T>(delivery: Delivery, work: () => Promise<T>): Promise<T | undefined> {
  const { consumer, onDuplicate } = delivery.options;
  // The record of a failed attempt is still in the transaction, and would make this one pass for a duplicate.
  const failed = openFrame()?.scope.deliveries.find(
    (each) => each.id === delivery.id && each.consumer === consumer && each.hasFailed && each.isHeld,
  );
  if (failed !== undefined) {
    failed.hasFailed = false;
    return work();
  }
  const throughPool = mayBeJoined(delivery) ? await recordThroughPool(delivery) : null;
  const isFirst =
    throughPool ??
    (await inOwnTurn(async (transaction) => {
      // This write is counted already.
      const isBegunOnPool = !transaction.hasBegun && transaction.writes > 1;
      if (isBegunOnPool || !transaction.accepts(delivery.owner))
        throw new Error(
          `The inbox of '${consumer}' is in another database than the scope around it. Call the subscriber outside that scope.`,
        );
      return record(delivery, transaction);
    }));
  if (isFirst) return work();
  if (onDuplicate !== undefined && delivery.next === null) afterCommit(onDuplicate);
  return undefined;
}

/** Returns the pool in a wrapper object. Some ORM objects are thenable, so they must not be awaited. */
async function ownerOf({ consumer, database }: InboxOptions): Promise<{ readonly owner: object }> {
  const given = database();
  const owner = poolOf(given) ?? (given instanceof Promise || !isRoot(given) ? poolOf(await given) : null);
  if (owner !== null) return { owner };
  throw new TypeError(
    `The inbox of '${consumer}' cannot begin a transaction on what 'database' returned. Return the pool, client, repository or model that the work writes to, not a transaction or a mock.`,
  );
}

function isObject(value: unknown): value is object {
  return (typeof value === 'object' && value !== null) || typeof value === 'function';
}

function isRoot(value: unknown): value is object {
  return isObject(value) && driver.isRoot(value);
}

function poolOf(target: unknown): object | null {
  if (driver.poolOf !== undefined) return isObject(target) ? driver.poolOf(target) : null;
  return isRoot(target) ? driver.ownerOf({ target, steps: [] }) : null;
}
