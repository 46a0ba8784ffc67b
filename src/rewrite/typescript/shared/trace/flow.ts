/**
 * Follows the promise of a query or another step up its call stack, and reports who awaits it, who catches its error
 * and who reads its result. A transaction must not end before its queries have, and a swallowed error changes what
 * commits.
 *
 *     orders.forEach(async (order) => { await save(order); });   // `forEach` drops the callback's promise
 *
 * The walk ends at the region. `waitFor(promise)` is the generated function that makes the transaction wait for a
 * promise.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { isAssignment, isAsync, isInside } from '../../../../editing/ast.js';
import { referencedNames } from '../../../../editing/scope.js';
import { isTrackableListener, isWrappedInWaitFor } from '../calls/listeners.js';
import { useIn } from '../calls/passed-promises.js';
import { isBluebirdIteration } from '../code/bluebird.js';
import { methodOf } from '../code/method-name.js';
import { ancestorsOf, isInFailurePath, levelsOf, type TraceFrame, type Level, type TraceStep } from '../code/steps.js';
import { alwaysFails, hasExit, isTail, useOf, useOfList, type Use } from '../code/uses.js';
import { findExecutor, skipRelease } from '../queries/query-callbacks.js';
import { isIteration, returnsList } from './callbacks.js';

/**
 * A call whose promise is dropped. `callback` is set if a callback's promise is dropped, as in `list.forEach(async …)`.
 */
export interface Detached extends Level {
  readonly callback?: ts.Node;
}

/** How a step's promise, error and result propagate up the call stack to the region. */
export interface Flow {
  /**
   * Unawaited calls that `waitFor` can make the transaction wait for, by wrapping the call, its `forEach` or `map`
   * callback, or a listener's body.
   */
  readonly detached: readonly Detached[];
  /** Where the promise is dropped or passed on in a way that cannot be followed. */
  readonly lost: Level | null;
  /** Whether the code that started the step continues without awaiting it. */
  readonly isUnawaited: boolean;
  /** The `try` statements and calls that swallow its error, innermost first. */
  readonly swallowers: readonly Level[];
  /** Where its result is read. */
  readonly reader: Level | null;
}

/**
 * Returns the flow of a step. `startsAsPromise` is true if the step returns a promise, as a query does, and false if it
 * returns or throws synchronously.
 */
export function flowOf(step: Level, startsAsPromise: boolean): Flow {
  return startsAsPromise ? flowOfPromise(step) : flowOfValue(step);
}

const flowOfPromise = oncePerObject((step: Level) => followFlow(step, true));
const flowOfValue = oncePerObject((step: Level) => followFlow(step, false));

/**
 * Visits the step and then each call that leads to it, innermost first. At each level it first looks at what the
 * function does with the value, and then at how that function was run: by a call, by `forEach`, as a listener.
 */
function followFlow(step: Level, startsAsPromise: boolean): Flow {
  const detached: Detached[] = [];
  const swallowers: Level[] = [];
  let lost: Level | null = null;
  let reader: Level | null = null;
  let isUnawaited = false;
  // True while the step's completion and error travel in a promise, which the current level has to await or return.
  let isPromise = startsAsPromise;
  // True while each function on the way returns the step's result to its caller.
  let hasResult = true;
  // Whether the work has already started. `waitFor` would start a lazy query.
  let isRunning = 'isLazy' in step && step.isLazy === false;
  // Set when a callback pushes the promise onto a list: the use of that list, which replaces the use of the `forEach`
  // at the next level.
  let listUse: Use | null = null;
  for (const level of levelsOf(step)) {
    const { frame } = level;
    const use = cutAtChainEnd(frame.chain, listUse ?? useIn(level));
    listUse = isPromise ? findUseOfPromiseList(frame, use) : null;
    if (listUse !== null) {
      swallowers.push(...use.swallowers.map((node) => ({ frame, node })));
      if (hasResult && use.isRead) reader ??= level;
      continue;
    }
    const kind = useKindInFrame(frame, use);
    if (hasResult) {
      const resultUse = kind === 'awaited' && use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
      if (use.isRead || resultUse === 'value' || (resultUse === 'returned' && frame.parent === null)) reader ??= level;
      hasResult = resultUse === 'returned' && reader === null;
    }
    if (isPromise) swallowers.push(...use.swallowers.map((node) => ({ frame, node })));
    if (!isPromise) swallowers.push(...swallowingTries({ frame, node: level.node }));
    else if (kind === 'awaited') swallowers.push(...swallowingTries({ frame, node: use.node }));
    const canWait = isRunning && !isKeptInField(use.node);
    if (isPromise && (kind === 'discarded' || (kind === 'value' && canWait))) detached.push(level);
    else if (isPromise && kind === 'value') lost ??= level;
    isRunning = frame.fn.asteriskToken === undefined && (isRunning || isAsync(frame.fn));
    const isDropped = isPromise && kind !== 'awaited' && kind !== 'returned';
    isUnawaited ||= isDropped;
    // Once the promise is dropped, its error no longer propagates.
    isPromise = isAsync(frame.fn) || (isPromise && kind === 'returned') || !runsAtOnce(frame);
    if (frame.parent === null || frame.site === null) continue;
    // The rest is about the call that runs this frame's function, which may itself catch or drop the promise.
    const site = { frame: frame.parent, node: frame.site };
    if (frame.kind === 'retry' || frame.kind === 'awaited-listener') swallowers.push(site);
    const isList = frame.kind === 'map' && returnsList(frame.site);
    // `list.map(async …)` whose promises reach no awaited `Promise.all`.
    const isUnawaitedList = isList && isRunning && !isListAwaited(site);
    if (frame.kind === 'for-each' || frame.kind === 'listener' || isUnawaitedList) {
      const callback = frame.argument ?? frame.fn;
      const isTracked = useOf(callback).kind === 'tracked' || isWrappedInWaitFor(frame.fn);
      const canTrack =
        isUnawaitedList ||
        (isRunning && isTrackableListener(level)) ||
        isForEach(frame.site) ||
        (isRunning && isIteration(frame.site));
      if (isUnawaitedList && hasResult && useOf(frame.site).kind !== 'discarded') reader ??= site;
      const toWrap = frame.kind === 'listener' ? (frame.fn.body ?? callback) : callback;
      if (isPromise && !isTracked && canTrack) detached.push({ ...site, callback: toWrap });
      else if (isPromise && !isTracked) lost ??= site;
      isUnawaited ||= isPromise || frame.kind === 'listener';
      isPromise = false;
      hasResult = false;
    }
  }
  return { detached, lost, isUnawaited, swallowers, reader };
}

