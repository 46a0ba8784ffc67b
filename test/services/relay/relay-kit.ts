import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import type { DataSource } from 'typeorm';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { lowPriority } from '../../../packages/runtime/src/dispatch/relay/back-pressure.js';
import { ordering } from '../../../packages/runtime/src/dispatch/relay/in-order.js';
import { leadByRow } from '../../../packages/runtime/src/dispatch/relay/leaders/lead-by-row.js';
import { listen } from '../../../packages/runtime/src/dispatch/relay/listen.js';
import type { LogFields } from '../../../packages/runtime/src/telemetry/relay-log.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import { readRelayOptions, type RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { OutboxMessage, Publisher } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { Relay } from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type { Route } from '../../../packages/runtime/src/message/route-types.js';
import { store } from '../../../packages/runtime/src/manual/store.js';

/** The id that every release has derived from the name 'example-service'. */
export const leadId = 'acac0a3c-fc65-9b93-92c4-2a643065965e';

const parts = { ordering, leaders: [['on', leadByRow(leadId)]], listen, lowPriority } as const;

/** Options of a relay that does not make a test wait. */
export function quickOptions(changed: Partial<RelayOptions> = {}): RelayOptions {
  return {
    ...readRelayOptions({ OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z' }),
    idleMinMs: 10,
    idleMaxMs: 20,
    retryDelayMs: 10,
    brokerWaitMs: 50,
    brokerWaitMaxMs: 400,
    publishTimeoutMs: 1_000,
    ...changed,
  };
}

export interface StartedRelay {
  readonly relay: Relay;
  readonly metrics: RelayMetrics;
  readonly log: readonly ({ readonly event: string } & LogFields)[];
}

export function createTestRelay(
  dataSource: DataSource,
  publishers: readonly Publisher[],
  routes: Readonly<Record<string, Route>>,
  options: Partial<RelayOptions> = {},
): StartedRelay {
  const metrics = new RelayMetrics();
  const log: ({ readonly event: string } & LogFields)[] = [];
  const relay = new Relay({
    database: dataSource,
    publishers,
    routes,
    metrics,
    options: quickOptions({ parts, ...options }),
    log: (level, event, fields = {}) => log.push({ level, event, ...fields }),
  });
  return { relay, metrics, log };
}

/** A publisher of the test: every route of `nest` is its own, one broker per client. */
export function fakePublisher(publish: (message: OutboxMessage, broker: string) => Promise<void>): Publisher {
  const brokerOf = (route: Route): string | null =>
    route.transport === 'nest' ? `nest:${String(route.client)}` : null;
  return {
    brokerOf,
    publish: (route, message) => publish(message, brokerOf(route) ?? ''),
    reset: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
}

/** Stores events of one type, each in its own transaction; answers their ids, in order. */
export async function storeEvents(
  dataSource: DataSource,
  count: number,
  type = 'order.placed',
  fields: object = {},
): Promise<string[]> {
  const ids: string[] = [];
  for (let index = 0; index < count; index += 1) {
    const event = integrationEvent({ index, ...fields });
    await dataSource.transaction((manager) =>
      store(manager, event, { type, aggregateType: 'Order', aggregateId: index + 1 }),
    );
    ids.push(event.eventId);
  }
  return ids;
}

/** Waits until the condition holds; fails with what it last saw. */
export async function eventually<T>(
  look: () => Promise<T> | T,
  holds: (value: T) => boolean,
  milliseconds = 20_000,
): Promise<T> {
  const endsAt = Date.now() + milliseconds;
  for (;;) {
    const value = await look();
    if (holds(value)) return value;
    if (Date.now() > endsAt)
      throw new Error(`still not after ${milliseconds} ms: ${JSON.stringify(value)?.slice(0, 2_000)}`);
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}

/** A port that nobody listens on. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** Rows by status. */
export async function statusCounts(dataSource: DataSource): Promise<Readonly<Record<string, number>>> {
  const rows = (await dataSource.query(
    'SELECT status, count(*)::int AS count FROM outbox GROUP BY status',
  )) as readonly { status: string; count: number }[];
  return Object.fromEntries(rows.map(({ status, count }) => [status, count]));
}
