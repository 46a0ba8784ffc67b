/**
 * Decides what happens to a handler's unawaited queries, such as `void audit.insert(…)`, once it runs in one
 * transaction.
 *
 * Left alone, such a query could outlive the transaction. If it has nothing to do with the event, it is deferred until
 * after the commit. Otherwise the transaction has to wait for it.
 */
import { findEventName } from '../../../core/finding.js';
import { adviseAnswer } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import {
  type ExternalStep,
  describe,
  isQuery,
  isUnder,
  type TraceStep,
  isInFailurePath,
  isPublish,
  isWrite,
  levelsOf,
  type QueryStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { seesOtherValues } from '../rules/changed-values.js';
import { readsChangingVariable, isDeferrable } from '../rules/deferral.js';
import { type PlanState, callQuestionId } from '../rules/plan-state.js';
import { isIndependentOfEvents, isReliedOn } from '../reading/trace/background.js';
import { flowOf } from '../reading/trace/flow.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { findGuards } from '../transaction-rules/guarded-calls.js';
import { WAIT, sharesNoTable, tablesOf } from '../transaction-rules/unawaited-work.js';

/** Returns the steps with each unawaited query unrelated to the event as a `background` step, run after the commit, unless the user chose to wait. */
export function withBackgroundQueries(state: PlanState): readonly TraceStep[] {
  const { code, verdict } = state;
  let { steps } = state;
  // `code.isJoined`: the service passes its pool to `joinPool`, so queries join the open transaction without an edit.
  if (!code.isJoined || state.kind !== 'handler') return steps;
  for (const query of steps.filter(isQuery)) {
    // The outermost call whose promise is dropped.
    const dropped = flowOf(query, true).detached.at(-1);
    if (dropped === undefined || dropped.callback !== undefined || !steps.includes(query)) continue;
    const { node } = useOf(dropped.node);
    const id = callQuestionId(state, 'unawaited', dropped.node, [WAIT]);
    if (verdict.answerTo(id) !== undefined || !ts.isCallExpression(node)) continue;
    const work = { kind: 'external', role: 'background', frame: dropped.frame, node } as const;
    if (!canFollowCommit({ ...state, steps }, work)) continue;
    const moved = steps.flatMap((step): TraceStep[] => {
      if (step === query) return [work];
      if (isUnder(step, work)) return [];
      return [step];
    });
    if (findUndeferrable({ ...state, steps: moved }).includes(node)) continue;
    verdict.notes.add(adviseAnswer('change', `To commit ${describe(node)} with the event instead`, id, 'wait'));
    steps = moved;
  }
  return steps;
}

/** Returns the background calls that must be awaited, not deferred past the commit: they depend on a changing variable or on a cache read. */
export function findUndeferrable(state: PlanState): readonly ts.Node[] {
  const works = state.steps.filter((step) => step.kind === 'external').filter(({ role }) => role === 'background');
  if (works.length === 0) return [];
  const { blocks, lookups } = findGuards(state, new Set());
  const isGuarded = (work: ExternalStep): boolean => !blocks.has(work) && (lookups.get(work) ?? []).length > 0;
  return works.filter((work) => isGuarded(work) || readsChangingVariable(work)).map(({ node }) => node);
}

/** True if `work`, such as an unawaited `audit.insert(…)`, can move after the commit: it shares no table with other queries or event names. */
function canFollowCommit(state: PlanState, work: ExternalStep): boolean {
  const { steps, findings } = state;
  const stepsOfWork = stepsUnder(steps, work);
  const otherQueries = steps.filter(isQuery).filter((step) => !stepsOfWork.includes(step));
  const eventNames = findings.map(({ publish }) => findEventName(publish)?.toLowerCase().replace(/[\W_]/g, '') ?? '');
  const isIndependent = (query: QueryStep): boolean =>
    query.enlistment === 'needed' &&
    (!query.isLazy || useOf(query.node).isStarted || useOf(query.node).kind === 'awaited') &&
    flowOf(query, true).isUnawaited &&
    sharesNoTable(state, query, otherQueries) &&
    !tablesOf(state, query).some((table) => eventNames.some((name) => name.includes(table)));
  return (
    isIndependentOfEvents(work.node, findings) &&
    otherQueries.some((step) => isWrite(step) && !flowOf(step, true).isUnawaited) &&
    // The call may be passed a transaction, which has ended after the commit.
    !/\b(?:transact\w+|session|trx|txn?|manager)\b/.test(work.node.getText()) &&
    !levelsOf(work).some(({ frame }) => frame.kind === 'transaction') &&
    !stepsOfWork.some(isPublish) &&
    stepsOfWork.filter(isQuery).every(isIndependent) &&
    isDeferrable(state.code, work) &&
    !isReliedOn(work) &&
    !isInFailurePath(work) &&
    !seesOtherValues(state, work)
  );
}
