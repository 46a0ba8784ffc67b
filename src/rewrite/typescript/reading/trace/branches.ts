/**
 * Decides whether two steps of a trace exclude each other. A trace lists the steps of all branches in one sequence, so
 * a step that comes later in the list need not run after an earlier one:
 *
 *     if (isDraft) return drafts.insert(order);
 *     await queue.add('placed', order);          // never follows that insert
 */
import { oncePerObject, oncePerPair } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, isInside } from '../../../../editing/ast.js';
import { countComparisons } from '../code/limits.js';
import { ancestorsOf, levelsOf, sharesLoop, type TraceFrame, type Level } from '../code/steps.js';
import { hasExit, useOf } from '../code/uses.js';
import { alwaysExits, listReturns, targetOf } from '../values/exits.js';
import { haveOppositeGuards } from '../values/guards.js';

/**
 * Returns the innermost frame that two steps share, with the node in it that leads to each step. Null if there is none.
 */
export function commonFrameOf(first: Level, second: Level): readonly [Level, Level] | null {
  // Throws a refusal once a handler has needed too many comparisons.
  countComparisons(first.frame, 1);
  let { frame: one, node: inOne } = first;
  let { frame: other, node: inOther } = second;
  // Move the deeper of the two up to its caller, until both are in one frame.
  for (let deeper = depthOf(one) - depthOf(other); one !== other;) {
    const { parent, site } = deeper > 0 ? one : other;
    if (parent === null || site === null) return null;
    if (deeper > 0) {
      one = parent;
      inOne = site;
      deeper -= 1;
    } else {
      other = parent;
      inOther = site;
      deeper += 1;
    }
  }
  return [
    { frame: one, node: inOne },
    { frame: one, node: inOther },
  ];
}

function depthOf(frame: TraceFrame): number {
  let depth = 0;
  for (let each = frame.parent; each !== null; each = each.parent) depth += 1;
  return depth;
}

/**
 * True if `second` provably cannot run after `first` in one execution, as in the two branches of an `if`. False when
 * unsure.
 */
export function cannotFollow(first: Level, second: Level): boolean {
  return !sharesLoop(first, second) && cannotFollowInRound(first, second);
}

/** The same within one round of the loops around both. */
export function cannotFollowInRound(first: Level, second: Level): boolean {
  const meeting = commonFrameOf(first, second);
  if (meeting === null) return false;
  const [one, other] = meeting;
  if (knownExclusions(one.frame, one.node).getOrInsertComputed(other.node, () => excludes(one, other))) return true;
  if (one.node === other.node) return false;
  const fails = listFailingCallers(first.frame, first.node).has(one.frame);
  return (fails || returnsRejectedResult(first, one.frame, other)) && !isCaught(one, other);
}

/**
 * True if a step lies on a branch of a helper whose result keeps the code in `common` from reaching `later`, as in
 * `if (isLate) { await markLate(); return null; }`. An error must not lead to another result.
 */
function returnsRejectedResult(step: Level, common: TraceFrame, later: Level): boolean {
  const levels = levelsOf(step);
  const below = levels.slice(
    0,
    levels.findIndex(({ frame }) => frame === common),
  );
  return below.some(({ frame, node }, at) => {
    const exits = listReturnsBehind(frame, node);
    if (exits === null || !exits.every((exit) => frame.rejects?.(exit, later) === true)) return false;
    return !below.slice(at).some((level) => ancestorsOf(level).some((each) => mayStopError(each, level.node)));
  });
}

/** Returns the `return` statements of the innermost branch around a node that no run leaves otherwise. Null if there is none. */
const listReturnsBehind = oncePerPair((frame: TraceFrame, node: ts.Node): readonly ts.ReturnStatement[] | null => {
  const { fn } = frame;
  const isBranch = (each: ts.Node): boolean => each !== fn.body && ts.isBlock(each) && alwaysExits(each);
  const branch = ancestorsOf({ frame, node }).find((each) => isBranch(each) && !hasJump(each));
  const exits = branch === undefined ? [] : listReturns(fn).filter((exit) => isInside(exit, branch));
  return exits.length === 0 ? null : exits;
});

/**
 * Returns the frames whose call fails if a node below it has run, as after `catch (error) { cleanUp(); throw error; }`
 * in a helper.
 */
