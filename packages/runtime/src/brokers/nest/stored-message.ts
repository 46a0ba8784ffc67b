// Rebuilds the arguments of Nest's `emit` from an outbox row, for the relay.

import { MqttRecord, NatsRecord, RmqRecord } from '@nestjs/microservices';
import { parseObject } from '../../message/body.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { fillHeaders } from '../nats/stored-headers.js';
import { bytesOf, headersOf, optionsOf, storedKeyOf, valueOf } from '../shared/stored-message.js';
import type { Fields } from '../shared/stored-message.js';
import { restoreOutput } from './serialized.js';

/** The arguments of a captured `emit`. */
export interface CapturedEmit {
  readonly pattern: unknown;
  readonly data: unknown;
  /** The header that the caller set, or else the id by which an inbox knows the service's own copy. */
  readonly eventId: unknown;
}

/** Builds the pattern and the record that the service passed to `emit`. */
export async function toCapturedEmit(message: CapturedOutboxMessage): Promise<CapturedEmit> {
  const { delivery } = message;
  const {
    pattern,
    record,
    fields = {},
  } = optionsOf(delivery) as { readonly pattern?: string; readonly record?: string; readonly fields?: Fields };
  const { eventId = idInBody(message) ?? message.id } = (fields['headers'] ?? headersOf(delivery)) as Fields;
  return {
    pattern: pattern === undefined ? delivery.destination : toPattern(pattern, delivery.destination),
    data: await toData(message, record, fields),
    eventId: idInOutput(message) ?? eventId,
  };
}

/** A custom serializer may have set the header, for Kafka or among RabbitMQ's options. */
function idInOutput({ delivery }: CapturedOutboxMessage): unknown {
  const output = Object(restoreOutput(delivery)) as { headers?: Fields; options?: { headers?: Fields } };
  return (output.options ?? output).headers?.['eventId'];
}

/** A body that had an `eventId` has kept it, and the service's own copy may have no header. */
function idInBody(message: CapturedOutboxMessage): string | undefined {
  const eventId = parseObject(bytesOf(message).toString())?.['eventId'];
  return typeof eventId === 'string' && /^[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}$/i.test(eventId)
    ? eventId
    : undefined;
}

/** The route has allowed the destination, so a stored pattern must not lead elsewhere. */
function toPattern(text: string, destination: string): unknown {
  const pattern: unknown = JSON.parse(text);
  if (normalize(pattern) !== destination)
    throw new Error(`its pattern ${text} is not its destination '${destination}'`);
  return pattern;
}

/** Nest's text for a pattern: an object has its keys sorted. */
function normalize(pattern: unknown): string {
  if (typeof pattern !== 'object' || pattern === null) return String(pattern);
  const quote = (text: string): string => `"${text.replace(/[\\"]/g, '\\$&')}"`;
  const entries = Object.entries(pattern).sort(([a], [b]) => a.localeCompare(b));
  return `{${entries.map(([name, value]) => `${quote(name)}:${typeof value === 'string' ? quote(value) : normalize(value)}`).join(',')}}`;
}

async function toData(message: CapturedOutboxMessage, record: string | undefined, fields: Fields): Promise<unknown> {
  const body = valueOf(message);
  switch (record) {
    case 'RmqRecord':
      return new RmqRecord(body, fields);
    case 'MqttRecord':
      return new MqttRecord(body, fields);
    case 'NatsRecord':
      return new NatsRecord(body, fillHeaders(await emptyNatsHeaders(), headersOf(message.delivery)));
    case 'kafka':
      return { key: storedKeyOf(message.delivery), ...fields, value: body, headers: headersOf(message.delivery) };
    case 'key-value':
      return { ...fields, value: body };
    default:
      return body;
  }
}

/** The packages are named by variables, because only a service that uses NATS has one: the second since Nest 12. */
async function emptyNatsHeaders(): Promise<Parameters<typeof fillHeaders>[0]> {
  const [older, newer]: readonly [string, string] = ['nats', '@nats-io/transport-node'];
  const { headers } = (await import(older).catch(() => import(newer))) as {
    readonly headers: () => Parameters<typeof fillHeaders>[0];
  };
  return headers();
}
