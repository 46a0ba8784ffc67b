// Builds an entry of an SNS or SQS request from an outbox row, for the relay and for recovery.

import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { MessageKey, TextFields } from '../../message/route-types.js';
import { idForWindow } from '../shared/deduplication-ids.js';
import { keyOf } from '../shared/message-key.js';
import { headersOf, optionsOf, without } from '../shared/stored-message.js';

/** What an entry for SNS and one for SQS have in common. */
export interface AwsEntry {
  readonly Id: string;
  readonly MessageAttributes: Record<string, { readonly DataType: 'String'; readonly StringValue: string }>;
  readonly MessageGroupId?: string;
  readonly MessageDeduplicationId?: string;
}

/** Adds the event id as an attribute. A FIFO topic or queue also uses it as the deduplication id. */
export function toAwsEntry(
  destination: string,
  route: { readonly attributes?: TextFields; readonly key?: MessageKey },
  message: OutboxMessage,
): AwsEntry {
  const attributes = Object.entries({ ...route.attributes, eventId: message.id }).map(
    ([name, value]) => [name, { DataType: 'String', StringValue: value }] as const,
  );
  const group = isFifo(destination)
    ? { MessageGroupId: keyOf(route.key, message) ?? message.id, MessageDeduplicationId: message.id }
    : {};
  return { Id: message.id, MessageAttributes: Object.fromEntries(attributes), ...group };
}

/** The entry as the service passed it, without its body. */
export function toCapturedAwsEntry(message: CapturedOutboxMessage): Pick<AwsEntry, 'Id'> {
  const { id, delivery } = message;
  const options = without(optionsOf(delivery), 'target');
  const attributes = delivery.headers === undefined ? {} : { MessageAttributes: headersOf(delivery) };
  return {
    ...options,
    ...attributes,
    ...lateDeduplication(message),
    ...(delivery.key === undefined ? {} : { MessageGroupId: delivery.key }),
    Id: id,
  };
}

/** Client error codes that are not caused by the message, such as throttling or invalid credentials. */
export const notOfMessage =
  /Throttl|TooManyRequests|LimitExceeded|OverLimit|SlowDown|Token|Signature|Expired|UnrecognizedClient|InvalidSecurity|OptInRequired|Internal|Unavailable|Timeout/;

const deduplicationMs = 300_000;

/**
 * AWS drops a message whose deduplication id it has seen in the last five minutes. A backlog arrives all at once, so a
 * delayed message gets an id that also says when it was published. An event id is unique, and needs no such change.
 */
function lateDeduplication(message: CapturedOutboxMessage): Pick<AwsEntry, 'MessageDeduplicationId'> {
  const { id, delivery } = message;
  const given = delivery.options?.['MessageDeduplicationId'];
  if (typeof given !== 'string' || given === id) return {};
  return { MessageDeduplicationId: idForWindow(given, message, deduplicationMs, delivery.hashedAt) };
}

/** Whether a topic or queue keeps the order of each group. */
export function isFifo(destination: string): boolean {
  return destination.endsWith('.fifo');
}
