// The explicit form: a handler stores its event in a plain transaction, and sends it after the commit.
import { AsyncResource } from 'async_hooks';
import { now } from '../common/real-timers.js';
import { settings } from '../common/settings.js';
import { findScopes } from '../core/capture/scope-link.js';
import { ignore } from '../core/connection/pool.js';
import type { Pool } from '../core/connection/pool.js';
import { noteHolder } from '../core/connection/spare-connection.js';
import { waitForMarks } from '../core/sends/wait-for-marks.js';
import { openFrame } from '../core/state/frames.js';
import { isOff, isSwitchedOff } from '../core/state/off-switch.js';
import { toScopeOptions } from '../core/state/options.js';
import type { LevelOptions, Routes } from '../core/state/options.js';
import { runSwitchedOff, runTraced } from '../core/state/run.js';
import { findOneWrite, isQuiet } from '../core/state/scope.js';
import type { OneWriteMessage } from '../core/state/scope.js';
import { captureStack, readOrigin } from '../prove/trace-text.js';
import type { Origin } from '../prove/trace-text.js';
import { isTraceOn } from '../prove/trace.js';
import { findAttempt, insertRemembered, isInLongLoop, noteInsert } from './attempts.js';
import type { Attempt } from './attempts.js';
import type { Refusal } from './guard-types.js';
import { insertInTurn } from './insert.js';
import { findDatabase, recognize } from './register.js';
import { discardStores, sendStores } from './send.js';
import { runPublisher, StoredPublish } from './stored-publish.js';
import type { Pending } from './stored-publish.js';
import type { UnjoinedScope } from './unjoined-scope.js';

export { transaction } from './transaction.js';
export type { TransactionOf, WorkOptions } from './transaction.js';

/** The options of `outboxEvent`. */
export interface EventOptions {
  /** If the send fails, deletes its row and does not leave it to recovery. Use it if your code needs the result, or undoes the write. */
  readonly withdraw?: boolean;
  /** An error of the publisher before its `capture` is thrown by `store`, and so rolls the write back. Otherwise `send` throws it. */
  readonly rollsBack?: boolean;
  /** For a publish that stood inside the transaction. Like `rollsBack`, and since the commit is final, a failed send is only logged. */
  readonly inTransaction?: boolean;
  /** Also adds `eventId` to a JSON body where the message has headers. An inbox that reads only the body needs that. */
  readonly idInBody?: boolean;
  /** The stage `outbox-only`: the relay sends a stored message, and its publisher gets a placeholder. */
  readonly storeOnly?: boolean;
  /** States that earlier writes commit without the event. It affects only reports. */
  readonly protection?: 'last-write';
  /** The kind of thing that the event is about, such as `order`. By default it follows from the message. */
  readonly aggregateType?: string;
}

/** The options of one `store`. */
export interface StoreOptions {
  /** The id of the thing that the event is about. The relay can keep the order of its events. */
  readonly aggregateId?: string | number;
}

/** An event between its `store` and its `send`. Make one for each run of a handler. */
export interface OutboxEvent<Result = unknown> {
  /**
   * Calls `publish`, pauses it at its `capture`, and inserts that message on `transaction`. Await it after the last write. A row
   * that cannot be inserted is logged, and sent anyway. Several calls add up, and those that start together share one insert.
   */
  store(transaction: unknown, publish: () => PromiseLike<Result> | Result, options?: StoreOptions): Promise<void>;
  /**
   * Call it right after the commit. It lets each publisher go on, in order, and returns the result of the last or throws the
   * first error. It sends nothing that was rolled back. If no `store` was reached, it calls `publish`, or else does nothing.
   * It resolves once the rows are marked as sent, and waits about a second for that at most.
   */
  send(publish?: () => PromiseLike<Result> | Result): Promise<Result>;
  /**
   * Deletes what was stored and not sent, so that no event follows. With work between the commit and `send`, await it in a
   * `finally` around both. Recovery leaves the rows alone meanwhile, for up to 120 grace periods: an hour by default. It never
   * throws, and retries a failed delete in the background. Do not use it with a relay that repeats the event, or `storeOnly`.
   */
  discard(): Promise<void>;
}

/** The publisher gets a placeholder at once, and `send` throws no error of the client. */
const loggedLater = { defer: true, send: 'caught' } as const;

/** Returns an event to store in a transaction and to send after it. After a crash in between, recovery sends it. */
export function outboxEvent<Result = unknown>(routes: Routes, options: EventOptions = {}): OutboxEvent<Result> {
  const { storeOnly, withdraw = false, protection, aggregateType, inTransaction = false, idInBody = false } = options;
  const stage = storeOnly === true ? 'outbox-only' : 'dual-publish';
  const base = toScopeOptions(stage, routes, protection === undefined ? { withdraw } : { withdraw, protection });
  return new Event(
    { ...base, ...(inTransaction ? loggedLater : {}), aggregate: { type: aggregateType }, idInBody },
    options.rollsBack === true || inTransaction,
    captureStack(outboxEvent, 2),
  );
}

/** By an event's first route and the source text of its publisher. */
const origins = new Map<string, Origin>();

/** Returns where the application has called `outboxEvent`. */
function findPlace({ events }: LevelOptions, publish: () => unknown, stack: Error): Origin {
  const key = `${events[0]?.type ?? ''} ${String(publish)}`;
  const origin = (isTraceOn() ? undefined : origins.get(key)) ?? readOrigin(stack);
  if (origins.size < 10_000) origins.set(key, origin);
  return origin;
}

