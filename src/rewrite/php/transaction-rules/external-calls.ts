/**
 * The rule for an outside call after a write, as in `$em->flush(); $http->request(…);`. In one transaction, the write
 * would no longer be committed during the call. The call can stay inside the transaction, follow an early commit
 * (`commitSoFar()`), or wait for the final one (`afterCommit()`). The user decides, unless the call only reads.
 */
import { createHash } from 'node:crypto';
import type { Choice } from '../../../core/outcome.js';
import { sourceOf } from '../../../frontends/php/syntax.js';
import { PHP_COMMIT_BEFORE, PHP_INSIDE, phpAfterChoice, phpExternalText } from '../../engine/questions/calls.js';
import type { Decision } from '../../engine/verdict.js';
import { followsOpenWrite, statementsAround, type CommitPoint } from '../rules/partial-commits.js';
import { answerTo, idOf, type ScopePlan } from '../rules/plan-state.js';
import { contains, describe, type Located } from '../reading/source/nodes.js';
import { outsideEffectOf } from '../reading/trace/outside-effects.js';
import { catchAround, isWrite, mayPrecede, picking, rootOf, viaText, type TraceStep } from '../reading/trace/steps.js';
import { findDeferrals } from './deferral.js';
import { isHarmlessRead } from './outside-reads.js';

const AS_TODAY = {
  value: PHP_COMMIT_BEFORE.value,
  reason: 'The call then finds the earlier writes committed, as it does today, and no rollback can undo them.',
};

/**
 * Asks about the calls that may leave the process: once for each place that allows a commit, and once for all others.
 */
export function checkExternalCalls(plan: ScopePlan): void {
  const calls = plan.steps.filter(
    (each) => (each.kind === 'external' || each.kind === 'lock') && catchAround(each) === undefined,
  );
  const groups = Map.groupBy(calls, (step) => callName(rootOf(step)));
  // The calls after an uncommitted write before which no commit can go.
  const withoutCommitPoint = new Map<string, readonly TraceStep[]>();
  for (const [name, group] of groups) {
    const late = group.filter((step) => followsOpenWrite(plan, step));
    if (late.length === 0) continue;
    const points = findCommitPoints(plan, late);
    if (points.length === 0 && answerTo(plan, 'external', name) !== PHP_INSIDE.value)
      withoutCommitPoint.set(name, late);
    else if (decideAlone(plan, name, late, points.length > 0) === PHP_COMMIT_BEFORE.value)
      plan.partial?.points.push(...points);
  }
  // The id tells which calls an answer was given for. An answer for all of them covers each.
  const isAnswered = answerTo(plan, 'external', joinNames([...withoutCommitPoint.keys()])) === PHP_INSIDE.value;
  // Those that are left for the one common question.
  const open = isAnswered ? withoutCommitPoint : placeEach(plan, withoutCommitPoint);
  if (open.size > 0) plan.verdict.decide(toQuestion(plan, joinNames([...open.keys()]), [...open.values()]));
  const early = calls.filter((step) => step.transactions.length === 0 && !followsOpenWrite(plan, step));
  if (early.length > 0)
    plan.verdict.notes.add(`The transaction is already open, with nothing written, during ${listOf(early)}.`);
}

type CallsByName = ReadonlyMap<string, readonly TraceStep[]>;

/** Asks about the calls that can wait for the commit, keeps the reads in their place, and returns the others. */
function placeEach(plan: ScopePlan, calls: CallsByName): CallsByName {
  const deferrals = findDeferrals(plan, [...calls.values()].flat());
  plan.partial?.deferrals.push(...deferrals);
  const open = new Map<string, readonly TraceStep[]>();
  for (const [name, group] of calls) {
    const own = deferrals.filter(({ steps }) => group.some((step) => steps.includes(step)));
    const waiting = group.filter((step) => own.some(({ steps }) => steps.includes(step)));
    const staying = group.filter((step) => !waiting.includes(step));
    if (waiting.length > 0) {
      const after = phpAfterChoice(own.some(({ mayThrow }) => mayThrow));
      plan.verdict.decide(toQuestion(plan, name, [waiting], after));
    }
    if (!staying.every((step) => isHarmlessRead(plan, step))) open.set(name, staying);
    // `false`: no commit can go before them.
    else if (staying.length > 0) decideAlone(plan, name, staying, false);
  }
  return open;
}

