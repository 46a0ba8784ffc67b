/**
 * Checks the quiet scopes of a rewritten handler against what its code does now.
 *
 * The runtime delays output on sockets until the commit, so fewer calls are barriers here than in a new rewrite. One
 * that nothing awaits costs nothing. One that the code awaits commits early, which is right but may leave a gap. Only
 * output that the runtime cannot see, such as a file, can still tell of an uncommitted write.
 */
import {
  isOutsideClient,
  networkPackages,
  unansweredPackages,
  unseenOutputPackages,
} from '../../../adapters/outside-effects.js';
import type { Write } from '../../../core/finding.js';
import type { Protection } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { weakestOf } from '../../../core/protection.js';
import { lineOf } from '../../../editing/ast.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import type { Culprit, FaultCause, ScopeFault } from '../../engine/scope-faults.js';
import { effectOfCall, findPackage } from '../shared/calls/outside-effects.js';
import { Code } from '../shared/code/code.js';
import {
  callerOf,
  describe,
  fileOf,
  isQuery,
  levelsOf,
  rangeOf,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../shared/code/steps.js';
import type { ScopeState } from '../shared/edits/scope-edits.js';
import { isUndoneWith } from '../shared/rules/own-transactions.js';
import { flowOf } from '../shared/trace/flow.js';
import { indexOf } from '../shared/trace/step-index.js';
import { commitsBetween, followsSend, isAwaited, isBarrier } from './commits.js';
import { mayPrecede, precedes } from './order.js';
import { findGaps, followsOneWrite, listLastWrites, listRegularSends } from './protection.js';
import { isAwaitedBy, readSend, type Send } from './sends.js';
import { findWrittenScopes, isInCallOf, readOption, traceWrittenScope, type WrittenScope } from './written-scopes.js';

/** A scope with what it runs today. */
interface Traced {
  readonly scope: WrittenScope;
  readonly state: ScopeState;
  readonly sends: readonly Send[];
  /** The writes that it holds. */
  readonly writes: readonly QueryStep[];
  /** Its outside calls, without those that belong to a send. */
  readonly calls: readonly ExternalStep[];
}

export function recheckNodeHandler(findings: HandlerFindings, context: CodemodContext): readonly ScopeFault[] {
  const code = new Code(context, true);
  const fn = code.functionAt(findings[0].handler.span);
  if (fn === null) return [];
  return findWrittenScopes(fn, findings).flatMap((scope) => {
    const traced = toTraced(code, scope);
    return [...findCallsInHold(traced), ...findEarlyCommits(traced), ...findSeparateWrites(traced)];
  });
}

function toTraced(code: Code, scope: WrittenScope): Traced {
  const state = traceWrittenScope(code, scope);
  const { publishes, writes: all, externals } = indexOf(state.steps);
  const sends = publishes.all.map((step) => readSend(state, step, false, false));
  const holds = readOption(scope, 'holds');
  const isHeld = (write: QueryStep): boolean =>
    holds !== 'none' && isMarked(scope, write) && !(holds === 'until-send' && followsSend(state, sends, write));
  const writes = all.all.filter((write) => isHeld(write) && isAwaited(state.steps, write, sends));
  const calls = externals.all.filter((call) => call.role !== 'broker' && isBarrier(state, sends, call));
  return { scope, state, sends, writes, calls };
}

/** False for a query that the option `holdsOnly` leaves out of the scope's transaction. */
function isMarked(scope: WrittenScope, query: QueryStep): boolean {
  const name = readOption(scope, 'holdsOnly');
  return (
    name === null ||
    isInCallOf(
      query,
      ({ expression, arguments: [mark] }) =>
        expression.getText().endsWith('holdWrites') && mark?.getText().slice(1, -1) === name,
    )
  );
}

/** Finds the calls that the runtime cannot see, and that a run can reach with a write still uncommitted. */
function findCallsInHold({ scope, state, sends, writes, calls }: Traced): readonly ScopeFault[] {
  const { code, steps } = state;
  const isInHold = (call: ExternalStep): boolean => {
    const commits = [
      ...calls.filter((each) => isCommit(code, each)),
      ...sends.filter((send) => isAwaitedBy(send, call)).map(({ step }) => step),
    ];
    return writes.some(
      (write) =>
        mayPrecede(steps, write, call) &&
        !isUndoneWith(state, write, call) &&
        !commits.some((step) => commitsBetween(state, { level: step, step }, write, call)),
    );
  };
  return calls
    .filter(
      ({ node }) => unseenOutputPackages.test(findPackage(code, node) ?? '') || /^process\.send\b/.test(node.getText()),
    )
    .filter(isInHold)
    .map((call) => toFault(scope, { cause: 'call-in-hold' }, toCulprit(call)));
}

/** Finds what commits the last write before its message is stored, where the scope states no gap. */
function findEarlyCommits({ scope, state, sends, writes, calls }: Traced): readonly ScopeFault[] {
  const { code, steps } = state;
  const unmarked = steps.filter(isQuery).filter((query) => !isMarked(scope, query));
  const causes = new Map<TraceStep, FaultCause>([
    ...calls.flatMap((call) => {
      const cause = classifyWait(code, call);
      return cause === null ? [] : [[call, cause] as const];
    }),
    ...unmarked.map((query) => [query, 'unmarked-query'] as const),
  ]);
  const barriers = [...causes.keys()].filter((step) =>
    writes.some((write) => mayPrecede(steps, write, step) && !isUndoneWith(state, write, step)),
  );
  const awaited = indexOf(steps).writes.all.filter((write) => isAwaited(steps, write, sends));
  return listRegularSends(sends).flatMap((send) => {
    const stated = findStated(scope, send);
    if (stated === 'gap') return [];
    const gaps = findGaps(state, sends, send, { barriers, writes });
    // A rewrite puts `commitSoFar()` after a send in a loop, where it belongs to the message of its own round.
    const isBehind = (step: TraceStep): boolean => isCommit(code, step) && !precedes(steps, step, send.step);
    const lastWrites = unmarked.length === 0 ? [] : listLastWrites(state, awaited, send);
    return [
      ...barriers.filter((step) => gaps.includes(step) && !isBehind(step)),
      ...lastWrites.filter((write) => unmarked.includes(write)),
    ].map((step) => toFault(scope, { cause: causes.get(step) ?? 'early-commit', stated }, toCulprit(step)));
  });
}

/** Tells whether the scope commits at a call. Null if the code does not wait for it. */
function classifyWait(code: Code, call: ExternalStep): FaultCause | null {
  if (isCommit(code, call)) return 'early-commit';
  // In `await new Promise((resolve) => http.get(url, resolve))`, the code waits for the promise around the call.
  const promise = call.frame.kind === 'executor' ? callerOf(call) : null;
  if (call.role === 'answer' || call.role === 'background' || flowOf(promise ?? call, true).isUnawaited) return null;
  const module = findPackage(code, call.node) ?? '';
  const isSynchronous = unseenOutputPackages.test(module) && /^[\w$.]*Sync\(/.test(call.node.getText());
  if (isSynchronous || unansweredPackages.test(module)) return null;
  const isKnown = isOutsideClient(module) || networkPackages.test(module) || unseenOutputPackages.test(module);
  // Earlier releases have left the reads of a cache in a scope, and a cache may be in memory.
  const mayNotWait = effectOfCall(code, call.node) === 'cache-read' || /cache|keyv/.test(module);
  return isKnown && !mayNotWait ? 'early-commit' : 'unknown-wait';
}

function isCommit(code: Code, { node }: Level): boolean {
  return code.generatedName(node) === 'commitSoFar';
}

/** Finds the writes that commit without their message: one before the scope, or the earlier of two inside it. */
function findSeparateWrites({ scope, state, sends, writes }: Traced): readonly ScopeFault[] {
  const isOutside = (write: Write): boolean =>
    write.order === 'committed' && ![write, ...write.path].some(({ span }) => isWithin(span, rangeOf(scope.work)));
  const outside = scope.findings.flatMap(({ writes: all, protection, statedProtection: stated }) => {
    const write = all.findLast(isOutside);
    if (write === undefined || protection === stated) return [];
    const { file, line, operation } = write;
    const culprit = { file, line, description: `'${operation}' (${file}:${line})` };
    return toFault(scope, { cause: protection === 'gap' ? 'write-outside' : 'further-write', stated }, culprit);
  });
  // A scope of release 0.5 held several writes. `status` says that it has fallen to last-write.
  if (readOption(scope, 'quiet') !== null && (readOption(scope, 'recover') ?? readOption(scope, 'withdraw')) === null)
    return outside;
  const inside = listRegularSends(sends).flatMap((send) => {
    if (findStated(scope, send) !== 'all-writes' || followsOneWrite(state, sends, send)) return [];
    const last = writes.findLast((write) => precedes(state.steps, write, send.step));
    return last === undefined ? [] : toFault(scope, { cause: 'further-write', stated: 'all-writes' }, toCulprit(last));
  });
  return [...outside, ...inside];
}

/** Returns what a scope states for one message. It may state another protection for each type. */
function findStated({ findings }: WrittenScope, { step }: Send): Protection {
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
