// Opens the tables and rows that each release stored for a Node service, with today's commands and today's runtime.
import { createDecipheriv } from 'node:crypto';
import { DataSource } from 'typeorm';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Publisher } from '../../packages/runtime/src/brokers/shared/publisher.js';
import { processWide } from '../../packages/runtime/src/common/process-wide.js';
import { Relay } from '../../packages/runtime/src/dispatch/relay/relay.js';
import { withInbox } from '../../packages/runtime/src/inbox/with-inbox.js';
import type { OutboxMessage } from '../../packages/runtime/src/message/outbox-message.js';
import { setPayloadCipher } from '../../packages/runtime/src/store/shared/payload-cipher.js';
import { RelayMetrics } from '../../packages/runtime/src/telemetry/relay-metrics.js';
import { run as runCommand, runOk } from '../command-line.js';
import { readJson, readText } from '../files.js';
import { temporaryProject } from '../project.js';
import { query } from '../query.js';
import { quickOptions } from '../services/relay/relay-kit.js';
import { freshDatabase } from '../services/service.js';
import {
  copyProject,
  evidenceFile,
  hasFile,
  removeGeneratedRecords,
  restoreDatabase,
  storedProjects,
} from './fixture.js';

const database = await freshDatabase();
const dumped = storedProjects.filter((stored) => stored.name !== 'hotel' && hasFile(stored, 'database.sql'));
const select = (statement: string) => query(database.url, statement);
const count = async (rows: string): Promise<number> => (await select(`SELECT 1 FROM ${rows}`)).length;

/** What `migration --upgrade` adds to a table of 0.1.0. */
const addDelivery = 'ALTER TABLE outbox ADD COLUMN IF NOT EXISTS delivery jsonb';

async function openDataSource(): Promise<DataSource> {
  const dataSource = await new DataSource({ type: 'postgres', url: database.url }).initialize();
  onTestFinished(() => dataSource.destroy());
  return dataSource;
}

/** The cipher of the orders service of 0.4.0. It is called only for an encrypted row. */
function decrypt(text: string): string {
  const bytes = Buffer.from(text, 'base64');
  const key = Buffer.alloc(32, 'a key for tests');
  const cipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(0, 12)).setAuthTag(bytes.subarray(12, 28));
  return Buffer.concat([cipher.update(bytes.subarray(28)), cipher.final()]).toString();
}

/** Runs a relay that has a route for every type until no row is pending, and returns what it published. */
async function relayAll(dataSource: DataSource): Promise<OutboxMessage[]> {
  const published: OutboxMessage[] = [];
  const publish = async (_route: unknown, message: OutboxMessage) => void published.push(message);
  const publisher: Publisher = {
    brokerOf: () => 'broker',
    brokerOfCaptured: () => 'broker',
    publish,
    publishCaptured: publish,
    reset: async () => {},
    close: async () => {},
  };
  const types = await select('SELECT DISTINCT message_type AS type, delivery IS NULL AS "isPlain" FROM outbox');
  const plain = types.filter(({ isPlain }) => isPlain);
  const relay = new Relay({
    database: dataSource,
    routes: Object.fromEntries(plain.map(({ type }) => [type, { transport: 'nest', client: 'EVENTS', pattern: type }])),
    capturedRoutes: types
      .filter(({ isPlain }) => !isPlain)
      .map(({ type }) => ({ type, transport: 'any', destinations: ['*'] })),
    publishers: [publisher],
    options: quickOptions(),
    metrics: new RelayMetrics(),
    log: () => {},
  });
  const running = relay.start();
  try {
    await expect.poll(() => count("outbox WHERE status = 'pending'"), { timeout: 20_000 }).toBe(0);
  } finally {
    await Promise.all([relay.stop(), running]);
  }
  return published;
}

/** Returns the message as its subscriber gets it from Nest, amqplib or BullMQ. */
function toDelivered({ payload, delivery }: OutboxMessage): unknown {
  const [data, { options = {}, headers, name, destination } = {}] = [JSON.parse(payload), delivery];
  if (name !== undefined) return { name, queueName: destination, id: '1', timestamp: 1, data, opts: options };
  if (headers !== undefined) {
    const fields = { exchange: '', routingKey: destination };
    const consumed = { content: Buffer.from(payload), fields, properties: { ...options, headers } };
    // The runtime's hook on `channel.consume` notes the queue so.
    processWide('clientHooks', {}).byMessage.set(consumed, { name: destination });
    return consumed;
  }
  const message = { properties: options.fields ?? {} };
  return { payload: data, context: { getMessage: () => message, getPattern: () => destination } };
}

