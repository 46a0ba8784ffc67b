// Runs the levels of a scope of one write: one for each call of `dualPublish` that is nested in it. This part needs no joined pool.
import { nextTurn } from '../../common/real-timers.js';
import { hasMethod } from '../../common/reflection.js';
import { log } from '../../telemetry/logger.js';
import { findOneWrite } from './scope.js';
import type { Frame, ScopeWithLevels } from './scope.js';

/**
 * Runs one level. An error of its commit or of a deferred send replaces the work's error, because the original code
 * would have thrown it first.
 */
export async function runLevel<T>({ scope, options, parent, level }: Frame, work: () => Promise<T>): Promise<T> {
  const { quiet, pending } = scope as ScopeWithLevels;
  quiet.running.push(options.idleMs);
  try {
    return await work();
  } finally {
    const oneWriteScope = findOneWrite(scope);
    if (parent === null && oneWriteScope?.hasWriteWithoutMessage === true)
      await (oneWriteScope.linger?.() ?? nextTurn());
    // Work that is not awaited may be about to publish. The caller does not wait for it beyond the commit.
    if (parent === null && pending.size > 0 && oneWriteScope?.isUncommitted === true)
      await Promise.race([Promise.allSettled(Array.from(pending)), oneWriteScope.nextCommit()]);
    quiet.running.splice(quiet.running.indexOf(options.idleMs), 1);
    quiet.hasReturned ||= parent === null;
    await leave(scope as ScopeWithLevels, level);
  }
}

function leave(scope: ScopeWithLevels, level?: Frame['level']): Promise<void> | undefined {
  const { running, hasReturned } = scope.quiet;
  if (running.length === 0 && scope.pending.size === 0) scope.isOpen = false;
  return findOneWrite(scope)?.endLevel(hasReturned, level);
}

/** Keeps the scope open until a promise has settled. Returns a new one, so that a rejection which nobody handles is still reported. */
export function keepOpen<T>(scope: ScopeWithLevels, work: T): T {
  if (!hasMethod(work, 'then')) return work;
  const promise: Promise<unknown> = Promise.resolve(work);
  scope.pending.add(promise);
  const result: unknown = promise.finally(() => {
    scope.pending.delete(promise);
    if (scope.quiet.hasReturned)
      leave(scope)?.catch((error: unknown) => log.error('work that outlived its scope has failed.', error));
  });
  return result as T;
}
