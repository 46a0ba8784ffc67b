/**
 * Finds a way for the error of a send to reach the same code as before, although the send is made later. That applies
 * to a deferred send, which waits for the next commit, and to a synchronous client, which is called just after the
 * commit.
 *
 * The result has a `mode` (whether the runtime throws or logs the error) and, if needed, a flush: a commit after a
 * statement, which makes the waiting sends and throws their errors there.
 *
 *   try { channel.publish(…); await commitSoFar(); } catch (error) { … }
 *
 * `flow.swallowers` are the `try` statements and calls that swallow the error.
 */
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isInside, statementOf, walk, isInTry } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isSettledForLog } from '../reading/calls/settled-outcomes.js';
import type { Code } from '../reading/code/code.js';
import { findFrameScope } from '../reading/code/scope-syntax.js';
import {
  ancestorsOf,
  isPublish,
  isUnder,
  levelsOf,
  nodeIn,
  type TraceFrame,
  type Level,
  type PublishStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { assignedBy } from '../rules/changed-values.js';
import { runsInSeries } from '../reading/trace/callbacks.js';
import type { Detached } from '../reading/trace/flow.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { catchesAt, isLog, isLogOnly, passesOn, type Catch } from '../rules/catches.js';
import { canCommitAt } from './commit-places.js';
import { loopsAround, mayPrecede, precedes, runsWith } from '../rules/order.js';
import { findParallelCall } from './parallel-sends.js';
import { callbackOnlyReports, onlyReports } from '../rules/reports.js';
import { hasEffect, type Send } from './sends.js';

type ErrorRoute = Pick<Send, 'mode' | 'flushAfter'>;

/** Returns how the runtime has to treat the error, or null if the code could tell the difference. */
export function routeError(
  state: ScopeState,
  sends: readonly Send[],
  send: Send,
  deferred: readonly Send[],
): ErrorRoute | null {
  const { step, flow } = send;
  const catches = findHandlingCatches(state, step);
  const [innermost] = catches;
  const withoutFlush = { mode: send.mode, flushAfter: null };
  // A retry needs the error at the call itself.
  if (levelsOf(step).some(({ frame }) => frame.kind === 'retry')) return null;
  if (innermost !== undefined && isLogOnly(state.code, innermost) && skipsOnlyLogs(state.code, step, innermost))
    return withoutFlush;
  if (deferred.includes(send) && isOnlyReported(state, send, deferred)) return withoutFlush;
  if (flow.isUnawaited) {
    const isCaughtInWork = catches.some((each) => flow.detached.every((work) => isUnder(each, work)));
    return isCaughtInWork ? null : withoutFlush;
  }
  if (innermost === undefined && flow.swallowers.length > 0)
    return flow.swallowers.every((each) => isIgnoredOutcome(each) || isSettledForLog(state.code, each.node))
      ? withoutFlush
      : null;
  // A synchronous client's send, which follows the commit. The rest of the function is about a deferred one.
  if (!deferred.includes(send)) {
    if (innermost === undefined) return flushBeforeCatch(state, sends, send) ?? withoutFlush;
    return flushAfter(state, innermost, statementOf(nodeIn(step, innermost.frame) ?? step.node)?.statement);
  }
  if (!reachesSameCatches(state, sends, send, catches, deferred)) return null;
  const isThrownInTime = (other: Send): boolean =>
    other.isAnswered &&
    !deferred.includes(other) &&
    precedes(state.steps, step, other.step) &&
    runsWith(other.step, step);
  if (innermost === undefined || sends.some(isThrownInTime)) return { mode: 'awaited', flushAfter: null };
  // A commit in each round would leave nothing to defer.
  if (loopsAround(innermost).length > 0 && sends.length === 1) return null;
  const hasSend = (node: ts.Node): boolean =>
    sends.some((each) => isUnder(each.step, { frame: innermost.frame, node }));
  const last = ts.isTryStatement(innermost.node) ? innermost.node.tryBlock.statements.findLast(hasSend) : undefined;
  return flushAfter(state, innermost, last);
}

/**
 * True if nothing awaits a send, and the work that makes it only reports the outcome. The code can then tell neither its
 * result nor its error, which the runtime logs.
 */
export function isOnlyReported({ code }: ScopeState, send: Send, deferred: readonly Send[]): boolean {
  const { step, flow } = send;
  const work = flow.detached[0] ?? findSharedPublisher(send, deferred);
  if (work === undefined || flow.lost !== null || work.callback !== undefined || !isIgnoredOutcome(work)) return false;
  const levels = levelsOf(step);
  const inWork = levels.slice(
    0,
    levels.findIndex(({ frame }) => frame === work.frame),
  );
  // An error that leaves an awaited publisher reaches the handler.
  const mayThrow = (each: Catch): boolean => findIn(each.body, ts.isThrowStatement) !== undefined;
  if (!flow.isUnawaited && inWork.slice(-1).flatMap(catchesAt).some(mayThrow)) return false;
  return inWork.every((level) => {
    const ancestors = ancestorsOf(level);
    if (level.frame.kind !== 'call' || ancestors.some((node) => ts.isIterationStatement(node, false))) return false;
    const following = ancestors
      .filter(ts.isBlock)
      .flatMap(({ statements }) => statements.filter(({ pos }) => pos >= level.node.end));
    const finallyBlocks = ancestors.filter(ts.isTryStatement).flatMap(({ finallyBlock }) => finallyBlock ?? []);
    const own = useOf(level.node);
    return (
      !own.isRead &&
      isPlainStatement(own.node) &&
      [...following, ...finallyBlocks].every((node) => onlyReports(code, node)) &&
      catchesAt(level).every((each) => isLogOnly(code, each) || callbackOnlyReports(code, each.body))
    );
  });
}

/**
 * Returns the awaited call of a publisher that ends its own errors, if a deferred send that nothing awaits goes through
 * it too. The two share a route, so neither can wait without the other.
 */
function findSharedPublisher({ step, flow }: Send, deferred: readonly Send[]): Detached | undefined {
  const { parent, site } = flow.swallowers[0]?.frame ?? { parent: null, site: null };
  const isShared = deferred.some((other) => other.flow.isUnawaited && other.step.call === step.call);
  return isShared && parent !== null && site !== null ? { frame: parent, node: site } : undefined;
}

/** True if a value is dropped, returned or kept in a new variable. */
function isPlainStatement({ parent }: ts.Node): boolean {
  return (
    ts.isExpressionStatement(parent) ||
    ts.isReturnStatement(parent) ||
    ts.isArrowFunction(parent) ||
    ts.isVariableDeclaration(parent)
  );
}

/**
 * Returns the catches around a step that do not pass its error on. A `finally` with effects counts too: an error that came up
 * only there would end it early.
 */
function findHandlingCatches(state: ScopeState, step: TraceStep): readonly Catch[] {
  const hasEffects = (block: Level): boolean =>
    stepsUnder(state.steps, block).some(
      (each) => isPublish(each) || (hasEffect(state, each) && !(each.kind === 'external' && each.role === 'broker')),
    );
  return levelsOf(step).flatMap((level) => {
    const { frame } = level;
    const catches = catchesAt(level).filter((each) => !passesOn(state.code, each));
    return ancestorsOf(level).flatMap((node) => {
      const atNode = catches.filter((each) => each.node === node);
      const body = ts.isTryStatement(node) ? node.finallyBlock : undefined;
      const hasActiveFinally = body !== undefined && !isInside(level.node, body) && hasEffects({ frame, node: body });
      return hasActiveFinally ? [...atNode, { frame, node, body }] : atNode;
    });
  });
}

/** A commit after a statement throws the errors of its sends inside the `try`. */
function flushAfter(state: ScopeState, { frame, node: host }: Catch, node: ts.Node | undefined): ErrorRoute | null {
  if (!ts.isTryStatement(host)) return null;
  return flushAt(state, frame, node);
}

/** Nothing catches the error of this send, so it must be thrown before the code enters a `try`, or changes what outlasts the scope. */
function flushBeforeCatch(state: ScopeState, sends: readonly Send[], { step }: Send): ErrorRoute | null {
  const catchesIt = (other: TraceStep): boolean => {
    const [innermost] = findHandlingCatches(state, other);
    if (innermost === undefined || sends.some(({ parts }) => parts.has(other))) return false;
    const send = sends.find((each) => each.step === other);
    if (send === undefined) return hasEffect(state, other);
    return !(send.isSynchronous && isLogOnly(state.code, innermost));
  };
  const later = state.steps.find((other) => mayPrecede(state.steps, step, other) && catchesIt(other));
  if (later === undefined && !changesOuterState(state, step)) return null;
  const [route = null] = levelsOf(step)
    .toReversed()
    .flatMap(({ frame, node }) => {
      const statement = statementOf(node)?.statement;
      if (statement === undefined) return [];
      if (later !== undefined && isUnder(later, { frame, node: statement })) return [];
      return flushAt(state, frame, statement) ?? [];
    });
  return route;
}

/** Returns a flush after a statement, or null if no commit can stand there, or a `return` or `throw` could skip it. */
function flushAt(state: ScopeState, frame: TraceFrame, node: ts.Node | undefined): ErrorRoute | null {
  if (node === undefined || !canCommitAt(state, { frame, node })) return null;
  const leaves = (each: ts.Node): boolean =>
    enclosingFunction(each) === frame.fn && (ts.isReturnStatement(each) || ts.isThrowStatement(each));
  if (findIn(node, leaves) !== undefined) return null;
  return { mode: 'awaited', flushAfter: { frame, node } };
}

/**
 * True if a call swallows the error and its result is unused: `await Promise.allSettled(sends);`, or a listener whose
 * error Nest logs.
 */
function isIgnoredOutcome({ node }: Level): boolean {
  const use = useOf(node);
  if (use.isRead) return false;
  const kind = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  return kind === 'discarded' || kind === 'tracked';
}

/** True if a failed send skips nothing but log lines on its way to a `catch`. */
function skipsOnlyLogs(code: Code, step: PublishStep, { frame, node: host }: Catch): boolean {
  const levels = levelsOf(step);
  return levels.slice(0, levels.findIndex((level) => level.frame === frame) + 1).every((level) => {
    const nodes = [level.node, ...ancestorsOf(level)].filter(
      (node) => level.frame !== frame || (isInside(node, host) && node !== host),
    );
    const isLast = (node: ts.Node): boolean => {
      if (ts.isIterationStatement(node, false)) return false;
      const position = statementOf(node);
      if (!position || position.statement !== node) return true;
      return position.list.statements.every((each) => each.pos < node.end || isLog(code, each));
    };
    const isRepeated = level.frame !== frame && level.frame.kind !== 'call';
    return !isRepeated && nodes.every(isLast);
  });
}

/**
 * The error of a deferred send is thrown by the next write, send or commit. True if the same code gets it there, and nothing
 * that outlasts the error has happened meanwhile.
 */
function reachesSameCatches(
  state: ScopeState,
  sends: readonly Send[],
  send: Send,
  catches: readonly Catch[],
  deferred: readonly Send[],
): boolean {
  const { step } = send;
  const { steps } = state;
  // The legacy code starts all sends of a `Promise.all`, whichever of them fails.
  const isParallel = levelsOf(step).some(
    ({ frame, node }) => (frame.kind === 'map' && !runsInSeries(frame)) || ts.isArrayLiteralExpression(node.parent),
  );
  const group = isParallel ? findParallelCall(state, send) : null;
  const waitsWithGroup =
    group !== null &&
    sends.every((each) => deferred.includes(each) || !isUnder(each.step, group)) &&
    !catches.some((each) => isUnder(each, group));
  if ((isParallel && !waitsWithGroup) || changesOuterState(state, step)) return false;
  const isCaughtAlike = (other: TraceStep): boolean => {
    const itsCatches = findHandlingCatches(state, other);
    return itsCatches.length === catches.length && itsCatches.every((each, at) => isSameCatch(each, catches[at]));
  };
  const flushes = (other: TraceStep): boolean => {
    if (isPublish(other)) return !deferred.some((each) => each.step === other && !mayGetFlush(state, each, deferred));
    return hasEffect(state, other) && !sends.some(({ parts }) => parts.has(other));
  };
  const isInCatch = (other: TraceStep): boolean =>
    catches.some(({ frame, body }) => isUnder(other, { frame, node: body }));
  const isUnawaited = (other: TraceStep): boolean => sends.some((each) => each.step === other && each.flow.isUnawaited);
  return steps
    .filter((other) => flushes(other) && !isInCatch(other) && mayPrecede(steps, step, other))
    .every((other) => isCaughtAlike(other) && !isUnawaited(other));
}

/** True for a deferred send whose `catch` needs its error. The commit in that `try` also throws the errors of earlier sends. */
function mayGetFlush(state: ScopeState, send: Send, deferred: readonly Send[]): boolean {
  const [innermost] = findHandlingCatches(state, send.step);
  if (innermost === undefined || send.flow.isUnawaited || isOnlyReported(state, send, deferred)) return false;
  return !isLogOnly(state.code, innermost) || !skipsOnlyLogs(state.code, send.step, innermost);
}

/** Two calls of one wrapper share its `catch`, unless that lets the handler go on. */
function isSameCatch(one: Catch, other: Catch | undefined): boolean {
  return one.node === other?.node && (one.frame === other.frame || /\bthrow\b/.test(one.body.getText()));
}

/** Whether code after a send assigns a field, or a variable that is still there after the scope has failed. */
function changesOuterState({ region }: ScopeState, step: PublishStep): boolean {
  return levelsOf(step).some((level) => {
    const { frame, node } = level;
    // The error also ends the function around a helper's scope, unless that catches it.
    const endsHelper = frame.site !== null && findFrameScope(frame) === frame.site && !isInTry(frame.site);
    const roots = frame.statements ?? [(endsHelper ? frame.parent?.fn : undefined) ?? frame.fn];
    const loop = ancestorsOf(level).findLast((each) => ts.isIterationStatement(each, false));
    const outlasts = ({ node: each, target, isCollection }: StateChange): boolean => {
      const isLater = each.pos >= node.end || (isInside(each, loop) && !isInside(node, each));
      if (!isLater) return false;
      const variable = findVariable(each, /^[\w$]*/.exec(target)?.[0] ?? '');
      // No declaration was found, as for `this.count`.
      if (variable === null) return true;
      if (ts.isParameter(variable) && (target.includes('.') || isCollection)) return true;
      if (roots.some((root) => isInside(variable, root))) return false;
      return (
        enclosingFunction(variable) !== region.fn ||
        ts.findAncestor(region.statements[0], ts.isTryStatement) !== undefined
      );
    };
    return listStateChanges(frame).some(outlasts);
  });
}

/** An assignment, or a call that changes a collection. */
interface StateChange {
  readonly node: ts.Node;
  /** The source of what it changes. */
  readonly target: string;
  readonly isCollection: boolean;
}

const listStateChanges = oncePerObject(({ statements, fn }: TraceFrame): readonly StateChange[] =>
  (statements ?? [fn]).flatMap(listChangesIn),
);

const listChangesIn = oncePerObject((root: ts.Node): readonly StateChange[] => {
  const changes: StateChange[] = [];
  const visit = (node: ts.Node): void => {
    const assigned = assignedBy(node)?.getText();
    const collection = findChangedCollection(node);
    if (assigned !== undefined) changes.push({ node, target: assigned, isCollection: false });
    else if (collection !== undefined && useOf(node).kind === 'discarded')
      changes.push({ node, target: collection, isCollection: true });
  };
  visit(root);
  walk(root, visit);
  return changes;
});

function findChangedCollection(node: ts.Node): string | undefined {
  if (!ts.isCallExpression(node)) return undefined;
  return /^(.+)\.(?:push|add|set|delete)$/.exec(node.expression.getText())?.[1];
}
