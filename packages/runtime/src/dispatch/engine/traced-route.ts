// Adds a row's stored trace context to the headers or attributes of the outgoing message.

import { bytesOf } from '../../brokers/shared/stored-message.js';
import type { CapturedRoute, Delivery } from '../../message/delivery.js';
import type { Route } from '../../message/route-types.js';

/** Where the instrumentation of a consumer looks for the trace context, by transport. */
const places: Readonly<Record<string, readonly [string, ...string[]]>> = {
  amqp: ['options', 'headers', 'traceparent'],
  kafka: ['headers', 'traceparent'],
  http: ['headers', 'traceparent'],
  nats: ['headers', 'traceparent'],
  sns: ['attributes', 'traceparent'],
  sqs: ['attributes', 'traceparent'],
  pubsub: ['attributes', 'googclient_traceparent'],
  'service-bus': ['properties', 'Diagnostic-Id'],
};

/** The route with the trace context of one event among its headers or attributes, where the transport has any. */
export function withTrace(route: Route, traceparent?: string | null): Route {
  const place = places[route.transport];
  return !traceparent || place === undefined ? route : (put(route, place, traceparent) as Route);
}

/** The same for a captured message. A trace context that the publish itself has set stays. */
export function withTracedHeaders(
  { transport }: CapturedRoute,
  delivery: Delivery,
  traceparent?: string | null,
  payload = '{}',
): Delivery {
  const parentName = places[transport]?.slice(-1)[0];
  if (parentName === undefined || delivery.headers?.[parentName] !== undefined) return delivery;
  const prefix = transport === 'pubsub' ? 'googclient_' : '';
  const isAws = transport === 'sqs' || transport === 'sns';
  let traced = delivery;
  // `traceparent` comes first, in case there is no room for the others.
  for (const [field, text] of Object.entries({ traceparent, ...delivery.trace })) {
    if (!text || Object.keys(traced.headers ?? {}).length >= (maxHeaders[transport] ?? Infinity)) continue;
    const name = field === 'traceparent' ? parentName : prefix + field;
    const value = isAws ? { DataType: 'String', StringValue: text } : text;
    const next = { ...traced, headers: { [name]: value, ...traced.headers } };
    if (!isAws || fitsAws(next, payload)) traced = next;
  }
  return traced;
}

const maxHeaders: Readonly<Record<string, number>> = { sqs: 10, sns: 10, pubsub: 100 };

/** A message may have 256 KiB or 1 MiB, by service and queue. The trace context must not take it over either limit. */
function fitsAws(delivery: Delivery, payload: string): boolean {
  const body = bytesOf({ id: '', type: '', aggregateId: '', payload, delivery }).length;
  const whole = body + Buffer.byteLength(JSON.stringify(delivery.headers));
  return [262_144, 1_048_576].every((limit) => body > limit || whole <= limit);
}

function put(holder: object, [field, ...inner]: readonly [string, ...string[]], value: string): object {
  const [next, ...rest] = inner;
  const held = (holder as Readonly<Record<string, object | undefined>>)[field] ?? {};
  return { ...holder, [field]: next === undefined ? value : put(held, [next, ...rest], value) };
}