/** Returns the choice for the calls of one name. Harmless reads stay inside by default, and others are asked about. */
function decideAlone(plan: ScopePlan, name: string, calls: readonly TraceStep[], canCommit: boolean): string {
  const otherChoices = canCommit ? [PHP_COMMIT_BEFORE] : [];
  const question = toQuestion(plan, name, [calls], ...otherChoices);
  if (!calls.every((step) => isHarmlessRead(plan, step)))
    return plan.verdict.decide(canCommit ? { ...question, recommended: AS_TODAY } : question);
  const reads = calls.filter((step) => outsideEffectOf(plan.code, step) !== 'none');
  if (reads.length === 0 && answerTo(plan, 'external', name) === undefined) return PHP_INSIDE.value;
  const note = `${listOf(reads)} only reads, so it stays inside the transaction. The written rows stay locked meanwhile.`;
  return plan.verdict.assume(question, PHP_INSIDE.value, note);
}

/** Returns one name for a question about several calls: the first, with a hash of the others. */
function joinNames([first = '', ...more]: readonly string[]): string {
  const hash = createHash('sha256').update(more.join()).digest('hex').slice(0, 6);
  return more.length === 0 ? first : `${first.replace(/-$/, '')}-${hash}`;
}

function toQuestion(
  plan: ScopePlan,
  name: string,
  groups: readonly (readonly TraceStep[])[],
  ...others: readonly Choice[]
): Decision {
  const places = new Map(groups.toReversed().map((group) => [listOf(group), viaText(group[0] as TraceStep)]));
  const text = [...places]
    .map((parts) => parts.join(''))
    .reverse()
    .join(' and ');
  return { id: idOf(plan, 'external', name), text: phpExternalText(text), choices: [PHP_INSIDE, ...others] };
}

const writesAndPublishes = picking('flush', 'statement', 'publish');

/**
 * Returns the commits that leave nothing uncommitted during these calls; none unless writes and then publishes follow
 * each.
 */
function findCommitPoints(plan: ScopePlan, calls: readonly TraceStep[]): readonly CommitPoint[] {
  const { steps, partial } = plan;
  // The scope cannot commit early, or runs inside a flush.
  if (partial === undefined || plan.isInFlush === true) return [];
  const points: CommitPoint[] = [];
  const planned = { steps, partial: { ...partial, points } };
  for (const call of calls) {
    if (!followsOpenWrite(planned, call)) continue;
    const [statement] = statementsAround(plan, call);
    const later = writesAndPublishes(steps).filter(
      (step) => step.index > call.index && mayPrecede(call, step) && !isOnFailure(step),
    );
    // A message that precedes a write may be about what was committed, and a failure of that write would drop it.
    const write = later.findLastIndex(isWrite);
    if (statement === undefined || write === -1 || later.findIndex(({ kind }) => kind === 'publish') < write) return [];
    points.push({ statement, side: 'before' });
    const isInOwnTransaction = call.transactions.some((opening) => !contains(statement, rootOf(opening).node));
    if (isInOwnTransaction || followsOpenWrite(planned, call)) return [];
  }
  return points;
}

function isOnFailure(step: TraceStep): boolean {
  return catchAround(step) !== undefined;
}

const LISTED = 5;

function listOf(steps: readonly TraceStep[]): string {
  const all = [...new Set(steps.map(describe))];
  const listed = all.slice(0, LISTED).join(', ');
  return all.length > LISTED ? `${listed} and ${all.length - LISTED} more` : listed;
}

/**
 * Names a call for a question's id: `$this->dispatcher->dispatch(new Saved($order))` is `dispatcher.dispatch-Saved`.
 */
function callName({ file, node }: Located): string {
  const text = sourceOf(file, node);
  const message = /^[^(]*\(\s*new\s+(?:[\w\\]*\\)?(\w+)/.exec(text)?.[1] ?? '';
  return `${text.replace(/^\$(?:this->)?|\([^]*/g, '').replaceAll('->', '.')}-${message}`;
}
