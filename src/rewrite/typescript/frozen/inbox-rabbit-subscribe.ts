/**
 * The explicit form's inbox codemod for a method of @golevelup/nestjs-rabbitmq:
 *   @RabbitSubscribe({ queue: 'billing' }) async onPlaced(event: OrderPlaced) { … }
 * This file only says how such a method gets its message (its delivery). inbox/inbox.ts adds the check that skips a
 * duplicate.
 */
import type { ts } from '../../../core/typescript.js';
import type { SubscriberCodemod } from '../../engine/codemod.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { describe } from '../reading/code/steps.js';
import { planSubscriber } from './inbox/inbox.js';
import { readNestDelivery } from './inbox/payload.js';
import type { ExplicitDelivery, SubscriberCode } from './inbox/subscriber.js';
import { returnsIn } from './statements.js';

/** Adds the inbox check to a method with `@RabbitSubscribe`. */
export const inboxRabbitSubscribe = {
  id: 'inbox-rabbit-subscribe',
  title: "Ask the inbox first, in the transaction of a '@RabbitSubscribe' method",
  plan: (subscriber, context) => guarded(() => planSubscriber(subscriber, context, readDelivery)),
} as const satisfies SubscriberCodemod;

/**
 * Refuses a method that may return a `Nack`, which tells the broker to reject the message. The rewrite drops the value
 * that the work returns.
 */
function readDelivery(code: SubscriberCode): ExplicitDelivery {
  const { type } = code.fn;
  const mayReject = ({ expression }: ts.ReturnStatement): boolean =>
    expression !== undefined && (type === undefined || /\bNack\b/.test(expression.getText()));
  const mayBeVoid = type === undefined || /^Promise<(?:void|undefined)>$/.test(type.getText());
  const result = mayBeVoid ? returnsIn(code.body).find(mayReject) : type;
  if (result !== undefined)
    refuse(
      'subscriber-result-used',
      `${describe(result)} may give the broker a 'Nack'. Declare that the method returns 'Promise<void>', throw where the message is to be rejected, and set an 'errorHandler' or 'errorBehavior'.`,
    );
  return readNestDelivery(code, 'RabbitPayload');
}