const listFailingCallers = oncePerPair((start: TraceFrame, first: ts.Node): ReadonlySet<TraceFrame> => {
  const callers = new Set<TraceFrame>();
  for (const level of levelsOf({ frame: start, node: first })) {
    const { kind, parent, site } = level.frame;
    // Only a direct call and a transaction's callback are sure to pass their error on. A `forEach` may drop it.
    if (parent === null || site === null || (kind !== 'call' && kind !== 'transaction')) continue;
    const enclosing = ancestorsOf(level);
    const throws = callers.has(level.frame) || enclosing.some(endsInThrow);
    if (!throws || enclosing.some((node) => mayStopError(node, level.node))) continue;
    const use = useOf(site);
    if (!use.isStarted && use.swallowers.length === 0 && /^(?:awaited|returned)$/.test(use.kind)) callers.add(parent);
  }
  return callers;
});

function endsInThrow(block: ts.Node): boolean {
  const last = ts.isBlock(block) ? block.statements.at(-1) : undefined;
  return last !== undefined && ts.isThrowStatement(last) && !hasExit(block);
}

function mayStopError(node: ts.Node, inner: ts.Node): boolean {
  if (!ts.isTryStatement(node)) return false;
  const { tryBlock, catchClause, finallyBlock } = node;
  const swallows = catchClause !== undefined && isInside(inner, tryBlock) && !endsInThrow(catchClause.block);
  return swallows || (finallyBlock !== undefined && hasExit(finallyBlock));
}

/** True if a `try` may let an error at `one` continue to `other`, through its `catch` or its `finally`. */
function isCaught(one: Level, other: Level): boolean {
  return ancestorsOf(one).some(
    (node) =>
      ts.isTryStatement(node) &&
      !isInside(other.node, node.tryBlock) &&
      (isInside(one.node, node.tryBlock) || isInside(other.node, node.finallyBlock)),
  );
}

/** Memoizes `excludes`: many pairs of steps go through the same two call sites. */
const knownExclusions = oncePerPair((_frame: TraceFrame, _first: ts.Node) => new Map<ts.Node, boolean>());

/** Like `cannotFollow`, for two nodes of one frame. */
function excludes(one: Level, other: Level): boolean {
  const enclosing = [one.node, ...ancestorsOf(one)];
  const isInOtherBranch = (node: ts.Node): boolean =>
    (ts.isIfStatement(node) && isInside(one.node, node.thenStatement) && isInside(other.node, node.elseStatement)) ||
    (ts.isConditionalExpression(node) && isInside(one.node, node.whenTrue) && isInside(other.node, node.whenFalse));
  if (enclosing.some(isInOtherBranch) || haveOppositeGuards(one.node, other.node)) return true;
  // A block that ends in `return` or `throw` skips `other`, unless a `try` lets an error continue to `other`.
  if (isCaught(one, other)) return false;
  return enclosing.some((node) => !isInside(other.node, node) && exitsPast(node, other.node));
}

/** True if a block (or single statement) always ends in a `return`, `throw`, `break` or `continue` that skips `node`. */
function exitsPast(block: ts.Node, node: ts.Node): boolean {
  if (ts.isReturnStatement(block) || ts.isThrowStatement(block)) return true;
  const last = ts.isBlock(block) || ts.isCaseClause(block) ? block.statements.at(-1) : undefined;
  if (last === undefined) return false;
  if (ts.isBreakOrContinueStatement(last) && ts.isIterationStatement(targetOf(last), false)) {
    const isOtherJump = (each: ts.Node): boolean => each !== last && ts.isBreakOrContinueStatement(each);
    return isInside(node, targetOf(last)) && findIn(block, isOtherJump) === undefined;
  }
  if (ts.isBreakStatement(last)) {
    const clause = ts.isBlock(block) ? block.parent : block;
    return (
      last.label === undefined && ts.isCaseClause(clause) && !isInside(node, clause) && isInside(node, clause.parent)
    );
  }
  return (ts.isReturnStatement(last) || ts.isThrowStatement(last)) && !hasJump(block);
}

const hasJump = oncePerObject((node: ts.Node): boolean => findIn(node, ts.isBreakOrContinueStatement) !== undefined);
