// Checks once, before the first scope writes, that a query on the joined pool really reaches its scope. `joinPool`
// relies on private members of a library, which any version may change.
import { AsyncLocalStorage, AsyncResource } from 'async_hooks';
import { setImmediate } from 'timers';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isTestRun } from '../../common/mocks.js';
import { isTraceOn } from '../../prove/trace.js';
import { log } from '../../telemetry/logger.js';
import type { Borrowed, PoolScope } from '../connection/pool-scope.js';
import { ignore, joined } from '../../core/connection/pool.js';
import type { Connection, Pool } from '../../core/connection/pool.js';
import { endsInTime } from '../../core/connection/separate-connection.js';
import { ScopeTransaction } from '../orm-transaction/transaction.js';
import { outside, runIn } from '../../core/state/frames.js';
import { markJoinBroken, scheduleJoinCheck } from '../../core/state/join-link.js';
import { createScope } from '../../core/state/scope.js';
import type { Frame, Joined } from '../../core/state/scope.js';
import { enableAllAsyncHooks } from './bluebird.js';

/** Starts a read as the service would. Returns null if the client has not connected yet. */
export type TrialQuery = () => PromiseLike<unknown> | null;

const notInScope = 'a query has not reached the scope that it was made in';
const contextLost = 'a promise has lost the async context, as those of Bluebird do before 3.7';

/** The trial must not take part in the transaction or the trace of the request that happens to be first. */
const noRequest = new AsyncResource('OutboxSelfTest');
// The resource stays usable, and Jest no longer reports it as an open handle.
noRequest.emitDestroy();

/** Has the first scope try the join with this query. Not in tests, whose mocks would answer it, nor under `prove`. */
export function tryBeforeFirstScope(query: TrialQuery): void {
  enableAllAsyncHooks();
  scheduleJoinCheck(() => {
    enableAllAsyncHooks();
    if (isTestRun || process.env['NODE_ENV'] === 'test' || isTraceOn()) return 'skipped';
    const finding = noRequest.runInAsyncScope(() => findJoinFault(query));
    // A query that hangs must not hold the scopes up. Its verdict still counts when it comes.
    return finding === null ? 'not-connected' : endsInTime(finding.then(report));
  });
}

/** For a pool of pg, mysql or mysql2. The last has its pool with callbacks below the one with promises. */
export function tryDriverPool(given: unknown): void {
  const pool = (propertyOf(given, 'pool') ?? given) as { query(sql: string, done: (error: unknown) => void): unknown };
  if (!joined.has(pool) && !joined.has(given as object)) return;
  const query: TrialQuery = () =>
    new Promise((resolve, reject) => {
      const result = pool.query('SELECT 1', (error) => (error ? reject : resolve)(error));
      // The service's own wrapper of that method may expect no callback.
      if (result instanceof Promise) result.catch(ignore);
    });
  tryBeforeFirstScope(query);
}

export function tryMongoClient(getClient: () => unknown): void {
  tryBeforeFirstScope(() => {
    const client = getClient() as { db(): { collection(name: string): { findOne(filter: object): Promise<unknown> } } };
    return propertyOf(client, 'topology') === undefined
      ? null
      : client.db().collection('outbox').findOne({ _id: null });
  });
}

function report(fault: string | null): void {
  if (fault === null) return;
  markJoinBroken();
  log.error(
    `THE JOIN DOES NOT WORK, so no handler is protected: ${fault}. Handlers at dual-publish now run without the outbox, and a crash can lose their events. Inboxes and handlers at outbox-only are not atomic. Go back to the earlier version of the library, or run 'outboxify update --write' with the latest outboxify.`,
  );
}

/**
 * Resolves to what is wrong, or to null. Two queries run at once, since a shared queue gives both the context of the first.
 * They wait in their scopes for the verdict, so a join that works sends nothing to the database.
 */
