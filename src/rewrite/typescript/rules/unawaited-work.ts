/** Decides whether unawaited work is deferred until after the commit, or wrapped in `waitFor(…)`, so that the transaction waits for it. */
import { findEventName } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isIndependentOfEvents, isReliedOn } from '../trace/background.js';
import { flowOf, type Detached } from '../trace/flow.js';
import { rowChangeOf, tablesReadBy, normalizeTableName } from '../trace/row-changes.js';
import {
  describe,
  isInFailurePath,
  isPublish,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  rangeOf,
  sharesLoop,
  type ExternalStep,
  type Level,
  type QueryStep,
  type Step,
} from '../trace/trace.js';
import { useOf } from '../trace/uses.js';
import { isDeferrable, readsChangingVariable } from './deferral.js';
import { seesOtherValues } from './default-places.js';
import { callQuestionId, type PlanState } from './plan-state.js';
import { findIn, isInside } from '../../../editing/ast.js';
import { assignmentsOf } from '../../../editing/outline.js';
import { waitChoice } from '../../engine/questions/calls.js';
import { unawaitedText } from '../../engine/questions/errors.js';
import { findGuards } from './guarded-calls.js';

export const WAIT = waitChoice;

/**
 * Returns the node to wrap in `waitFor`. Work that writes nothing is wrapped with its `.catch(…)`, so that an error which the handler
 * survives today does not roll it back.
 */
export function waitedNode({ steps }: Pick<PlanState, 'steps'>, work: Detached): ts.Node {
  if (work.callback !== undefined) return work.callback;
  const node = useOf(work.node).swallowers.findLast(({ pos }) => pos === work.node.pos);
  if (node === undefined) return work.node;
  const inner = steps.filter((step) => isUnder(step, { frame: work.frame, node }));
  return inner.some((step) => (isUnder(step, work) ? isWrite(step) : step.kind !== 'await')) ? work.node : node;
}

/** Asks the user whether the handler may wait for `work`. Assumes yes if the work only publishes and reads, and catches the reads' errors. */
export function decideWait(state: PlanState, work: Detached): void {
  const { code, steps, verdict } = state;
  const call = describe(work.node);
  const { kind } = useOf(work.node);
  const node = work.callback === undefined ? waitedNode(state, work) : work.node;
  const question = {
    id: callQuestionId(state, 'unawaited', work.node, [WAIT]),
    text: unawaitedText({ call, isDiscarded: kind === 'discarded' }),
    choices: [WAIT],
  } as const;
  const inner = steps.filter((step) => isUnder(step, work));
  const isCaught = (step: Step): boolean =>
    flowOf(step, true).swallowers.some((each) => isUnder(each, { ...work, node }));
  const isHarmless = (step: Step): boolean =>
    isQuery(step) ? step.action === 'read' && !sharesLoop(step, step) && isCaught(step) : step.kind !== 'external';
  if (code.isJoined && inner.some(isPublish) && inner.every(isHarmless))
    verdict.assume(
      question,
      WAIT.value,
      `The handler now waits for the reads of ${call}, so that its message commits with the write.`,
    );
  else verdict.decide(question);
}

/** Returns the background calls that must be awaited, not deferred past the commit: they depend on a changing variable or on a cache read. */
export function findUndeferrable(state: PlanState): readonly ts.Node[] {
  const works = state.steps.filter((step) => step.kind === 'external').filter(({ role }) => role === 'background');
  if (works.length === 0) return [];
  const { blocks, lookups } = findGuards(state, new Set());
  const isGuarded = (work: ExternalStep): boolean => !blocks.has(work) && (lookups.get(work) ?? []).length > 0;
  return works.filter((work) => isGuarded(work) || readsChangingVariable(work)).map(({ node }) => node);
}

/** Returns the steps with each unawaited query unrelated to the event as a `background` step, run after the commit, unless the user chose to wait. */
export function withBackgroundQueries(state: PlanState): readonly Step[] {
  const { code, verdict } = state;
  let { steps } = state;
  if (!code.isJoined || state.kind !== 'handler') return steps;
  for (const query of steps.filter(isQuery)) {
    const start = flowOf(query, true).detached.at(-1);
    if (start === undefined || start.callback !== undefined || !steps.includes(query)) continue;
    const { node } = useOf(start.node);
    const id = callQuestionId(state, 'unawaited', start.node, [WAIT]);
    if (verdict.answerTo(id) !== undefined || !ts.isCallExpression(node)) continue;
    const work = { kind: 'external', role: 'background', frame: start.frame, node } as const;
    if (!canFollowCommit({ ...state, steps }, work)) continue;
    const moved = steps.flatMap((step): Step[] => (step === query ? [work] : isUnder(step, work) ? [] : [step]));
    if (findUndeferrable({ ...state, steps: moved }).includes(node)) continue;
    verdict.notes.add(`To commit ${describe(node)} with the event instead: --answer ${id}=wait`);
    steps = moved;
  }
  return steps;
}