class Event<Result> implements OutboxEvent<Result> {
  private pending: Pending[] = [];
  private readonly refusal: Refusal = {};
  /** A publisher must not find an ambient transaction that has ended by the time it goes on. */
  private readonly context = new AsyncResource('OutboxEvent');
  private readonly isLeftToScope: boolean;
  /** It is `sending` if `send` has had to store its own publisher, which `discard` must leave alone. */
  private phase: 'new' | 'stored' | 'sending' = 'new';
  /** Those of its last store. */
  private pool: Pool | null = null;
  private attempt: Attempt | undefined;

  private readonly options: LevelOptions;
  private readonly rollsBack: boolean;
  private readonly stack: Error;

  constructor(options: LevelOptions, rollsBack: boolean, stack: Error) {
    this.stack = stack;
    this.options = options;
    this.rollsBack = rollsBack;
    this.isLeftToScope = findScopes()?.findCaller(options.events)?.decidesCommit === true;
    this.context.emitDestroy();
  }

  async store(transaction: unknown, publish: () => unknown, { aggregateId }: StoreOptions = {}): Promise<void> {
    if (typeof publish !== 'function')
      throw new TypeError(
        "The second argument of 'store' must be a function that publishes: store(tx, () => publish(…)).",
      );
    this.phase = 'stored';
    const origin = findPlace(this.options, publish, this.stack);
    const options = { ...this.options, origin, aggregate: { ...this.options.aggregate, id: aggregateId } };
    const attempt = findAttempt(transaction);
    const entered = attempt?.entered ?? recognize(transaction)?.library.enter(transaction) ?? null;
    const pool = entered === null || isOff(options.events) ? null : findDatabase();
    // A scope of one write cannot hold MongoDB's transaction.
    const isLeft = this.isLeftToScope && !(pool?.dialect === 'mongodb' && isQuiet(openFrame()?.scope));
    if (pool === null || entered === null || isLeft) return this.keepUnstored(options, publish, entered?.attempt);
    const { refusal, rollsBack } = this;
    const start = (): StoredPublish =>
      new StoredPublish({ pool, entered, attempt, refusal }, options, publish, rollsBack);
    const stored = rollsBack ? start() : this.context.runInAsyncScope(start);
    [this.pool, this.attempt] = [pool, attempt];
    this.pending.push(stored);
    attempt?.stores.push(stored);
    const isRemembered =
      attempt !== undefined && (settings as { readonly insertsAtCommit?: boolean }).insertsAtCommit === true;
    if (isRemembered && attempt?.remembered.push(stored) === 1) attempt.rememberedAt = now();
    try {
      await (isRemembered ? stored.paused : insertInTurn(stored, attempt ?? { entered }));
      if (attempt !== undefined && !isRemembered) noteInsert(attempt);
      else if (attempt !== undefined && isInLongLoop(attempt)) await insertRemembered(attempt);
      if (stored.isThrown) throw stored.error;
    } catch (error) {
      this.pending = this.pending.filter((each) => each !== stored);
      throw error;
    }
  }

  /** The publisher runs where the original code had it. Its message is stored by a caller's scope, or by itself. */
  private async keepUnstored(options: LevelOptions, publish: () => unknown, attempt: unknown): Promise<void> {
    const work = async (): Promise<unknown> => await publish();
    let apart: UnjoinedScope | undefined;
    const workApart = (messages: UnjoinedScope): Promise<unknown> => {
      apart = messages;
      return work();
    };
    const run = (): Promise<unknown> => {
      const caller = findScopes()?.findCaller(options.events);
      if (caller) return caller.takeOver(options, work);
      if (!isSwitchedOff(options.events)) return runPublisher(findDatabase(), options, workApart);
      const off = { ...options, isOff: true };
      return runTraced(off, (each) => runSwitchedOff(off, each), work);
    };
    const isInPlace = this.rollsBack && (this.isLeftToScope || isOff(options.events) || findDatabase() === null);
    const result = isInPlace ? await run() : undefined;
    const send = isInPlace ? (): Promise<unknown> => Promise.resolve(result) : run;
    const takeCommitted = (): readonly OneWriteMessage[] => apart?.takeCommitted() ?? [];
    this.pending.push({ identity: [attempt], rows: [], findState: () => 'unknown', send, takeCommitted });
  }

  async send(publish?: () => unknown): Promise<Result> {
    // A mock or a wrapper has dropped the callback with `store`.
    if (this.phase === 'new' && publish !== undefined) {
      const storing = this.store(null, publish);
      this.phase = 'sending';
      await storing;
    }
    const stores = this.pending.splice(0);
    if (stores.length === 0) return undefined as unknown as Result;
    // A caller's scope may have delayed the commit.
    const outer = this.isLeftToScope ? null : findOneWrite(openFrame()?.scope);
    if (outer !== null) await outer.commitSoFar();
    // The handler has joined a transaction that its caller has yet to commit.
    if (this.attempt?.state === 'open') await insertRemembered(this.attempt)?.catch(ignore);
    const forget = this.pool && noteHolder(this.pool, () => stores.some((store) => store.isHeld?.()));
    try {
      return (await sendStores(stores, this.pool)) as Result;
    } finally {
      await waitForMarks(stores.flatMap((store) => store.takeCommitted()));
      forget?.();
    }
  }

  async discard(): Promise<void> {
    const stores = this.phase === 'stored' ? this.pending.splice(0) : [];
    if (stores.length === 0 || this.pool === null) return;
    // As in `send`, the rows may not have committed yet. An error of a caller's scope is left for its code.
    await findOneWrite(openFrame()?.scope)?.flush().catch(ignore);
    if (this.attempt?.state === 'open') await insertRemembered(this.attempt)?.catch(ignore);
    await discardStores(stores, this.pool);
  }
}
