import type { Transaction } from '../../store/shared/database.js';
import { log } from '../../telemetry/logger.js';
import { commandOf, lastStep, recordedQueries, replay, unsupported } from '../orm-transaction/driver-types.js';
import type { Query, Session } from '../orm-transaction/driver-types.js';
import { driver } from '../orm-transaction/driver.js';
import type { Savepoint, ScopeTransaction } from '../orm-transaction/transaction.js';
import { openFrame } from '../../core/state/frames.js';
import { isPoolJoined } from '../../core/state/join-link.js';
import { countWrite, discard, fail, hasOrmTransaction, ormTransactionOf } from '../../core/state/scope.js';
import type { Deferred, Frame, Scope } from '../../core/state/scope.js';
import { shareFunctions } from '../../core/state/shared-functions.js';
import { drain, inOwnTurn, takeTurn } from './turns.js';

export { inOwnTurn };

/**
 * Makes one query part of the current `withOutbox` or `withInbox`: `await enlist(this.orders).save(order)`. Outside a scope, and
 * once a pool is joined, it returns its argument. Write the whole query in one expression; do not keep the result of `enlist` in a variable.
 */
export function enlist<T>(target: T): T {
  const frame = openFrame();
  if (frame === null || target === null || (typeof target !== 'object' && typeof target !== 'function')) return target;
  if (frame.scope.quiet !== undefined || (isPoolJoined() && !hasOrmTransaction(frame.scope))) return target;
  const root = Object(target) as object;
  return driver.isRoot(root) ? (record(frame, { target: root, steps: [] }) as T) : target;
}

shareFunctions({ enlist });

/** The transaction may not have begun yet, so the calls are recorded, and replayed on it when the ORM would run them. */
function record(frame: Frame, query: Query): unknown {
  const { target, steps } = query;
  let started: Promise<unknown> | undefined;
  const recorder = new Proxy((): undefined => undefined, {
    get(_, name) {
      if (typeof name !== 'string') return undefined;
      if (name !== 'then' && name !== 'catch' && name !== 'finally')
        return record(frame, { target, steps: [...steps, { name }] });
      started ??= start(frame, query);
      return started[name].bind(started);
    },
    apply(_, __, args: unknown[]) {
      const last = steps[steps.length - 1];
      const isMethod = last !== undefined && last.args === undefined;
      const called = {
        target,
        steps: isMethod ? [...steps.slice(0, -1), { ...last, args }] : [...steps, { name: '', args }],
      };
      const replace = driver.sessionFor?.(called) ?? null;
      if (replace === null) return driver.isEager(called) ? startCall(frame, called) : record(frame, called);
      const owner = ownerIn(frame.scope, called);
      return owner === null ? replay(target, called.steps) : replace(createSession(frame, owner));
    },
  });
  recordedQueries.set(recorder, query);
  return recorder;
}

/** The transaction's connection takes promises, so a callback is called from here, also when no connection is to be had. */
function startCall(frame: Frame, query: Query): unknown {
  const { name, args } = lastStep(query);
  const callback = args[args.length - 1];
  if (driver.callbackValues === undefined || typeof callback !== 'function') return start(frame, query);
  start(frame, { target: query.target, steps: [...query.steps.slice(0, -1), { name, args: args.slice(0, -1) }] }).then(
    (result) => process.nextTick(callback, null, ...(driver.callbackValues?.(result) ?? [])),
    (error: unknown) => process.nextTick(callback, error),
  );
  return undefined;
}

async function start(origin: Frame, query: Query): Promise<unknown> {
  if (!origin.scope.isOpen) return runOutside(query);
  return takeTurn(origin, async (frame) => {
    const { scope, options } = frame;
    const kind = driver.kindOf(query);
    const owner = ownerIn(scope, query);
    if (owner === null || (kind === 'read' && !hasOrmTransaction(scope))) return runOutside(query);
    const hasSavepoint = kind === 'transaction' || options.savepoints === true;
    const result = await runInTransaction(frame, owner, hasSavepoint, (handle) => driver.execute(query, handle));
    if (kind !== 'read') countWrite(scope);
    return result;
  });
}

function runOutside(query: Query): unknown {
  return driver.executeOutside === undefined ? replay(query.target, query.steps) : driver.executeOutside(query);
}

