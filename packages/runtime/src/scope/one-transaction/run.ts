// Runs the work of a scope of one transaction, and then commits or rolls back.
import { isConflict } from '../../store/shared/database-errors.js';
import { log } from '../../telemetry/logger.js';
import type { ScopeTransaction } from '../orm-transaction/transaction.js';
import { storeAll } from '../../core/state/deferred.js';
import { outside, runIn } from '../../core/state/frames.js';
import { findJoin, isPoolJoined } from '../../core/state/join-link.js';
import type { LevelOptions } from '../../core/state/options.js';
import { createScope, discard, fail, hasOrmTransaction, ormTransactionOf, track } from '../../core/state/scope.js';
import type { Frame, Scope } from '../../core/state/scope.js';
import { sendAll } from './sends.js';

/** Scopes whose work has to run again. They stay open and failed: a parallel branch that is still running must not write or send. */
export const abandoned = new WeakSet<Scope>();

/** Runs an outermost scope and ends its transaction, which may have begun. */
export function runScope<T>(options: LevelOptions, work: () => Promise<T>, transaction: ScopeTransaction): Promise<T> {
  return runOutermost(createScope(options, transaction), work);
}

export async function runOutermost<T>(scope: Scope, work: () => Promise<T>): Promise<T> {
  const { options } = scope;
  const transaction: ScopeTransaction = ormTransactionOf(scope);
  let result: T;
  try {
    try {
      result = await runIn({ scope, options, parent: null, queue: { last: Promise.resolve() } }, work);
    } catch (error) {
      await findJoin()?.afterError?.(scope);
      if (options.keep === true) await settle(scope).then(() => keepWork(scope, error));
      throw error;
    } finally {
      if (scope.pending.size > 0) await settle(scope);
    }
    if (scope.joined !== null && !transaction.hasBegun) {
      await scope.joined.commit();
      return result;
    }
    scope.isOpen = false;
    if (scope.failure !== null) throw scope.failure.error;
    await transaction.commit(async (handle) => {
      // After a failed statement PostgreSQL answers COMMIT with a rollback and no error. Any other statement reports it.
      if (scope.deferred.every(({ rows }) => rows.length === 0)) await transaction.savepoint();
      await storeAll(handle, scope.deferred);
    });
  } catch (error) {
    if (
      options.retry === true &&
      scope.isUnrepeatable !== true &&
      scope.joined?.isSharing === true &&
      (isConflict(error) || isConflict(scope.failure?.error))
    ) {
      abandoned.add(scope);
      fail(scope, error);
      await scope.joined.abandon();
      throw error;
    }
    scope.isOpen = false;
    await transaction.rollBack();
    await scope.joined?.rollBack();
    throw error;
  }
  await scope.joined?.rollBack();
  await sendAll(scope, scope.deferred, transaction.hasBegun ? (ids) => transaction.noteSent(ids) : null);
  return result;
}

async function settle({ pending }: Scope): Promise<void> {
  while (pending.size > 0) await Promise.allSettled(Array.from(pending));
}

/**
 * Commits for the option `keep`, except after a deadlock. A commit error is only logged, because the caller must get
 * the work's error.
 */
async function keepWork(scope: Scope, cause: unknown): Promise<void> {
  if (scope.failure === null && !isConflict(cause))
    await commitScope(scope).catch((error: unknown) =>
      log.error('the commit or a send after an error of the work failed.', error),
    );
}

export async function commitScope(scope: Scope): Promise<void> {
  scope.isUnrepeatable = true;
  if (scope.joined !== null) await scope.joined.commitSoFar();
  else if (!hasOrmTransaction(scope)) await outside(() => sendAll(scope, scope.deferred.splice(0), null));
}

export function joinedOptions(outer: LevelOptions, inner: LevelOptions): LevelOptions {
  return { ...inner, savepoints: inner.savepoints === true || outer.savepoints === true };
}

/** A level that keeps its work has to outlast the errors of those inside it, or it could not record them. */
function isKept(frame: Frame | null): boolean {
  return frame !== null && (frame.options.keep === true || isKept(frame.parent));
}

/** If an inner scope fails after a write that is not kept, the outer one cannot commit: that write would lack its event. */
export async function join<T>(frame: Frame, work: () => Promise<T>): Promise<T> {
  const { scope } = frame;
  const { writes } = ormTransactionOf(scope);
  if (frame.options.idleMs !== undefined) scope.idleMs = Math.max(scope.idleMs ?? 0, frame.options.idleMs);
  try {
    return await track(scope, runIn(frame, work));
  } catch (error) {
    if (isKept(frame) && !hasOrmTransaction(scope) && isPoolJoined() && !isConflict(error)) {
      // A rollback of the outermost level must not take this work along.
      if (frame.options.keep === true && scope.options.keep !== true) await keepWork(scope, error);
      throw error;
    }
    discard(frame);
    if (ormTransactionOf(scope).writes > writes) scope.failure ??= { error };
    throw error;
  }
}
