/** Where a subscriber may commit in the middle of its work. */
import type { Choice } from '../../../core/outcome.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { levelsOf, type Step } from '../trace/trace.js';
import type { PlanState } from './plan-state.js';

export const COMMIT_BEFORE_IN_INBOX: Choice = {
  value: 'commit-before',
  text: 'What was written before the call is committed first, as it is today. The inbox record commits with what follows the last such call. A redelivery after a crash or a failure repeats all of the work, and a copy of the message that arrives meanwhile can repeat what comes before that call, even after the rest is done.',
};

/**
 * A delivery that a copy has overtaken ends with an error at its commit. No `catch` may answer that outside the database, as by a
 * refund, or go on to a call. The work must not have acknowledged, as the duplicate would do so again.
 */
export function canStopAt({ steps, span }: PlanState, statement: ts.Node): boolean {
  const calls = steps.filter((step) => step.kind === 'external');
  if (calls.some(({ role }) => role === 'answer')) return false;
  const isInSpan = (node: ts.Node): boolean => span.statements.some((each) => isInside(node, each));
  const guard = ts.findAncestor(
    statement,
    (node): node is ts.TryStatement => ts.isTryStatement(node) && isInside(statement, node.tryBlock) && isInSpan(node),
  );
  if (guard === undefined) return true;
  const isLater = (step: Step): boolean => (levelsOf(step).at(-1) ?? step).node.pos >= guard.tryBlock.end;
  const isRepeated =
    ts.findAncestor(guard, (node) => ts.isIterationStatement(node, false) && isInSpan(node)) !== undefined;
  return !isRepeated && !calls.some(isLater);
}
