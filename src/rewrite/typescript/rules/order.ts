/**
 * Answers control-flow questions about two steps of a trace: can one run before the other, and does it always?
 *
 * A trace lists the queries, publishes and outside calls of some statements in the order in which they run, with all
 * branches in one list. Position alone therefore says little: in `if (a) save(); else publish();`, neither precedes the
 * other.
 */
import { oncePerObject, oncePerPair } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isInside } from '../../../editing/ast.js';
import { getOrCompare, type Compared } from '../reading/code/limits.js';
import {
  ancestorsOf,
  callerOf,
  isInFrame,
  isUnder,
  levelsOf,
  sharesLoop,
  type TraceFrame,
  type FrameKind,
  type Level,
  type TraceStep,
} from '../reading/code/steps.js';
import { cannotFollow, commonFrameOf } from '../reading/trace/branches.js';
import { runsInSeries } from '../reading/trace/callbacks.js';
import { indexOf } from '../reading/trace/step-index.js';
import { listReturns } from '../reading/values/exits.js';

/** True if `first` comes before `second` in the trace, and one run can reach both. */
export function precedes(steps: readonly TraceStep[], first: TraceStep, second: TraceStep): boolean {
  const { positionOf } = indexOf(steps);
  return positionOf(first) < positionOf(second) && !cannotFollow(first, second);
}

/** Compares code that need not be a step, by its place in the innermost function that runs both. */
export function endsBefore(call: Level, later: Level): boolean {
  const [one, other] = commonFrameOf(call, later) ?? [];
  return one !== undefined && other !== undefined && one.node.end <= other.node.pos;
}

/** Like `precedes`, but `second` may also be in a later round of a loop. */
export function mayPrecede(steps: readonly TraceStep[], first: TraceStep, second: TraceStep): boolean {
  return precedes(steps, first, second) || sharesLoop(first, second);
}

/** Like `mayPrecede`, but only for a loop whose rounds take turns. The callbacks of `map` and `forEach` all start at once. */
export function leadsTo(steps: readonly TraceStep[], first: TraceStep, second: TraceStep): boolean {
  const isShared = (loop: Level): boolean =>
    (loop.node !== loop.frame.fn || runsInSeries(loop.frame)) && isInLoop(second, loop);
  return precedes(steps, first, second) || (sharesLoop(first, second) && loopsAround(first).some(isShared));
}

/** Returns the loops around a step, innermost first. A callback of `map` or `forEach` counts as one. */
export const loopsAround = oncePerObject((step: Level): readonly Level[] =>
  levelsOf(step).flatMap((level) => {
    const { frame } = level;
    const statements = ancestorsOf(level).filter((node) => ts.isIterationStatement(node, false));
    const isRepeated = /^(?:map|for-each|retry)$/.test(frame.kind) || frame.isRecursive === true;
    const loops: readonly ts.Node[] = isRepeated ? [...statements, frame.fn] : statements;
    return loops.map((node) => ({ frame, node }));
  }),
);

/** `loop` comes from `loopsAround`: a loop statement, or a function that runs repeatedly as a whole. */
export function isInLoop(step: Level, loop: Level): boolean {
  return loop.node === loop.frame.fn ? isInFrame(step, loop.frame) : isUnder(step, loop);
}

/** The frames whose function runs at least once if its call does. A callback of `map` or `catch` may never run. */
const ALWAYS_ENTERED: ReadonlySet<FrameKind> = new Set(['call', 'then', 'executor', 'transaction', 'scope', 'retry']);

/**
 * True if `test` holds for every guard: the code around a step that a run may skip and still reach `other`, such as a
 * branch or a loop's body.
 */
function everyGuard(step: Level, other: Level, test: (guard: Level) => boolean): boolean {
  const [stepInCommon, otherInCommon] = commonFrameOf(step, other) ?? [];
  for (let level: Level | null = step; level !== null; level = callerOf(level)) {
    const { frame } = level;
    const isCommonFrame = frame === stepInCommon?.frame;
    for (const node of optionalNodesAround(frame, level.node)) {
      const isAroundBoth = isCommonFrame && isInside(otherInCommon?.node ?? node, node);
      if (!isAroundBoth && !test({ frame, node })) return false;
    }
    if (isCommonFrame) break;
    const maySkipStep = !ALWAYS_ENTERED.has(frame.kind) || mayReturnFirst(level, other);
    if (maySkipStep && !test({ frame, node: frame.fn })) return false;
  }
  return true;
}

const optionalNodesAround = oncePerPair((frame: TraceFrame, node: ts.Node): readonly ts.Node[] =>
  [node, ...ancestorsOf({ frame, node })].filter(isOptional),
);

