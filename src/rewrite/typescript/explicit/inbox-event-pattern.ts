import type { SubscriberCodemod } from '../../engine/codemod.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { noAckNote } from '../shared/subscriber-rules/automatic-ack.js';
import { describe } from '../shared/trace/trace.js';
import { planSubscriber } from './inbox/inbox.js';
import { readNestDelivery } from './inbox/payload.js';
import type { Delivery, SubscriberCode } from './inbox/subscriber.js';

/** Puts a subscriber of Nest's transports behind the inbox. */
export const inboxEventPattern = {
  id: 'inbox-event-pattern',
  title: "Ask the inbox first, in the transaction of an '@EventPattern' method",
  plan: (subscriber, context) => guarded(() => planSubscriber(subscriber, context, readDelivery)),
} as const satisfies SubscriberCodemod;

/** Nest ignores what an event's method returns; code of the project that calls the method may not. */
function readDelivery(code: SubscriberCode): Delivery {
  const { fn, context } = code;
  if (fn.type !== undefined && !/^Promise<(?:void|any|unknown|undefined)>$/.test(fn.type.getText()))
    refuse(
      'subscriber-result-used',
      `'${code.name}' is declared to return ${describe(fn.type)}, and a duplicate has no such value. Declare it as 'Promise<void>'; nobody gets the value of an event's method.`,
    );
  return readNestDelivery(code, 'Payload', noAckNote(fn, context));
}
