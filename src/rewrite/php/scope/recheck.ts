/**
 * Checks the scopes of one write of a rewritten handler against what its code does now. PHP cannot delay its output, so each
 * outside call that a new rewrite would commit before needs its `commitSoFar()`.
 */
import { analyseState } from '../../../analysis/recent.js';
import { isStorable, MAILER, type Finding } from '../../../core/finding.js';
import { isSameSpan, isWithin } from '../../../core/place.js';
import { isWeaker } from '../../../core/protection.js';
import { lineOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { shortName } from '../../../ir/php.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import type { RewriteInput } from '../../engine/context.js';
import { recheckEach, type FaultCause, type ScopeFault } from '../../engine/scope-faults.js';
import { Verdict } from '../../engine/verdict.js';
import { changed } from '../../engine/verification.js';
import { findLaterCallback } from '../rules/callbacks.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { bodyOf, contains, describe, findAll, isClosure, nameOf, type Located } from '../reading/source/nodes.js';
import type { Region } from '../reading/source/region.js';
import { PhpCode } from '../reading/trace/code.js';
import { listensToSends } from '../reading/trace/middleware.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import {
  isInside,
  levelsOf,
  loopsAround,
  publishesAmong,
  writesAmong,
  type TraceStep,
} from '../reading/trace/steps.js';
import { findBarriers } from '../rules/barriers.js';
import { isIn, toOpenWriteTest, type Commits } from './commits.js';
import { findHook, withHeldFlush } from './hooks.js';
import { findPairings, listClasses, sendsInPlace, toWaiting, type Pairing } from './pairings.js';
import { findProtections } from './protection.js';
import { toHandlerPlan } from '../rules/handler-plan.js';
import { findWrittenScopes, withoutScopes, type WrittenScope } from './written-scopes.js';

type PlannedScope = WrittenScope & Commits;

/** The kinds of barrier that reach outside. Before the others, the runtime commits by itself. */
const OUTSIDE_CALLS = /^(?:external|library|publish|lock|unlock|cache-read)$/;

/**
 * Returns the faults of the scopes of one write in some files, if each stated `stated` or else what it does. If the files have
 * any scopes, this analyses the project once more.
 */
export function recheckPhpScopes(
  input: RewriteInput,
  files: readonly string[],
  stated?: WrittenScope['stated'],
): readonly ScopeFault[] {
  const written = files
    .map((file) => ({ file, text: input.workspace.read(file) ?? '' }))
    .map(({ file, text }) => ({ file, text, scopes: findWrittenScopes(file, text) }))
    .filter(({ scopes }) => scopes.length > 0);
  if (written.length === 0) return [];
  const workspace = changed(
    input.workspace,
    written.map(({ file, text, scopes }) => withoutScopes(file, text, scopes)),
  );
  const analysis = analyseState('proposed', workspace, input.config);
  const all = written.flatMap(({ scopes }) => scopes).map((scope) => ({ ...scope, stated: stated ?? scope.stated }));
  const scopesOf = ({ handler }: Finding): readonly WrittenScope[] =>
    all.filter(({ closure }) => isWithin(closure, handler.span));
  // A mail that no scope lists is sent as before.
  const left = input.analysis.result.findings.filter((each) => each.stage === 'legacy' && each.publish.bus === MAILER);
  const scoped = analysis.result.findings.filter(
    (finding) =>
      isStorable(finding) && scopesOf(finding).length > 0 && !left.some((each) => isSamePublish(each, finding)),
  );
  return recheckEach({ ...input, workspace, analysis }, scoped, (findings, context) =>
    recheckHandler(findings, { written: scopesOf(findings[0]), all }, context),
  );
}

function isSamePublish({ publish: one }: Finding, { publish: other }: Finding): boolean {
  return isSameSpan(one.span, other.span) && isSameSpan((one.path[0] ?? one).span, (other.path[0] ?? other).span);
}

