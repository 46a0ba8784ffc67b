import { symlinkSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { defaultTables } from '../../../src/sql/tables.js';
import { integrationEvent } from '../../../packages/runtime/src/message/integration-event.js';
import { isLong, repetitions } from '../../repetitions.js';
// This is a second copy of the module, as in another bundle. The generated one has to find its cipher.
import { setPayloadCipher, type PayloadCipher } from '../../../packages/runtime/src/store/shared/payload-cipher.js';
import { RelayMetrics } from '../../../packages/runtime/src/telemetry/relay-metrics.js';
import type { RelayOptions } from '../../../packages/runtime/src/dispatch/relay/read-options.js';
import type { OutboxMessage } from '../../../packages/runtime/src/brokers/shared/publisher.js';
import type * as RelayModule from '../../../packages/runtime/src/dispatch/relay/relay.js';
import type * as RelayRows from '../../../packages/runtime/src/store/relay-rows.js';
import type * as Database from '../../../packages/runtime/src/store/shared/database.js';
import type * as Rows from '../../../packages/runtime/src/store/rows.js';
import type { OutboxRow } from '../../../packages/runtime/src/store/shared/types.js';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';
import { open } from '../knex-service.js';
import { connect, stacks } from '../mongodb/project.js';
import { eventually, fakePublisher, quickOptions } from '../relay/relay-kit.js';
import { routesFor } from '../ops/operated.js';
import { service } from '../service.js';
import { isHere, type Dialect } from '../target.js';

const mongodb = await service('mongodb');

interface Stack {
  readonly url: string;
  readonly database: never;
  load<Module>(file: string): Module;
  insert(rows: readonly OutboxRow[]): Promise<unknown>;
  read(): Promise<readonly Record<string, unknown>[]>;
  readonly root: string;
}

async function openStack(name: Dialect | 'mongodb'): Promise<Stack> {
  if (name !== 'mongodb') {
    const stack = await open(name, defaultTables);
    // With the statistics of an empty table, MySQL would rather sort the payloads than use the index.
    if (name === 'mysql') await stack.at.run('ALTER TABLE outbox STATS_AUTO_RECALC = 0');
    return { ...stack, url: stack.at.url, root: temporaryProject({ 'package.json': '{}' }) };
  }
  const project = await connect(stacks[0], mongodb.url);
  // The relay's order among documents of one millisecond comes from this index.
  await project.client.db().collection('outbox').createIndex({ status: 1, occurred_at: 1, available_at: 1 });
  return {
    ...project,
    root: project.folder,
    insert: (rows) => project.transaction((session) => project.load<typeof Rows>('rows').insertRows(session, rows)),
    read: () => project.documents('outbox'),
  };
}

function row(body: string, more: Partial<OutboxRow> = {}): OutboxRow {
  const { eventId: id } = integrationEvent({});
  return { id, aggregateType: 'User', aggregateId: '1', type: 'mail', payload: JSON.stringify(body), ...more };
}

/** Runs a relay until it has sent or given up so many rows, and returns what it sent. */
async function relay(
  { database, load }: Stack,
  count: number,
  options: Partial<RelayOptions> = {},
): Promise<OutboxMessage[]> {
  const sent: OutboxMessage[] = [];
  const events: string[] = [];
  const publish = async (message: OutboxMessage): Promise<void> => void sent.push(message);
  const running = new (load<typeof RelayModule>('relay/relay').Relay)({
    database,
    routes: { mail: { transport: 'nest', client: 'BUS', pattern: 'mails' } },
    capturedRoutes: [{ type: 'mail', transport: 'kafka', destinations: ['mails'] }],
    publishers: [
      { ...fakePublisher(publish), brokerOfCaptured: () => 'other', publishCaptured: (_, message) => publish(message) },
    ],
    metrics: new RelayMetrics(),
    options: quickOptions({
      maxAttempts: 1,
      publishTimeoutMs: 20_000,
      parts: { ordering: load('relay/in-order').ordering },
      ...options,
    }),
    log: (_, event) => void events.push(event),
  });
  void running.start();
  await eventually(
    () => events,
    () => sent.length + events.filter((event) => event === 'message-failed').length >= count,
  ).finally(() => running.stop());
  return sent;
}

async function ops({ url, root }: Stack, args: readonly string[], env: Record<string, string> = {}): Promise<string> {
  const { code, stdout, stderr } = await outboxify(['ops', ...args, '--db', url, '--write', '--format', 'json'], {
    cwd: root,
    env,
  });
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const hex: PayloadCipher = {
  encrypt: (text) => Buffer.from(text).toString('hex'),
  decrypt: (text) => Buffer.from(text, 'hex').toString(),
};
const delivery = { destination: 'mails', encoding: 'text', headers: { to: 'secret' } };
const captured = { delivery: JSON.stringify(delivery) };

describe.each(['postgresql', 'mysql', ...repetitions('mariadb'), 'mongodb'] as const)('payloads on %s', (name) => {
  const isAvailable = name === 'mongodb' ? mongodb.available : isHere[name];
  const test = it.skipIf(!isAvailable);

  // relay.test.ts has large messages on PostgreSQL.
  it.skipIf(!isAvailable || (name !== 'mysql' && !isLong()))(
    'are stored and relayed in parts, if together they exceed a packet',
    async () => {
      const stack = await openStack(name);
      const rows = Array.from({ length: 40 }, (_, at) => row(`${at} 🎁`.padEnd(at % 2 === 0 ? 900_000 : 0, 'x')));
      await stack.insert(rows);
      const limits = { from: new Date(0), batchSize: 500, exceptTypes: [], isFirstTry: false };
      const claimed = await stack
        .load<typeof Database>('database')
        .inTransaction(stack.database, (transaction) =>
          stack.load<typeof RelayRows>('relay/rows').claimRows(transaction, limits),
        );
      expect(JSON.stringify(claimed).length).toBeLessThan(1_000_000);
      const sent = await relay(stack, rows.length);
      expect(sent.map(({ payload }, at) => payload === rows[at]?.payload)).toEqual(rows.map(() => true));
    },
  );

  test('are encrypted, wait for a relay with the key, and are cleared once sent', async () => {
    onTestFinished(() => setPayloadCipher(null));
    const stack = await openStack(name);
    await stack.insert([row('older')]);
    setPayloadCipher({ ...hex, encrypt: (text) => Promise.resolve(text) as never });
    await expect(stack.insert([row('secret')])).rejects.toThrow('no promise');
    setPayloadCipher(hex);
    await stack.insert([row('secret 🎁'), row('secret', captured)]);
    expect(JSON.stringify(await stack.read())).not.toContain('secret');

    setPayloadCipher({ ...hex, decrypt: (text) => text });
    expect(await relay(stack, 3, { clearsSent: true })).toMatchObject([{ payload: '"older"' }]);
    await ops(stack, ['retry', '--all']);
    setPayloadCipher(null);
    expect(await relay(stack, 2, { clearsSent: true })).toEqual([]);
    expect(JSON.stringify(await stack.read())).toContain('has no cipher');
    await ops(stack, ['retry', '--all']);

    setPayloadCipher(hex);
    expect(await relay(stack, 2, { clearsSent: true })).toMatchObject([
      { payload: '"secret 🎁"' },
      { payload: '"secret"', delivery },
    ]);
    expect(JSON.stringify(await stack.read())).not.toMatch(/encrypted|older|pending/);
  });

  test('keep their order across a cut-over, which clears those that it closes', async () => {
    const stack = await openStack(name);
    const note = 'legacy publish: not confirmed';
    await stack.insert([
      row('secret', { ...captured, note: 'legacy publish: sent' }),
      row('1', { note }),
      row('2', { note }),
    ]);
    const storedAt = Date.now();
    // The next row follows the instant closely, so as a rule both are in one second.
    const cutOverAt = new Date(await eventually(Date.now, (now) => now > storedAt));
    await stack.insert([row('3')]);
    // Without a route, none of these rows is the service's own.
    await ops(stack, ['cut-over'], { OUTBOX_CLEAR_SENT: 'on' });
    expect(JSON.stringify(await stack.read())).toContain('secret');
    const root = temporaryProject({ 'package.json': '{}', ...routesFor('mail') });
    // `ops` loads MongoDB's driver from the project.
    if (name === 'mongodb')
      symlinkSync(path.join(stack.root, 'node_modules'), path.join(root, 'node_modules'), 'junction');
    await ops({ ...stack, root }, ['cut-over', '--before', cutOverAt.toISOString()], { OUTBOX_CLEAR_SENT: 'on' });
    expect(JSON.stringify(await stack.read())).not.toContain('secret');
    const sent = await relay(stack, 3, { cutOverAt, order: 'aggregate' });
    expect(sent.map(({ payload }) => payload)).toEqual(['"1"', '"2"', '"3"']);
  });
});