/** Returns the pool of a query, or null if the query runs as it is written. */
function ownerIn(scope: Scope, query: Query): object | null {
  try {
    const owner = driver.ownerOf(query);
    if (owner === null) return null;
    const { name, args } = lastStep(query);
    if (/^\$?(?:query|execute|raw)/.test(name) && commandOf(args[0]) !== null)
      throw unsupported('BEGIN, COMMIT or ROLLBACK on a pool', 'Take a connection from the pool first.');
    const transaction: ScopeTransaction = ormTransactionOf(scope);
    if (transaction.accepts(owner)) return owner;
  } catch (error) {
    throw fail(scope, error);
  }
  if (driver.kindOf(query) !== 'read')
    log.error('a write goes to a second database, so it is not part of the transaction.');
  return null;
}

async function runInTransaction<T>(
  frame: Frame,
  owner: object,
  hasSavepoint: boolean,
  work: (handle: Transaction) => T | PromiseLike<T>,
): Promise<T> {
  const { scope } = frame;
  const transaction: ScopeTransaction = ormTransactionOf(scope);
  const { handle } = await openIn(scope, owner);
  const { writes } = transaction;
  let savepoint: Savepoint | null = null;
  try {
    if (hasSavepoint) savepoint = await transaction.savepoint();
    const result = await work(handle);
    await drain(frame.queue);
    await savepoint?.release();
    return result;
  } catch (error) {
    await drain(frame.queue);
    discard(frame);
    // MySQL rolls the whole transaction back after a deadlock. Then the savepoint is gone, too.
    const isUsable =
      savepoint === null
        ? driver.survives?.(error) === true
        : await savepoint.rollBack().then(
            () => true,
            () => false,
          );
    // An enlisted write in a nested transaction did not go through its handle, so the work expects it to stay.
    throw isUsable && transaction.writes === writes ? error : fail(scope, error);
  }
}

async function openIn(scope: Scope, owner: object): Promise<{ readonly handle: Transaction }> {
  if (scope.failure !== null) throw scope.failure.error;
  const transaction: ScopeTransaction = ormTransactionOf(scope);
  return transaction.open(owner).catch((error: unknown) => {
    throw fail(scope, error);
  });
}

/** A transaction that the work has begun by hand. */
interface Nested {
  readonly savepoint: Savepoint | null;
  readonly writes: number;
  readonly deferred: readonly Deferred[];
}

function createSession(origin: Frame, owner: object): Session {
  const { scope } = origin;
  const transaction: ScopeTransaction = ormTransactionOf(scope);
  const open: Nested[] = [];
  const inTurn = <T>(work: (frame: Frame) => Promise<T>): Promise<T> =>
    scope.isOpen
      ? takeTurn(origin, work)
      : Promise.reject(new Error('This transaction was begun inside withOutbox, which has ended.'));
  const control = (work: () => Promise<void>): Promise<void> =>
    inTurn(() =>
      work().catch((error: unknown) => {
        throw fail(scope, error);
      }),
    );
  const end = (finish: (nested: Nested) => Promise<void>) => async (): Promise<void> => {
    if (open.length === 0) return;
    await control(async () => {
      const nested = open.pop();
      if (nested === undefined) return;
      transaction.unfinished -= 1;
      await finish(nested);
    });
  };
  return {
    isOpen: () => scope.isOpen,
    isInTransaction: () => open.length > 0,
    run: (work) =>
      inTurn(async (frame) => {
        // After an error in its own transaction the work rolls back, or its commit fails.
        if (open.length > 0) return work((await openIn(scope, owner)).handle);
        const result = await runInTransaction(frame, owner, frame.options.savepoints === true, work);
        transaction.writes += 1;
        return result;
      }),
    begin: () =>
      control(async () => {
        await openIn(scope, owner);
        open.push({
          savepoint: await transaction.savepoint(),
          writes: transaction.writes,
          deferred: [...scope.deferred],
        });
        transaction.unfinished += 1;
      }),
    commit: end(async ({ savepoint }) => {
      await savepoint?.release();
      if (open.length === 0) transaction.writes += 1;
    }),
    rollBack: end(async ({ savepoint, writes, deferred }) => {
      await savepoint?.rollBack();
      scope.deferred = scope.deferred.filter((each) => deferred.includes(each));
      if (transaction.writes > writes || transaction.unfinished > open.length)
        fail(
          scope,
          new Error(
            'A rollback inside withOutbox may have undone writes that were not part of its transaction, so nothing is committed.',
          ),
        );
    }),
  };
}
