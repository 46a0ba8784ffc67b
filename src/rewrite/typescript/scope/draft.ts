/**
 * Works out what a scope of one write around one region would do, without editing anything.
 *
 * regions.ts tries several regions, which begin at different writes, and compares their drafts. A draft is made by
 * tracing the region, and then planning its sends, its commits and the protection that results. Traces and plans are
 * cached per handler. A scope holds a write if it keeps it uncommitted until the message is stored.
 */
import { transactionsOf, type Finding, type Write } from '../../../core/finding.js';
import { oncePerPair } from '../../../core/memo.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isAsync, isInside, type FunctionNode } from '../../../editing/ast.js';
import { Refusal } from '../../../editing/refusal.js';
import { listAlternatives } from '../../engine/questions/protection.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { Verdict } from '../../engine/verdict.js';
import type { Code } from '../reading/code/code.js';
import { Budget, checkHeldSteps, resetComparisons, isTooLarge } from '../reading/code/limits.js';
import { cite, isUnder, rangeOf, type ExternalStep, type Level, type TraceStep } from '../reading/code/steps.js';
import { ScopeEdits, type ScopeState } from '../writing/edits/scope-edits.js';
import { checkMovable, isThenCallback } from '../writing/edits/wrap.js';
import { findWaitingPromise } from '../reading/queries/query-callbacks.js';
import { isTask } from '../reading/queries/tasks.js';
import {
  anchorsOf,
  findPassingOf,
  findRegion,
  findRegionInTransaction,
  openersOf,
  type StatementRegion,
} from '../reading/region/region.js';
import { findExpressionRegion, toSyncRegion, type ExpressionRegion } from '../reading/region/sync-region.js';
import { withoutHarmlessCalls } from '../rules/harmless-calls.js';
import { leadsTo } from '../reading/trace/background.js';
import { traceRegion } from '../reading/trace/trace-region.js';
import { Tracer } from '../reading/trace/tracer.js';
import { withCommitsFirst } from './commits-first.js';
import { listAwaitedWrites, planCommits, type Commits } from './commits.js';
import { planSends } from '../sending/deferral.js';
import { checkFailureNotices } from '../sending/failure-notices.js';
import { planLateCalls, type LateCall } from './late-calls.js';
import { cannotBeMarked } from '../rules/marker-places.js';
import { findMovableNotice } from './moves.js';
import { withNamedQueriesInPlace } from './named-queries.js';
import { findObstacles } from './obstacles.js';
import { findProbe, needsProbe } from './outer-transactions.js';
import { withSharedState } from '../sending/outside.js';
import { findCoverage, type Coverage } from './protection.js';
import { findUnreadPublisher, type Send } from '../sending/sends.js';
import { isDeadEnd, listBranchChoices, withoutBranches, withoutWritesIn } from './unheld-branches.js';
import type { Fact } from '../../../core/rewrite-record.js';
import { fact } from './facts.js';
import { formatCode } from '../../../core/cited-code.js';

export interface Draft {
  /** Its verdict and its edits are scratch copies. */
  readonly state: ScopeState;
  readonly region: StatementRegion | ExpressionRegion;
  /** What the tracer could not follow. */
  readonly traced: Verdict;
  /** The ids of the answers by which a call in the region is harmless. */
  readonly harmlessIds: readonly string[];
  /** The steps of `state`, and the calls that these answers have taken out of them. */
  readonly allSteps: readonly TraceStep[];
  /** The calls whose effect on the transaction the tracer could not tell. */
  readonly unclear: readonly Level[];
  readonly sends: readonly Send[];
  /** The calls that move behind the commit. Their steps are not in `state`. */
  readonly lateCalls: readonly LateCall[];
  readonly commits: Commits;
  readonly coverage: Coverage;
  /** A transaction that the region does not open may be open at its publishes. */
  readonly isInOuterTransaction: boolean;
  /** A notification, such as a mail, that moves behind the commit to close a gap (see moves.ts). */
  readonly notice: ExternalStep | null;
  /** Why the scope cannot hold these writes, or null. */
  readonly obstacle: Fact | null;
  /** Why it may not hold them in every run, apart from its barriers. */
  readonly doubt: Fact | null;
  /** The branches that commit first, and hold no write. Their steps are not in `state`. */
  readonly unheldBranches?: readonly Level[];
}

/** What a region does. Drafts share it if they differ only in the writes that they hold. */
interface TracedRegion extends Pick<
  Draft,
  'state' | 'region' | 'traced' | 'harmlessIds' | 'allSteps' | 'isInOuterTransaction'
> {
  readonly tracers: readonly Tracer[];
  /** By whether the scope holds writes. A refusal is kept too, because it comes only after the most work. */
  readonly plans: Map<boolean, Plan | Refusal>;
}

