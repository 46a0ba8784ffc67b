/**
 * Makes sure that a duplicate is still acknowledged. A duplicate skips the region, so an acknowledgement inside it is
 * repeated in an option:
 *
 *   withInbox({ …, onDuplicate: () => channel.ack(message) }, async () => { …; channel.ack(message); })
 *
 * Any other answer to the broker inside the region, such as a `nack` or a reply, is refused.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isInside } from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, isBeforeThrow, isPublish, type TraceStep } from '../reading/code/steps.js';
import { isInFinally } from '../rules/lock-shapes.js';
import type { PlanState } from '../rules/plan-state.js';

const ACK_METHOD = /^(?:ack(?:nowledge)?(?:Message|Msg)?|commit\w*|resolveOffset|completeMessage|deleteMessage|send)$/;

/** Whether a step tells the broker what became of the message. */
export function isAnswer(step: TraceStep): boolean {
  return step.kind === 'external' && step.role === 'answer';
}

/**
 * Returns the source text of the call for `onDuplicate`, or null if the region does not answer the broker. A rejection is
 * refused, because the inbox would drop the redelivery that it asks for.
 */
export function checkAcknowledgements(state: PlanState): string | null {
  const { steps, region, verdict } = state;
  const answers = steps.filter(isAnswer);
  const [first] = answers;
  // Whether `onDuplicate` can make the same call: a positive answer in the subscriber's own body, which uses no
  // variable of the region.
  const isRepeatable = (step: TraceStep): boolean =>
    step.frame.parent === null &&
    !isBeforeThrow(step) &&
    // It also runs after a failure today, and a rollback would drop it.
    !isInFinally(step.node) &&
    ts.isCallExpression(step.node) &&
    (ACK_METHOD.test(methodOf(step.node)) || step.node.arguments.length === 0) &&
    !/^(?:nack|nak|reject|term)/.test(methodOf(step.node)) &&
    step.node.getText() === first?.node.getText() &&
    identifiersIn(step.node).every(
      (name) => !region.statements.some((each) => isInside(findVariable(name, name.text) ?? region.fn, each)),
    );
  const unrepeatable =
    answers.find((step) => !isRepeatable(step))?.node ??
    region.statements.flatMap(
      (each) => findIn(each, (node) => ts.isNewExpression(node) && node.expression.getText() === 'Nack') ?? [],
    )[0];
  if (unrepeatable !== undefined)
    verdict.refuse(
      'acknowledge-in-span',
      `${describe(unrepeatable)} answers the broker from inside the work, which a duplicate skips. Acknowledge once, after the work, and reject in a 'catch' around it.`,
    );
  const reply = steps.filter(isPublish).find(({ call }) => /\breplyTo\b/.test(call.getText()));
  if (reply !== undefined)
    verdict.refuse(
      'subscriber-result-used',
      `${describe(reply.call)} answers a request, and a duplicate would get no answer. Give events a subscriber of their own.`,
    );
  if (first === undefined) return null;
  return first.node.getText();
}
