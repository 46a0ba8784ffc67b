import { readFileSync } from 'node:fs';
import path from 'node:path';
import pg from 'pg';
import { describe, expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import type { MigrationOptions } from '../../../src/cli/options.js';
import type { TablesConfig } from '../../../src/core/config.js';
import { checkUrl } from '../../../src/check/schema/check.js';
import { forUsualColumns, withConnection } from '../../../src/check/schema/connection.js';
import { createStatements } from '../../../src/sql/create.js';
import { listFailed } from '../../../src/ops/failed.js';
import { readFigures } from '../../../src/ops/figures.js';
import { requireTable } from '../../../src/ops/table.js';
import { tableSpecs } from '../../../src/sql/tables.js';
import { parseConfig } from '../../../src/workspace/config.js';
import { temporaryProject } from '../../project.js';
import { repetitions } from '../../repetitions.js';
import { isHere, target, type Dialect, type Target } from '../target.js';
import { withKnex } from '../with-knex.js';
import { openRuntime } from '../../drivers/runtime.js';

vi.spyOn(process.stdout, 'write').mockReturnValue(true);

interface Made {
  readonly at: Target;
  readonly url: string;
  readonly tables: TablesConfig;
}

/** The outbox with these options, made by Knex; its way back and forth is gone once. */
async function made(
  dialect: Dialect,
  options: Partial<MigrationOptions>,
  before: readonly string[] = [],
): Promise<Made> {
  const at = await target(dialect);
  for (const sql of before) await at.run(sql);
  const root = temporaryProject({
    'package.json': JSON.stringify({ name: 'app', dependencies: { knex: '^3.1.0' } }),
    'src/app.js': '',
  });
  expect(
    await runMigration(
      { cwd: root, table: 'outbox', write: true, quiet: true, format: 'json', database: dialect, ...options },
      () => 1_750_000_000_000,
    ),
  ).toBe(0);
  const { tables } = parseConfig(readFileSync(path.join(root, 'outboxify.json'), 'utf8'));
  const url = dialect === 'sqlite' ? `sqlite:${at.url}` : at.url;
  const problems = async (): Promise<readonly string[]> =>
    (await checkUrl(url, tables, ['outbox'])).problems.map(({ rule }) => rule);
  await withKnex(path.join(root, 'migrations'), at, async (knex) => {
    await knex.migrate.latest();
    expect(await problems()).toEqual([]);
    await knex.migrate.rollback(undefined, true);
    expect(await problems()).toEqual(['table-missing']);
    await knex.migrate.latest();
  });
  expect(await problems()).toEqual([]);
  return { at, url, tables };
}

const names = { tableName: 'order_events', key: 'order_events_pk', index: 'order_events_waiting' };
const storage = { fillfactor: 85, autovacuum_vacuum_cost_limit: 500 };

type Options = [name: string, options: Partial<MigrationOptions>, before: string[]];

describe('options of the table, on a real database', () => {
  it
    .skipIf(!isHere.postgresql)
    .each<Options>([
      [
        'names, two columns, the trace context and storage',
        { ...names, schema: 'messaging', twoColumns: true, traceparent: true, storage },
        ['CREATE SCHEMA messaging'],
      ],
      ...repetitions<Options>(
        ['names', { ...names, schema: 'messaging' }, ['CREATE SCHEMA messaging']],
        ['two columns', { twoColumns: true }, []],
        ['the trace context', { traceparent: true }, []],
        ['storage', { storage }, []],
      ),
    ])('%s, on postgresql', async (_, options, before) => {
    await made('postgresql', options, before);
  });

  it.each((['mysql', ...repetitions('mariadb')] as const).filter((dialect) => isHere[dialect]))(
    'names, on %s',
    async (dialect) => {
      await made(dialect, names);
    },
  );
  it('names and two columns, on sqlite', async () => {
    await made('sqlite', { ...names, twoColumns: true });
  });
});

describe.skipIf(!isHere.postgresql)('a partial index', () => {
  it('serves what the relay asks, also by a plan that was made without the values', async () => {
    const { at, url } = await made('postgresql', { partialIndex: true });
    await at.run(
      `ALTER DATABASE ${new URL(url).pathname.slice(1)} SET plan_cache_mode = force_generic_plan; ALTER DATABASE ${new URL(url).pathname.slice(1)} SET enable_seqscan = off`,
    );
    const plans = await withConnection(url, async (connection) =>
      Promise.all(
        [
          "status = 'pending' AND occurred_at >= ?",
          "status = 'failed' AND occurred_at >= ?",
          "status = 'sent' AND occurred_at >= ?",
        ].map(async (condition) =>
          JSON.stringify(
            await connection.query(`EXPLAIN SELECT id FROM outbox WHERE ${condition} ORDER BY occurred_at LIMIT 10`, [
              '2026-01-01',
            ]),
          ),
        ),
      ),
    );
    expect(plans.map((plan) => plan.includes('idx_outbox_status_time') && !plan.includes('Sort'))).toEqual([
      true,
      true,
      false,
    ]);
  });
});

describe.skipIf(!isHere.postgresql)('the columns of Debezium', () => {
  it('are those that store, relay and operations use', async () => {
    const { at, url, tables } = await made('postgresql', { columns: 'debezium' });
    const load = openRuntime({ orm: 'pg', database: 'postgresql' }, {}, tables);
    const { insertRows, recordDelivery } = load('./rows.js');
    const event = {
      id: '018f2b6a-0000-7000-8000-000000000001',
      aggregateType: 'order',
      aggregateId: '1',
      note: '',
      type: 'order.placed',
      payload: '{}',
    };
    for (const sql of createStatements(tableSpecs.inbox, { schema: null, name: 'inbox', dialect: 'postgresql' }))
      await at.run(sql);
    const pool = new pg.Pool({ connectionString: url });
    try {
      await insertRows(pool, [event]);
      await insertRows(
        pool,
        ['2', '3'].map((last) => ({ ...event, id: event.id.replace(/1$/, last) })),
      );
      expect(await recordDelivery(pool, event.id, 'billing', event.type)).toBe(true);
      const limits = { from: new Date(0), batchSize: 10, exceptTypes: ['order.paid'] };
      expect(await load('./relay/rows.js').claimRows(pool, limits)).toMatchObject(Array(3).fill({ type: event.type }));
    } finally {
      await pool.end();
    }
    const rows = await withConnection(
      url,
      async (connection) => {
        const usual = forUsualColumns(connection, tables);
        await usual.execute("UPDATE outbox SET status = 'failed'");
        return {
          messages: (await listFailed(await requireTable(usual, tables, 'outbox'), { type: 'order.placed', limit: 10 }))
            .messages,
          types: (await readFigures(usual, tables)).outbox?.types,
        };
      },
      { isWriting: true },
    );
    expect(rows.messages).toMatchObject(
      ['1', '2', '3'].map((last) => ({
        id: event.id.replace(/1$/, last),
        type: 'order.placed',
        aggregateType: 'order',
        aggregateId: '1',
      })),
    );
    expect(rows.types).toMatchObject([{ type: 'order.placed', failed: 3 }]);
  });
});

describe('partitions', () => {
  const insert = (id: string, status: string, time: string): string =>
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, status) VALUES (${id}, 'order', '1', 'order.placed', '{}', ${time}, '${status}')`;

  it.skipIf(!isHere.postgresql)(
    'on postgresql: what came too late for its day is moved there, and old days go when nothing waits in them',
    async () => {
      const { at, url } = await made('postgresql', { partitions: 'procedure' });
      for (const [status, time] of [
        ['pending', "now() + interval '8 days'"],
        ['sent', "now() - interval '40 days'"],
        ['pending', "now() - interval '30 days'"],
      ] as const)
        await at.run(insert('gen_random_uuid()', status, time));
      const rotate = (date: string): string =>
        `DO $$ BEGIN EXECUTE replace(pg_get_functiondef('rotate_outbox'::regproc), 'current_date', '(current_date ${date})'); CALL rotate_outbox(); END $$`;
      const places = async (): Promise<unknown> =>
        withConnection(url, async (connection) =>
          (
            await connection.query<{ place: string }>(
              "SELECT (tableoid = 'outbox_default'::regclass)::text AS place FROM outbox ORDER BY occurred_at",
            )
          ).map(({ place }) => place),
        );
      expect(await places()).toEqual(['true', 'true', 'true']);
      // Each call moves the clock on from where the one before has left it.
      for (const date of ['- 40', '+ 10', '+ 38']) await at.run(rotate(date));
      // The day that was sent is gone, that with a row that waits is not.
      expect(await places()).toEqual(['false', 'false']);
      expect((await at.problems()).filter(({ subject }) => subject === 'outbox')).toEqual([]);
    },
  );

  it.each(([...repetitions('mysql'), 'mariadb'] as const).filter((dialect) => isHere[dialect]))(
    'on %s: old days go when nothing waits in them',
    async (dialect) => {
      const { at, url } = await made(dialect, { partitions: 'procedure' });
      await at.run(insert("x'01'", 'sent', 'now()'));
      await at.run(insert("x'02'", 'pending', 'now() + interval 3 day'));
      await at.run('SET timestamp = unix_timestamp() + 30 * 86400; CALL rotate_outbox(14)');
      const rows = await withConnection(url, (connection) => connection.query('SELECT status FROM outbox'));
      expect(rows).toEqual([{ status: 'pending' }]);
      expect((await at.problems()).filter(({ subject }) => subject === 'outbox')).toEqual([]);
    },
  );
});
