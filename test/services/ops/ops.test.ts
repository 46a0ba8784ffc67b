import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { runOps } from '../../../src/cli/ops/index.js';
import type { OpsOptions } from '../../../src/cli/options.js';
import type { TablesConfig } from '../../../src/core/config.js';
import { withConnection } from '../../../src/check/schema/connection.js';
import { readFigures } from '../../../src/ops/figures.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { isLong } from '../../repetitions.js';
import {
  createTables,
  operatedDatabases,
  receive,
  routesFor,
  statuses,
  store,
  storesOrderPaid,
  type Operated,
} from './operated.js';

const databases = (await operatedDatabases()).filter(({ dialect }) => isLong() || dialect !== 'mysql');
const printed: string[] = [];
const [minute, hour, day] = [60, 3600, 86_400];
const none = { count: 0, isCapped: false };
let root = '';

type SomeOptions = Partial<OpsOptions> & Pick<OpsOptions, 'action'>;

describe.each(databases)('ops on $dialect', (database: Operated) => {
  const complete = (options: SomeOptions): OpsOptions => ({
    cwd: root,
    ids: [],
    format: 'json',
    db: database.url,
    ...options,
  });
  const ops = async (options: SomeOptions, code = 0): Promise<unknown> => {
    printed.length = 0;
    expect(await runOps(complete(options))).toBe(code);
    return JSON.parse(printed.join(''));
  };
  const text = async (options: SomeOptions): Promise<string> => {
    printed.length = 0;
    expect(await runOps(complete({ ...options, format: 'pretty' }))).toBe(0);
    return printed.join('');
  };

  beforeEach(async ({ skip }) => {
    skip(!database.available);
    root = temporaryProject({
      'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '^0.3.0' } }),
      ...routesFor('order.placed'),
    });
    printed.length = 0;
    vi.spyOn(process.stdout, 'write').mockImplementation((output) => printed.push(String(output)) > 0);
    await createTables(database);
  });
  afterEach(() => vi.restoreAllMocks());

  it('lag says how far the relay is behind, by type', async () => {
    await store(database, { status: 'pending', age: 2 * hour, count: 3 });
    await store(database, { status: 'pending', age: minute, type: 'order.paid' });
    await store(database, { status: 'failed', age: day, type: 'order.paid' });
    await store(database, { status: 'sent', age: day });
    await receive(database, { ids: [randomUUID()], consumer: 'billing', age: hour, duplicates: 2 });
    await receive(database, { ids: [randomUUID()], consumer: 'billing', age: 2 * hour });
    const answer = (await ops({ action: 'lag' })) as {
      outbox: { oldestPendingSeconds: number; lastSentAt: string };
      inbox: { consumers: { since: string }[] };
    };
    expect(answer).toMatchObject({
      outbox: {
        pending: { count: 4, isCapped: false },
        failed: { count: 1 },
        sent: { count: 1 },
        cutOver: { count: 0 },
        types: [
          { type: 'order.placed', pending: 3, failed: 0 },
          { type: 'order.paid', pending: 1, failed: 1 },
        ],
      },
      inbox: { consumers: [{ consumer: 'billing', messages: 2, duplicates: 2 }], isCapped: false },
    });
    expect(Math.round(answer.outbox.oldestPendingSeconds / minute)).toBe(120);
    expect(secondsSince(answer.outbox.lastSentAt) / day).toBeCloseTo(1, 2);
    expect(secondsSince(answer.inbox.consumers[0]?.since ?? '') / hour).toBeCloseTo(2, 1);
    expect(await text({ action: 'lag' })).toContain('pending  4, the oldest for 2 h\n');
  });

  it('lag shows the median lag, the growth, the failed rows and the duplicates', async () => {
    expect(await ops({ action: 'lag' })).toMatchObject({
      lag: { medianSeconds: null, rows: 0 },
      growth: { rowsInLastDay: 0, isEstimated: false, oldestSentSeconds: null },
    });
    const change = (id: string, assignments: string): Promise<unknown> =>
      database.rows(`UPDATE outbox SET ${assignments} WHERE id = ${database.id(id)}`);
    for (const lag of [0, 10 * minute, 5 * hour]) {
      const [id = ''] = await store(database, { status: 'sent', age: 6 * hour });
      await change(id, `sent_at = ${database.ago(6 * hour - lag)}`);
    }
    const [cutOver = '', dropped = ''] = await store(database, { status: 'sent', age: 9 * day, count: 2 });
    await change(cutOver, "last_error = 'delivered by the legacy publish; cut-over'");
    await change(dropped, "last_error = 'dropped: low priority'");
    const [leader = ''] = await store(database, { status: 'sent', age: 400 * day });
    await change(leader, 'sent_at = NULL');
    for (const status of ['pending', 'failed'] as const) await store(database, { status, age: hour });
    for (const consumer of ['billing', 'mail'])
      await receive(database, { ids: [randomUUID()], consumer, age: hour, duplicates: 2 });

    expect(await ops({ action: 'lag' })).toMatchObject({
      outbox: { failed: { count: 1 } },
      lag: { medianSeconds: expect.closeTo(10 * minute, -2), rows: 3 },
      growth: { rowsInLastDay: 5, isEstimated: false, oldestSentSeconds: expect.closeTo(9 * day, -3) },
      duplicates: { count: 4, isCapped: false },
    });
    expect(await text({ action: 'lag' })).toContain(
      'lag      10 min, the median of 3 sent rows\n' +
        'growth   5 rows in the last day; the oldest sent row is 9 d old\n' +
        'copies   4 dropped by inboxes\n',
    );
  });

  it('the figures of empty tables, and of missing ones', async () => {
    const figures = () => withConnection(database.url, (connection) => readFigures(connection, defaultTables));
    expect(await figures()).toEqual({
      outbox: {
        pending: none,
        sent: none,
        failed: none,
        cutOver: none,
        recovered: none,
        missed: none,
        oldestPendingSeconds: null,
        lastSentAt: null,
        relayedTypes: [],
        types: [],
      },
      inbox: { consumers: [], isCapped: false },
    });
    for (const table of ['outbox', 'inbox']) await database.rows(`DROP TABLE ${table}`);
    expect(await figures()).toEqual({ outbox: null, inbox: null });
    await expect(runOps(complete({ action: 'lag' }))).rejects.toMatchObject({ code: 'table-missing' });
  });

  it('failed lists, and retry makes pending what it is told, with all attempts', async () => {
    const [first = '', second = ''] = await store(database, { status: 'failed', age: hour, count: 2 });
    const [paid = ''] = await store(database, { status: 'failed', age: 2 * hour, type: 'order.paid' });
    expect(await ops({ action: 'failed' })).toMatchObject({
      hasMore: false,
      messages: [{ id: paid, lastError: 'broker said no', attempts: 5 }, {}, {}],
    });
    expect(await ops({ action: 'failed', limit: 1, type: 'order.placed' })).toMatchObject({
      hasMore: true,
      messages: [{ type: 'order.placed' }],
    });

    expect(await ops({ action: 'retry', ids: [first] })).toEqual({
      action: 'retry',
      outcome: 'dry-run',
      rows: 1,
      unknownIds: [],
    });
    expect(await statuses(database)).toEqual({ failed: 3 });
    expect(await ops({ action: 'retry', ids: [first.toUpperCase()], write: true })).toMatchObject({
      outcome: 'done',
      rows: 1,
      unknownIds: [],
    });
    const now = await database.rows<object>(
      `SELECT status, attempts, last_error AS error, CASE WHEN available_at <= ${database.ago(0)} THEN 1 ELSE 0 END AS due FROM outbox WHERE id = ${database.id(first)}`,
    );
    expect(now).toEqual([{ status: 'pending', attempts: 0, error: 'retried', due: 1 }]);
    const unknown = randomUUID();
    expect(await ops({ action: 'retry', ids: [first, second, unknown], write: true }, 1)).toMatchObject({
      rows: 1,
      unknownIds: [first, unknown],
    });
    expect(await ops({ action: 'retry', type: 'order.nothing', write: true })).toMatchObject({ rows: 0 });
    expect(await ops({ action: 'retry', all: true, batch: 1, write: true })).toMatchObject({ rows: 1 });
    expect(await statuses(database)).toEqual({ pending: 3 });

    await database.rows(`UPDATE outbox SET last_error = 'legacy publish: sent' WHERE id = ${database.id(first)}`);
    for (const status of ['failed', 'sent'] as const) await store(database, { status, age: hour });
    const handOver = { action: 'retry', type: 'order.placed', toRecovery: true, batch: 1, write: true } as const;
    expect(await ops(handOver)).toMatchObject({ rows: 2 });
    const handed = "status = 'pending' AND last_error = 'legacy publish: not confirmed; retried'";
    expect(await database.rows(`SELECT id FROM outbox WHERE ${handed}`)).toHaveLength(2);
  });

  it('show has the whole message, its errors, and who received it', async () => {
    const [id = ''] = await store(database, { status: 'failed', age: hour });
    await receive(database, { ids: [id], consumer: 'billing', age: hour, duplicates: 1, lastCopy: minute });
    await receive(database, { ids: [id, randomUUID()], consumer: 'archive', age: hour });
    expect(await ops({ action: 'show', ids: [id.toUpperCase()] })).toMatchObject({
      action: 'show',
      outbox: {
        id,
        type: 'order.placed',
        aggregateType: 'Order',
        aggregateId: '1',
        status: 'failed',
        attempts: 5,
        lastError: 'broker said no',
        sentAt: null,
      },
      inbox: [
        { consumer: 'archive', duplicates: 0, lastDuplicateAt: null },
        { consumer: 'billing', duplicates: 1, lastDuplicateAt: expect.stringMatching(/Z$/) },
      ],
    });
    expect(printed.join('')).toMatch(/"payload": \{"total": 12345678901234567890\}/);
    const output = await text({ action: 'show', ids: [id] });
    expect(output).toContain('status    failed, 5 failed attempts\n');
    expect(output).toMatch(/inbox {5}billing {2}\S+Z, 1 duplicate dropped\n/);
    await expect(runOps(complete({ action: 'show', ids: [randomUUID()] }))).rejects.toMatchObject({
      code: 'unknown-event',
    });
  });

  it('purge deletes sent rows of that age, in batches, and nothing else', async () => {
    await store(database, { status: 'sent', age: 20 * day, count: 5 });
    await store(database, { status: 'sent', age: 10 * day, count: 2 });
    const [late = ''] = await store(database, { status: 'sent', age: 30 * day });
    await database.rows(`UPDATE outbox SET sent_at = ${database.ago(day)} WHERE id = ${database.id(late)}`);
    await store(database, { status: 'failed', age: 90 * day });
    await store(database, { status: 'pending', age: 90 * day });
    expect(await ops({ action: 'purge' })).toEqual({
      action: 'purge',
      outcome: 'dry-run',
      table: 'outbox',
      days: 14,
      rows: 5,
      isCapped: false,
      partitions: [],
    });
    expect(await ops({ action: 'purge', write: true, batch: 2 })).toMatchObject({ outcome: 'done', rows: 5 });
    expect(await statuses(database)).toEqual({ failed: 1, pending: 1, sent: 3 });
    expect(await ops({ action: 'purge', days: 7, write: true })).toMatchObject({ rows: 2 });
  });

  it('purge of the inbox keeps a message whose copies still come', async () => {
    const ids = (count: number): string[] => Array.from({ length: count }, () => randomUUID());
    const [shared = '', ...others] = ids(7);
    await receive(database, { ids: [shared, ...others], consumer: 'billing', age: 20 * day });
    await receive(database, { ids: [shared], consumer: 'archive', age: 20 * day, duplicates: 1, lastCopy: minute });
    await receive(database, { ids: ids(4), consumer: 'billing', age: 5 * day });
    const window = { table: 'inbox', messageDays: 7, retryDays: 3 } as const;
    expect(await ops({ action: 'purge', ...window })).toMatchObject({ days: 10, rows: 7 });
    expect(await ops({ action: 'purge', ...window, write: true, batch: 2 })).toMatchObject({ rows: 7 });
    const left = await database.rows<{ consumer: string | Buffer; count: number | string }>(
      'SELECT consumer, COUNT(*) AS count FROM inbox GROUP BY consumer ORDER BY consumer',
    );
    expect(left.map(({ consumer, count }) => [String(consumer), Number(count)])).toEqual([
      ['archive', 1],
      ['billing', 4],
    ]);
  });

  it('cut-over marks rows from before the instant, in batches, and can be repeated', async () => {
    await store(database, { status: 'pending', note: 'sent', age: 3 * hour, count: 5 });
    await store(database, { status: 'pending', note: 'sent', age: hour, count: 2 });
    await store(database, { status: 'failed', age: 3 * hour });
    const before = new Date(Date.now() - 2 * 3_600_000).toISOString();
    expect(await ops({ action: 'cut-over', before })).toEqual({
      action: 'cut-over',
      outcome: 'dry-run',
      instant: before,
      rows: 5,
      left: 5,
      handedOver: 0,
      unnoted: 0,
      types: ['order.placed'],
    });
    expect(await statuses(database)).toEqual({ pending: 7, failed: 1 });
    expect(await ops({ action: 'cut-over', before, batch: 2, write: true })).toMatchObject({
      outcome: 'done',
      instant: before,
      rows: 5,
      left: 0,
    });
    expect(
      await database.rows(
        "SELECT DISTINCT last_error AS error FROM outbox WHERE status = 'sent' AND sent_at IS NOT NULL",
      ),
    ).toEqual([{ error: `delivered by the legacy publish (cut-over ${before})` }]);
    // Without an instant the recorded one is repeated, not now: rows stored since belong to the relay.
    expect(await ops({ action: 'cut-over', write: true })).toMatchObject({ instant: before, rows: 0, left: 0 });
    expect(await statuses(database)).toEqual({ pending: 2, failed: 1, sent: 5 });
    await expect(
      runOps(complete({ action: 'cut-over', before: new Date(Date.now() - 60_000).toISOString() })),
    ).rejects.toMatchObject({ code: 'cut-over-done' });
    expect(await ops({ action: 'lag' })).toMatchObject({ outbox: { cutOver: { count: 5 }, lastSentAt: null } });
    // A checkout that has no evidence of it learns it from the marked rows.
    expect(
      await ops({ action: 'cut-over', cwd: temporaryProject({ 'package.json': '{}', ...routesFor('order.placed') }) }),
    ).toMatchObject({
      instant: before,
      rows: 0,
    });
    const evidence = JSON.parse(readFileSync(path.join(root, '.outboxify/evidence.json'), 'utf8')) as {
      records: unknown[];
    };
    expect(evidence.records).toEqual([
      {
        kind: 'cut-over',
        service: 'orders',
        subject: 'outbox',
        recordedAt: expect.stringMatching(/^\d{4}-.*Z$/),
        by: expect.stringMatching(/./),
        details: { instant: before, rows: 5, database: expect.not.stringContaining('test-password') },
      },
    ]);
  });

  it('cut-over keeps only the commit note of a row, and retry then refuses it', async () => {
    vi.stubEnv('OUTBOX_CLEAR_SENT', undefined);
    onTestFinished(() => void vi.unstubAllEnvs());
    const [emptied = ''] = await store(database, { status: 'pending', note: 'sent', age: hour });
    const [whole = ''] = await store(database, { status: 'failed', age: hour });
    await database.rows(`UPDATE outbox SET delivery = '{"destination":"secret","commitNote":{"scope":"a"}}'`);
    await database.rows("UPDATE outbox SET payload = '{}' WHERE status = 'failed'");

    await ops({ action: 'cut-over', write: true });

    const left = JSON.stringify(await database.rows("SELECT payload, delivery FROM outbox WHERE status = 'sent'"));
    expect([/secret|total/.test(left), /commitNote.*scope/.test(left)]).toEqual([false, true]);
    await database.rows("UPDATE outbox SET status = 'failed', sent_at = NULL");
    const retried = await ops({ action: 'retry', ids: [emptied, whole], toRecovery: true, write: true }, 1);
    expect(retried).toMatchObject({ rows: 1, emptied: 1, unknownIds: [emptied] });
    expect(await ops({ action: 'retry', all: true, write: true }, 1)).toMatchObject({ rows: 0, emptied: 1 });
    expect(await statuses(database)).toEqual({ failed: 1, pending: 1 });
  });

  it('cut-over leaves to the relay what nothing else delivers', async () => {
    const cwd = temporaryProject({ ...storesOrderPaid, ...routesFor('order.placed', 'order.paid') });
    await store(database, { status: 'pending', note: 'sent', age: 3 * hour, count: 2 });
    await store(database, { status: 'pending', age: 2 * hour, type: 'order.paid' });
    await store(database, { status: 'pending', note: 'sent', age: hour });
    const result = (await ops({ action: 'cut-over', cwd, write: true })) as { readonly instant: string };
    expect(result).toMatchObject({ rows: 2, left: 0 });
    expect(Math.abs(secondsSince(result.instant) - 2 * hour)).toBeLessThan(minute);
    expect(await statuses(database)).toEqual({ pending: 2, sent: 2 });
    await expect(runOps(complete({ action: 'cut-over', cwd, before: new Date().toISOString() }))).rejects.toMatchObject(
      { code: 'waits-for-relay' },
    );
  });

  it('cut-over is now by default, by the clock of the database, and prints the setting of the relay', async () => {
    await store(database, { status: 'pending', note: 'sent', age: 1, count: 2 });
    const output = await text({ action: 'cut-over', write: true });
    const instant = /^OUTBOX_CUT_OVER_AT=(\S+)$/m.exec(output)?.[1] ?? '';
    expect(Math.abs(secondsSince(instant))).toBeLessThan(minute);
    expect(output).toContain(`2 rows from before ${instant} are marked as sent by the direct publish.`);
    expect(await statuses(database)).toEqual({ sent: 2 });
  });

  it.skipIf(database.dialect === 'sqlite')(
    'cut-over waits for no transaction that stores meanwhile',
    { timeout: 20_000 },
    async () => {
      await store(database, { status: 'pending', note: 'sent', age: hour });
      const other = await database.hold(
        `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload) VALUES (${database.id(randomUUID())}, 'Order', '1', 'order.placed', '{}')`,
      );
      onTestFinished(() => other.end());
      expect(
        await ops({ action: 'cut-over', before: new Date(Date.now() - minute * 1000).toISOString(), write: true }),
      ).toMatchObject({ outcome: 'done', rows: 1 });
    },
  );

  it('cut-over closes only what was sent, leaves the missed rows to the relay, and the others to a choice', async () => {
    await store(database, { status: 'pending', note: 'sent', age: 3 * hour, count: 3 });
    await store(database, { status: 'pending', note: 'not confirmed', age: 2 * hour, count: 2 });
    await store(database, { status: 'pending', age: 4 * hour });
    const missed = async (): Promise<unknown> => ops({ action: 'lag' });
    expect(await missed()).toMatchObject({ outbox: { missed: { count: 2, isCapped: false } } });
    expect(await ops({ action: 'cut-over' })).toMatchObject({ rows: 3, handedOver: 2, unnoted: 1 });
    const output = await text({ action: 'cut-over', batch: 1, write: true });
    expect(output).toMatch(/^3 rows .*\n2 .* the relay will deliver them\.\n.*cannot tell whether 1 row was sent/);
    expect(await statuses(database)).toEqual({ sent: 3, pending: 3 });
    expect(await missed()).toMatchObject({ outbox: { missed: { count: 2 } } });
    // Only the row without a note is still older than the instant.
    expect(await ops({ action: 'cut-over', write: true })).toMatchObject({ rows: 0, handedOver: 0, unnoted: 1 });
    expect(await ops({ action: 'cut-over', unnoted: 'close' })).toMatchObject({ rows: 1, handedOver: 0, unnoted: 0 });
    expect(await ops({ action: 'cut-over', unnoted: 'deliver', write: true })).toMatchObject({ handedOver: 1 });
    expect(await ops({ action: 'cut-over', unnoted: 'close', write: true })).toMatchObject({ rows: 0, left: 0 });
    expect(await statuses(database)).toEqual({ sent: 3, pending: 3 });
  });

  it('cut-over is refused where the relay has published', async () => {
    await store(database, { status: 'sent', age: hour });
    await store(database, { status: 'pending', age: hour });
    await expect(runOps(complete({ action: 'cut-over', write: true }))).rejects.toMatchObject({
      code: 'relay-has-published',
    });
    expect(await statuses(database)).toEqual({ sent: 1, pending: 1 });
  });

  it('works on tables with other names, and the columns of Debezium', async () => {
    const schema = database.dialect === 'postgresql' ? 'messaging' : null;
    if (schema !== null) await database.rows(`CREATE SCHEMA IF NOT EXISTS ${schema}`);
    const tables: TablesConfig = { outbox: 'Ausgang', inbox: 'Eingang', schema, columns: 'debezium' };
    await createTables(database, tables);
    const own = temporaryProject({
      'package.json': '{"name":"orders"}',
      'outboxify.json': JSON.stringify({ tables: { ...tables, schema: schema ?? undefined } }),
    });
    // As CREATE TABLE quotes it: PostgreSQL tells `Ausgang` from `ausgang`.
    const rows = { table: schema === null ? 'Ausgang' : `${schema}."Ausgang"`, columns: 'debezium' } as const;
    await store(database, { status: 'sent', age: 20 * day, count: 2, ...rows });
    const [id = ''] = await store(database, { status: 'failed', age: hour, ...rows });
    expect(await ops({ action: 'show', ids: [id], cwd: own })).toMatchObject({
      outbox: { id, type: 'order.placed', aggregateType: 'Order' },
    });
    expect(await ops({ action: 'failed', type: 'order.placed', cwd: own })).toMatchObject({ messages: [{ id }] });
    expect(await ops({ action: 'purge', write: true, cwd: own })).toMatchObject({ rows: 2 });
    expect(await ops({ action: 'lag', cwd: own })).toMatchObject({
      outbox: { failed: { count: 1 }, sent: none, types: [{ type: 'order.placed' }] },
      inbox: { consumers: [] },
    });
    expect(await ops({ action: 'parity', cwd: own }, 1)).toMatchObject({
      types: [{ type: 'order.placed', failed: 1 }],
    });
    expect(await statuses(database)).toEqual({});
  });
});

function secondsSince(time: string): number {
  return (Date.now() - Date.parse(time)) / 1000;
}
