/**
 * Decides whether a transaction may wait for work that nothing awaits today:
 *
 *   void notify(order)  becomes  void waitFor(notify(order))
 *
 * Otherwise that work's queries could run after the commit. Waiting slows the handler down, so the user is usually
 * asked. Such a call is `Detached`; its `callback` is set for `list.forEach(async …)`. The tests for shared tables,
 * which tell whether a query is independent of the transaction, are here too.
 */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isInside } from '../../../editing/ast.js';
import { assignmentsOf } from '../../../editing/outline.js';
import { waitChoice } from '../../engine/questions/calls.js';
import { unawaitedText } from '../../engine/questions/errors.js';
import {
  describe,
  isPublish,
  isQuery,
  isUnder,
  isWrite,
  rangeOf,
  sharesLoop,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { rowChangeOf, tablesReadBy, normalizeTableName } from '../reading/queries/row-changes.js';
import { callQuestionId, type PlanState } from '../rules/plan-state.js';
import { flowOf, type Detached } from '../reading/trace/flow.js';
import { stepsUnder } from '../reading/trace/step-index.js';

export const WAIT = waitChoice;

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
  const inner = stepsUnder(steps, work);
  const isCaught = (step: TraceStep): boolean =>
    flowOf(step, true).swallowers.some((each) => isUnder(each, { ...work, node }));
  const isHarmless = (step: TraceStep): boolean => {
    if (isQuery(step)) return step.action === 'read' && !sharesLoop(step, step) && isCaught(step);
    return step.kind !== 'external';
  };
  if (code.isJoined && inner.some(isPublish) && inner.every(isHarmless))
    verdict.assume(
      question,
      WAIT.value,
      `The handler now waits for the reads of ${call}, so that its message commits with the write.`,
    );
  else verdict.decide(question);
}

/**
 * Returns the node to wrap in `waitFor`. Work that writes nothing is wrapped with its `.catch(…)`, so that an error which the handler
 * survives today does not roll it back.
 */
export function waitedNode({ steps }: Pick<PlanState, 'steps'>, work: Detached): ts.Node {
  if (work.callback !== undefined) return work.callback;
  const node = useOf(work.node).swallowers.findLast(({ pos }) => pos === work.node.pos);
  if (node === undefined) return work.node;
  const inner = stepsUnder(steps, { frame: work.frame, node });
  // A write in the work, or any step but an `await` in its `.catch(…)`.
  const excludesCatch = (step: TraceStep): boolean => (isUnder(step, work) ? isWrite(step) : step.kind !== 'await');
  return inner.some(excludesCatch) ? work.node : node;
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
export function sharesNoTable(state: PlanState, query: QueryStep, others: readonly QueryStep[]): boolean {
  const queryTables = tablesOf(state, query);
  const areDisjoint = (tables: readonly string[]): boolean =>
    tables.length > 0 && !tables.some((each) => queryTables.includes(each));
  return (
    queryTables.length > 0 &&
    others
      .filter(({ action }) => action === 'read' || action === 'write')
      .every((step) => areDisjoint(tablesOf(state, step)))
  );
}

/** Returns the normalized names of the tables that a query reads or writes. Empty if they are unknown. */
export function tablesOf({ code, findings }: PlanState, step: QueryStep): readonly string[] {
  if (step.action !== 'write') return tablesReadBy(code, step.node);
  const write = findings.flatMap(({ writes }) => writes).find(({ span }) => isWithin(span, rangeOf(step.node)));
  return [rowChangeOf(code, step)?.table ?? '', normalizeTableName(write?.target ?? '')].filter(
    (table) => table !== '',
  );
}
