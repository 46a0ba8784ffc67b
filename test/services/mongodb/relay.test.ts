import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Document } from 'bson';
import { beforeAll, describe, expect, it } from 'vitest';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import type * as Listen from '../../../packages/runtime/src/dispatch/relay/listen-mongodb.js';
import type { RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { OutboxMessage } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type * as RelayModule from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type * as Rows from '../../../packages/runtime/src/store/relay-rows.js';
import type * as Store from '../../../packages/runtime/src/manual/store.js';
import { repetitions, withoutRerun } from '../../repetitions.js';
import { connect, stacks, type MongodbProject } from './project.js';
import { eventually, fakePublisher, quickOptions } from '../relay/relay-kit.js';
import { service } from '../service.js';

const mongodb = await service('mongodb');
const routes = Object.fromEntries(
  ['order.placed', 'order.odd'].map((type) => [type, { transport: 'nest', client: 'BUS', pattern: type } as const]),
);

/** Stores events of one aggregate after the other, in transactions of three; answers them. */
async function storeEvents(
  { load, transaction }: MongodbProject,
  count: number,
  type = 'order.placed',
  aggregates = 4,
): Promise<readonly { readonly eventId: string; readonly aggregate: string }[]> {
  const { storeAll } = load<typeof Store>('store');
  const entries = Array.from({ length: count }, (_, index) => ({
    event: integrationEvent({ index }),
    type,
    aggregateType: 'Order',
    aggregateId: index % aggregates,
  }));
  for (let index = 0; index < count; index += 3)
    await transaction((session) => storeAll(session, entries.slice(index, index + 3)));
  return entries.map(({ event, aggregateId }) => ({ eventId: event.eventId, aggregate: String(aggregateId) }));
}

/** Runs so many relays beside each other until nothing waits; answers what they published, in order. */
async function publishAll(
  { load, database, documents }: MongodbProject,
  relays: number,
  options: Partial<RelayOptions> = {},
  refuse: (message: OutboxMessage) => boolean = () => false,
): Promise<readonly OutboxMessage[]> {
  const { Relay } = load<typeof RelayModule>('relay/relay');
  const published: OutboxMessage[] = [];
  const publisher = fakePublisher(async (message) => {
    await new Promise((resolve) => {
      setTimeout(resolve, 1 + Math.random() * 5);
    });
    if (refuse(message)) throw new Error("can't be $sent");
    published.push(message);
  });
  const log: unknown[] = [];
  const running = Array.from(
    { length: relays },
    () =>
      new Relay({
        database,
        routes,
        publishers: [publisher],
        metrics: new RelayMetrics(),
        options: quickOptions({ batchSize: 5, parts: { ordering: load('relay/in-order').ordering }, ...options }),
        log: (_level, event, fields) => log.push({ event, ...fields }),
      }),
  );
  const ends = running.map((relay) => relay.start());
  try {
    await eventually(
      () => documents('outbox'),
      (all) => all.every(({ status, message_type }) => status !== 'pending' || message_type === 'order.unknown'),
    ).catch((error: unknown) => {
      throw new Error(`${String(error)} ${JSON.stringify(log).slice(0, 3_000)}`);
    });
  } finally {
    await Promise.all([...running.map((relay) => relay.stop()), ...ends]);
  }
  return published;
}

describe.skipIf(!mongodb.available).each([...withoutRerun(stacks[0], stacks[3]), ...repetitions(stacks[1], stacks[2])])(
  'a relay through $orm of $tool',
  (stack) => {
    it("publishes each event once, beside another relay, and gives up what can't be sent", async () => {
      const project = await connect(stack, mongodb.url);
      const events = await storeEvents(project, 24);
      await storeEvents(project, 1, 'order.odd');
      await storeEvents(project, 1, 'order.unknown');
      const published = await publishAll(project, 2, { maxAttempts: 2 }, ({ type }) => type === 'order.odd');
      expect(published.map(({ id }) => id).sort()).toEqual(events.map(({ eventId }) => eventId).sort());

      const documents = await project.documents('outbox');
      expect(documents.filter(({ status }) => status !== 'sent')).toMatchObject([
        { message_type: 'order.odd', status: 'failed', attempts: 2, last_error: "can't be $sent", sent_at: null },
        { message_type: 'order.unknown', status: 'pending', attempts: 0 },
      ]);
      for (const document of documents.filter(({ status }) => status === 'sent'))
        expect(document).toMatchObject({ attempts: 0, last_error: null, sent_at: expect.any(Date) as Date });
      expect(documents.some((document) => 'lease' in document)).toBe(false);
    });
  },
);

describe.skipIf(!mongodb.available)('a relay on MongoDB', () => {
  let project: MongodbProject;
  beforeAll(async () => {
    project = await connect(stacks[1], mongodb.url);
  });

  it('publishes in the order in which events were stored, when it is the only one', async () => {
    const events = await storeEvents(project, 20);
    const started: string[] = [];
    await publishAll(project, 1, {}, ({ id }) => {
      started.push(id);
      return false;
    });
    const batches = [started.slice(0, 5), started.slice(5, 10), started.slice(10, 15), started.slice(15)].map((batch) =>
      batch.sort(),
    );
    expect(batches.flat()).toEqual(events.map(({ eventId }) => eventId));
  });

  it('keeps the order of each aggregate, beside others and after failures', async () => {
    const events = await storeEvents(project, 30);
    const refused = new Set<string>();
    const published = await publishAll(
      project,
      3,
      { order: 'aggregate', retryDelayMs: 20 },
      ({ id }) => Math.random() < 0.2 && !refused.has(id) && refused.add(id) !== null,
    );
    const orderOf = (ids: readonly string[], aggregate: string): readonly string[] =>
      ids.filter((id) => events.some((event) => event.eventId === id && event.aggregate === aggregate));
    for (const aggregate of ['0', '1', '2', '3'])
      expect(
        orderOf(
          published.map(({ id }) => id),
          aggregate,
        ),
      ).toEqual(
        orderOf(
          events.map(({ eventId }) => eventId),
          aggregate,
        ),
      );
  });

  it('marks only what it still has', async () => {
    const { claimRows, leaseRows, markRowsSent, markRowsUnsent } = project.load<typeof Rows>('relay/rows');
    const [event] = await storeEvents(project, 1);
    const id = event?.eventId ?? '';
    const session = project.client.startSession();
    const limits = { from: new Date(0), batchSize: 5, exceptTypes: [], isFirstTry: false };
    const rows = await claimRows(session, limits);
    expect(rows.map((row) => row.id)).toEqual([id]);
    const late = await leaseRows(session, rows, 1);
    await eventually(
      () => claimRows(session, limits),
      (free) => free.length === 1,
    );
    const current = await leaseRows(session, rows, 60_000);
    expect(current.rows).toHaveLength(1);
    expect((await leaseRows(session, rows, 60_000)).rows).toEqual([]);

    expect(await markRowsSent(session, [id], { note: null, lease: late.until })).toBe(0);
    await markRowsUnsent(session, [{ id, reason: 'late', retryInMs: null, attempts: 9 }], late.until);
    const stored = async (): Promise<Document | undefined> =>
      (await project.documents('outbox')).find(({ _id }) => _id === id);
    expect(await stored()).toMatchObject({ status: 'pending', last_error: null, attempts: 2 });
    expect(await markRowsSent(session, [id], { note: null, lease: current.until })).toBe(1);
    expect(await stored()).toMatchObject({ status: 'sent' });
  });

  it('takes no event behind one that another relay was quicker to take', async () => {
    const { claimRows, claimRowsInOrder, leaseRows, markRowsSent } = project.load<typeof Rows>('relay/rows');
    const [first, second] = await storeEvents(project, 2, 'order.placed', 1);
    const session = project.client.startSession();
    const limits = { from: new Date(0), batchSize: 5, exceptTypes: [], isFirstTry: false };
    const rows = await claimRowsInOrder(session, limits, []);
    expect(rows.map(({ id }) => id)).toEqual([first?.eventId, second?.eventId]);
    const other = await leaseRows(session, rows.slice(0, 1), 60_000);
    expect((await leaseRows(session, rows, 60_000)).rows).toEqual([]);
    expect(await claimRows(session, limits)).toMatchObject([{ id: second?.eventId, attempts: 0 }]);
    await markRowsSent(
      session,
      other.rows.map(({ id }) => id),
      { note: null, lease: other.until },
    );
    expect((await leaseRows(session, rows.slice(1), 60_000)).rows).toHaveLength(1);
    await project.client
      .db()
      .collection('outbox')
      .updateMany({}, { $set: { status: 'sent' } });
  });

  it('hears of what is stored by the change stream', async () => {
    const { watchOutbox } = project.load<typeof Listen>('relay/listen');
    const { openDatabase } = project.loadOwn('relay/open-database');
    let heard = 0;
    const end = watchOutbox(openDatabase, project.url, () => {
      heard += 1;
    });
    // It may not follow yet when the first ones are stored.
    await eventually(
      async () => {
        await storeEvents(project, 1);
        return heard;
      },
      (count) => count > 0,
    );
    await end();
    const before = heard;
    await storeEvents(project, 1);
    await new Promise((resolve) => {
      setTimeout(resolve, 50);
    });
    expect(heard).toBe(before);
    await project.client
      .db()
      .collection('outbox')
      .updateMany({}, { $set: { status: 'sent' } });
  });

  it('that is killed leaves its events to the next one, when its lease is over', async () => {
    const [event] = await storeEvents(project, 1);
    let requests = 0;
    const subscriber = createServer((_request, response) => {
      requests += 1;
      if (requests > 1) response.end();
    }).listen(0, '127.0.0.1');
    await once(subscriber, 'listening');
    writeFileSync(
      path.join(project.folder, 'src/outbox/routes.js'),
      `exports.routes = { 'order.placed': { transport: 'http', url: 'http://127.0.0.1:${(subscriber.address() as AddressInfo).port}/' } };\n`,
    );
    const start = () =>
      spawn(process.execPath, ['src/outbox/relay/main.js'], {
        cwd: project.folder,
        stdio: ['ignore', 'inherit', 'inherit'],
        env: {
          PATH: process.env['PATH'] ?? '',
          DATABASE_URL: project.url,
          OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
          OUTBOX_MONITORING_PORT: '0',
          OUTBOX_PUBLISH_TIMEOUT_MS: '2000',
        },
      });
    const stored = async (): Promise<Document | undefined> =>
      (await project.documents('outbox')).find(({ _id }) => _id === event?.eventId);

    const first = start();
    await eventually(
      () => requests,
      (count) => count === 1,
    );
    first.kill('SIGKILL');
    await once(first, 'exit');
    expect(await stored()).toMatchObject({ status: 'pending', attempts: 1, lease: expect.any(String) as string });

    const second = start();
    await eventually(stored, (document) => document?.['status'] === 'sent');
    expect(requests).toBe(2);
    second.kill('SIGTERM');
    expect(await once(second, 'exit')).toEqual([0, null]);
    subscriber.close();
  });
});
