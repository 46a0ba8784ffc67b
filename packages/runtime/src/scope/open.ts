// Opens a scope of the kind that its options ask for, or joins the one around it.
import { repeat } from '../store/shared/database-errors.js';
import { enterScope } from './enter.js';
import { abandoned, commitScope, join, joinedOptions, runOutermost } from './one-transaction/run.js';
import { ScopeTransaction } from './orm-transaction/transaction.js';
import type { LevelOptions } from './state/options.js';
import { createScope } from './state/scope.js';
import type { Frame, Scope } from './state/scope.js';
import { shareFunctions } from './state/shared-functions.js';

export { leaveQuiet } from './enter.js';

/** Runs `work` in a scope. If the work of a default scope is not async, what it throws at once is thrown at once. */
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

shareFunctions({ openTransaction, commitScope });