type Plan = Pick<Draft, 'sends' | 'lateCalls' | 'commits' | 'coverage'> & Pick<ScopeState, 'steps'>;

const MISSED_TRANSACTION = fact`A run without a query in your transaction sends before its commit, as today.`;

const KEPT_PHANTOM = fact`A run in a caller's transaction sends before that commit, as today.`;

export const getBudget = oncePerPair((_code: Code, _fn: FunctionNode) => new Budget());
const getReadings = oncePerPair((_code: Code, _fn: FunctionNode): TracedRegion[] => []);

/**
 * Drafts the scope for `findings`, which list only the writes that it is to hold. Returns null if those writes and the
 * publishes are not statements of one function. Throws a `Refusal` if the region is too large to analyse.
 */
export function draftScope(code: Code, fn: FunctionNode, findings: HandlerFindings): Draft | null {
  const region = chooseRegion(code, fn, findings);
  if (region === null) return null;
  const reading = traceOnce(code, fn, region, findings);
  if (holdsWrites(findings)) checkHeldSteps(reading.state.steps);
  const draft = withUnheldBranches(reading, findings, toDraft(reading, findings));
  if (!draft.isInOuterTransaction) return withPossibleTransaction(reading, findings, draft);
  if (!needsProbe(draft.state) || findProbe(draft.state) !== undefined) return draft;
  const wider = regionAroundTransactions(code, fn, findings);
  const around =
    wider === null || hasOuterTransaction(wider, findings)
      ? null
      : toDraft(traceOnce(code, fn, wider, findings), findings);
  if (around?.obstacle === null && around.sends.every(({ isInTransaction }) => isInTransaction)) return around;
  return { ...draft, doubt: draft.doubt ?? MISSED_TRANSACTION };
}

/**
 * If only some runs have a caller's transaction, the scope has to serve both kinds. It follows that transaction if the
 * other runs need nothing but a held write. Otherwise its send stays in place, and the rollback is a doubt.
 */
function withPossibleTransaction(reading: TracedRegion, findings: HandlerFindings, alone: Draft): Draft {
  if (alone.isInOuterTransaction || !findings.some(({ mayBeUncommitted }) => mayBeUncommitted === true)) return alone;
  const { commits, coverage, lateCalls, sends } = alone;
  const onlyHolds =
    (alone.obstacle ?? alone.doubt ?? alone.notice ?? alone.unheldBranches ?? null) === null &&
    /^(?:all-writes|last-write)$/.test(coverage.protection) &&
    commits.points.length + commits.barriers.size + lateCalls.length === 0 &&
    !sends.some(({ isDeferred }) => isDeferred);
  const inside = onlyHolds ? toDraft({ ...reading, isInOuterTransaction: true, plans: new Map() }, findings) : null;
  const follows =
    inside?.obstacle === null &&
    inside.sends.every(({ isInTransaction }) => isInTransaction) &&
    (!needsProbe(inside.state) || findProbe(inside.state) !== undefined);
  return follows ? inside : { ...alone, doubt: alone.doubt ?? KEPT_PHANTOM };
}

/** Returns a draft without an obstacle, if that lies on branches which some runs skip. */
function withUnheldBranches(reading: TracedRegion, findings: HandlerFindings, blocked: Draft): Draft {
  const { code, host, steps } = reading.state;
  if (blocked.obstacle === null || getBudget(code, host).isSpent) return blocked;
  for (const branches of listBranchChoices(reading.state)) {
    const state = { ...reading.state, steps: withoutBranches(steps, branches) };
    const losesNothing = branches.every((branch) => isDeadEnd(reading.state, branch));
    const held = losesNothing ? withoutWritesIn(findings, branches) : findings;
    const draft = toDraft({ ...reading, state, plans: new Map() }, held);
    if (draft.obstacle !== null || draft.coverage.protection === 'gap') continue;
    if (losesNothing) return { ...draft, unheldBranches: branches };
    const conditions = branches.map(({ node }) => cite((node.parent as ts.IfStatement).expression));
    const text = `Depending on ${listAlternatives(conditions.map(formatCode))}, the write has to commit by itself. ${blocked.obstacle.text}`;
    return { ...draft, unheldBranches: branches, doubt: { text, place: conditions[0] } };
  }
  return blocked;
}

/** Drafts a scope around a function's whole body. Returns null if that is too large. */
export function draftMethod(code: Code, fn: FunctionNode, findings: HandlerFindings): Draft | null {
  const region = fn.body !== undefined && ts.isBlock(fn.body) ? findRegion(code, fn, fn.body.statements) : null;
  try {
    const reading = region && traceOnce(code, fn, region, findings);
    return reading && withPossibleTransaction(reading, findings, toDraft(reading, findings));
  } catch (error) {
    if (isTooLarge(error)) return null;
    throw error;
  }
}

