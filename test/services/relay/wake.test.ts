import { setTimeout as sleep } from 'node:timers/promises';
import amqp from 'amqplib';
import type { DataSource } from 'typeorm';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { wakeOnCommit } from '../../../packages/runtime/src/orms/typeorm/wake-on-commit.js';
import { connectWithTables } from '../generated-tables.js';
import { buildRelayApp } from './app.js';
import { createTestRelay, eventually, fakePublisher, storeEvents } from './relay-kit.js';
import { freshDatabase, service } from '../service.js';

const database = await freshDatabase();
const rabbitmq = await service('rabbitmq');
/** So long that only a wake-up explains that a message arrives. */
const idleMs = 20_000;

describe.skipIf(!database.available)('an idle relay', () => {
  const app = buildRelayApp();
  let dataSource: DataSource;
  beforeAll(async () => {
    dataSource = await connectWithTables(database.url);
  });
  afterEach(() => {
    delete process.env['OUTBOX_NOTIFY'];
  });
  afterAll(() => dataSource.destroy());

  it('in the service looks when a transaction has committed that stored an event, and for no other', async () => {
    const published: string[] = [];
    const routes = { 'order.placed': { transport: 'nest', client: 'ORDERS', pattern: 'order.placed' } } as const;
    const { relay } = createTestRelay(dataSource, [fakePublisher(async ({ id }) => void published.push(id))], routes, {
      idleMinMs: idleMs,
      idleMaxMs: idleMs,
    });
    let wakes = 0;
    wakeOnCommit(dataSource, () => {
      wakes += 1;
      relay.wake();
    });
    void relay.start();
    await sleep(300);
    const ids = await storeEvents(dataSource, 1);
    await eventually(
      () => published,
      (now) => now.length === 1,
      2_000,
    );
    await dataSource.transaction((manager) => manager.query('INSERT INTO orders (id) VALUES (1)'));
    await dataSource
      .transaction(async (manager) => {
        await manager.query(
          "INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (gen_random_uuid(), 'Order', '1', 'order.placed', '{\"id\":1}')",
        );
        throw new Error('rolled back');
      })
      .catch(() => undefined);
    await sleep(200);
    expect([published, wakes]).toEqual([ids, 1]);
    await relay.stop();
  });

  it('asks one statement for each look', async () => {
    let statements = 0;
    const { relay } = createTestRelay(
      dataSource,
      [fakePublisher(() => Promise.resolve())],
      { 'order.placed': { transport: 'nest', client: 'ORDERS', pattern: 'order.placed' } },
      { idleMinMs: 50, idleMaxMs: 50 },
    );
    void relay.start();
    await sleep(300);
    const counting = {
      afterQuery: () => {
        statements += 1;
      },
    };
    dataSource.subscribers.push(counting);
    await sleep(1_000);
    await relay.stop();
    dataSource.subscribers.splice(dataSource.subscribers.indexOf(counting), 1);
    expect(statements).toBeGreaterThan(2);
    expect(statements).toBeLessThanOrEqual(20);
  });

  it.skipIf(!rabbitmq.available)(
    'in its own process looks when a service says that it has stored something',
    async () => {
      const connection = await amqp.connect(rabbitmq.url);
      const channel = await connection.createChannel();
      await channel.assertQueue(app.queues[0], { durable: true });
      const env = {
        DATABASE_URL: database.url,
        AMQP_URL: rabbitmq.url,
        NODE_ENV: 'production',
        OUTBOX_IDLE_MIN_MS: String(idleMs),
        OUTBOX_IDLE_MAX_MS: String(idleMs),
      };
      const relay = app.start({ ...env, OUTBOX_LISTEN_URL: database.url });
      await eventually(
        () =>
          dataSource.query("SELECT 1 FROM pg_stat_activity WHERE query = 'LISTEN outbox'") as Promise<
            readonly unknown[]
          >,
        (rows) => rows.length === 1,
        90_000,
      );
      await sleep(500);
      process.env['OUTBOX_NOTIFY'] = 'on';
      const [id] = await storeEvents(dataSource, 1);
      const message = await eventually(
        () => channel.get(app.queues[0], { noAck: true }),
        (got) => got !== false,
        3_000,
      );
      expect(message === false ? null : message.properties.messageId).toBe(id);
      relay.child.kill('SIGTERM');
      expect(await relay.ended).toBe(0);
      await connection.close();
    },
  );
});
