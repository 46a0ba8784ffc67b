import { setTimeout as sleep } from 'node:timers/promises';
import type { DataSource } from 'typeorm';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  BrokerFault,
  type OutboxMessage,
  type Publisher,
} from '../../../packages/runtime/src/brokers/shared/publisher.js';
import { readRelayOptions, type RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { Route } from '../../../packages/runtime/src/message/route-types.js';
import { connectWithTables, outboxRows } from '../generated-tables.js';
import {
  createTestRelay,
  eventually,
  fakePublisher,
  statusCounts,
  storeEvents,
  type StartedRelay,
} from './relay-kit.js';
import { freshDatabase } from '../service.js';

const database = await freshDatabase();
const routes: Record<string, Route> = {
  'order.placed': { transport: 'nest', client: 'ORDERS', pattern: 'order.placed' },
  'order.paid': { transport: 'nest', client: 'PAYMENTS', pattern: 'order.paid' },
};

describe.skipIf(!database.available)('the relay', () => {
  let dataSource: DataSource;
  const started: StartedRelay[] = [];
  const start = (publisher: Publisher, options: Partial<RelayOptions> = {}): StartedRelay => {
    const made = createTestRelay(dataSource, [publisher], routes, options);
    started.push(made);
    void made.relay.start();
    return made;
  };
  const allSent = (count: number) =>
    eventually(
      () => statusCounts(dataSource),
      (counts) => counts['sent'] === count,
    );

  beforeAll(async () => {
    dataSource = await connectWithTables(database.url);
  });
  beforeEach(() => dataSource.query('TRUNCATE outbox'));
  afterEach(async () => {
    for (const { relay } of started.splice(0)) await relay.stop();
  });
  afterAll(() => dataSource.destroy());

  it('counts failing queries, and still reports the rows that wait', async () => {
    await storeEvents(dataSource, 3);
    await dataSource.query('ALTER TABLE outbox RENAME COLUMN payload TO body');
    try {
      const { metrics } = start(fakePublisher(() => Promise.resolve()));
      const text = await eventually(
        () => metrics.text(),
        (lines) => /^outbox_database_errors_total [2-9]/m.test(lines),
      );
      expect(text).toContain('outbox_pending_count 3\n');
      expect(text).toMatch(/^outbox_samples_total [1-9]/m);
    } finally {
      await dataSource.query('ALTER TABLE outbox RENAME COLUMN body TO payload');
    }
  });

  it('publishes every row once, in the order stored, and marks it sent after the confirmation', async () => {
    const ids = await storeEvents(dataSource, 25);
    const seen: OutboxMessage[] = [];
    const whilePublishing = new Set<unknown>();
    const { metrics } = start(
      fakePublisher(async (message) => {
        seen.push(message);
        const rows = (await dataSource.query('SELECT status FROM outbox WHERE id = $1', [message.id])) as readonly {
          status: string;
        }[];
        whilePublishing.add(rows[0]?.status);
      }),
      { batchSize: 10 },
    );
    await allSent(25);
    expect(seen.map(({ id }) => id)).toEqual(ids);
    expect([...whilePublishing]).toEqual(['pending']);
    expect(JSON.parse(seen[3]?.payload ?? '')).toMatchObject({ index: 3, eventId: ids[3] });
    const rows = await outboxRows(dataSource);
    expect(rows.every((row) => row.sent_at !== null && row.attempts === 0 && row.last_error === null)).toBe(true);
    expect(metrics.text()).toContain('outbox_published_total{type="order.placed"} 25');
  });

  it('retries a message that fails with growing pauses, and gives up after its last attempt; others pass it by', async () => {
    const [poison] = await storeEvents(dataSource, 1);
    await storeEvents(dataSource, 5);
    const tries: number[] = [];
    const { metrics, log } = start(
      fakePublisher(async ({ id }) => {
        if (id !== poison) return;
        tries.push(Date.now());
        throw new Error('cannot be routed\0');
      }),
      { retryDelayMs: 20, maxAttempts: 5 },
    );
    const rows = await eventually(
      () => outboxRows(dataSource),
      (all) => all.filter((row) => row.status === 'sent').length === 5 && all.some((row) => row.status === 'failed'),
    );
    expect(rows.find((row) => row.id === poison)).toMatchObject({
      status: 'failed',
      attempts: 5,
      last_error: 'cannot be routed',
      sent_at: null,
    });
    await sleep(200);
    expect(tries).toHaveLength(5);
    const pauses = tries.slice(1).map((time, index) => time - (tries[index] ?? 0));
    expect(pauses[3]).toBeGreaterThan((pauses[0] ?? 0) * 4);
    expect(metrics.text()).toContain('outbox_failed_total 1');
    expect(metrics.text()).toContain('outbox_publish_errors_total{fault="message"} 5');
    expect(log.filter(({ event }) => event === 'message-failed')).toMatchObject([{ id: poison, attempts: 5 }]);
  });

  it('gives a message that is refused an hour, unless it is told otherwise', async () => {
    const { maxAttempts, retryDelayMs } = readRelayOptions({ OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z' });
    const ids = await storeEvents(dataSource, maxAttempts);
    for (const [attempts, id] of ids.entries())
      await dataSource.query('UPDATE outbox SET attempts = $1 WHERE id = $2', [attempts, id]);
    start(
      fakePublisher(() => Promise.reject(new Error('there is no such exchange'))),
      { maxAttempts, retryDelayMs },
    );
    await eventually(
      () => outboxRows(dataSource),
      (rows) => rows.every((row) => row.last_error !== null),
    );
    const [waits] = (await dataSource.query(
      "SELECT count(*)::int AS count, extract(epoch FROM sum(available_at - clock_timestamp()))::int / 60 AS minutes FROM outbox WHERE status = 'pending'",
    )) as readonly { count: number; minutes: number }[];
    expect(waits?.count).toBe(maxAttempts - 1);
    expect(waits?.minutes).toBeGreaterThan(55);
    expect(waits?.minutes).toBeLessThan(75);
  });

  it('leaves a message that may have ended the last relay alone for as long as after a failure, should it end this one', async () => {
    const [doubtful] = await storeEvents(dataSource, 2);
    await dataSource.query('UPDATE outbox SET attempts = 3 WHERE id = $1', [doubtful]);
    let confirm: () => void = () => undefined;
    const confirmed = new Promise<void>((resolve) => {
      confirm = resolve;
    });
    let isUnderWay = false;
    start(
      fakePublisher(() => {
        isUnderWay = true;
        return confirmed;
      }),
      { retryDelayMs: 1_000, publishTimeoutMs: 10_000 },
    );
    await eventually(
      () => isUnderWay,
      (is) => is,
    );
    const held = (await dataSource.query(
      'SELECT attempts, extract(epoch FROM available_at - clock_timestamp())::int AS seconds FROM outbox ORDER BY occurred_at',
    )) as readonly { attempts: number; seconds: number }[];
    confirm();
    await allSent(2);
    expect(held).toMatchObject([
      { attempts: 4, seconds: expect.closeTo(64, -1) as number },
      { attempts: 0, seconds: expect.closeTo(11, -1) as number },
    ]);
  });

  it('sends what the broker refused for a while together, as soon as one such message gets through', async () => {
    await storeEvents(dataSource, 120);
    let isRefused = true;
    let [underWay, most] = [0, 0];
    start(
      fakePublisher(async () => {
        if (isRefused) throw new Error('there is no such exchange');
        underWay += 1;
        most = Math.max(most, underWay);
        await sleep(1);
        underWay -= 1;
      }),
      { retryDelayMs: 100, maxAttempts: 20 },
    );
    await eventually(
      () => outboxRows(dataSource),
      (all) => all.every(({ attempts }) => Number(attempts) > 0),
    );
    isRefused = false;
    await allSent(120);
    expect(most).toBeGreaterThan(20);
  });

  it('leaves a message whose type is not on the whitelist to a relay that knows it', async () => {
    await storeEvents(dataSource, 2, 'order.guessed');
    await dataSource.query("UPDATE outbox SET occurred_at = occurred_at - interval '1 minute'");
    await storeEvents(dataSource, 1);
    const seen: string[] = [];
    const publisher = fakePublisher(async ({ type }) => void seen.push(type));
    const older = start(publisher, { maxAttempts: 1 });
    await allSent(1);
    const waiting = {
      message_type: 'order.guessed',
      status: 'pending',
      attempts: 0,
      last_error: null,
    };
    expect(await outboxRows(dataSource)).toMatchObject([
      waiting,
      waiting,
      { message_type: 'order.placed', status: 'sent' },
    ]);
    await storeEvents(dataSource, 1, 'order.guessed');
    await storeEvents(dataSource, 1);
    await allSent(2);
    expect(older.log.filter(({ event }) => event === 'unknown-type')).toMatchObject([
      { level: 'error', type: 'order.guessed', meaning: expect.stringContaining('add its route') as string },
    ]);
    expect(seen).toEqual(['order.placed', 'order.placed']);
    expect(older.metrics.text()).toMatch(/^outbox_unrouted_seconds [6-9]\d/m);

    const newer = createTestRelay(dataSource, [publisher], {
      ...routes,
      'order.guessed': { transport: 'nest', client: 'ORDERS', pattern: 'order.guessed' },
    });
    started.push(newer);
    void newer.relay.start();
    await allSent(5);
  });

  it('counts no attempt while the broker is down, tries one message at a time, waits longer and longer, and then sends all', async () => {
    await storeEvents(dataSource, 30);
    let isDown = true;
    const tries: number[] = [];
    const { log, metrics } = start(
      fakePublisher(async () => {
        tries.push(Date.now());
        if (isDown) throw new BrokerFault('connection refused');
      }),
    );
    const waits = await eventually(
      () => log.filter(({ event }) => event === 'broker-down').map(({ waitMs }) => waitMs),
      (all) => all.length >= 5,
    );
    expect(waits.slice(0, 5)).toEqual([50, 100, 200, 400, 400]);
    expect(tries.length).toBeLessThanOrEqual(30 + 2 * (waits.length + 1)); // the whole batch once, then one message, and one more to tell it from the broker
    const rows = await outboxRows(dataSource);
    expect(rows.every((row) => row.status === 'pending' && row.attempts === 0 && row.last_error === null)).toBe(true);
    expect(metrics.text()).toContain('outbox_publish_errors_total{fault="message"} 0');
    isDown = false;
    await allSent(30);
  });

  it('finds a broker that is up again although the clock was set back', async () => {
    await storeEvents(dataSource, 3);
    let isDown = true;
    const { log } = start(
      fakePublisher(() => (isDown ? Promise.reject(new BrokerFault('connection refused')) : Promise.resolve())),
    );
    await eventually(
      () => log,
      (lines) => lines.some(({ event }) => event === 'broker-down'),
    );
    const { now } = Date;
    Date.now = () => now() - 3_600_000;
    try {
      isDown = false;
      await sleep(1_000);
      expect(await statusCounts(dataSource)).toEqual({ sent: 3 });
    } finally {
      Date.now = now;
    }
  });

  it('takes a broker that does not answer for one that is down', async () => {
    await storeEvents(dataSource, 3);
    let hangs = true;
    const { log } = start(
      fakePublisher(() => (hangs ? new Promise(() => undefined) : Promise.resolve())),
      { publishTimeoutMs: 200 },
    );
    await eventually(
      () => log,
      (lines) =>
        lines.some(({ event, reason }) => event === 'broker-down' && String(reason).includes('took longer than')),
    );
    expect(await outboxRows(dataSource)).toMatchObject(
      Array.from({ length: 3 }, () => ({ status: 'pending', attempts: 0 })),
    );
    hangs = false;
    await allSent(3);
  });

  it('sends smaller batches to a broker that is too slow for large ones', async () => {
    await storeEvents(dataSource, 120);
    let inFlight = 0;
    // Confirms all together, when it has them all on its disk: 10 ms for each.
    start(
      fakePublisher(async () => {
        inFlight += 1;
        await sleep(5);
        await sleep(inFlight * 10);
        inFlight -= 1;
      }),
      { batchSize: 120, publishTimeoutMs: 400, brokerWaitMs: 5, brokerWaitMaxMs: 10 },
    );
    await eventually(
      () => statusCounts(dataSource),
      (counts) => counts['sent'] === 120,
      15_000,
    );
  });

  it('sends large messages a few at a time, so that their broker can confirm them', async () => {
    await storeEvents(dataSource, 40, 'order.placed', { note: 'x'.repeat(990_000) });
    let [underWay, most] = [0, 0];
    start(
      fakePublisher(async () => {
        most = Math.max(most, (underWay += 1));
        await sleep(10);
        underWay -= 1;
      }),
    );
    await allSent(40);
    expect(most).toBeGreaterThan(5);
    expect(most).toBeLessThanOrEqual(16);
  });

  it('marks what was confirmed when the broker goes down in the middle of a batch', async () => {
    const ids = await storeEvents(dataSource, 10);
    const { log } = start(
      fakePublisher(async ({ id }) => {
        if (ids.indexOf(id) >= 4) throw new BrokerFault('connection lost');
      }),
    );
    await eventually(
      () => log,
      (lines) => lines.some(({ event }) => event === 'broker-down'),
    );
    const rows = await outboxRows(dataSource);
    expect(rows.map(({ status }) => status)).toEqual(ids.map((_, index) => (index < 4 ? 'sent' : 'pending')));
    expect(rows.every(({ attempts }) => attempts === 0)).toBe(true);
  });

  it('tells a message that takes the connection down from a broker that is down', async () => {
    const [poison] = await storeEvents(dataSource, 1);
    await storeEvents(dataSource, 30);
    start(
      fakePublisher(async ({ id }) => {
        if (id === poison) throw new BrokerFault('connection closed');
      }),
      { brokerWaitMs: 5, brokerWaitMaxMs: 10, retryDelayMs: 1, batchSize: 10, maxAttempts: 5 },
    );
    const rows = await eventually(
      () => outboxRows(dataSource),
      (all) => all.every((row) => row.status === 'sent' || row.id === poison),
    );
    expect(rows.find((row) => row.id === poison)).toMatchObject({
      status: expect.stringMatching(/^(pending|failed)$/) as string,
      last_error: expect.toSatisfy((text: unknown) => text === null || text === 'connection closed') as string,
    });
    // Alone it could be the broker; with others that get through it is found out, and given up after its last attempt.
    for (let tries = 0; tries < 200 && (await statusCounts(dataSource))['failed'] !== 1; tries += 1) {
      await storeEvents(dataSource, 2);
      await sleep(20);
    }
    expect((await outboxRows(dataSource)).filter((row) => row.id === poison)).toMatchObject([
      { status: 'failed', attempts: 5, last_error: 'connection closed' },
    ]);
  });

  it('goes on with one broker while another is down', async () => {
    await storeEvents(dataSource, 200, 'order.paid');
    await storeEvents(dataSource, 20);
    start(
      fakePublisher(async (_, broker) => {
        if (broker === 'nest:PAYMENTS') throw new BrokerFault('down');
      }),
      { batchSize: 50, brokerWaitMaxMs: 60_000, brokerWaitMs: 10_000 },
    );
    await allSent(20);
    expect(await statusCounts(dataSource)).toEqual({ sent: 20, pending: 200 });
  });

  it('never publishes what was stored before the cut-over', async () => {
    await storeEvents(dataSource, 3);
    await sleep(20);
    const cutOverAt = new Date();
    await sleep(20);
    await storeEvents(dataSource, 2);
    const { log, metrics } = start(
      fakePublisher(async () => undefined),
      { cutOverAt },
    );
    await allSent(2);
    await sleep(200);
    expect((await outboxRows(dataSource)).map(({ status }) => status)).toEqual([
      'pending',
      'pending',
      'pending',
      'sent',
      'sent',
    ]);
    expect(log.find(({ event }) => event === 'rows-before-cut-over')).toMatchObject({ count: 3 });
    expect(metrics.text()).toContain('outbox_pending_count 0');
  });

  it('never publishes what is not committed, and finds what is committed late', async () => {
    const runner = dataSource.createQueryRunner();
    await runner.startTransaction();
    await runner.query(
      "INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (gen_random_uuid(), 'Order', '1', 'order.placed', '{\"id\": 1}')",
    );
    start(fakePublisher(async () => undefined));
    await storeEvents(dataSource, 2);
    await allSent(2);
    await runner.commitTransaction();
    await runner.release();
    await allSent(3);
  });

  it('shares the rows among two relays: each is published once while neither dies', async () => {
    const published = new Map<string, number>();
    const slow = (name: string) =>
      fakePublisher(async ({ id }) => {
        await sleep(5);
        published.set(id, (published.get(id) ?? 0) + 1);
        by.add(name);
      });
    const by = new Set<string>();
    start(slow('one'), { batchSize: 20 });
    start(slow('two'), { batchSize: 20 });
    await Promise.all([storeEvents(dataSource, 300), storeEvents(dataSource, 300, 'order.paid')]);
    await allSent(600);
    expect(published.size).toBe(600);
    expect([...published.values()].every((times) => times === 1)).toBe(true);
    expect([...by].sort()).toEqual(['one', 'two']);
  });

  it('with leases has no transaction open while it publishes, and leaves alone what another relay has taken over', async () => {
    const ids = await storeEvents(dataSource, 12); // the first batches of a relay are leased anyway
    const last = async () => (await outboxRows(dataSource)).at(-1);
    let confirm: (() => void) | null = null;
    const { log } = start(
      fakePublisher(async ({ id }) => {
        if (id === ids.at(-1))
          await new Promise<void>((resolve) => {
            confirm = resolve;
          });
      }),
      { hold: 'lease', batchSize: 1, publishTimeoutMs: 10_000 },
    );
    await eventually(
      () => confirm,
      (found) => found !== null,
    );
    expect(
      await dataSource.query(
        "SELECT query FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'",
      ),
    ).toEqual([]);
    expect(await last()).toMatchObject({ status: 'pending', attempts: 1 });
    // Its time is over, and another one has taken the row.
    await dataSource.query(
      "UPDATE outbox SET available_at = available_at + interval '1 minute', attempts = 2 WHERE status = 'pending'",
    );
    (confirm as unknown as () => void)();
    await eventually(
      () => log,
      (lines) => lines.some(({ event }) => event === 'lease-over'),
    );
    expect(await last()).toMatchObject({ status: 'pending', attempts: 2 });
  });

  it('finishes the batch in flight when it is stopped, and takes no other', async () => {
    await storeEvents(dataSource, 40);
    let arrived: () => void = () => undefined;
    const inFlight = new Promise<void>((resolve) => {
      arrived = resolve;
    });
    let confirm: () => void = () => undefined;
    const confirmed = new Promise<void>((resolve) => {
      confirm = resolve;
    });
    const { relay, log } = start(
      fakePublisher(() => {
        arrived();
        return confirmed;
      }),
      { batchSize: 10, publishTimeoutMs: 10_000 },
    );
    await inFlight;
    const stopped = relay.stop();
    expect(await Promise.race([stopped.then(() => 'stopped'), sleep(150, 'draining')])).toBe('draining');
    confirm();
    await stopped;
    expect(await statusCounts(dataSource)).toEqual({ sent: 10, pending: 30 });
    expect(log.at(-1)).toMatchObject({ event: 'stopped' });
  });

  it('stops by itself at its time limit', async () => {
    const { relay } = createTestRelay(dataSource, [fakePublisher(async () => undefined)], routes, { timeLimitMs: 300 });
    const startedAt = Date.now();
    await relay.start();
    expect(Date.now() - startedAt).toBeGreaterThanOrEqual(290);
  });

  it('outlives a database that goes away', async () => {
    const { log } = start(fakePublisher(async () => undefined));
    await eventually(
      () => log,
      (lines) => lines.some(({ event }) => event === 'started'),
    );
    await dataSource.query('ALTER TABLE outbox RENAME TO outbox_away');
    await eventually(
      () => log,
      (lines) => lines.some(({ event }) => event === 'database-fault'),
    );
    await dataSource.query('ALTER TABLE outbox_away RENAME TO outbox');
    await storeEvents(dataSource, 1);
    await allSent(1);
  });

  it.each([
    [
      'a route that is not resolved',
      { 'order.sent': { transport: 'unresolved', note: 'exchange comes from a variable' } },
      /'order.sent': the route is not resolved \(exchange comes from a variable\)/,
    ],
    [
      'a route that no publisher serves',
      { 'order.sent': { transport: 'amqp', queue: 'orders' } },
      /'order.sent': no publisher in publishers.ts serves the transport 'amqp'/,
    ],
    ['no route at all', {}, /There is none/],
  ] satisfies [string, Record<string, Route>, RegExp][])('does not start with %s', (_, faulty, expected) => {
    expect(() => createTestRelay(dataSource, [fakePublisher(async () => undefined)], faulty)).toThrow(expected);
  });
});
