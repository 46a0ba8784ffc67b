/** The order of the steps within one round of a handler. */
import { leavesFunction } from '../source/flow.js';
import { fieldOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { ancestorsOf, contains, isLoop } from '../source/nodes.js';
import { catchAround, finallyAround, isInside, mayPrecede, rethrows, rootOf, type Step } from '../trace/steps.js';

/** Whether `second` may run after `first`, without going round a loop. */
export function leadsTo(first: Step, second: Step): boolean {
  return first.index < second.index && mayPrecede(first, second) && !leavesBefore(first, second);
}

function leavesBefore(first: Step, second: Step): boolean {
  const clause = catchAround(first);
  if (clause === undefined || isInside(second, clause) || (catchAround(second) ?? finallyAround(second))) return false;
  return clause.frame.caller === null
    ? leavesFunction(fieldOf(clause.node, 'body') ?? clause.node)
    : rethrows(clause.node);
}

const BRANCHES = /^(?:(?:if|switch)_statement|catch_clause|(?:conditional|match|binary)_expression)$/;

/** Whether `first` has run whenever `second` does, unless something throws. */
export function alwaysPrecedes(first: Step, second: Step): boolean {
  return leadsTo(first, second) && runsWith(first, second);
}

/** Whether `first` is in no branch that `second` is not in. A function that it calls is taken to run to its end. */
export function runsWith(first: Step, second: Step): boolean {
  const [from, to] = [rootOf(first), rootOf(second).node];
  const isOptional = (node: PhpNode): boolean => (BRANCHES.test(node.type) || isLoop(node)) && !contains(node, to);
  return !ancestorsOf(from.node, from.frame.fn).some(isOptional);
}
