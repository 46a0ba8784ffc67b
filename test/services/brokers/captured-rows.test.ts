import { describe, expect, it } from 'vitest';
import { withConnection, type DatabaseConnection } from '../../../src/check/schema/connection.js';
import { sqlOperations } from '../../../src/ops/sql-operations.js';
import { defaultTables } from '../../../src/sql/tables.js';
import type { Delivery } from '../../../packages/runtime/src/message/delivery.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import type { RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { OutboxMessage, Publisher } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type * as RelayModule from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type * as Rows from '../../../packages/runtime/src/store/rows.js';
import type * as StoredEvents from '../../../packages/runtime/src/store/stored-events.js';
import type { OutboxRow } from '../../../packages/runtime/src/store/shared/types.js';
import { open } from '../knex-service.js';
import { connect, stacks } from '../mongodb/project.js';
import { eventually, fakePublisher, quickOptions } from '../relay/relay-kit.js';
import { service } from '../service.js';
import { isHere } from '../target.js';

const mongodb = await service('mongodb');

const delivery: Delivery = { destination: 'orders.eu', key: 'größe 🎁', headers: { price: '$1 ?' }, encoding: 'text' };

function row(type: string, given?: unknown): OutboxRow {
  const stored = given === undefined ? {} : { delivery: JSON.stringify(given) };
  return {
    id: integrationEvent({}).eventId,
    aggregateType: 'Order',
    aggregateId: '1',
    type,
    payload: '"body"',
    ...stored,
  };
}

/** Rows in their order, each with the error that the relay has to give it. Null: it is sent. Undefined: it is another service's. */
const cases: readonly (readonly [OutboxRow, RegExp | null | undefined])[] = [
  [row('both'), null],
  [row('both', delivery), null],
  [row('captured', { ...delivery, destination: 'payments' }), /does not allow the destination 'payments'/],
  [row('captured'), /The row has no delivery/],
  [row('captured', ['orders.eu']), /not a JSON object with a 'destination'/],
  [row('plain', delivery), /no captured route for 'plain'/],
  [row('captured', delivery), null],
  [row('unknown', delivery), undefined],
];

interface Stack {
  readonly database: never;
  load<Module>(file: string): Module;
  read(): Promise<readonly Record<string, unknown>[]>;
}

async function expectRelayed({ database, load, read }: Stack, options: Partial<RelayOptions> = {}): Promise<void> {
  const sent: Pick<OutboxMessage, 'id' | 'payload' | 'delivery'>[] = [];
  const publisher: Publisher = {
    ...fakePublisher(async ({ id, payload }) => void sent.push({ id, payload })),
    brokerOfCaptured: () => 'other',
    publishCaptured: async (_, message) =>
      void sent.push({ id: message.id, payload: message.payload, delivery: message.delivery }),
  };
  const plain = { transport: 'nest', client: 'BUS', pattern: 'orders' } as const;
  const metrics = new RelayMetrics();
  const relay = new (load<typeof RelayModule>('relay/relay').Relay)({
    database,
    routes: { both: plain, plain },
    capturedRoutes: ['both', 'captured'].map((type) => ({ type, transport: 'kafka', destinations: ['orders.*'] })),
    publishers: [publisher],
    metrics,
    options: quickOptions({ maxAttempts: 1, parts: { ordering: load('relay/in-order').ordering }, ...options }),
    log: () => undefined,
  });
  void relay.start();
  const rows = await eventually(read, (all) => all.filter(({ status }) => status === 'pending').length <= 1).finally(
    () => relay.stop(),
  );
  expect(rows).toMatchObject(
    cases.map(([, error]) =>
      error === undefined
        ? { status: 'pending', last_error: null }
        : error === null
          ? { status: 'sent' }
          : { status: 'failed', last_error: expect.stringMatching(error) },
    ),
  );
  expect(metrics.text()).toMatch(/^outbox_database_errors_total 0$/m);
  expect(metrics.text()).toMatch(/^outbox_unrouted_seconds (?!0$)/m);
  expect(sent).toEqual(
    cases.flatMap(([{ id, payload, delivery: text }, error]) =>
      error === null ? [{ id, payload, ...(text && { delivery }) }] : [],
    ),
  );
}

describe.each(['postgresql', 'mysql', 'mariadb', 'sqlite'] as const)('captured rows on %s', (dialect) => {
  it.skipIf(!isHere[dialect])('need the column delivery, and other rows do not', async () => {
    const { insert, read } = await open(dialect, defaultTables, false);
    await insert([row('plain')]);
    await insert([row('plain'), row('plain')]);
    await expect(insert([row('captured', delivery)])).rejects.toThrow('delivery');
    expect(await read()).toHaveLength(3);
  });

  it.skipIf(!isHere[dialect]).each([
    { name: 'the usual table', tables: defaultTables, options: {} },
    {
      name: "Debezium's names, a trace and the order of aggregates",
      tables: { ...defaultTables, columns: 'debezium', traceparent: true },
      options: { order: 'aggregate', afterFailed: 'skip' },
    },
  ] as const)('are stored, and sent only where a route allows it: $name', async ({ tables, options }) => {
    const stack = await open(dialect, tables);
    await stack.insert(cases.map(([each]) => each));
    const stored = (await stack.read()).map((each) =>
      typeof each['delivery'] === 'string' ? JSON.parse(each['delivery']) : each['delivery'],
    );
    expect(stored).toEqual(cases.map(([each]) => JSON.parse(each.delivery ?? 'null')));
    // SQLite has no relay.
    if (dialect !== 'sqlite') await expectRelayed(stack, options);
  });

  it.skipIf(!isHere[dialect])('are read by storedEvents, and cut over and counted by type', async () => {
    const tables = { ...defaultTables, columns: 'debezium' } as const;
    const { at, insert, load, database } = await open(dialect, tables);
    const own = { ...row('own', delivery), payload: '{"text":"🎁"}', note: 'legacy publish: sent' };
    await insert([own, row('other'), row('other')]);
    expect(await load<typeof StoredEvents>('stored-events').storedEvents(database, 'own')).toEqual([
      { type: 'own', aggregateType: own.aggregateType, aggregateId: own.aggregateId, payload: { text: '🎁' } },
    ]);
    const use = async (connection: DatabaseConnection) => {
      const operations = sqlOperations(connection, tables);
      const outbox = await operations.outbox(['own']);
      await outbox.cutOver(await outbox.planCutOver({ before: null, typesForRelay: [] }), { batch: 10 });
      return [await operations.readFigures(['own']), await operations.readFigures(['other', 'more'])];
    };
    expect(
      await withConnection(dialect === 'sqlite' ? `sqlite:${at.url}` : at.url, use, { isWriting: true }),
    ).toMatchObject([
      { outbox: { pending: { count: 0 }, sent: { count: 1 }, cutOver: { count: 1 }, types: [] } },
      { outbox: { pending: { count: 2 }, sent: { count: 0 }, types: [{ type: 'other' }] } },
    ]);
  });
});

it.skipIf(!mongodb.available)('captured documents on MongoDB are sent only where a route allows it', async () => {
  const { database, load, transaction, documents } = await connect(stacks[0], mongodb.url);
  await transaction((session) =>
    load<typeof Rows>('rows').insertRows(
      session,
      cases.map(([each]) => each),
    ),
  );
  const read = async (): Promise<Record<string, unknown>[]> =>
    (await documents('outbox')).toSorted((a, b) => (a['_id'] < b['_id'] ? -1 : 1));
  await expectRelayed({ database, load, read });
});
