/**
 * Answers in which order the steps of a handler (its traced queries, publishes and calls) can or must run. The answers
 * come from the syntax around the steps: branches, loops, `catch` and `return`. A step may be in a callee.
 */
import { oncePerObject } from '../../../core/memo.js';
import { fieldOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { isJump, leavesFunction } from '../reading/source/flow.js';
import { ancestorsOf, contains, findOwn, isClosure, isLoop } from '../reading/source/nodes.js';
import {
  catchAround,
  finallyAround,
  isInside,
  levelsOf,
  mayPrecede,
  rethrows,
  rootOf,
  type TraceStep,
} from '../reading/trace/steps.js';

/** Whether `second` may run after `first`, without going round a loop. */
export function leadsTo(first: TraceStep, second: TraceStep): boolean {
  return first.index < second.index && mayPrecede(first, second) && !leavesBefore(first, second);
}

/** Whether `first` is in a `catch` that leaves its function before `second`. */
function leavesBefore(first: TraceStep, second: TraceStep): boolean {
  const clause = catchAround(first);
  if (clause === undefined || isInside(second, clause)) return false;
  const mayRunAfterError = (catchAround(second) ?? finallyAround(second)) !== undefined;
  if (mayRunAfterError) return false;
  // In the handler itself, a `return` ends the run too. In a callee, only a `throw` skips what the caller does next.
  if (clause.frame.caller === null) return leavesFunction(fieldOf(clause.node, 'body') ?? clause.node);
  return rethrows(clause.node);
}

const BRANCHES = /^(?:(?:if|switch)_statement|catch_clause|(?:conditional|match|binary)_expression)$/;

/** Whether `first` has run whenever `second` does, unless something throws. */
export function alwaysPrecedes(first: TraceStep, second: TraceStep): boolean {
  return leadsTo(first, second) && runsWith(first, second);
}

/** Whether `first` is in no branch that `second` is not in. A function that it calls is taken to run to its end. */
export function runsWith(first: TraceStep, second: TraceStep): boolean {
  const [from, to] = [rootOf(first), rootOf(second).node];
  const isOptional = (node: PhpNode): boolean => (BRANCHES.test(node.type) || isLoop(node)) && !contains(node, to);
  return !ancestorsOf(from.node, from.frame.fn).some(isOptional);
}

/**
 * Whether a later step runs whenever `first` has, unless something throws. It also looks into the functions on the way.
 */
export function mustFollow(first: TraceStep, second: TraceStep): boolean {
  const earlier = levelsOf(first);
  return levelsOf(second).every(({ frame, node }) => {
    const from = earlier.find((level) => level.frame === frame)?.node;
    if (from === node) return true;
    const isOptional = (each: PhpNode): boolean => {
      const isBranch = BRANCHES.test(each.type) || isLoop(each) || isClosure(each);
      return isBranch && !(from !== undefined && contains(each, from));
    };
    const isReturnOnTheWay = (each: PhpNode): boolean => each.start >= (from?.end ?? 0) && each.end <= node.start;
    return !ancestorsOf(node, frame.fn).some(isOptional) && !listReturns(frame.statements).some(isReturnOnTheWay);
  });
}

const listReturns = oncePerObject((statements: readonly PhpNode[]) =>
  findOwn(statements, ({ type }) => type === 'return_statement'),
);

/** The arms of a branch, of which only one runs. */
const CHOICES = /^(?:else_if_clause|(?:case|default)_statement|match_(?:conditional|default)_expression)$/;

/** Whether `step` runs on every way from `first` to `last`, also on one through a `catch`. */
export function liesBetween(first: TraceStep, step: TraceStep, last: TraceStep): boolean {
  if (!leadsTo(first, step) || !leadsTo(step, last)) return false;
  return levelsOf(step).every(({ frame, node }) => {
    const [from, to] = [first, last].map((end) => levelsOf(end).find((level) => level.frame === frame)?.node);
    const maySkip = (part: PhpNode): boolean => {
      const { parent } = part;
      if (parent === null || (to !== undefined && contains(part, to))) return false;
      if (parent.type === 'try_statement' || isClosure(part)) return true;
      const isOptional = BRANCHES.test(parent.type) || CHOICES.test(parent.type) || isLoop(parent);
      return isOptional && !(from !== undefined && contains(part, from));
    };
    const jumpsOverStep = (each: PhpNode): boolean => {
      const leaves = isJump(each) || (each.type === 'return_statement' && to === undefined);
      return leaves && each.start >= (from?.end ?? 0) && each.end <= node.start;
    };
    return (
      ![node, ...ancestorsOf(node, frame.fn)].some(maySkip) && findOwn(frame.statements, jumpsOverStep).length === 0
    );
  });
}