function holdsWrites(findings: HandlerFindings): boolean {
  return findings.some(({ writes }) => writes.length > 0);
}

/** Traces each region once for a list of publishes. */
function traceOnce(code: Code, fn: FunctionNode, region: Draft['region'], findings: HandlerFindings): TracedRegion {
  const readings = getReadings(code, fn);
  const known = getBudget(code, fn).isSpent
    ? undefined
    : readings.find((each) => canReuseTrace(each, region, findings));
  const reading = known ?? traceNewRegion(code, fn, region, findings);
  if (known === undefined) readings.push(reading);
  const [step] = reading.state.steps;
  if (step !== undefined && known !== undefined) resetComparisons(step.frame);
  return reading;
}

function hasSamePublishes(one: readonly Finding[], other: readonly Finding[]): boolean {
  return one.length === other.length && one.every(({ publish }, at) => publish === other[at]?.publish);
}

function canReuseTrace(known: TracedRegion, region: Draft['region'], findings: HandlerFindings): boolean {
  const { statements, chain, callbacks, isInTransaction } = known.region;
  return (
    hasSamePublishes(known.state.findings, findings) &&
    statements.length === region.statements.length &&
    statements.every((each, at) => each === region.statements[at]) &&
    chain === region.chain &&
    callbacks === region.callbacks &&
    isInTransaction === region.isInTransaction &&
    known.isInOuterTransaction === hasOuterTransaction(region, findings) &&
    known.tracers.every((tracer) => tracer.holdsFor(findings))
  );
}

/** True if a write that is not committed at its publish belongs to a transaction that begins outside the region. */
export function hasOuterTransaction(
  { statements }: Pick<Draft['region'], 'statements'>,
  findings: HandlerFindings,
): boolean {
  const isOuter = (write: Write): boolean =>
    write.order !== 'committed' &&
    transactionsOf(write).some(
      (site) => site !== null && !statements.some((each) => isWithin(site.span, rangeOf(each))),
    );
  return findings.some(({ writes }) => writes.some(isOuter));
}

function traceNewRegion(
  code: Code,
  fn: FunctionNode,
  region: Draft['region'],
  findings: HandlerFindings,
): TracedRegion {
  const { answers } = code.context;
  const [traced, verdict] = [new Verdict(answers), new Verdict(answers)];
  const tracers: Tracer[] = [];
  const budget = getBudget(code, fn);
  const steps = traceRegion(() => {
    const tracer = new Tracer(code, findings, traced).forOneWriteScope(budget);
    tracers.push(tracer);
    return tracer;
  }, region);
  if (steps[0] !== undefined) budget.spend(steps[0].frame, { steps: steps.length });
  const edits = new ScopeEdits(code, verdict, true);
  const base = {
    code,
    subject: findings[0].handler,
    findings,
    host: fn,
    kind: 'handler',
    region,
    verdict,
    edits,
  } as const;
  const known = withNamedQueriesInPlace(steps);
  const shared = withSharedState({ ...base, steps: known });
  const harmless = withoutHarmlessCalls(code, shared, (step) => !cannotBeMarked(code, shared, step));
  const { steps: kept, allSteps, ids: harmlessIds } = harmless;
  const state = { ...base, steps: kept };
  const isInOuterTransaction = hasOuterTransaction(region, findings);
  return { state, region, traced, harmlessIds, allSteps, isInOuterTransaction, tracers, plans: new Map() };
}

/** A send waits for a later one only so that both commit with the write. */
function chooseSends({ state, isInOuterTransaction }: TracedRegion, hasWrites: boolean): readonly Send[] {
  const together = planSends(state, isInOuterTransaction, hasWrites && findUnreadPublisher(state) === undefined);
  // A call before which no commit fits would overtake a deferred send.
  const isOvertaken =
    together.some(({ isDeferred }) => isDeferred) && planCommits(state, together, false, true).stuck.length > 0;
  return isOvertaken ? planSends(state, isInOuterTransaction, false) : together;
}

function planSteps(given: ScopeState, sends: readonly Send[], hasWrites: boolean): Plan {
  const writes = hasWrites ? listAwaitedWrites(given.steps, sends) : [];
  const { state, lateCalls } =
    writes.length > 0 ? planLateCalls({ state: given, sends, writes, points: [] }) : { state: given, lateCalls: [] };
  const needed = planCommits(state, sends, hasWrites);
  const commits = hasWrites ? withCommitsFirst({ state, sends }, needed) : needed;
  return { steps: state.steps, sends, lateCalls, commits, coverage: findCoverage(state, sends, commits) };
}

