import type { CapturedRoute, Delivery } from '../delivery.js';
import type { Route } from '../route-types.js';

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
): Delivery {
  const name = places[transport]?.slice(-1)[0];
  return !traceparent || name === undefined
    ? delivery
    : { ...delivery, headers: { [name]: traceparent, ...delivery.headers } };
}

function put(holder: object, [field, ...inner]: readonly [string, ...string[]], value: string): object {
  const [next, ...rest] = inner;
  const held = (holder as Readonly<Record<string, object | undefined>>)[field] ?? {};
  return { ...holder, [field]: next === undefined ? value : put(held, [next, ...rest], value) };
}
