// The explicit form: a handler stores its event in a plain transaction, and sends it after the commit.
import { AsyncResource } from 'async_hooks';
import { captureStack, readOrigin } from '../../prove/trace-text.js';
import type { Origin } from '../../prove/trace-text.js';
import { isTraceOn } from '../../prove/trace.js';
import { ignore } from '../connection/pool.js';
import { isOff } from '../off-switch.js';
import { enterScope } from '../enter.js';
import { openFrame, outside } from '../state/frames.js';
import { toScopeOptions } from '../state/options.js';
import type { LevelOptions, Routes } from '../state/options.js';
import { findQuiet, isQuiet } from '../state/scope.js';
import type { Refusal } from './insert.js';
import { decidesCommit } from './outer-scope.js';
import { findDatabase, recognize } from './register.js';
import { StoredPublish } from './stored-publish.js';
import type { Pending, State } from './stored-publish.js';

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
   * that cannot be inserted is logged, and sent anyway. Several calls add up.
   */
  store(transaction: unknown, publish: () => PromiseLike<Result> | Result, options?: StoreOptions): Promise<void>;
  /**
   * Call it right after the commit. It lets each publisher go on, in order, and returns the result of the last or throws the
   * first error. It sends nothing that was rolled back. If no `store` was reached, it calls `publish`, or else does nothing.
   */
  send(publish?: () => PromiseLike<Result> | Result): Promise<Result>;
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
  private readonly pending: Pending[] = [];
  private readonly refusal: Refusal = {};
  /** The stores take turns, since each has a savepoint. */
  private turn: Promise<unknown> = Promise.resolve();
  /** A publisher must not find an ambient transaction that has ended by the time it goes on. */
  private readonly context = new AsyncResource('OutboxEvent');
  private readonly isLeftToScope: boolean;

  private readonly options: LevelOptions;
  private readonly rollsBack: boolean;
  private readonly stack: Error;

  constructor(options: LevelOptions, rollsBack: boolean, stack: Error) {
    this.stack = stack;
    this.options = options;
    this.rollsBack = rollsBack;
    this.isLeftToScope = decidesCommit(openFrame(), options.events);
    this.context.emitDestroy();
  }

  async store(transaction: unknown, publish: () => unknown, { aggregateId }: StoreOptions = {}): Promise<void> {
    if (typeof publish !== 'function')
      throw new TypeError(
        "The second argument of 'store' must be a function that publishes: store(tx, () => publish(…)).",
      );
    const origin = findPlace(this.options, publish, this.stack);
    const options = { ...this.options, origin, aggregate: { ...this.options.aggregate, id: aggregateId } };
    const found = recognize(transaction);
    const entered = found?.library.enter(transaction) ?? null;
    // A default scope cannot hold MongoDB's transaction.
    const isLeft = this.isLeftToScope && !(found?.dialect === 'mongodb' && isQuiet(openFrame()?.scope));
    const pool = entered === null || isLeft || isOff(options.events) ? null : findDatabase();
    if (pool === null || entered === null) return this.keepUnstored(options, publish, entered?.attempt);
    const stored = new StoredPublish(pool, options);
    await (this.rollsBack ? stored.start(publish) : this.context.runInAsyncScope(() => stored.start(publish)));
    if (this.rollsBack && stored.failure !== null) throw stored.failure.error;
    const inserting = this.turn.then(() => outside(() => stored.insert(transaction, entered, this.refusal)));
    this.turn = inserting.catch(ignore);
    await inserting;
    this.pending.push(stored);
  }

  /** The publisher runs where the original code had it, in a scope that holds no write. */
  private async keepUnstored(options: LevelOptions, publish: () => unknown, attempt: unknown): Promise<void> {
    const run = (): Promise<unknown> => enterScope(options, async () => await publish());
    const isInPlace = this.rollsBack && (this.isLeftToScope || isOff(options.events) || findDatabase() === null);
    const result = isInPlace ? await run() : undefined;
    const send = isInPlace ? (): Promise<unknown> => Promise.resolve(result) : run;
    this.pending.push({ attempt: [attempt], findState: () => 'unknown', send });
  }

  async send(publish?: () => unknown): Promise<Result> {
    if (this.pending.length === 0 && publish !== undefined) await this.store(null, publish);
    const stores = this.pending.splice(0);
    // A caller's scope may have delayed the commit.
    const outer = this.isLeftToScope || stores.length === 0 ? null : findQuiet(openFrame()?.scope);
    if (outer !== null) await outer.commitSoFar();
    const due = await findDue(stores);
    let result: unknown;
    for (let next = due.shift(); next !== undefined; next = due.shift()) {
      try {
        result = await next.store.send(next.state);
      } catch (error) {
        // The original code would not have reached the others.
        for (const { store } of due) await store.drop?.(true);
        throw error;
      }
    }
    return result as Result;
  }
}

/** Leaves out what was rolled back. If the database cannot tell, only the last attempt counts. */
async function findDue(stores: readonly Pending[]): Promise<{ readonly store: Pending; readonly state: State }[]> {
  const found: { readonly store: Pending; readonly state: State }[] = [];
  for (const store of stores) found.push({ store, state: await outside(() => store.findState()) });
  const isSame = (one: Pending, other: Pending | undefined): boolean =>
    one.attempt.every((part, at) => part === (other?.attempt[at] ?? part));
  const gone = found.filter(({ state }) => state === 'gone');
  return found.filter(({ store, state }) => {
    // A store without a row shares the fate of its attempt.
    const isLeft = state === 'open' || (state === 'unknown' && !gone.some((each) => isSame(store, each.store)));
    const isDue = state === 'committed' || (isLeft && isSame(store, stores[stores.length - 1]));
    if (!isDue) void store.drop?.(false);
    return isDue;
  });
}