function findJoinFault(query: TrialQuery): Promise<string | null> | null {
  let conclude: (isSound: boolean) => void = ignore;
  const verdict = new Promise<boolean>((resolve) => (conclude = resolve));
  const first = startTrial(query, verdict);
  if (first === null) return null;
  const trials = [first, startTrial(query, verdict) ?? first];
  const finding = (async (): Promise<string | null> => {
    const ofPromises = (await findContextFault(Promise)) ?? (await findContextFault(first.promiseClass));
    // If both queries have come to one scope, the other never hears of its own.
    const firstFault = ofPromises ?? (await Promise.race(trials.map(({ fault }) => fault)));
    return firstFault ?? (await Promise.all(trials.map(({ fault }) => fault))).find(Boolean) ?? null;
  })();
  void finding.then((fault) => {
    for (const { frame } of trials) frame.scope.isOpen = false;
    conclude(fault === null);
  });
  // A service that takes one query at a time lets the second go only after the first.
  void endsInTime(finding).then(() => conclude(false));
  return finding;
}

interface Trial {
  readonly frame: Frame;
  readonly fault: Promise<string | null>;
  readonly promiseClass: unknown;
}

function startTrial(query: TrialQuery, verdict: Promise<boolean>): Trial | null {
  let judge: (fault: string | null) => void = ignore;
  const fault = new Promise<string | null>((resolve) => (judge = resolve));
  let arrivals = 0;
  const frame = createFrame(async () => {
    arrivals += 1;
    // A library that cannot use what the scope returns has thrown by then.
    setImmediate(() => judge(arrivals === 1 ? null : notInScope));
    if (await verdict) throw new Error('This query only tries the join of the outbox, and is not sent.');
  });
  // Most errors say nothing about the join, such as that of a client that is closed.
  const onError = (error: unknown): void => {
    const message = String(propertyOf(error, 'message'));
    const isOfJoin = arrivals > 0 && message.endsWith('is not a function');
    judge(isOfJoin ? `the library cannot use a scope's connection (${message})` : null);
  };
  // As in a handler, `await` is what starts a query builder.
  const wait = async (result: PromiseLike<unknown>): Promise<void> => void (await result);
  return runIn(frame, () => {
    const result = attempt(query);
    if (result === null) return null;
    wait(result).then(() => judge(arrivals > 0 ? null : notInScope), onError);
    return { frame, fault, promiseClass: propertyOf(result, 'constructor') };
  });
}

function attempt(query: TrialQuery): PromiseLike<unknown> | null {
  try {
    return query();
  } catch (error) {
    return Promise.reject(new Error(String(error)));
  }
}

/**
 * Returns the frame of a scope in which each query waits for `admit`. Where the context is lost, a request's query may come
 * here too, so one that is admitted gets a connection of its own.
 */
function createFrame(admit: () => Promise<void>): Frame {
  const waiting: PoolScope = {
    isQuiet: false,
    hasBegun: false,
    isBegunOn: () => false,
    borrow: (pool) => lendAfter(admit(), pool),
    meet: admit,
    stepAside: admit,
    markMessages: ignore,
  };
  const scope = createScope({ stage: 'dual-publish', events: [] }, new ScopeTransaction());
  scope.joined = waiting as unknown as Joined;
  return { scope, options: scope.options, parent: null, queue: { last: Promise.resolve() } };
}

function lendAfter<Real extends Connection>(admitted: Promise<void>, pool: Pool<Real>): Borrowed<Real> {
  const real = admitted.then(() => outside(() => pool.acquire()));
  let isReleased = false;
  const release = (isBroken: boolean): void => {
    if (!isReleased) real.then((connection) => connection.release(isBroken), ignore);
    isReleased = true;
  };
  return {
    lease: { isInTransaction: null, run: (_, send) => real.then(send), release },
    shared: { connect: () => real },
  };
}

async function findContextFault(promiseClass: unknown): Promise<string | null> {
  if (!hasMethod(promiseClass, 'resolve') || !hasMethod(promiseClass, 'all')) return null;
  const values = new AsyncLocalStorage<number>();
  const keepsValue = async (value: number): Promise<boolean> =>
    await values.run(value, () =>
      (promiseClass as PromiseConstructor).resolve().then(() => values.getStore() === value),
    );
  // A query of Postgres.js is a promise whose class cannot make others. That says nothing about the join.
  const kept = await Promise.all([1, 2].map((value) => keepsValue(value).catch(() => true)));
  values.disable();
  return kept.includes(false) ? contextLost : null;
}