/**
 * True for a node that its parent may skip: a branch, a loop body, a `case`, a `catch`, or the right side of `&&`, `||`
 * or `??`.
 */
function isOptional(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isIfStatement(parent)) return parent.expression !== node;
  if (ts.isConditionalExpression(parent)) return parent.condition !== node;
  if (ts.isBinaryExpression(parent))
    return parent.right === node && /^(?:&&|\|\||\?\?)=?$/.test(parent.operatorToken.getText());
  if (ts.isIterationStatement(parent, false)) return parent.statement === node;
  return ts.isCaseOrDefaultClause(node) || ts.isCatchClause(node);
}

/** True if a function may return before a node in it, and its caller still reach `other`. */
function mayReturnFirst({ frame, node }: Level, other: Level): boolean {
  return listReturns(frame.fn).some((exit) => exit.end <= node.pos && frame.rejects?.(exit, other) !== true);
}

/**
 * True if `step` runs whenever `other` does, errors aside. With `alternatives`, an `if` whose other branch has one of those steps
 * counts as well, as in `if (row) await update(); else await insert();`.
 */
export function runsWith(step: Level, other: Level, alternatives: readonly Level[] = []): boolean {
  return everyGuard(step, other, (guard) => isCoveredByOtherBranch(guard, alternatives));
}

/** True if the other branch always runs one of the alternatives. */
function isCoveredByOtherBranch({ frame, node }: Level, alternatives: readonly Level[]): boolean {
  if (alternatives.length === 0) return false;
  const otherBranch = listBranches(node.parent).find((each) => each !== node);
  if (otherBranch === undefined) return false;
  return getOrCompare(coveredBranches(alternatives, frame), otherBranch, frame, () => {
    const branch = { frame, node: otherBranch };
    const inner = alternatives.filter((each) => isUnder(each, branch));
    return inner.some((each) => runsWith(each, branch, inner));
  });
}

/** All steps of a branch ask about the other one. A list of alternatives must therefore never change. */
const coveredBranches = oncePerPair(
  (_steps: readonly Level[], _frame: TraceFrame) => new Map<ts.Node, Compared<boolean>>(),
);

/** Returns both branches of an `if` or a conditional expression. */
function listBranches(node: ts.Node): readonly (ts.Node | undefined)[] {
  if (ts.isIfStatement(node)) return [node.thenStatement, node.elseStatement];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  return [];
}

/**
 * True if no run reaches `later` without having passed `step`. An error can skip it on the way to a `catch`, unless
 * `canFail` rules that out for the code before it in the `try`.
 */
export function dominates(step: Level, later: Level, canFail: (block: Level) => boolean): boolean {
  const isSkippedByError = (level: Level): boolean =>
    ancestorsOf(level).some((node) => {
      if (!ts.isTryStatement(node) || !isInside(level.node, node.tryBlock)) return false;
      const block = { frame: level.frame, node: node.tryBlock };
      const isLeft = node.catchClause !== undefined || isUnder(later, { frame: level.frame, node });
      return isLeft && !isUnder(later, block) && canFail(block);
    });
  const followsRejection = levelsOf(later).some(({ frame }) => frame.kind === 'catch' && !isInFrame(step, frame));
  return runsWith(step, later) && !levelsOf(step).some(isSkippedByError) && !followsRejection;
}

/** Whether a loop ends once a step in it has succeeded, as one that retries does. */
export function leavesLoop(step: Level, loop: Level): boolean {
  const level = levelsOf(step).find(({ frame }) => frame === loop.frame);
  const isBreakable = (node: ts.Node): boolean => ts.isIterationStatement(node, false) || ts.isSwitchStatement(node);
  const leaves = (block: ts.Node): boolean => {
    if (!ts.isBlock(block)) return false;
    const last = block.statements.at(-1);
    if (last === undefined || findIn(block, ts.isContinueStatement) !== undefined) return false;
    return (
      ts.isReturnStatement(last) || (ts.isBreakStatement(last) && ts.findAncestor(last, isBreakable) === loop.node)
    );
  };
  const isStatement = loop.node !== loop.frame.fn;
  return (
    isStatement && level !== undefined && ancestorsOf(level).some((node) => isInside(node, loop.node) && leaves(node))
  );
}

/** Whether a loop statement runs both steps, one round after the other. */
export function isRepeatedWith(pause: Level, step: Level): boolean {
  return ancestorsOf(pause).some(
    (node) => ts.isIterationStatement(node, false) && isUnder(step, { frame: pause.frame, node }),
  );
}
