/**
 * Finds the statement before which a scope of one write inserts `await commitSoFar()`:
 *
 *   await orders.insert(order);    // open work: a write or a send that the commit has to complete
 *   await commitSoFar();           // inserted
 *   await writeFile(path, order);  // the barrier
 *
 * The place must be in an async function or a callback of `then`, and must not change the order in which concurrent requests see shared state.
 */
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isAsync,
  isFunctionNode,
  isInside,
  statementOf,
  type FunctionNode,
} from '../../../editing/ast.js';
import { isTestFile } from '../../../editing/project.js';
import { findVariable } from '../../../editing/scope.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { oncePerView } from '../reading/code/code.js';
import {
  fileOf,
  isInFrame,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  nodeIn,
  type Level,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { isThenCallback } from '../writing/edits/wrap.js';
import { changedBy } from '../rules/changed-values.js';
import type { PlanState } from '../rules/plan-state.js';
import { cannotFollow, commonFrameOf } from '../reading/trace/branches.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { mayPrecede, precedes, runsWith } from '../rules/order.js';

/**
 * Returns the outermost statement that leads to a barrier and begins after all the open work has ended, or undefined if
 * there is none. A commit lets other requests run, so it is placed where the code has just awaited something anyway.
 */
export function findPlace(state: PlanState, barrier: TraceStep, open: readonly TraceStep[]): Level | undefined {
  const publishes = indexOf(state.steps).publishes.all;
  const bypassing = listBypassingPublishes(state, barrier, open);
  for (const { frame, node } of levelsOf(barrier).toReversed()) {
    const statement = statementOf(node)?.statement;
    const canCommitBefore = (candidate: ts.Node): boolean => {
      const place = { frame, node: candidate };
      const isHelperOfWork = bypassing.length > 0 || open.some((step) => isInFrame(step, frame));
      if (!canCommitAt(state, place) && !(isHelperOfWork && canCommitInHelper(state, place))) return false;
      if (bypassing.some((publish) => isOnWayTo(state, barrier, place, publish))) return false;
      return open.every((step) => (step === barrier ? isInLoopBody(candidate) : hasEnded(step, place)));
    };
    if (statement === undefined) continue;
    if (!canCommitBefore(statement)) {
      // A branch without braces, which gets them.
      const branch = bypassing.length > 0 ? ts.findAncestor(node, ts.isStatement) : undefined;
      if (branch !== undefined && ts.isIfStatement(branch.parent) && canCommitBefore(branch))
        return { frame, node: branch };
      continue;
    }
    const canPass = (candidate: ts.Node): boolean =>
      canCommitBefore(candidate) && !publishes.some((step) => isUnder(step, { frame, node: candidate }));
    for (let current: ts.Node | undefined = statement; current !== undefined;) {
      const [first, last] = hoist(current, canPass);
      if (!splitsSharedState(first, last)) return { frame, node: first };
      // Try the enclosing statement.
      const outer: ts.Node | undefined = statementOf(last.parent)?.statement;
      current = outer !== undefined && canPass(outer) ? outer : undefined;
    }
    return undefined;
  }
  return undefined;
}

/** Like `findPlace`, but only runs that go on to `call` pass the commit. That is the barrier, or a call in its helper. */
export function findExactPlace(
  state: PlanState,
  barrier: TraceStep,
  open: readonly TraceStep[],
  call: Level,
): Level | undefined {
  const usual = findPlace(state, barrier, open);
  const isExact = (place: Level): boolean => runsWith(call, place) && !skipsCall(place, call);
  if (usual !== undefined && isExact(usual)) return usual;
  const places = levelsOf(call).flatMap(({ frame, node }) => {
    const statement = ts.findAncestor(node, ts.isStatement);
    if (statement === undefined) return [];
    if (ts.isIfStatement(statement.parent)) return { frame, node: statement };
    if (statementOf(statement)?.statement !== statement) return [];
    return [statement, ...(opensTry(statement) ? [statement.parent.parent] : [])].map((each) => ({
      frame,
      node: each,
    }));
  });
  return places.findLast(
    (place) =>
      isExact(place) &&
      (canCommitAt(state, place) || canCommitInHelper(state, place)) &&
      open.every((step) => hasEnded(step, place)) &&
      !splitsSharedState(place.node, place.node),
  );
}

/** True if a `continue` or a `break` stands between a place and a call. */
function skipsCall(place: Level, call: Level): boolean {
  const end = nodeIn(call, place.frame)?.pos ?? 0;
  const isJump = (node: ts.Node): boolean =>
    ts.isBreakOrContinueStatement(node) && place.node.pos <= node.pos && node.end <= end;
  return findIn(place.node.parent, isJump) !== undefined;
}

function opensTry(statement: ts.Node): boolean {
  const host = statement.parent.parent;
  return ts.isTryStatement(host) && host.tryBlock.statements[0] === statement && statementOf(host)?.statement === host;
}

/** Returns the publishes that announce an open write, on a path without the barrier. They must not pass its commit. */
function listBypassingPublishes(
  { steps }: PlanState,
  barrier: TraceStep,
  open: readonly TraceStep[],
): readonly TraceStep[] {
  const { publishes, writes } = indexOf(steps);
  const hasOwnWrite = (publish: TraceStep): boolean =>
    writes.after(barrier).some((write) => precedes(steps, write, publish) && runsWith(write, publish));
  return publishes.all.filter(
    (publish) =>
      !mayPrecede(steps, barrier, publish) &&
      open.some((write) => isWrite(write) && precedes(steps, write, publish)) &&
      !hasOwnWrite(publish),
  );
}

/** True if a run can reach a publish after a commit at `place`, which stands before the barrier. */
function isOnWayTo({ steps }: PlanState, barrier: TraceStep, place: Level, publish: TraceStep): boolean {
  if (isUnder(publish, place)) return true;
  const { positionOf } = indexOf(steps);
  return positionOf(barrier) < positionOf(publish) && !cannotFollow(place, publish);
}

/**
 * Moves a commit up from `statement`, past the statements that never wait, and returns the first and the last statement of
 * that run. From the start of a `try` it moves out, because the `catch` must not get the commit's error.
 */
function hoist(statement: ts.Node, canPass: (statement: ts.Node) => boolean): readonly [ts.Node, ts.Node] {
  const earlier = synchronousRunBefore(statement);
  const first = earlier[earlier.findLastIndex((each) => !canPass(each)) + 1] ?? statement;
  const host = first.parent.parent;
  if (opensTry(first) && canPass(host)) return hoist(host, canPass);
  return [first, statement];
}

/** Returns the statements directly before `statement`, back to the last one that contains an `await`. */
function synchronousRunBefore(statement: ts.Node): readonly ts.Node[] {
  const earlier = statementOf(statement)?.list.statements.filter((each) => each.end <= statement.pos) ?? [];
  return earlier.slice(earlier.findLastIndex(containsAwait) + 1);
}

/** A step that is its own barrier has ended when the next round of its loop begins. */
function isInLoopBody(statement: ts.Node): boolean {
  const host = ts.findAncestor(
    statement.parent,
    (node) => isFunctionNode(node) || ts.isIterationStatement(node, false),
  );
  return host !== undefined && ts.isIterationStatement(host, false);
}

function containsAwait(node: ts.Node): boolean {
  const isPause = (each: ts.Node): boolean => ts.isAwaitExpression(each) || each.kind === ts.SyntaxKind.AwaitKeyword;
  return findIn(node, (each) => isPause(each) && enclosingFunction(each) === enclosingFunction(node)) !== undefined;
}

/** Whether a commit before `first` would split code that uses one shared variable without a pause, as in `if (!isBusy) { isBusy = true; … }`. */
function splitsSharedState(first: ts.Node, last: ts.Node): boolean {
  const before: ts.Node[] = [];
  for (let node = first; !isFunctionNode(node) && !ts.isCatchClause(node); node = node.parent) {
    const { parent } = node;
    const position = statementOf(node);
    if (ts.isIfStatement(parent) && containsAwait(parent.expression)) break;
    if (ts.isIfStatement(parent)) before.push(parent.expression);
    if (position?.statement !== node) continue;
    before.push(...synchronousRunBefore(node));
    if (position.list.statements.some((each) => each.end <= node.pos && containsAwait(each))) break;
  }
  const after =
    statementOf(first)?.list.statements.filter((each) => each.pos >= first.pos && each.end <= last.end) ?? [];
  const isShared = (node: ts.Node): boolean => {
    const target = /^(?:this\.)?[\w$#]+/.exec(changedBy(node)?.getText() ?? '')?.[0];
    if (target === undefined || enclosingFunction(node) !== enclosingFunction(first)) return false;
    const variable = findVariable(node, target);
    const mentions = (nodes: readonly ts.Node[]): boolean =>
      nodes.some((root) => findIn(root, (each) => each.getText() === target) !== undefined);
    return (variable === null || enclosingFunction(variable) === null) && mentions(before) && mentions(after);
  };
  return [...before, ...after].some((root) => findIn(root, isShared) !== undefined);
}

/** True if a step is over when the code reaches `place`, so that a commit there includes it. */
function hasEnded(step: TraceStep, place: Level): boolean {
  if (isUnder(step, place)) return false;
  if (!isQuery(step)) return true;
  const [query, commit] = commonFrameOf(step, place) ?? [];
  if (query === undefined || commit === undefined || flowOf(step, true).isUnawaited) return false;
  // In `Promise.all([save(), notify()])` both run at once.
  const { node } = useOf(query.node);
  const isApart = query.node.pos >= commit.node.end || node.end <= commit.node.getStart();
  return isApart || isContinuedBy(query.node, commit.node);
}

/** True if `call` is chained to the promise, as in `save().then(…)`. */
function isContinuedBy(promise: ts.Node, call: ts.Node): boolean {
  return ts.isCallExpression(call) && isInside(promise, call.expression);
}

/** True for a statement of the region next to which `await commitSoFar()` can stand. */
export function canCommitAt(state: PlanState, place: Level): boolean {
  return canAwaitAt(place) && isPrivate(state, place);
}

function canAwaitAt({ frame, node }: Level): boolean {
  const isInRegion = frame.statements?.some((top) => isInside(node, top)) ?? true;
  return isInRegion && (isAsync(frame.fn) || isThenCallback(frame.fn)) && enclosingFunction(node) === frame.fn;
}

/** True if a commit can stand in a helper with other callers. */
function canCommitInHelper({ code }: PlanState, place: Level): boolean {
  return canAwaitAt(place) && reachesOutbox(code, fileOf(place.node));
}

/** True if only this handler reaches a place. A commit in a helper that has other callers would also end their transactions. */
export function isPrivate({ code }: PlanState, place: Level): boolean {
  return (
    (place.frame.parent === null || reachesOutbox(code, fileOf(place.node))) &&
    levelsOf(place).every(
      ({ frame: { fn, site } }) =>
        site === null ||
        callersOutsideTests(code, fn).every((call) => call === site) ||
        (fileOf(fn) === fileOf(site) && isInside(fn, site)),
    )
  );
}

/** True if a file can import the outbox module, and so `commitSoFar`. */
const reachesOutbox = oncePerView(({ context: { workspace, service } }, file: string) =>
  canImportOutbox(workspace, service, file),
);

const callersOutsideTests = oncePerView((code, fn: FunctionNode) =>
  code.callersOf(fn).filter((call) => !isTestFile(fileOf(call))),
);