/** `written` are the handler's own scopes. Those of its helpers are in `all`. */
function recheckHandler(
  findings: HandlerFindings,
  { written, all }: Readonly<Record<'written' | 'all', readonly WrittenScope[]>>,
  context: CodemodContext,
): readonly ScopeFault[] {
  const code = new PhpCode(context);
  const [{ handler: subject }] = findings;
  const handler = code.project.functionAt(subject.span);
  const whole = handler && toHandlerPlan({ code, subject, verdict: new Verdict(context.answers) }, handler, findings);
  if (handler === null || whole === null) return [];
  const isScopeCall = ({ file, node }: TraceStep): boolean =>
    all.some(({ call }) => call.file === file.path && call.end === node.end && call.start <= node.start);
  const traced = { ...whole, steps: whole.steps.filter((step) => !isScopeCall(step)).map(toStoredCall) };
  const hook = findHook(traced, handler);
  const plan = hook?.side === 'last' ? withHeldFlush(traced, hook) : traced;
  const pairings = findPairings(plan, handler).map((each): Pairing =>
    hook?.side === 'next' ? { ...each, position: 'ahead' } : each,
  );
  const barriers = findBarriers(
    plan,
    pairings.map(({ publish }) => publish),
  );
  const scopes = written
    .map((scope) => ({ ...scope, isTogether: scope.isTogether && !listensToSends(code) }))
    .flatMap((scope) => toPlanned(handler, scope, pairings) ?? []);
  const protections = whole.isAlwaysInTransaction ? [] : findProtections(plan, scopes, barriers);
  return scopes.flatMap((scope) => {
    const { stated } = scope;
    const toFault = (cause: FaultCause, step: TraceStep): ScopeFault => {
      const culprit = { file: step.file.path, line: lineOf(step.file, step.node.start), description: describe(step) };
      return { cause, handler: subject, stated, culprit };
    };
    const late = publishesAmong(plan.steps).filter(
      (step) => isIn(scope.region, step) && findLaterCallback({ ...plan, region: scope.region }, step) !== undefined,
    );
    if (late.length > 0 && stated !== 'gap') return late.map((step) => toFault('later-callback', step));
    if (whole.isAlwaysInTransaction) return [];
    const unrelated = scope.pairings
      .filter((pairing) => pairing.isUnrelated === true && waitsIn(plan, scope, pairing))
      .map(({ publish }) => toFault('unrelated-write', publish));
    const untrue = protections
      .filter(({ pairing, protection }) => scope.pairings.includes(pairing) && isWeaker(protection, stated))
      .flatMap(({ pairing, protection, places }) => {
        if (protection === 'gap') return places.map((step) => toFault('early-commit', step));
        return toFault('further-write', places[0] ?? pairing.earlier.at(-1) ?? pairing.publish);
      });
    const inHold = barriers.filter((barrier) => isInHold(plan, scope, barrier));
    return [...inHold.map((barrier) => toFault('call-in-hold', barrier)), ...untrue, ...unrelated];
  });
}

/** Whether the option `afterFlush` covers the message of a publish. */
function waitsIn(plan: ScopePlan, { waitsForFlush, waitingClasses }: WrittenScope, pairing: Pairing): boolean {
  const names = listClasses(plan, pairing).flatMap(plan.code.project.lineage);
  const isListed = names.some((name) => waitingClasses.includes(shortName(name).toLowerCase()));
  return waitsForFlush && (waitingClasses.length === 0 || isListed);
}

/** The tracer takes `publishThrough` and `publishWith` for outside calls. Each stands for the publish that it stores. */
function toStoredCall(step: TraceStep): TraceStep {
  return /^publish(?:Through|With)$/.test(nameOf(step.file, step.node)) ? { ...step, kind: 'publish' } : step;
}

/** Describes a scope as the planner would, but with the region and the options that it has in the code. */
function toPlanned({ file, node }: Located, scope: WrittenScope, all: readonly Pairing[]): PlannedScope | null {
  const [fn] = findAll([node], (each) => isClosure(each) && each.start === scope.closure.start);
  if (fn === undefined) return null;
  // The flush that a hook's scope holds stands before the closure.
  const { start } = scope.holdsLastFlush ? scope.call : fn;
  const region: Region = { start, end: fn.end, file, fn, statements: bodyOf(fn), continues: [], returns: false };
  // The option says that a message waits for its flush, also where the code leaves that open.
  const withWrittenPosition = (pairing: Pairing): Pairing =>
    pairing.position === 'between' && scope.waitsForFlush ? toWaiting(pairing) : pairing;
  return {
    ...scope,
    region,
    pairings: all.filter(({ publish }) => isIn(region, publish)).map(withWrittenPosition),
    statements: [],
    commits: [],
    obstacle: undefined,
  };
}

/** True for an outside call that a run of the scope can reach with a write still uncommitted. */
function isInHold(plan: ScopePlan, scope: PlannedScope, barrier: TraceStep): boolean {
  const { region, holds, pairings, isTogether } = scope;
  if (!OUTSIDE_CALLS.test(barrier.kind) || !isIn(region, barrier) || !holds) return false;
  const senders = isTogether ? [] : pairings.filter((pairing) => sendsInPlace(plan, pairing));
  const writes = writesAmong(plan.steps).filter((write) => isIn(region, write));
  return writes.filter(toOpenWriteTest(region, senders, barrier)).some((write) => !isCommittedBefore(write, barrier));
}

/** True if every run from a write to a barrier passes a `commitSoFar()` in a function on the way to that barrier. */
function isCommittedBefore(write: TraceStep, barrier: TraceStep): boolean {
  return levelsOf(barrier).some(({ frame, file, node }) => {
    const own = levelsOf(write).find((level) => level.frame === frame)?.node;
    const isBetween = (commit: PhpNode): boolean => {
      const block = commit.parent?.parent;
      if (commit.end > node.start || !block || !contains(block, node)) return false;
      if (own === undefined || own.end <= commit.start) return true;
      // A later write reaches the barrier in the next round of a loop, which has to pass the commit too.
      const loops = loopsAround(write).filter((loop) => isInside(barrier, loop));
      return write.index > barrier.index && loops.every((loop) => isInside({ frame, file, node: commit }, loop));
    };
    return findOutboxCalls({ file, node: frame.fn }, /^commitSoFar$/).some(isBetween);
  });
}
