import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource } from 'typeorm';
import { afterEach, expect, it } from 'vitest';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import type { RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { OutboxMessage } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { storeAll } from '../../../packages/runtime/src/manual/store.js';
import { createTestRelay, eventually, fakePublisher, type StartedRelay } from './relay-kit.js';

const routes = { 'order.changed': { transport: 'nest', client: 'ORDERS', pattern: 'order.changed' } } as const;

interface Content {
  readonly order: number;
  readonly version: number;
}

/** What a relay promises with `OUTBOX_ORDER=aggregate`, on any database. */
export function testOrder(database: () => DataSource): void {
  const started: StartedRelay[] = [];
  afterEach(async () => {
    await Promise.all(started.splice(0).map(({ relay }) => relay.stop()));
    await database().query('DELETE FROM outbox');
  });

  const start = (publish: (message: OutboxMessage) => Promise<void>, options: Partial<RelayOptions>): void => {
    const made = createTestRelay(database(), [fakePublisher(publish)], routes, { order: 'aggregate', ...options });
    started.push(made);
    void made.relay.start();
  };
  /** Stores so many versions of so many orders, one transaction for all orders of a version. */
  const change = async (orders: number, versions: number): Promise<void> => {
    for (let version = 1; version <= versions; version += 1) {
      const events = Array.from({ length: orders }, (_, order) => ({
        event: integrationEvent({ order, version }),
        type: 'order.changed',
        aggregateType: 'Order',
        aggregateId: order,
      }));
      await database().transaction((manager) => storeAll(manager, events));
    }
  };
  const counts = async (): Promise<Readonly<Record<string, number>>> => {
    const rows = (await database().query('SELECT status, count(*) AS count FROM outbox GROUP BY status')) as readonly {
      status: string;
      count: unknown;
    }[];
    return Object.fromEntries(rows.map(({ status, count }) => [status, Number(count)]));
  };

  it.each(['lock', 'lease'] as const)(
    'publishes no message before the earlier ones of its aggregate, with three relays and faults (%s)',
    async (hold) => {
      const [orders, versions] = [25, 20];
      const confirmed = new Map<number, number>();
      const early: string[] = [];
      const by = new Set<number>();
      let calls = 0;
      for (const relay of [1, 2, 3]) {
        start(
          async ({ payload }) => {
            const { order, version } = JSON.parse(payload) as Content;
            if (version > (confirmed.get(order) ?? 0) + 1)
              early.push(`${order}: ${version} after ${confirmed.get(order) ?? 0}`);
            await sleep(1);
            calls += 1;
            by.add(relay);
            if (calls % 23 === 0) throw new Error('refused');
            confirmed.set(order, Math.max(version, confirmed.get(order) ?? 0));
          },
          { hold, batchSize: 40, maxAttempts: 100, retryDelayMs: 5 },
        );
      }
      await change(orders, versions);
      await eventually(counts, (now) => now['sent'] === orders * versions, 50_000);
      expect(early).toEqual([]);
      expect(by.size).toBeGreaterThan(1);
    },
  );

  it.each([
    ['block', { failed: 1, pending: 4, sent: 20 }],
    ['skip', { failed: 1, sent: 24 }],
  ] as const)(
    'after a failed message, lets the later ones of its aggregate wait or go on, as it is told (%s)',
    async (afterFailed, expected) => {
      await change(5, 5);
      const published: string[] = [];
      start(
        async ({ payload }) => {
          const { order, version } = JSON.parse(payload) as Content;
          if (order === 2 && version === 1) throw new Error('refused');
          published.push(`${order}.${version}`);
        },
        { afterFailed, maxAttempts: 2, retryDelayMs: 5, batchSize: 3 },
      );
      await eventually(counts, (now) => now['failed'] === 1 && now['sent'] === expected.sent);
      await sleep(500);
      expect(await counts()).toEqual(expected);
      // What somebody retries goes first, and the others follow.
      if (afterFailed === 'skip') return;
      started.splice(0).map(({ relay }) => void relay.stop());
      await database().query("UPDATE outbox SET status = 'pending', attempts = 0 WHERE status = 'failed'");
      published.splice(0);
      start(
        async ({ payload }) =>
          void published.push(`${(JSON.parse(payload) as Content).order}.${(JSON.parse(payload) as Content).version}`),
        {},
      );
      await eventually(counts, (now) => now['sent'] === 25);
      expect(published).toEqual(['2.1', '2.2', '2.3', '2.4', '2.5']);
    },
  );

  it('lets the later messages of an aggregate wait for one that has no route, and no others', async () => {
    await change(3, 1);
    await database().transaction((manager) =>
      storeAll(manager, [{ event: integrationEvent({}), type: 'order.split', aggregateType: 'Order', aggregateId: 1 }]),
    );
    await change(3, 2);
    start(() => Promise.resolve(), { batchSize: 2 });
    await eventually(counts, (now) => now['sent'] === 7);
    await sleep(300);
    expect(await counts()).toEqual({ sent: 7, pending: 3 });
  });
}
