/**
 * Closes a gap by moving a notice (mail, SMS, push, chat, analytics or a broadcast to browsers) behind the commit:
 *
 *   await orders.insert(order);
 *   await mailer.sendMail({ to });  // runs after the message is stored, and before it is sent
 *   await queue.add('placed', { id });
 *
 * No other kind of call is moved for that, and a notice only if no code can tell that it has moved.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode } from '../../../editing/ast.js';
import { mainEffectOf } from '../reading/calls/outside-effects.js';
import { ancestorsOf, levelsOf, type ExternalStep, type Level } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { seesOtherValues } from '../rules/changed-values.js';
import { isDeferrable, readsChangingVariable } from '../rules/deferral.js';
import type { PlanState } from '../rules/plan-state.js';
import { catchesAround } from '../rules/catches.js';
import { findCompensation } from '../sending/compensation.js';
import { loopsAround, mayPrecede } from '../rules/order.js';
import type { Send } from '../sending/sends.js';

/**
 * Returns the notice if it is the only gap, stands in the handler itself and is followed by nothing but sends.
 * Otherwise null.
 */
export function findMovableNotice(
  state: PlanState,
  sends: readonly Send[],
  gaps: readonly Level[],
): ExternalStep | null {
  const { code, steps } = state;
  const call = steps.find((step) => step === gaps[0]);
  if (gaps.length !== 1 || call?.kind !== 'external') return null;
  const isInHelper = call.frame.parent !== null;
  if (isInHelper) return null;
  const { node } = call;
  if (!ts.isCallExpression(node)) return null;
  if (code.resolved(node)?.callee.kind === 'project') return null;
  if (mainEffectOf(code, call) !== 'notice') return null;
  const isPlain = isDeferrable(code, call) && useOf(node).node === node.parent && loopsAround(call).length === 0;
  // The notice's error will be thrown by the publish that follows, so no `catch` may tell the two apart.
  const isUncaught = (step: Level): boolean =>
    catchesAround(step).length === 0 && !levelsOf(step).flatMap(ancestorsOf).some(ts.isTryStatement);
  const isFollowedBySends = steps
    .filter((step) => step !== call && step.kind !== 'await' && mayPrecede(steps, call, step))
    .every((step) =>
      sends.some(
        (send) => (send.step === step || send.parts.has(step)) && !send.flow.isUnawaited && isUncaught(send.step),
      ),
    );
  const hasStableArguments =
    node.arguments.every(isPlainData) && !readsChangingVariable(call) && !seesOtherValues(state, call);
  const isMovable = isPlain && isUncaught(call) && isFollowedBySends && hasStableArguments;
  if (!isMovable) return null;
  // A relay could send the stored message before a failed notice has withdrawn it.
  if (findCompensation(state, sends) !== null) return null;
  return call;
}

/** True for a literal that is built from variables alone, and so has the same value after the commit. */
function isPlainData(argument: ts.Node): boolean {
  const isComputed = (node: ts.Node): boolean =>
    ts.isCallOrNewExpression(node) ||
    ts.isTaggedTemplateExpression(node) ||
    isFunctionNode(node) ||
    node.kind === ts.SyntaxKind.ThisKeyword;
  return (
    (ts.isObjectLiteralExpression(argument) || ts.isLiteralExpression(argument)) &&
    findIn(argument, isComputed) === undefined
  );
}