/** True if `work`, such as an unawaited `audit.insert(…)`, can move after the commit: it shares no table with other queries or event names. */
function canFollowCommit(state: PlanState, work: ExternalStep): boolean {
  const { steps, findings } = state;
  const inner = steps.filter((step) => isUnder(step, work));
  const others = steps.filter(isQuery).filter((step) => !inner.includes(step));
  const events = findings.map(({ publish }) => findEventName(publish)?.toLowerCase().replace(/[\W_]/g, '') ?? '');
  const isIndependent = (query: QueryStep): boolean =>
    query.enlistment === 'needed' &&
    (!query.isLazy || useOf(query.node).isStarted || useOf(query.node).kind === 'awaited') &&
    flowOf(query, true).isUnawaited &&
    sharesNoTable(state, query, others) &&
    !tablesOf(state, query).some((table) => events.some((name) => name.includes(table)));
  return (
    isIndependentOfEvents(work.node, findings) &&
    others.some((step) => isWrite(step) && !flowOf(step, true).isUnawaited) &&
    // The call may be passed a transaction, which has ended after the commit.
    !/\b(?:transact\w+|session|trx|txn?|manager)\b/.test(work.node.getText()) &&
    !levelsOf(work).some(({ frame }) => frame.kind === 'transaction') &&
    !inner.some(isPublish) &&
    inner.filter(isQuery).every(isIndependent) &&
    isDeferrable(work) &&
    !isReliedOn(work) &&
    !isInFailurePath(work) &&
    !seesOtherValues(state, work)
  );
}

/** Whether a read gives the same rows inside and outside the transaction, so that other requests may get them too. */
export function isUnaffectedRead(state: PlanState, step: QueryStep): boolean {
  const { code, steps } = state;
  return (
    code.isJoined &&
    code.context.service.database !== 'mongodb' &&
    step.action === 'read' &&
    rowChangeOf(code, step) === null &&
    !/\b(?:include|relations|populate|withGraph\w+)\b|join/i.test(step.node.getText()) &&
    sharesNoTable(state, step, steps.filter(isWrite))
  );
}

/** True for `this.pending = load(); await this.pending`. Without that `await`, the field could keep a promise that a rollback rejected. */
export function isAwaitedFromField({ frame, node }: Level): boolean {
  const { parent } = useOf(node).node;
  const variable = ts.isVariableDeclaration(parent) ? parent.name.getText() : null;
  const kept = assignmentsOf(frame.fn).find(({ right }) => isInside(node, right) || right.getText() === variable);
  if (kept === undefined) return false;
  const isAwaited = (each: ts.Node): boolean =>
    (each === kept || (each.pos >= kept.end && each.getText() === kept.left.getText())) &&
    ts.findAncestor(each, ts.isFunctionLike) === frame.fn &&
    !flowOf({ frame, node: each }, true).isUnawaited;
  return findIn(frame.fn, isAwaited) !== undefined;
}

/** True if `query` uses none of the tables of `others`. False if any table is unknown. */
function sharesNoTable(state: PlanState, query: QueryStep, others: readonly QueryStep[]): boolean {
  const own = tablesOf(state, query);
  const isOther = (tables: readonly string[]): boolean =>
    tables.length > 0 && !tables.some((each) => own.includes(each));
  return (
    own.length > 0 &&
    others
      .filter(({ action }) => action === 'read' || action === 'write')
      .every((step) => isOther(tablesOf(state, step)))
  );
}

function tablesOf({ code, findings }: PlanState, step: QueryStep): readonly string[] {
  if (step.action !== 'write') return tablesReadBy(code, step.node);
  const write = findings.flatMap(({ writes }) => writes).find(({ span }) => isWithin(span, rangeOf(step.node)));
  return [rowChangeOf(code, step)?.table ?? '', normalizeTableName(write?.target ?? '')].filter(
    (table) => table !== '',
  );
}
