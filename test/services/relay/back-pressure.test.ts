import type { DataSource } from 'typeorm';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { readRelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { service as ledger } from '../../outbox-code/render.js';
import { connectWithTables } from '../generated-tables.js';
import { createTestRelay, eventually, fakePublisher, statusCounts, storeEvents } from './relay-kit.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();
const route = { transport: 'nest', client: 'ORDERS', pattern: 'any' } as const;
const routes = { 'order.placed': route, 'page.viewed': route };

describe.skipIf(!database.available)("Node's relay", () => {
  const root = temporaryProject({
    'package.json': JSON.stringify({ name: ledger.name, dependencies: { pg: '^8', amqplib: '*' } }),
  });
  let dataSource: DataSource;
  beforeAll(async () => void (dataSource = await connectWithTables(database.url)));
  afterAll(() => dataSource.destroy());

  it.each(['none', 'aggregate'] as const)(
    'samples a low-priority type only while it is behind, with order %s',
    async (order) => {
      await dataSource.query('DELETE FROM outbox');
      await storeEvents(dataSource, 100, 'page.viewed');
      const important = await storeEvents(dataSource, 10);
      await dataSource.query("UPDATE outbox SET occurred_at = occurred_at - interval '10 minutes'");
      const fresh = await storeEvents(dataSource, 10, 'page.viewed');
      const published: string[] = [];
      const publisher = fakePublisher(async ({ id }) => void published.push(id));
      // The first ten batches are leased, and the others locked.
      const options = { order, batchSize: 5, lowPriorityTypes: ['page.viewed'], lowPriorityRate: 0.2 };
      const { relay, metrics } = createTestRelay(dataSource, [publisher], routes, options);
      onTestFinished(() => relay.stop());
      void relay.start();
      await eventually(
        () => statusCounts(dataSource),
        (counts) => counts['sent'] === 120,
      );
      await relay.stop();
      const { length: dropped } = await dataSource.query<object[]>(
        "SELECT 1 FROM outbox WHERE last_error = 'dropped: low priority'",
      );
      expect([dropped > 50, dropped < 100, published.length + dropped]).toEqual([true, true, 120]);
      expect(published.slice(-20)).toEqual([...important, ...fresh]);
      expect(metrics.text()).toContain(`outbox_dropped_total{type="page.viewed"} ${dropped}\n`);
      expect(metrics.text()).toContain('outbox_publish_latency_seconds_bucket{le="300"} 10\n');
      expect(metrics.text()).toContain(`outbox_publish_latency_seconds_bucket{le="900"} ${published.length}\n`);
      await dataSource.query("UPDATE outbox SET sent_at = sent_at - interval '5 minutes'");
      const parity = await outboxify(
        ['ops', 'parity', '--type', 'page.viewed', '--db', database.url, '--format', 'json'],
        { cwd: root },
      );
      expect(parity.stdout).toContain(`"stored": ${110 - dropped},`);
    },
  );

  it('does not start with a type that has no route, or a rate above 1', () => {
    const publishers = [fakePublisher(() => Promise.resolve())];
    expect(() => createTestRelay(dataSource, publishers, routes, { lowPriorityTypes: ['page.seen'] })).toThrow(
      "'page.seen', which has no route",
    );
    expect(() => readRelayOptions({ OUTBOX_LOW_PRIORITY_RATE: '10' })).toThrow("OUTBOX_LOW_PRIORITY_RATE is '10'");
  });
});
