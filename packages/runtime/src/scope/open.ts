// Opens a scope of the kind that its options ask for, or joins the one around it.
import { repeat } from '../store/shared/database-errors.js';
import { registerScopes } from '../core/capture/scope-link.js';
import type { CallerScope } from '../core/capture/scope-link.js';
import { openFrame } from '../core/state/frames.js';
import { enterScope } from './enter.js';
import { defer } from './one-transaction/defer.js';
import { applyOuterLevels } from './outer-levels.js';
import { decidesCommit } from './outer-scope.js';
import { abandoned, commitScope, join, joinedOptions, runOutermost } from './one-transaction/run.js';
import { ScopeTransaction } from './orm-transaction/transaction.js';
import type { LevelOptions } from '../core/state/options.js';
import { createScope } from '../core/state/scope.js';
import type { Frame, Scope } from '../core/state/scope.js';
import { shareFunctions } from '../core/state/shared-functions.js';

export { leaveOneWrite } from './enter.js';

/** Runs `work` in a scope. If the work of a scope of one write is not async, what it throws at once is thrown at once. */
export function openScope<T>(options: LevelOptions, work: () => PromiseLike<T>): Promise<T> {
  return enterScope(options, work);
}

function openTransaction<T>(outer: Frame | null, options: LevelOptions, work: () => Promise<T>): Promise<T> {
  if (outer !== null) return join({ ...outer, options: joinedOptions(outer.options, options), parent: outer }, work);
  let scope: Scope;
  const attempt = (): Promise<T> =>
    runOutermost((scope = createScope(options, new ScopeTransaction(options.isolation))), work);
  return options.retry === true ? repeat(attempt, () => abandoned.has(scope)) : attempt();
}

function findCaller(routes: LevelOptions['events'] | null): CallerScope | null {
  const frame = openFrame();
  return frame && { decidesCommit: decidesCommit(frame, routes), takeOver: enterScope };
}

shareFunctions({ openTransaction, commitScope });
registerScopes({ findCaller, defer, applyOuterLevels });