/** Returns where the region awaits the list that a callback of `forEach` fills with promises, or null. */
function findUseOfPromiseList({ fn, site, parent }: TraceFrame, use: Use): Use | null {
  if (site === null || parent === null) return null;
  if (fn.parent !== site) return null;
  if (!(isForEach(site) || returnsList(site))) return null;
  if (isAsync(fn)) return null;
  const later = useOfList(use, site);
  if (later === null) return null;
  if (!/^(?:awaited|returned)$/.test(useKindInFrame(parent, later))) return null;
  return later;
}

/** True if a promise is stored in a field or a collection, where other requests can reach it. */
function isKeptInField({ parent }: ts.Node): boolean {
  if (ts.isCallExpression(parent))
    return /^(?:set|add)$/.test(methodOf(parent)) || /^this\.\w+\.push\(/.test(parent.getText());
  return ts.isBinaryExpression(parent) && isAssignment(parent) && !ts.isIdentifier(parent.left);
}

/**
 * Whether a list of promises goes to `Promise.all` or the like, and that is awaited or returned. An `await` of the list
 * waits for nothing.
 */
function isListAwaited({ frame, node }: Level): boolean {
  const use = useOf(node);
  const kind = useKindInFrame(frame, cutAtChainEnd(frame.chain, use));
  if (use.isStarted) return kind === 'awaited' || kind === 'returned' || kind === 'tracked';
  if (kind !== 'returned' || frame.parent === null || frame.site === null) return false;
  return isListAwaited({ frame: frame.parent, node: frame.site });
}

/** `forEach` calls its callback at once and ignores the result, so `waitFor` can wrap that callback. */
export function isForEach(site: ts.Expression | null): boolean {
  return site !== null && ts.isCallExpression(site) && methodOf(site) === 'forEach';
}

/**
 * The frame kinds whose function is called synchronously. The others, such as a `then` callback, always yield a
 * promise.
 */
const RUNS_AT_ONCE: ReadonlySet<TraceFrame['kind']> = new Set(['call', 'map', 'for-each', 'listener']);

function runsAtOnce({ kind, site }: TraceFrame): boolean {
  return RUNS_AT_ONCE.has(kind) && (site === null || !isBluebirdIteration(site));
}

/**
 * Cuts a use off at the end of `chain`, the part of a promise chain that the scope returns. Later links see the whole
 * scope's result or error.
 */
function cutAtChainEnd(chain: ts.Node | undefined, use: Use): Use {
  if (chain === undefined || !isInside(chain, use.node)) return use;
  return { ...use, kind: 'returned', node: chain, swallowers: use.swallowers.filter((each) => isInside(each, chain)) };
}

/**
 * Returns a use's kind, corrected for the frame: 'value' if the use is outside the region, 'returned' if it resolves the
 * executor's promise.
 */
function useKindInFrame(frame: TraceFrame, use: Use): Use['kind'] {
  // The promise is kept in a variable, and awaited only after the region.
  if (frame.statements?.some((statement) => isInside(use.node, statement)) === false) return 'value';
  const executor = use.kind === 'discarded' ? findExecutor(frame) : null;
  if (executor === null) return use.kind;
  // `new Promise((resolve, reject) => { query.then(resolve).catch(reject); })`
  const resolve = executor.parameters[0]?.name.getText() ?? 'resolve';
  const settles = referencedNames(use.node).has(resolve);
  return settles && isTail(skipRelease(use.node), frame.fn) ? 'returned' : use.kind;
}

/** Returns the `try` statements around a level whose `catch` may not rethrow, or whose `finally` exits. */
function swallowingTries(level: Level): readonly Level[] {
  return swallowersAmong(ancestorsOf(level))
    .filter(({ tryBlock }) => isInside(level.node, tryBlock))
    .map((node) => ({ frame: level.frame, node }));
}

const swallowersAmong = oncePerObject((nodes: readonly ts.Node[]) =>
  nodes
    .filter(ts.isTryStatement)
    .filter(
      ({ catchClause, finallyBlock }) =>
        (catchClause && !alwaysFails(catchClause.block)) || (finallyBlock && hasExit(finallyBlock)),
    ),
);

/** True for a step in a `catch`. It responds to a failure, and so stays where it is. */
export function isInCatch(step: TraceStep): boolean {
  return (
    isInFailurePath(step) &&
    levelsOf(step).some(
      ({ frame, node }) =>
        (frame.kind === 'catch' && methodOf(frame.site as ts.CallExpression) !== 'finally') ||
        ts.findAncestor(node, (each) => (each === frame.fn ? 'quit' : ts.isCatchClause(each))),
    )
  );
}