function toDraft(reading: TracedRegion, findings: HandlerFindings): Draft {
  const { region, traced, harmlessIds, allSteps, isInOuterTransaction, plans } = reading;
  const fullState = { ...reading.state, findings };
  const hasWrites = holdsWrites(findings);
  const moveVerdict = new Verdict(fullState.code.context.answers);
  if ('list' in region) checkMovable(region, moveVerdict, isThenCallback(region.fn));
  const plan = plans.getOrInsertComputed(hasWrites, () => {
    try {
      return planSteps(fullState, chooseSends(reading, hasWrites), hasWrites);
    } catch (error) {
      if (error instanceof Refusal) return error;
      throw error;
    }
  });
  if (plan instanceof Refusal) throw plan;
  const { sends } = plan;
  checkFailureNotices(fullState, sends);
  const notice = findMovableNotice(fullState, sends, plan.coverage.gaps);
  // A notice that moves behind the commit is no barrier any more, so the commits are planned again without it.
  const { steps, lateCalls, commits, coverage } =
    notice === null
      ? plan
      : planSteps({ ...fullState, steps: fullState.steps.filter((step) => step !== notice) }, sends, hasWrites);
  const staysInScope = (write: Write): boolean => !lateCalls.some(({ node }) => leadsTo(node, write));
  const inScope = findings.map((each) => ({ ...each, writes: each.writes.filter(staysInScope) }));
  const state = { ...fullState, steps, findings: lateCalls.length === 0 ? findings : inScope };
  const unclear = reading.tracers
    .flatMap((tracer) => tracer.unclear)
    .filter((call) => !lateCalls.some((late) => isUnder(call, late)));
  const planned = { state, sends, traced, commits, coverage, unclear };
  const obstacles = hasWrites ? findObstacles(planned, moveVerdict) : { obstacle: null, doubt: null };
  return { ...planned, ...obstacles, region, harmlessIds, allSteps, lateCalls, isInOuterTransaction, notice };
}

/**
 * Returns the statements to wrap. If all writes are in a transaction of the user's, the region lies inside it and leaves
 * it as it is; the runtime finds that transaction by a write before the publish. A write's `order` is `pending` if it
 * is uncommitted at the publish, and `after` if it follows the publish.
 */
function chooseRegion(
  code: Code,
  fn: FunctionNode,
  findings: readonly Finding[],
): StatementRegion | ExpressionRegion | null {
  const isOpen = ({ order }: Write): boolean => order === 'pending' || order === 'after';
  const isInTransaction = findings.every(
    ({ writes }) => writes.some(({ order }) => order === 'pending') && writes.every(isOpen),
  );
  const inner = isInTransaction ? findRegionInTransaction(code, fn, findings) : null;
  const opensInside = findings.some(({ writes }) =>
    writes.some(
      ({ transaction }) =>
        transaction !== null && inner?.statements.some((each) => isWithin(transaction.span, rangeOf(each))),
    ),
  );
  if (inner !== null && !opensInside) return inner;
  return regionAroundTransactions(code, fn, findings);
}

function regionAroundTransactions(
  code: Code,
  fn: FunctionNode,
  findings: readonly Finding[],
): StatementRegion | ExpressionRegion | null {
  const anchors = [...anchorsOf(fn, findings), ...openersOf(code, fn, findings), ...findTasks(code, fn, findings)];
  return regionAround(code, fn, [...anchors, ...anchors.map((anchor) => findPassingOf(fn, anchor, anchors))]);
}

/** Returns the handler's tasks around its writes. The scope has to lend them their connection. */
function findTasks(code: Code, fn: FunctionNode, findings: readonly Finding[]): readonly ts.Node[] {
  if (code.context.service.orm !== 'pg') return [];
  return anchorsOf(
    fn,
    findings.filter(({ writes }) => writes.length > 0),
  )
    .flatMap((anchor) => ts.findAncestor(anchor.parent, (node) => isTask(code, node)) ?? [])
    .filter((task) => isInside(task, fn));
}

/**
 * Returns the region that covers the anchors, the handler's calls that lead to a write or a publish. A callback that is
 * not async cannot await a scope, so the region grows to include the call that runs it, or the promise that it settles.
 */
function regionAround(
  code: Code,
  fn: FunctionNode,
  anchors: readonly ts.Node[],
): StatementRegion | ExpressionRegion | null {
  const found = findRegion(code, fn, anchors);
  if (found === null) return findExpressionRegion(code, fn, anchors);
  const { parent } = found.fn;
  const isCallback = found.fn !== fn && !isAsync(found.fn) && ts.isCallExpression(parent) && !anchors.includes(parent);
  if (isCallback && isAsync(fn)) return regionAround(code, fn, [...anchors, parent]);
  const region = toSyncRegion(code, found, anchors);
  const canWait = found.fn === fn || isAsync(found.fn) || region.chain !== undefined;
  if (canWait) return region;
  const promise = findWaitingPromise(code, found.fn);
  const isWider = promise !== null && isInside(promise, fn) && !anchors.includes(promise);
  return isWider ? regionAround(code, fn, [...anchors, promise]) : region;
}
