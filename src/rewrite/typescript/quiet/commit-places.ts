/**
 * Finds the statement before which a quiet scope inserts `await commitSoFar()`:
 *
 *   await orders.insert(order);    // open work: a write or a send that the commit has to complete
 *   await commitSoFar();           // inserted
 *   await payments.charge(order);  // the barrier: a step that others can observe
 *
 * The place must be in an async function, and must not change the order in which concurrent requests see shared state.
 * The span is the statements that `withOutbox` wraps.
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
import { supports } from '../../../scaffold/api-level.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { changedBy } from '../shared/rules/changed-values.js';
import type { PlanState } from '../shared/rules/plan-state.js';
import { cannotFollow, commonFrameOf } from '../shared/trace/branches.js';
import { oncePerView } from '../shared/trace/code.js';
import { flowOf } from '../shared/trace/flow.js';
import { indexOf } from '../shared/trace/step-index.js';
import { fileOf, isInFrame, isQuery, isUnder, levelsOf, type Level, type TraceStep } from '../shared/trace/trace.js';
import { useOf } from '../shared/trace/uses.js';
import { precedes, runsWith } from './order.js';

/**
 * Returns the outermost statement that leads to a barrier and begins after all the open work has ended, or undefined if
 * there is none. A commit lets other requests run, so it is placed where the code has just awaited something anyway.
 */
export function findPlace(state: PlanState, barrier: TraceStep, open: readonly TraceStep[]): Level | undefined {
  const publishes = indexOf(state.steps).publishes.all;
  for (const { frame, node } of levelsOf(barrier).toReversed()) {
    const statement = statementOf(node)?.statement;
    const canCommitBefore = (candidate: ts.Node): boolean => {
      const place = { frame, node: candidate };
      if (!canCommitAt(state, place) && !precedesOwnWrite(state, barrier, place)) return false;
      return open.every((step) => (step === barrier ? isInLoopBody(candidate) : hasEnded(step, place)));
    };
    if (statement === undefined || !canCommitBefore(statement)) continue;
    const canPass = (candidate: ts.Node): boolean =>
      canCommitBefore(candidate) && !publishes.some((step) => isUnder(step, { frame, node: candidate }));
    for (let current: ts.Node | undefined = statement; current !== undefined;) {
      const [first, last] = hoist(current, canPass);
      if (!splitsSharedState(first, last)) return { frame, node: first };
      // Try the enclosing statement. Before a branch, the commit happens on every path, and the stated protection
      // allows for that only if the barrier leads to the publishes.
      const outer: ts.Node | undefined = statementOf(last.parent)?.statement;
      const keepsProtection = publishes.every(
        (step) => !precedes(state.steps, open[0] ?? barrier, step) || !cannotFollow(barrier, step),
      );
      current = outer !== undefined && keepsProtection && canPass(outer) ? outer : undefined;
    }
    return undefined;
  }
  return undefined;
}

/**
 * Moves a commit up from `statement`, past the statements that never wait, and returns the first and the last statement of
 * that run. From the start of a `try` it moves out, because the `catch` must not get the commit's error.
 */
function hoist(statement: ts.Node, canPass: (statement: ts.Node) => boolean): readonly [ts.Node, ts.Node] {
  const earlier = synchronousRunBefore(statement);
  const first = earlier[earlier.findLastIndex((each) => !canPass(each)) + 1] ?? statement;
  const host = first.parent.parent;
  const opensTry = ts.isTryStatement(host) && host.tryBlock.statements[0] === first;
  if (opensTry && statementOf(host)?.statement === host && canPass(host)) return hoist(host, canPass);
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

/** True for a statement of the span next to which `await commitSoFar()` can stand. */
export function canCommitAt(state: PlanState, place: Level): boolean {
  return canAwaitAt(place) && isPrivate(state, place);
}

function canAwaitAt({ frame, node }: Level): boolean {
  const isInSpan = frame.statements?.some((top) => isInside(node, top)) ?? true;
  return isInSpan && isAsync(frame.fn) && enclosingFunction(node) === frame.fn;
}

/** A helper with other callers is edited only where that closes a gap: it writes again after the barrier. */
function precedesOwnWrite({ code, steps }: PlanState, barrier: TraceStep, place: Level): boolean {
  const { workspace, service } = code.context;
  if (!canAwaitAt(place) || !reachesOutbox(code, fileOf(place.node))) return false;
  const writes = indexOf(steps).writes.after(barrier);
  const writesAgain = writes.some((write) => isInFrame(write, place.frame) && runsWith(write, barrier));
  return writesAgain && supports(workspace, service, 'oneOutcome');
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
