import { recordDelivery } from '../store/rows.js';
import { isActive } from '../store/shared/database.js';
import type { Transaction } from '../store/shared/database.js';
import { countDelivery } from '../telemetry/inbox-metrics.js';

/**
 * Records a message in the inbox, and returns false if this `consumer` has already processed it. Call it first in the
 * subscriber's transaction, and acknowledge after the commit, also for a duplicate. Pass the parsed event: an envelope
 * or an unparsed body throws. A message without a UUID in `eventId` always returns true. Keep the `consumer` name when
 * you move the code. `messageType` is stored for information only.
 */
export async function isFirstDelivery(
  transaction: Transaction,
  message: unknown,
  consumer: string,
  messageType?: string,
): Promise<boolean> {
  if (!transaction || !(await isActive(transaction))) {
    throw new Error(`The inbox of '${consumer}' needs the transaction that does the work; none is active.`);
  }
  const eventId = eventIdOf(message);
  if (eventId === null) return true;
  const isFirst = await recordDelivery(transaction, eventId, consumer, messageType?.slice(0, 255));
  countDelivery(consumer, isFirst);
  return isFirst;
}

const uuid = '[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}';
const wholeUuid = new RegExp(`^${uuid}$`, 'i');
/** In JSON, also in JSON within a JSON string. */
const eventIdInText = new RegExp(String.raw`"eventId\\*"\s*:\s*\\*"(${uuid})`, 'gi');

/** The fields in which brokers, their clients and frameworks keep the body. Some are getters. */
const bodyFields = [
  'body',
  'Body',
  'content',
  'data',
  'detail',
  'Detail',
  'message',
  'Message',
  'messages',
  'Messages',
  'payload',
  'records',
  'Records',
  'value',
];

function eventIdOf(message: unknown): string | null {
  const eventId = ownEventId(message);
  if (eventId !== null && hasTime(message)) return eventId;
  if (holdsEvent(message, eventId)) {
    throw new TypeError(
      "The inbox was given an envelope or a body that is not parsed, so it can't see the event's 'eventId'. Pass the event itself, such as message.data or JSON.parse(body).",
    );
  }
  return eventId;
}

function ownEventId(value: unknown): string | null {
  const eventId = typeof value === 'object' ? (value as { eventId?: unknown } | null)?.eventId : null;
  return typeof eventId === 'string' && wholeUuid.test(eventId) ? eventId : null;
}

function hasTime(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'occurredAt' in value;
}

/**
 * Returns whether an event is nested in the message at any depth: as an object, JSON, bytes or base64. An `eventId` counts if it
 * comes with an `occurredAt`, or if only body fields lead to it. Any other may be plain data, such as the concert of a ticket.
 */
function holdsEvent(message: unknown, ownId: string | null): boolean {
  const queue = [{ value: message, isBody: ownId === null }];
  const seen = new Set<object>();
  for (const { value, isBody } of queue) {
    const text = textOf(value);
    const ids = text === null ? [ownEventId(value)] : [...text.matchAll(eventIdInText)].map(([, id = null]) => id);
    const isEvent = isBody || (text === null ? hasTime(value) : text.includes('occurredAt'));
    if (isEvent && ids.some((id) => id !== null && id !== ownId)) return true;
    if (text !== null) {
      for (const [encoded] of text.matchAll(/eyJ[\w+/-]+/g))
        queue.push({ value: Buffer.from(encoded, 'base64'), isBody }); // base64 of '{"'
    } else if (typeof value === 'object' && value !== null && !seen.has(value)) {
      seen.add(value);
      for (const [name, field] of fieldsOf(value))
        queue.push({ value: field, isBody: isBody && (Array.isArray(value) || bodyFields.includes(String(name))) });
    }
  }
  return false;
}

function textOf(value: unknown): string | null {
  if (typeof value === 'string') return value;
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString();
  const { type, data } = (value ?? {}) as { readonly type?: unknown; readonly data?: unknown };
  return type === 'Buffer' && Array.isArray(data) ? Buffer.from(data as number[]).toString() : null;
}

function fieldsOf(value: object): readonly (readonly [unknown, unknown])[] {
  if (value instanceof Map || value instanceof Set) return [...(value as Map<unknown, unknown>).entries()];
  const names = new Set([...Object.keys(value), ...bodyFields.filter((name) => name in value)]);
  return [...names].map((name) => [name, Reflect.get(value, name) as unknown]);
}
