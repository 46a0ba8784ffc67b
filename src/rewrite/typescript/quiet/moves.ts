/**
 * Finds the only kind of call that is moved after the commit to close a gap: a notice, if no code can tell that it has
 * moved.
 *
 * A notice is mail, SMS, push, chat, analytics or a broadcast to browsers. A gap is a point between the last write and
 * its publish at which the write has committed already, so that a crash loses the event.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode } from '../../../editing/ast.js';
import { seesOtherValues } from '../shared/rules/changed-values.js';
import { isDeferrable, readsChangingVariable } from '../shared/rules/deferral.js';
import type { PlanState } from '../shared/rules/plan-state.js';
import { mainEffectOf } from '../shared/trace/outside-effects.js';
import { ancestorsOf, levelsOf, type ExternalStep, type Level } from '../shared/trace/trace.js';
import { useOf } from '../shared/trace/uses.js';
import { catchesAround } from './catches.js';
import { findCompensation } from './compensation.js';
import { loopsAround, mayPrecede } from './order.js';
import type { Send } from './sends.js';

/** `gaps` are the steps between the last write and the publish. */
export function findMovableNotice(
  state: PlanState,
  sends: readonly Send[],
  gaps: readonly Level[],
): ExternalStep | null {
  const { code, steps } = state;
  const call = steps.find((step) => step === gaps[0]);
  if (gaps.length !== 1 || call?.kind !== 'external' || call.frame.parent !== null) return null;
  const { node } = call;
  if (!ts.isCallExpression(node)) return null;
  if (code.resolved(node)?.callee.kind === 'project') return null;
  if (mainEffectOf(code, call) !== 'notice') return null;
  const isPlain = isDeferrable(call) && useOf(node).node === node.parent && loopsAround(call).length === 0;
  // Its error is thrown by the publish that follows.
  const passesError = (step: Level): boolean =>
    catchesAround(step).length === 0 && !levelsOf(step).flatMap(ancestorsOf).some(ts.isTryStatement);
  const isFollowedBySends = steps
    .filter((step) => step !== call && step.kind !== 'await' && mayPrecede(steps, call, step))
    .every((step) =>
      sends.some(
        (send) => (send.step === step || send.parts.has(step)) && !send.flow.isUnawaited && passesError(send.step),
      ),
    );
  const isUnshared = node.arguments.every(isPlainData) && !readsChangingVariable(call) && !seesOtherValues(state, call);
  const isMovable = isPlain && passesError(call) && isFollowedBySends && isUnshared;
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
