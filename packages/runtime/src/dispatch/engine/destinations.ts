// Matches each route to a publisher, and checks that a row's route allows its destination. Both the relay and recovery
// call it.

import { compareServers } from '../../brokers/shared/same-server.js';
import { compactJson } from '../../brokers/shared/compact-json.js';
import type { Publisher } from '../../brokers/shared/publisher.js';
import { allows } from '../../message/delivery.js';
import type { CapturedRoute, Delivery, BrokerServer } from '../../message/delivery.js';
import type { OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import { sendInTrace, sendUntraced } from '../../telemetry/propagation.js';
import { untraced } from '../../telemetry/trace-context.js';
import { withLifetimeLeft, withRouteLifetimeLeft } from './lifetime.js';
import { withTrace, withTracedHeaders } from './traced-route.js';

/** Where the messages of one type go. */
export interface Destination {
  readonly broker: string;
  readonly publisher: Publisher;
  readonly deliver: (message: OutboxMessage) => Promise<void>;
  /** Set if it serves rows that carry their own delivery, and no others. */
  readonly route?: CapturedRoute;
  /** The publisher's, if it tells. */
  readonly server?: BrokerServer | undefined;
  /** Where such rows go, if the type also has an entry in routes.ts. */
  readonly captured?: Destination;
}

export function brokersOf({ broker, captured }: Destination): string[] {
  return captured === undefined ? [broker] : [broker, captured.broker];
}

/** Returns the destination of each message type. Throws one error that lists all routes without a working publisher. */
export function findDestinations(
  routes: Readonly<Record<string, Route>>,
  publishers: readonly Publisher[],
  capturedRoutes: readonly CapturedRoute[] = [],
): ReadonlyMap<string, Destination> {
  const destinations = new Map<string, Destination>();
  const faults: string[] = [];
  if (Object.keys(routes).length + capturedRoutes.length === 0)
    faults.push('There is none: no stored message would be published.');
  const add = (type: string, find: () => Destination): void => {
    try {
      destinations.set(type, find());
    } catch (error) {
      faults.push(`'${type}': ${error instanceof Error ? error.message : String(error)}`);
    }
  };
  for (const [type, route] of Object.entries(routes)) add(type, () => findDestination(route, publishers));
  for (const route of capturedRoutes) {
    add(route.type, () => {
      const plain = destinations.get(route.type);
      if ((plain?.route ?? plain?.captured) !== undefined)
        throw new Error('two files in routes/ have this type; keep one.');
      const captured = findCapturedDestination(route, publishers);
      return plain === undefined ? captured : { ...plain, captured };
    });
  }
  if (faults.length > 0)
    throw new Error(
      `The outbox relay does not start: ${capturedRoutes.length === 0 ? 'routes.ts has' : 'routes.ts and routes/ have'} entries that it can't serve. ${faults.join(' ')}`,
    );
  return destinations;
}

function findDestination(route: Route, publishers: readonly Publisher[]): Destination {
  if (route.transport === 'unresolved')
    throw new Error(`the route is not resolved (${route.note}); say where the direct publish sends it.`);
  for (const publisher of publishers) {
    const broker = publisher.brokerOf(route);
    if (broker === null) continue;
    const deliver = async (message: OutboxMessage): Promise<void> => {
      const left = withRouteLifetimeLeft(route, message);
      if (left === null) return;
      await untraced(() =>
        publisher.publish(withTrace(left, message.traceparent), { ...message, payload: compactJson(message.payload) }),
      );
    };
    return { broker, publisher, deliver };
  }
  throw new Error(`no publisher in publishers.ts serves the transport '${route.transport}'.`);
}

function findCapturedDestination(route: CapturedRoute, publishers: readonly Publisher[]): Destination {
  for (const publisher of publishers.filter(({ connectionName }) => connectionName === route.connection)) {
    const broker = publisher.brokerOfCaptured?.(route) ?? null;
    const publishCaptured = publisher.publishCaptured?.bind(publisher);
    if (broker === null || publishCaptured === undefined) continue;
    const deliver = async (message: OutboxMessage): Promise<void> => {
      const left = withLifetimeLeft(route.transport, deliveryOf(message), message);
      if (left === null) return;
      const delivery = withTracedHeaders(route, left, message.traceparent, message.payload);
      const send = (): Promise<void> => publishCaptured(route, { ...message, delivery });
      await (delivery.trace === undefined ? sendUntraced(send) : sendInTrace(delivery.trace, send));
    };
    return { broker, publisher, route, deliver, server: publisher.server?.(route) };
  }
  const named = route.connection === undefined ? '' : ` on the connection '${route.connection}'`;
  throw new Error(
    `no publisher in publishers.ts sends captured messages over '${route.transport}'${named}; run 'outboxify relay --write'.`,
  );
}

/** Returns where a row goes, or undefined if its type has no route here. Throws if its route does not allow the row. */
export function destinationOf(
  destinations: ReadonlyMap<string, Destination>,
  row: ClaimedRow,
): Destination | undefined {
  const known = destinations.get(row.type);
  if (known === undefined) return undefined;
  if (row.storedDelivery === undefined || row.storedDelivery === null) {
    if (known.route === undefined) return known;
    throw new Error(
      `The row has no delivery, and '${row.type}' has no entry in routes.ts: its file in routes/ serves captured messages only.`,
    );
  }
  const captured = known.captured ?? known;
  if (captured.route === undefined) {
    throw new Error(
      `The relay has no captured route for '${row.type}'. Add its file to routes/, run 'outboxify relay --write' and deploy the relay.`,
    );
  }
  const { destination, server } = deliveryOf(row);
  if (server !== undefined && captured.server !== undefined) assertSameServer(captured.route, server, captured.server);
  if (allows(captured.route, destination)) return captured;
  throw new Error(
    `The route of '${row.type}' does not allow the destination '${destination}', only ${captured.route.destinations.map((each) => `'${each}'`).join(', ')}.`,
  );
}

function assertSameServer(route: CapturedRoute, meant: BrokerServer, actual: BrokerServer): void {
  const other = compareServers(route, meant, actual);
  if (other === null) return;
  throw new Error(
    `The service meant this message for ${other.meant}, and the relay would send it to ${other.actual}. Correct the relay's address, or give the route of '${route.type}' a 'connection'.${other.alias}`,
  );
}

/** A cache: each row's delivery is needed to check it against the route, and again to send it. */
const parsed = new WeakMap<OutboxMessage, Delivery>();

function deliveryOf(message: OutboxMessage): Delivery {
  const delivery = parsed.get(message) ?? parseDelivery(message);
  parsed.set(message, delivery);
  return delivery;
}

function parseDelivery({ storedDelivery }: OutboxMessage & Pick<ClaimedRow, 'storedDelivery'>): Delivery {
  const text =
    typeof storedDelivery === 'string' ? storedDelivery : Buffer.from(storedDelivery ?? new Uint8Array()).toString();
  try {
    const delivery = JSON.parse(text) as Delivery;
    if (typeof delivery.destination === 'string' && ['json', 'text', 'base64', 'none'].includes(delivery.encoding))
      return delivery;
  } catch {
    // Reported below, like any other content that is no delivery.
  }
  throw new Error("The row's delivery is not a JSON object with a 'destination' and an 'encoding'.");
}
