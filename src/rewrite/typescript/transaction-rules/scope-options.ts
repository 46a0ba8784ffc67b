/**
 * Runs the rules for a scope that is one transaction, derives the options that it needs, and prints them:
 *
 *   { …, savepoints: true, isolation: 'read-committed', retry: true, keep: true, idleMs: 60000 }
 */
import { quoted, type TextStyle } from '../../../editing/style.js';
import { asyncOptionOf } from '../reading/calls/listeners.js';
import { renderEvents } from '../writing/capture/routes.js';
import { describe, fileOf, isQuery, levelsOf, type TraceStep } from '../reading/code/steps.js';
import type { ScopeEvent, ScopeState } from '../writing/edits/scope-edits.js';
import { isOnMysql } from '../reading/queries/queries.js';
import { findHooks } from '../rules/hooks.js';
import { followsWrite, type PlanState } from '../rules/plan-state.js';
import { framesOf } from '../reading/trace/step-index.js';
import { checkThrows } from './failure-rules.js';
import { catchesQueryError } from './hook-rules.js';
import { enlistQueries } from './query-rules.js';
import { checkSharedTransaction, type Remedies } from './shared-transaction.js';
import { findQueryingValidators } from './validators.js';

/** What a region needs of its transaction. */
export interface TransactionNeeds extends Remedies {
  /** A failed query must not abort the transaction, because the code catches its error or the scope keeps its work. */
  readonly savepoints: boolean;
  /** It waits for a call that may be slow. */
  readonly waits: boolean;
  /** It commits its work after an error, too. */
  readonly keeps: boolean;
}

/**
 * Puts the region's queries into the transaction, and returns the options that it needs. `isKept`: another rule has
 * already chosen `keep: true`.
 */
export function planTransaction(state: ScopeState, isKept = false): TransactionNeeds {
  const { service } = state.code.context;
  if (state.code.isJoined) promisifyListeners(state);
  const catches = enlistQueries(state) || (state.code.isJoined && catchesErrorsInOrm(state));
  const keeps = isKept || checkThrows(state);
  // Without a savepoint, a query that fails would take the earlier writes with it.
  const savepoints = catches || (keeps && service.database !== 'mongodb');
  // Behind a savepoint, a `catch` could keep the record of a deadlock. On MongoDB, a conflict always fails the whole scope.
  const { isReadCommitted, retry } = checkSharedTransaction(state, keeps && service.database !== 'mongodb');
  return { savepoints, isReadCommitted, retry, keeps, waits: state.code.isJoined && waitsInside(state) };
}

/** Nest hides that a listener is an async function, so EventEmitter2 has to be told to keep its promise. */
function promisifyListeners({ code, steps, edits, verdict }: ScopeState): void {
  for (const frame of framesOf(steps)) {
    const option = asyncOptionOf(code, frame);
    if (option === null || option.parent.getText().includes('promisify') || !edits.isNew(option, 'promisify')) continue;
    edits.set.insert(fileOf(option), option.end, ', promisify: true');
    verdict.notes.add(
      `The listener with ${describe(option)} gets 'promisify', so the handler, and every other 'emitAsync' of its event, now waits for it.`,
    );
  }
}

/** True if a hook, a validator or the ORM itself catches a query's error. A joined pool sees those errors too. */
function catchesErrorsInOrm(state: PlanState): boolean {
  const { code, steps } = state;
  const queries = steps.filter(isQuery);
  const orm = queries[0]?.orm;
  if (orm === undefined || code.context.service.database === 'mongodb') return false;
  if (isOnMysql(code) && queries.some(({ node }) => node.getText().includes('.findCreateFind('))) return true;
  return catchesQueryError(state, [...findHooks(state, orm), ...findQueryingValidators(code, null)]);
}

/** True if a call that may be slow runs while the transaction is open. */
function waitsInside(state: ScopeState): boolean {
  const { steps, kind, edits } = state;
  return steps.some(
    (step) =>
      step.kind === 'external' &&
      (step.role === 'other' || step.role === 'timer') &&
      !edits.isDeferred(step.node) &&
      (kind === 'subscriber' || (!followsCommit(state, step) && followsWrite(state, step))),
  );
}

/** True if `await commitSoFar()` is inserted directly before the handler's statement that leads to a step. */
export function followsCommit({ edits }: ScopeState, step: TraceStep): boolean {
  return edits.followsCommit(levelsOf(step).at(-1)?.node ?? step.node);
}

export function renderNeeds(
  { savepoints, isReadCommitted, retry, waits, keeps }: TransactionNeeds,
  style: TextStyle,
): readonly string[] {
  return [
    ...(savepoints ? ['savepoints: true'] : []),
    ...(isReadCommitted ? [`isolation: ${quoted(style, 'read-committed')}`] : []),
    ...(retry ? ['retry: true'] : []),
    ...(keeps ? ['keep: true'] : []),
    ...(waits ? ['idleMs: 60000'] : []),
  ];
}

/** Returns the first argument of `withOutbox`, or of its decorator. */
export function renderOptions(
  events: readonly ScopeEvent[],
  needs: TransactionNeeds | null,
  style: TextStyle,
  isDecorator = false,
  recovers = false,
): string {
  const fields = [
    ...renderEvents(events, style, isDecorator),
    ...(needs === null ? [] : renderNeeds(needs, style)),
    ...(recovers ? ['recover: true'] : []),
  ];
  return `{ ${fields.join(', ')} }`;
}
