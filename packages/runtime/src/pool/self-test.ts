// A join relies on private members of a library, which any version may change. So it is tried before the first scope writes.
import { AsyncResource } from 'async_hooks';
import { setTimeout } from 'timers';
import { hasMethod, propertyOf } from '../driver-types.js';
import { isTestRun } from '../mocks.js';
import { ScopeTransaction } from '../scope-transaction.js';
import { createScope, frames, joins, runIn } from '../scope.js';
import type { Frame, Joined } from '../scope.js';
import { endsInTime } from './alone.js';
import { enableAllAsyncHooks } from './bluebird.js';
import { ignore, joined } from './pool.js';
import type { PoolScope } from './pool.js';

/** Starts a read as the service would. Returns null if the client has not connected yet. */
export type TrialQuery = () => PromiseLike<unknown> | null;

const settleMs = 50;
const stopMessage = 'This query only tries the join of the outbox, and is not sent.';
const notInScope = 'a query has not reached the scope that it was made in';
const contextLost = 'a promise has lost the async context, as those of Bluebird do before 3.7';

/** The trial must not take part in the transaction or the trace of the request that happens to be first. */
const noRequest = new AsyncResource('OutboxSelfTest');
// It stays usable, and Jest no longer takes it for an open handle.
noRequest.emitDestroy();

/** Has the first scope try the join with this query. Not in tests, whose mocks would answer it. */
export function tryBeforeFirstScope(query: TrialQuery): void {
  enableAllAsyncHooks();
  if (joins.selfTest !== undefined) return;
  joins.startSelfTest = () => {
    enableAllAsyncHooks();
    if (isTestRun || process.env['NODE_ENV'] === 'test') return void delete joins.startSelfTest;
    const finding = noRequest.runInAsyncScope(() => findJoinFault(query));
    if (finding === null) return;
    delete joins.startSelfTest;
    // A query that hangs must not hold the scopes up. Its verdict still counts when it comes.
    joins.selfTest = endsInTime(finding.then(report)).then((): void => void (joins.selfTest = null));
  };
}

/** For a pool of pg, mysql or mysql2. The last has its pool with callbacks below the one with promises. */
export function tryDriverPool(given: unknown): void {
  const pool = (propertyOf(given, 'pool') ?? given) as { query(sql: string, done: (error: unknown) => void): unknown };
  if (!joined.has(pool) && !joined.has(given as object)) return;
  const query: TrialQuery = () =>
    new Promise((resolve, reject) => void pool.query('SELECT 1', (error) => (error ? reject : resolve)(error)));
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
  joins.isBroken = true;
  console.error(
    `outbox: THE JOIN DOES NOT WORK, so no handler is protected: ${fault}. Handlers at dual-publish now run as legacy code, and a crash can lose their events. Inboxes and handlers at outbox-only are not atomic. Go back to the earlier version of the library, or run 'outboxify update --write' with the latest outboxify.`,
  );
}

/**
 * Resolves to what is wrong, or to null. Two queries run at once, since a shared queue gives both the context of the first.
 * They end at their scopes, so a join that works sends nothing to the database.
 */
function findJoinFault(query: TrialQuery): Promise<string | null> | null {
  const first = startTrial(query);
  if (first === null) return null;
  const second = startTrial(query) ?? first;
  const classes = [Promise, first.promiseClass];
  return Promise.all([first.fault, second.fault, ...classes.map(findContextFault)]).then(
    (faults) => faults.reverse().find((fault) => fault !== null) ?? null,
  );
}

interface Trial {
  readonly fault: Promise<string | null>;
  readonly promiseClass: unknown;
}

function startTrial(query: TrialQuery): Trial | null {
  let judge: (fault: string | null) => void = ignore;
  const fault = new Promise<string | null>((resolve) => (judge = resolve));
  let hasArrived = false;
  const frame = createFrame(() => {
    hasArrived = true;
    // The library may try again for long.
    setTimeout(judge, settleMs, null);
  });
  // As in a handler, `await` is what starts a query builder.
  const wait = async (result: PromiseLike<unknown>): Promise<void> => void (await result);
  return runIn(frame, () => {
    const result = attempt(query);
    if (result === null) return null;
    wait(result).then(
      () => judge(hasArrived ? null : notInScope),
      (error: unknown) => judge(explainError(error, hasArrived)),
    );
    return { fault, promiseClass: propertyOf(result, 'constructor') };
  });
}

/** Most errors say nothing about the join, such as that of a client that is closed. */
function explainError(error: unknown, hasArrived: boolean): string | null {
  if (hasArrived)
    return error instanceof TypeError ? `the library rejects a scope's connection (${error.message})` : null;
  return propertyOf(error, 'message') === stopMessage ? notInScope : null;
}

function attempt(query: TrialQuery): PromiseLike<unknown> | null {
  try {
    return query();
  } catch (error) {
    return Promise.reject(new Error(String(error)));
  }
}

/** Returns the frame of a scope that stops each query. */
function createFrame(onArrival: () => void): Frame {
  const stop = (): Promise<never> => {
    onArrival();
    return Promise.reject(new Error(stopMessage));
  };
  const stopping: PoolScope = {
    isQuiet: false,
    hasBegun: false,
    isBegunOn: () => false,
    borrow: () => ({ lease: { isInTransaction: false, run: stop, release: ignore }, shared: { connect: stop } }),
    meet: stop,
    stepAside: stop,
    markMessages: ignore,
  };
  const scope = createScope({ stage: 'dual-publish', events: [] }, new ScopeTransaction());
  scope.joined = stopping as unknown as Joined;
  return { scope, options: scope.options, parent: null, queue: { last: Promise.resolve() } };
}

async function findContextFault(promiseClass: unknown): Promise<string | null> {
  if (!hasMethod(promiseClass, 'resolve') || !hasMethod(promiseClass, 'all')) return null;
  const keepsFrame = (frame: Frame): Promise<boolean> =>
    runIn(frame, () => (promiseClass as PromiseConstructor).resolve().then(() => frames.getStore() === frame));
  const kept = await Promise.all([createFrame(ignore), createFrame(ignore)].map(keepsFrame));
  return kept.includes(false) ? contextLost : null;
}
