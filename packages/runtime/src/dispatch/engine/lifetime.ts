// Shortens a message's time to live by the time that it has waited in the outbox. A broker counts from arrival, but the
// sender meant it to count from the original publish.
import { wasSentByService } from '../../brokers/shared/deduplication-ids.js';
import { Undeliverable } from '../../brokers/shared/publisher.js';
import { optionsOf } from '../../brokers/shared/stored-message.js';
import type { Fields } from '../../brokers/shared/stored-message.js';
import type { Delivery } from '../../message/delivery.js';
import type { OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { readNote } from '../../store/shared/row-notes.js';

/** Where a delivery has a lifetime, and in which unit. */
interface Place {
  readonly path: readonly string[];
  readonly unitMs: number;
}

const mqttExpiry = ['properties', 'messageExpiryInterval'];

const places: Readonly<Record<string, readonly Place[] | undefined>> = {
  amqp: [{ path: ['options', 'expiration'], unitMs: 1 }],
  'service-bus': [{ path: ['options', 'timeToLive'], unitMs: 1 }],
  nats: [
    { path: ['options', 'ttl'], unitMs: 1_000 },
    { path: ['headers', 'Nats-TTL'], unitMs: 1_000 },
    { path: ['headers', 'Nats-TTL', '0'], unitMs: 1_000 },
  ],
  nest: [
    { path: ['serialized', 'value', 'options', 'expiration'], unitMs: 1 },
    { path: ['options', 'fields', 'expiration'], unitMs: 1 },
    { path: ['options', 'fields', ...mqttExpiry], unitMs: 1_000 },
  ],
  // The options of MQTT.js's `publish` are its third argument.
  call: [{ path: ['options', 'args', '2', ...mqttExpiry], unitMs: 1_000 }],
};

/** The units of a duration such as '1h30m', which NATS takes. */
const durationUnitsMs: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };

/** Up to this age a row is on time, and keeps its whole lifetime. RabbitMQ's may be 0. */
const lateAfterMs = 1_000;

/**
 * Returns the delivery with what is left of its lifetime. If that has ended, it returns null for a message that the service has
 * sent, and throws for any other.
 */
export function withLifetimeLeft(transport: string, delivery: Delivery, message: OutboxMessage): Delivery | null {
  for (const place of places[transport] ?? []) {
    const lifetimeMs = readLifetime(delivery, place);
    if (lifetimeMs === null) continue;
    // The lifetime of a delayed message begins when it is due.
    const dueAt = delivery.dueAt ?? (Number(optionsOf(delivery)['scheduledEnqueueTimeUtc']) || 0);
    return shorten(delivery, place, { lifetimeMs, dueAt }, message);
  }
  return delivery;
}

/** Like `withLifetimeLeft`, for an entry of routes.ts. */
export function withRouteLifetimeLeft(route: Route, message: OutboxMessage): Route | null {
  const place = { path: ['options', 'expiration'], unitMs: 1 };
  const lifetimeMs = readLifetime(route, place);
  return lifetimeMs === null ? route : shorten(route, place, { lifetimeMs, dueAt: 0 }, message);
}

function shorten<Holder>(
  holder: Holder,
  { path, unitMs }: Place,
  { lifetimeMs, dueAt }: { readonly lifetimeMs: number; readonly dueAt: number },
  message: OutboxMessage,
): Holder | null {
  const ageMs = Date.now() - Math.max(message.occurredAt ?? Infinity, dueAt);
  const kind = readNote(message.lastError)?.kind;
  if (ageMs < lateAfterMs || kind === 'retried' || kind === 'retriedForRelay') return holder;
  if (ageMs < lifetimeMs) return replace(holder, path, Math.ceil((lifetimeMs - ageMs) / unitMs)) as Holder;
  if (wasSentByService(message)) return null;
  // The row must not vanish: a queue may dead-letter its expired messages, as a delay.
  throw new Undeliverable(
    `its lifetime has ended (${lifetimeMs} ms), so it was not sent. To send it with its whole lifetime, run 'outboxify ops retry'.`,
  );
}

/** Returns milliseconds, or null if there is no lifetime. An invalid value is left for the broker to reject. */
function readLifetime(holder: unknown, { path, unitMs }: Place): number | null {
  const value = path.reduce(
    (each, name) => (typeof each === 'object' ? (Object(each) as Fields)[name] : undefined),
    holder,
  );
  const text = typeof value === 'string' || typeof value === 'number' ? String(value) : '';
  // Only RabbitMQ treats 0 as a lifetime. For the others it means unlimited.
  if (text === '0' && path[path.length - 1] !== 'expiration') return null;
  if (/^\d+(?:\.\d+)?$/.test(text)) return Number(text) * unitMs;
  const parts = unitMs === 1 ? null : text.match(/[\d.]+(?:ms|[hms])/g);
  if (parts === null || parts.join('') !== text) return null;
  return parts.reduce((sum, part) => sum + parseFloat(part) * (durationUnitsMs[part.replace(/[\d.]/g, '')] ?? 0), 0);
}

/** Returns a copy with another value at this path. A string stays one. */
function replace(holder: unknown, [name, ...rest]: readonly string[], value: number): unknown {
  if (name === undefined) return typeof holder === 'string' ? String(value) : value;
  const changed = { [name]: replace((holder as Fields)[name], rest, value) };
  return Object.assign(Array.isArray(holder) ? [] : {}, holder, changed);
}
