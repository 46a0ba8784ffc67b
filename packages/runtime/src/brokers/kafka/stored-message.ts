// Builds a Kafka message from an outbox row, for the relay and for recovery.

import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { keyOf } from '../shared/message-key.js';
import { contentOf, headersOf, optionsOf, storedKeyOf } from '../shared/stored-message.js';

/** A message as both clients of Kafka take it. */
export interface KafkaMessage {
  readonly key: string | Buffer | null;
  readonly value: string | Buffer | null;
  readonly headers: Record<string, string | Buffer | (string | Buffer)[]>;
  readonly partition?: number;
  readonly timestamp?: string;
}

/** A broker takes about 1 MB at once, unless configured. */
export const kafkaLimits = { count: 10_000, bytes: 900_000 };

/** What the direct publish sent, with the id in the headers. */
export function toKafkaMessage(route: Extract<Route, { transport: 'kafka' }>, message: OutboxMessage): KafkaMessage {
  return {
    key: keyOf(route.key, message),
    value: message.payload,
    headers: { ...route.headers, eventId: message.id },
    ...(route.partition === undefined ? {} : { partition: route.partition }),
  };
}

/** The message as the service passed it to its producer. */
export function toCapturedKafkaMessage(message: CapturedOutboxMessage): KafkaMessage {
  const { partition, timestamp, fields, hasBufferKey, hasTextValue } = optionsOf(message.delivery) as {
    readonly partition?: number;
    readonly timestamp?: string | number;
    readonly fields?: object;
    readonly hasBufferKey?: boolean;
    readonly hasTextValue?: boolean;
  };
  const key = storedKeyOf(message.delivery);
  const value = contentOf(message);
  return {
    ...fields,
    key: hasBufferKey === true && typeof key === 'string' ? Buffer.from(key) : key,
    value: hasTextValue === true ? String(value) : value,
    headers: headersOf(message.delivery) as KafkaMessage['headers'],
    ...(partition === undefined ? {} : { partition: Number(partition) }),
    ...(timestamp === undefined ? {} : { timestamp: String(timestamp) }),
  };
}
