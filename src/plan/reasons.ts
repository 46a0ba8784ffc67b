import type { Reason } from '../core/outcome.js';

/** Every reason for which a gate is not met. The ids are stable; `explain <id>` prints the text. */
export const gateReasons = {
  'no-service': 'The handler is not in any service listed in outboxify.json, so it has no outbox.',
  'outbox-not-migrated': "The service's database has no outbox table: the migration has not run there.",
  'no-outbox-migration': 'The code that stores events exists, but no migration creates its table.',
  'no-stored-events': 'No handler of the service stores its event yet, so a relay would have nothing to deliver.',
  'subscriber-without-inbox':
    "A subscriber that receives the event, or may receive it, has no inbox. It would process the relay's duplicate as a new message.",
  'no-known-subscriber':
    "An event would arrive twice, and the scan has found no subscriber of it. One that was missed, or is in another repository, would do its work twice. Pass that repository's scan with '--subscribers <file>'.",
  'message-without-id':
    "A stored message is not a JSON object, and its subscriber gets no header, so it carries no event id. An inbox would take the relay's copy for a new message.",
  'no-cut-over':
    'No cut-over is recorded for the service. The relay would resend events that the direct publish delivered before the subscribers had an inbox.',
  'missing-route':
    'The handler stores an event whose type has no route, or whose route the relay does not list yet. Without the direct publish, nothing would deliver it.',
  'no-relay': 'The service has no relay. Without the direct publish, nothing would deliver the event.',
  'connector-not-delivering':
    "The service's Debezium connector was stopped or behind at the last 'status --record', or it was not generated for the event's route.",
  'relay-silent':
    "The separate relay has not sent a row of the handler's route yet, so nothing shows that its publisher works. 'relay --repeat <event>' tries that while the direct publish still runs.",
  'failed-rows':
    "The relay gave up on some rows after ten attempts (OUTBOX_MAX_ATTEMPTS); 'outboxify ops failed' shows each error. A common cause is an event with no queue bound, which the direct publish dropped silently. Bind a queue, or set 'options: { mandatory: false }' in its route and deploy the relay. Then 'outboxify ops retry' sends the rows again.",
  'relay-lag': 'The oldest pending row has waited too long: the relay is not keeping up.',
  'no-duplicates':
    "A subscriber's inbox has not dropped a duplicate. This relay or connector repeats every event, so one of the two paths is not delivering.",
  'unconfirmed-transport':
    "The event goes through a Nest client whose transport does not confirm that a message is stored: Redis Pub/Sub, core NATS, TCP, or a RabbitMQ queue that is not durable. The relay marks the row sent even if nobody receives it. Change the transport, or accept the risk with '--force <why>'.",
  'no-figures':
    "There are no figures for the relay or an inbox. Either nobody has run 'status --record' on its database in the last week, or the subscriber has not processed a message through its inbox yet.",
} as const satisfies Record<string, string>;

export type GateReason = keyof typeof gateReasons | 'no-outbox';

export function gateReason(code: GateReason, message: string): Reason {
  return { code, message };
}
