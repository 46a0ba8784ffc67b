import type { DataSource } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { withConnection } from '../../src/check/schema/connection.js';
import { changeOver } from '../../src/ops/change-over.js';
import { replicationSlot } from '../../src/ops/replication-slot.js';
import { requireTable } from '../../src/ops/table.js';
import { defaultTables } from '../../src/sql/tables.js';
import { integrationEvent } from '../../packages/runtime/src/message/integration-event.js';
import { isFirstDelivery } from '../../packages/runtime/src/inbox/first-delivery.js';
import { store } from '../../packages/runtime/src/manual/store.js';
import { connect, connectWithTables } from '../services/generated-tables.js';
import { createTestRelay, eventually, fakePublisher, type StartedRelay } from '../services/relay/relay-kit.js';
import { kafkaConnect, service } from '../services/service.js';
import { kafkaProject, writeConnector } from '../cdc/project.js';
import { change, createConnector, statementsOf, subscribe } from './connector.js';

const [postgres, kafka, connectors] = [
  await service('postgres-logical'),
  await service('kafka'),
  await service('connect'),
];

describe.skipIf(!postgres.available || !kafka.available || !connectors.available)(
  'Debezium on PostgreSQL, with the files of relay --cdc',
  () => {
    const closers: (() => Promise<unknown>)[] = [];
    const project = kafkaProject('orders', 'pg', { traceparent: true });
    let url = '';
    let worker: Awaited<ReturnType<typeof kafkaConnect>>;
    let dataSource: DataSource;
    let subscriber: Awaited<ReturnType<typeof subscribe>>;
    const placed = (number: number, type = 'orders.placed'): Promise<string> =>
      dataSource.transaction(async (manager) => {
        const event = integrationEvent({ number, total: 1.5 });
        await store(manager, event, { type, aggregateType: 'Order', aggregateId: number });
        return event.eventId;
      });
    const relays: StartedRelay[] = [];
    const stopRelay = async (): Promise<void> => {
      for (const { relay } of relays.splice(0)) await relay.stop();
    };
    /** Starts a relay; answers the ids that it publishes. */
    const relayed = (cutOverAt = new Date(0)): readonly string[] => {
      const published: string[] = [];
      const publisher = fakePublisher(({ id }) => {
        published.push(id);
        return Promise.resolve();
      });
      const started = createTestRelay(
        dataSource,
        [publisher],
        { 'orders.placed': { transport: 'nest', client: 'KAFKA', pattern: 'orders.placed' } },
        { cutOverAt },
      );
      relays.push(started);
      void started.relay.start();
      return published;
    };
    const arrival = (id: string) =>
      eventually(
        () => subscriber.received.find(({ headers }) => headers['eventId'] === id),
        (message) => message !== undefined,
        30_000,
      );

    beforeAll(async () => {
      const administrator = await connect(postgres.url);
      closers.push(() => administrator.destroy());
      await administrator.query('CREATE DATABASE orders');
      const address = new URL(postgres.url);
      address.pathname = '/orders';
      url = address.href;
      dataSource = await connectWithTables(url);
      closers.push(() => dataSource.destroy());
      await dataSource.query("ALTER TABLE outbox ADD traceparent text DEFAULT ''"); // as the store leaves it outside a trace
      await placed(0); // before the connector: the relay's

      const read = await writeConnector(project);
      for (const statement of statementsOf(read('sql'))) await dataSource.query(statement);
      await dataSource.query("ALTER ROLE orders_outbox PASSWORD 'of the connector'");
      worker = await kafkaConnect({
        ORDERS_OUTBOX_DB_HOST: address.hostname,
        ORDERS_OUTBOX_DB_PORT: address.port,
        ORDERS_OUTBOX_DB_NAME: 'orders',
        ORDERS_OUTBOX_DB_USER: 'orders_outbox',
        ORDERS_OUTBOX_DB_PASSWORD: 'of the connector',
      });
      closers.push(() => worker.remove());
      subscriber = await subscribe(kafka.url, ['orders.placed', 'orders-cancellations']);
      closers.push(() => subscriber.close());
      await createConnector(worker.url, read('json'));
      await eventually(
        () =>
          dataSource.query(
            "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'orders_outbox' AND active",
          ) as Promise<readonly object[]>,
        ({ length }) => length === 1,
        30_000,
      );
    }, 300_000);
    afterAll(async () => {
      await stopRelay();
      for (const close of closers.reverse()) await close();
    }, 60_000);

    it('brings a stored event to its topic as the relay would, and the inbox takes it once', async () => {
      const [first, cancelled] = [await placed(7), await placed(8, 'orders.cancelled')];
      const message = await arrival(first);
      expect(message).toMatchObject({
        topic: 'orders.placed',
        key: '7',
        headers: { id: first, eventId: first, eventType: 'orders.placed', traceparent: '' },
      });
      expect(JSON.parse(message?.value ?? '')).toMatchObject({ eventId: first, number: 7, total: 1.5 });
      expect(await arrival(cancelled)).toMatchObject({ topic: 'orders-cancellations', key: '8' });
      const deliver = (): Promise<boolean> =>
        dataSource.transaction((manager) => isFirstDelivery(manager, JSON.parse(message?.value ?? ''), 'billing'));
      expect([await deliver(), await deliver()]).toEqual([true, false]);
    });

    it('publishes nothing of a transaction that is rolled back, of a row that is marked or deleted, or from before it began', async () => {
      await expect(
        dataSource.transaction(async (manager) => {
          await store(manager, integrationEvent({ number: 9 }), {
            type: 'orders.placed',
            aggregateType: 'Order',
            aggregateId: 9,
          });
          throw new Error('no order');
        }),
      ).rejects.toThrow('no order');
      await dataSource.query("UPDATE outbox SET status = 'sent'");
      await dataSource.query('DELETE FROM outbox');
      await arrival(await placed(10));
      expect(subscriber.received.map(({ key }) => key).sort()).toEqual(['10', '7', '8']);
    });

    it('publishes what a trigger deletes at once, where rows are not to stay', async () => {
      const read = await writeConnector(kafkaProject('orders', 'pg'), { rows: 'delete' });
      for (const statement of statementsOf(read('sql')).filter((each) => /^CREATE (?:FUNCTION|TRIGGER)/.test(each)))
        await dataSource.query(statement);
      const id = await placed(11);
      expect(await dataSource.query('SELECT id FROM outbox WHERE id = $1', [id])).toEqual([]);
      expect(await arrival(id)).toMatchObject({ key: '11' });
    });

    it('moves its slot on while the outbox is quiet and other tables are not', async () => {
      await dataSource.query('INSERT INTO orders SELECT generate_series(1, 10000)');
      const [{ position }] = (await dataSource.query('SELECT pg_current_wal_lsn() AS position')) as readonly [
        { position: string },
      ];
      const passed = async (): Promise<boolean> => {
        const [row] = (await dataSource.query(
          "SELECT confirmed_flush_lsn >= $1::pg_lsn AS passed FROM pg_replication_slots WHERE slot_name = 'orders_outbox'",
          [position],
        )) as readonly { passed: boolean }[];
        return row?.passed === true;
      };
      expect(await eventually(passed, (isPassed) => isPassed, 40_000)).toBe(true);
    });

    it('lets the relay stop when it has published what is older than the question, and not before', async () => {
      await dataSource.query('DROP TRIGGER orders_outbox_delete ON outbox');
      await dataSource.query('DELETE FROM outbox');
      const old = await placed(20);
      expect(
        await withConnection(url, async (connection) => {
          const table = await requireTable(connection, defaultTables, 'outbox');
          return (
            await changeOver(table, { to: 'cdc', log: replicationSlot(table, 'orders_outbox'), patience: 0 })
          ).reasons.map(({ code }) => code);
        }),
      ).toContain('rows-pending');
      const published = relayed();
      expect(await change('cdc', { cwd: project, db: url })).toMatchObject({ outcome: 'ready', codes: [] });
      expect(published).toEqual([old]);
      await stopRelay();
      expect(await arrival(await placed(21))).toMatchObject({ key: '21' });
    });

    it('gives back to the relay what the connector may not have delivered, such as a transaction that is open meanwhile', async () => {
      await arrival(await placed(22));
      const open = dataSource.createQueryRunner();
      await open.startTransaction();
      const event = integrationEvent({ number: 23 });
      await store(open.manager, event, { type: 'orders.placed', aggregateType: 'Order', aggregateId: 23 });
      const answer = await change('polling', { cwd: project, db: url });
      expect(answer).toMatchObject({ outcome: 'ready', codes: [], marked: 2 });
      await fetch(`${worker.url}/connectors/orders-outbox`, { method: 'DELETE' });
      await open.commitTransaction();
      await open.release();
      const published = relayed(new Date(answer.instant));
      const later = await placed(24);
      await eventually(
        () => published,
        ({ length }) => length > 1,
      );
      expect(published).toEqual([event.eventId, later]);
      await eventually(
        () => change('polling', { cwd: project, db: url }),
        ({ codes }) => codes.includes('connector-stopped'),
      );
    });
  },
);
