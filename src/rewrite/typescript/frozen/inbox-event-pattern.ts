/**
 * The explicit form's inbox codemod for a method of @nestjs/microservices:
 *   @EventPattern('order.placed') async onPlaced(@Payload() event: OrderPlaced) { … }
 * This file only says how such a method gets its message (its delivery). inbox/inbox.ts adds the check that skips a
 * duplicate.
 */
import type { SubscriberCodemod } from '../../engine/codemod.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { describe } from '../reading/code/steps.js';
import { planSubscriber } from './inbox/inbox.js';
import { readNestDelivery } from './inbox/payload.js';
import type { ExplicitDelivery, SubscriberCode } from './inbox/subscriber.js';

/** Adds the inbox check to a method with `@EventPattern`. */
export const inboxEventPattern = {
  id: 'inbox-event-pattern',
  title: "Ask the inbox first, in the transaction of an '@EventPattern' method",
  plan: (subscriber, context) => guarded(() => planSubscriber(subscriber, context, readDelivery)),
} as const satisfies SubscriberCodemod;

/**
 * Refuses a method that declares a result, since a duplicate has none. Nest ignores it, but code of the project that
 * calls the method may not.
 */
function readDelivery(code: SubscriberCode): ExplicitDelivery {
  const { fn } = code;
  if (fn.type !== undefined && !/^Promise<(?:void|any|unknown|undefined)>$/.test(fn.type.getText()))
    refuse(
      'subscriber-result-used',
      `'${code.name}' is declared to return ${describe(fn.type)}, and a duplicate has no such value. Declare it as 'Promise<void>'; nobody gets the value of an event's method.`,
    );
  return readNestDelivery(code, 'Payload');
}
