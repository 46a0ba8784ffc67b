/**
 * Checks the scopes of one write of a rewritten handler against what its code does now.
 *
 * A call that the code awaits commits early, which may leave a gap. One that nothing awaits can tell of an uncommitted
 * write, since held output is only a safety net.
 */
import { unansweredPackages, unseenOutputPackages } from '../../../adapters/outside-effects.js';
import type { Write } from '../../../core/finding.js';
import type { Protection } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import { lineOf } from '../../../editing/ast.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import type { Culprit, FaultCause, ScopeFault } from '../../engine/scope-faults.js';
import { effectOfCall, findPackage } from '../reading/calls/outside-effects.js';
import { Code } from '../reading/code/code.js';
import {
  describe,
  fileOf,
  levelsOf,
  rangeOf,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { indexOf } from '../reading/trace/step-index.js';
import { followsUsualSend } from './commits-first.js';
import { isAwaited, isBarrier } from './commits.js';
import { findCommitBetween } from '../sending/deferral.js';
import { endsHandler, isHandedAnswer } from './handed-exits.js';
import { classifyCall, listHeldWrites, listOutsideCalls, type Hold } from './holds.js';
import { isSentByHelper, listInnerScopes } from '../sending/inner-scopes.js';
import { listDroppedWork } from './late-calls.js';
import { mayPrecede, precedes } from '../rules/order.js';
import { findGaps, listLastWrites, listRegularSends } from './protection.js';
import { followsOneWrite } from '../sending/one-write.js';
import { readSend, type Send } from '../sending/sends.js';
import { findUnsafeCode } from './unsafe-scopes.js';
import { findUnjoinedWrites } from './unjoined-writes.js';
import { isInUnheldBranch } from './unheld-branches.js';
import { hasUnseenOutput } from '../sending/unseen-output.js';
import { classifyWait } from '../rules/waits.js';
import { findUnheldQuery } from './forced-commits.js';
import { findWeakSpot } from './weak-spots.js';
import { findWrittenScopes, readOption, traceWrittenScope, type WrittenScope } from './written-scopes.js';

/** A scope with what it runs today. */
export interface Traced extends Hold {
  readonly scope: WrittenScope;
  /** Its outside calls, without those that belong to a send. */
  readonly calls: readonly ExternalStep[];
  /** The calls whose effect on the transaction the tracer could not tell. */
  readonly unclear: readonly Level[];
}

export function recheckNodeHandler(findings: HandlerFindings, context: CodemodContext): readonly ScopeFault[] {
  const code = new Code(context, true);
  const fn = code.functionAt(findings[0].handler.span);
  if (fn === null) return [];
  return findWrittenScopes(fn, findings).flatMap((scope) => {
    const traced = toTraced(code, scope);
    return [
      ...findCallsInHold(traced),
      ...findEarlyCommits(traced),
      ...findWeakSpots(traced),
      ...findSeparateWrites(traced),
      ...findUnjoinedWrites(scope, traced.state),
      ...findUnsafeCode(fn, traced),
    ];
  });
}

export function toTraced(code: Code, scope: WrittenScope): Traced {
  const state = traceWrittenScope(code, scope);
  const { publishes, writes: all, externals } = indexOf(state.steps);
  const sends = publishes.all.map((step) => readSend(state, step, false, false));
  const holds = readOption(scope, 'sendFirst') === 'true' ? 'none' : readOption(scope, 'holds');
  const isHeld = (write: QueryStep): boolean => holds === null && !isInUnheldBranch(write);
  const writes = all.all.filter((write) => isHeld(write) && isAwaited(state.steps, write, sends));
  const calls = externals.all.filter((call) => call.role !== 'broker' && isBarrier(state, sends, call));
  const points = externals.all.filter((step) => isCommit(code, step)).map((step) => ({ level: step, step }));
  return { scope, state, sends, writes, calls, points, unclear: state.unclear };
}

/** Finds the calls that tell of a write which may still be uncommitted, and the work that would share its connection. */
function findCallsInHold(given: Traced): readonly ScopeFault[] {
  const { scope, state } = given;
  const traced = withDeferredSends(given);
  const calls = listOutsideCalls(traced)
    .filter((call) => classifyCall(state, call) === 'telling')
    .filter((call) => !levelsOf(call).some(({ node }) => isHandedAnswer(scope, node)))
    .filter((call) => {
      const open = listHeldWrites(traced, call);
      return open.length > 0 && !followsUsualSend(traced, call, open);
    });
  const work = listDroppedWork(traced).filter(({ step }) => listHeldWrites(traced, step).length > 0);
  return [...calls, ...work.map((each) => each.work)].map((call) =>
    toFault(scope, { cause: 'call-in-hold' }, toCulprit(call)),
  );
}

/** With the option `defer`, a send that a protected message of the same write follows commits nothing. */
export function withDeferredSends(traced: Traced): Traced {
  const { scope, state, sends } = traced;
  if (readOption(scope, 'defer') === null) return traced;
  const isDeferred = (send: Send): boolean =>
    sends.some(
      (later) => /write/.test(findStated(scope, later)) && findCommitBetween(state, sends, send, later) !== null,
    );
  return { ...traced, sends: sends.map((send) => (isDeferred(send) ? { ...send, isAnswered: false } : send)) };
}

/** Finds what commits the last write before its message is stored, where the scope states no gap. */
function findEarlyCommits({ scope, state, sends, writes, calls }: Traced): readonly ScopeFault[] {
  const { code, steps } = state;
  const causes = new Map<TraceStep, FaultCause>(
    calls.flatMap((call) => {
      const cause = findCause(state, call);
      return cause === null ? [] : [[call, cause] as const];
    }),
  );
  const barriers = [...causes.keys()].filter((step) =>
    writes.some((write) => mayPrecede(steps, write, step) && !isUndoneWith(state, write, step)),
  );
  const certain = new Map(barriers.map((step) => [step, causes.get(step) === 'unknown-wait' ? [] : [step]]));
  // Only the barriers count here, since a written scope may defer its earlier sends.
  const hasCertainGap = (send: Send): boolean =>
    findGaps(state, [], send, { barriers: certain, writes }).certainGaps.length > 0;
  return listRegularSends(sends).flatMap((send) => {
    const stated = findStated(scope, send);
    if (stated === 'gap') return [];
    const { gaps } = findGaps(state, sends, send, { barriers: certain, writes });
    if (stated === 'conditional' && !hasCertainGap(send)) return [];
    // A rewrite puts `commitSoFar()` after a send in a loop, where it belongs to the message of its own round.
    const isBehind = (step: TraceStep): boolean => isCommit(code, step) && !precedes(steps, step, send.step);
    return [
      ...barriers.filter((step) => gaps.includes(step) && !isBehind(step)),
      ...(stated === 'conditional' ? [] : listHelperSendsBefore(state, sends, send)),
    ].map((step) => toFault(scope, { cause: causes.get(step) ?? 'early-commit', stated }, toCulprit(step)));
  });
}

function findWeakSpots({ scope, state, sends, writes, unclear }: Traced): readonly ScopeFault[] {
  return listRegularSends(sends).flatMap((send) => {
    const stated = findStated(scope, send);
    if (stated === 'gap') return [];
    const lastWrites = listLastWrites(state, writes, send);
    const spot = findWeakSpot(state, send, lastWrites) ?? findUnheldQuery(state, send, lastWrites, unclear);
    if (spot === undefined || (stated === 'conditional' && !spot.isCertain)) return [];
    return toFault(scope, { cause: 'weak-spot', stated }, { ...toCulprit(spot.level), description: spot.cause });
  });
}

/** Returns the sends by which the scope of a helper commits the last write before a message of its caller. */
function listHelperSendsBefore(state: ScopeState, sends: readonly Send[], later: Send): readonly TraceStep[] {
  const shared = listInnerScopes(later.step);
  return sends
    .filter(
      ({ step }) => isSentByHelper(state.code, step) && listInnerScopes(step).some((each) => !shared.includes(each)),
    )
    .filter((send) => state.region.isInTransaction !== true && findCommitBetween(state, sends, send, later) !== null)
    .map(({ step }) => step);
}

/** Tells whether the scope commits at a call. Null if the code does not wait for it. */
function findCause(state: ScopeState, call: ExternalStep): FaultCause | null {
  const { code } = state;
  if (isCommit(code, call)) return 'early-commit';
  const isUnanswered = call.role === 'answer' || unansweredPackages.test(findPackage(code, call.node) ?? '');
  const wait = isUnanswered ? 'none' : classifyWait(state, call);
  if (wait === 'none') return null;
  if (unseenOutputPackages.test(findPackage(code, call.node) ?? '') && hasUnseenOutput(code, call))
    return 'early-commit';
  // A cache may answer a read from memory.
  return wait === 'certain' && effectOfCall(code, call.node) !== 'cache-read' ? 'early-commit' : 'unknown-wait';
}

function isCommit(code: Code, { node }: Level): boolean {
  return code.generatedName(node) === 'commitSoFar';
}

/** Finds the writes that commit without their message: one before the scope, or the earlier of two inside it. */
function findSeparateWrites({ scope, state, sends, writes }: Traced): readonly ScopeFault[] {
  const isOutside = (write: Write): boolean =>
    write.order === 'committed' && ![write, ...write.path].some(({ span }) => isWithin(span, rangeOf(scope.work)));
  const outside = scope.findings.flatMap(({ writes: all, protection, statedProtection: stated }) => {
    const write = all.findLast((each) => isOutside(each) && !endsHandler(scope, each));
    if (write === undefined || protection === stated) return [];
    const { file, line, operation } = write;
    const culprit = { file, line, description: `'${operation}' (${file}:${line})` };
    return toFault(scope, { cause: protection === 'gap' ? 'write-outside' : 'further-write', stated }, culprit);
  });
  const inside = listRegularSends(sends).flatMap((send) => {
    if (findStated(scope, send) !== 'all-writes' || followsOneWrite(state, sends, send)) return [];
    const last = writes.findLast((write) => precedes(state.steps, write, send.step));
    return last === undefined ? [] : toFault(scope, { cause: 'further-write', stated: 'all-writes' }, toCulprit(last));
  });
  return [...outside, ...inside];
}

/** Returns what a scope states for one message. It may state another protection for each type. */
export function findStated({ findings }: WrittenScope, { step }: Send): Protection {
  const calls = levelsOf(step).map(({ node }) => rangeOf(node));
  const own = findings.filter(({ publish }) =>
    [publish, ...publish.path].every(({ span }) => calls.some((call) => isWithin(span, call))),
  );
  return weakestOf((own.length > 0 ? own : findings).map(({ statedProtection }) => statedProtection)) ?? 'gap';
}

function toFault({ findings }: WrittenScope, kind: Pick<ScopeFault, 'cause' | 'stated'>, culprit: Culprit): ScopeFault {
  return { ...kind, handler: findings[0].handler, culprit };
}

function toCulprit({ node }: Level): Culprit {
  return { file: fileOf(node), line: lineOf(node), description: describe(node) };
}