setPayloadCipher({ encrypt: () => expect.unreachable('No test stores a row.'), decrypt });
afterAll(() => setPayloadCipher(null));

it('has rows of all twelve releases', () => {
  expect(new Set(dumped.map(({ version }) => version)).size).toBe(12);
});

describe.skipIf(!database.available).each(dumped)('the tables and rows of $name of $version', (stored) => {
  let project: string;
  const service = stored.name === 'shop' ? ['--service', 'orders'] : [];
  const run = (...args: string[]) => runOk(project, args, database.url);

  beforeEach(async () => {
    project = copyProject(stored);
    await restoreDatabase(database.url, stored);
  });

  it('have the shape that check expects', async () => {
    const { checked, problems } = JSON.parse(
      (await runCommand(temporaryProject({}), ['check', '--db', database.url])).stdout,
    );
    expect(checked).toContain('outbox-index');
    const hasInbox = readText(stored.folder, 'database.sql').includes('CREATE TABLE public.inbox');
    const errors = problems.filter(({ severity }) => severity === 'error').map(({ rule, subject }) => [rule, subject]);
    expect(errors).toEqual(hasInbox ? [] : [['table-missing', 'inbox']]);
  });

  it('are counted by status, which adds to the old evidence', async () => {
    const readRecords = (): unknown[] => readJson<{ records: unknown[] }>(project, evidenceFile).records;
    const before = readRecords();
    removeGeneratedRecords(project);
    const { services } = await run('status', '--record', '--db', database.url, ...service);
    expect(services.at(-1).figures.outbox).toMatchObject({
      pending: { count: await count("outbox WHERE status = 'pending'") },
      failed: { count: await count("outbox WHERE status = 'failed'") },
    });
    expect(readRecords().slice(0, before.length)).toMatchObject(before);
    expect(readRecords().length).toBeGreaterThan(before.length);
  });

  it.runIf(readText(stored.folder, 'database.sql').includes("'failed', 2,"))(
    'are read and changed by ops',
    async () => {
      const [{ id, last_error: lastError }] = await select("SELECT id, last_error FROM outbox WHERE status = 'failed'");
      const failed = { id, type: 'parcel.packed', attempts: 2, lastError };
      expect(await run('ops', 'lag')).toMatchObject({
        outbox: { sent: { count: 2 }, failed: { count: 1 } },
        inbox: { consumers: [{ consumer: 'parcels.LabelsController.onParcelPacked', messages: 5, duplicates: 1 }] },
      });
      expect(await run('ops', 'failed')).toMatchObject({ messages: [failed] });
      expect(await run('ops', 'show', id)).toMatchObject({
        outbox: { ...failed, payload: { parcelId: 'failed', recipient: 'Zoë "Z" Müller' } },
      });
      expect(await run('ops', 'retry', id, '--write')).toMatchObject({ rows: 1 });
      expect(await count("outbox WHERE status = 'failed'")).toBe(0);
    },
  );

  it('are sent by the relay if they are pending, and the inbox drops those that it has seen', async () => {
    await select(addDelivery);
    const readOthers = () => select("SELECT * FROM outbox WHERE status <> 'pending' ORDER BY id");
    const others = await readOthers();
    const pending = await select("SELECT id, payload FROM outbox WHERE status = 'pending' ORDER BY id");
    const dataSource = await openDataSource();

    const published = await relayAll(dataSource);

    const toPayload = ({ payload }) => ('@encrypted' in payload ? JSON.parse(decrypt(payload['@encrypted'])) : payload);
    expect(published.map(({ id, payload }) => [id, JSON.parse(payload)]).sort()).toEqual(
      pending.map((row) => [row.id, toPayload(row)]),
    );
    expect(await readOthers()).toEqual(expect.arrayContaining(others));
    if (!readText(stored.folder, 'database.sql').includes('INTO public.inbox')) return;

    // Every event arrives once more.
    await select("UPDATE outbox SET status = 'pending', last_error = NULL, attempts = 0, available_at = now()");
    const records = await select("SELECT * FROM inbox WHERE coalesce(message_type, '') NOT LIKE 'claimed by %'");
    const messages = await relayAll(dataSource);
    const worked: string[] = [];
    for (const message of messages) {
      const options = { consumer: records[0].consumer, message: toDelivered(message), database: () => dataSource };
      await withInbox(options, async () => void worked.push(message.id));
    }
    const isNew = ({ id }: OutboxMessage): boolean => !records.some((record) => record.event_id === id);
    expect(worked).toEqual(messages.filter(isNew).map(({ id }) => id));
    expect(worked.length).toBeLessThan(messages.length);
  });
});
