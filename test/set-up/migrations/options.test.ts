import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { openContext } from '../../../src/cli/context.js';
import { databaseTarget } from '../../../src/cli/database.js';
import { runMigration } from '../../../src/cli/migration/index.js';
import { planMigration } from '../../../src/set-up/add-table/plan.js';
import type { MigrationOptions } from '../../../src/cli/options.js';
import type { ChangeOutcome } from '../../../src/core/outcome.js';
import { createStatements } from '../../../src/sql/create.js';
import type { LiveColumn, LiveTable } from '../../../src/sql/live.js';
import { deliveryColumn, outboxTable, type ColumnSpec } from '../../../src/sql/tables.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { temporaryProject } from '../../project.js';

const printed: string[] = [];
beforeEach(() => vi.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(String(text)) > 0));
afterEach(() => vi.restoreAllMocks());

async function migration(
  files: Record<string, string>,
  options: Partial<MigrationOptions>,
): Promise<{ readonly outcome: ChangeOutcome; readonly text: string; read(file: string): string }> {
  const root = temporaryProject(files);
  printed.length = 0;
  await runMigration(
    { cwd: root, table: 'outbox', format: 'json', quiet: true, write: true, ...options },
    () => 1_750_000_000_000,
  );
  const outcome = JSON.parse(printed.join('')) as ChangeOutcome;
  const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
  return {
    outcome,
    read,
    text: outcome.files
      .filter((file) => /migrations\//.test(file.path))
      .map((file) => read(file.path))
      .join(''),
  };
}

const project = (dependencies: readonly string[], more: Record<string, string> = {}): Record<string, string> => ({
  'package.json': JSON.stringify({
    name: 'app',
    dependencies: Object.fromEntries(dependencies.map((name) => [name, '*'])),
  }),
  'src/app.ts': 'export {};\n',
  ...more,
});
const knex = project(['knex', 'pg']);

describe('options of the table', () => {
  it('name table, schema, key and index, and are kept for the other commands', async () => {
    const { text, read } = await migration(knex, {
      tableName: 'order_events',
      schema: 'messaging',
      key: 'order_events_pk',
      index: 'order_events_waiting',
    });
    expect(text).toContain('CREATE TABLE "messaging"."order_events" (');
    expect(text).toContain('CONSTRAINT "order_events_pk" PRIMARY KEY ("id")');
    expect(text.replace(/\s+/g, ' ')).toContain(
      'CREATE INDEX "order_events_waiting" ON "messaging"."order_events" ("status", "occurred_at", "available_at")',
    );
    expect(JSON.parse(read('outboxify.json'))).toEqual({
      schemaVersion: 1,
      tables: {
        outbox: 'order_events',
        schema: 'messaging',
        outboxKey: 'order_events_pk',
        outboxIndex: 'order_events_waiting',
      },
    });
  });

  it('say that a schema of its own has to be there', async () => {
    expect((await migration(knex, { schema: 'messaging' })).outcome.reasons).toContainEqual({
      code: 'schema-needed',
      message: expect.stringContaining('CREATE SCHEMA messaging'),
    });
  });

  it('rename no tables of a service that has its code: it gets a configuration of its own in its folder', async () => {
    const member = (name: string): Record<string, string> => ({
      [`services/${name}/package.json`]: JSON.stringify({ name, dependencies: { knex: '*', pg: '*' } }),
      [`services/${name}/src/app.ts`]: 'export {};\n',
    });
    const root = temporaryProject({
      'package.json': JSON.stringify({ name: 'depot', workspaces: ['services/*'] }),
      ...member('orders'),
      ...member('parcels'),
    });
    const run = async (options: Partial<MigrationOptions>): Promise<ChangeOutcome> => {
      printed.length = 0;
      await runMigration(
        { cwd: root, table: 'outbox', format: 'json', quiet: true, write: true, ...options },
        () => 1_750_000_000_000,
      );
      return JSON.parse(printed.join('')) as ChangeOutcome;
    };
    expect(await run({ service: 'orders' })).toMatchObject({ outcome: 'written' });
    expect(await run({ service: 'parcels', tableName: 'news' })).toMatchObject({
      outcome: 'refused',
      reasons: [{ code: 'tables-of-others', message: expect.stringContaining("'--cwd services/parcels'") as string }],
    });
    expect(await run({ cwd: path.join(root, 'services/parcels'), tableName: 'news' })).toMatchObject({
      outcome: 'written',
    });
    const tableOf = async (service: string): Promise<string> =>
      databaseTarget(await openContext({ cwd: root, quiet: true }), { service, db: 'postgres://x' }).tables.outbox;
    expect([await tableOf('orders'), await tableOf('parcels')]).toEqual(['outbox', 'news']);
  });

  it('leave a configuration that is there as it is written', async () => {
    const spread = '{\n    "schemaVersion": 1,\n    "tables": {\n        "inbox": "seen"\n    }\n}\n';
    const { read } = await migration({ ...knex, 'outboxify.json': spread }, { tableName: 'order_events' });
    expect(read('outboxify.json')).toBe(
      '{\n    "schemaVersion": 1,\n    "tables": {\n        "inbox": "seen",\n        "outbox": "order_events"\n    }\n}\n',
    );
    const dense = await migration({ ...knex, 'outboxify.json': '{ "tables": {} }' }, { twoColumns: true });
    expect(dense.read('outboxify.json')).toBe('{ "tables": {"twoColumns": true} }');
  });

  it('name the database, which is kept for the other commands, beside services that are detected', async () => {
    const members = {
      ...project(['knex', 'mysql2']),
      'package.json': JSON.stringify({ name: 'depot', workspaces: ['services/*'] }),
      'src/app.ts': 'export {};\n',
    };
    for (const name of ['orders', 'parcels'])
      Object.assign(members, {
        [`services/${name}/package.json`]: JSON.stringify({
          name,
          dependencies: { knex: '*', mysql2: '*', amqplib: '*' },
        }),
        [`services/${name}/src/app.ts`]: 'export {};\n',
      });
    const { read } = await migration(members, { database: 'mariadb', service: 'parcels' });
    expect(JSON.parse(read('outboxify.json'))).toEqual({
      schemaVersion: 1,
      services: [
        { name: 'orders', root: 'services/orders' },
        { name: 'parcels', root: 'services/parcels', database: 'mariadb' },
      ],
    });

    const own = '{\n  "services": [\n    { "name": "app", "root": ".", "database": "mysql" }\n  ]\n}\n';
    const configured = await migration(
      { ...project(['knex', 'mysql2']), 'outboxify.json': own },
      { database: 'mariadb', tableName: 'events' },
    );
    expect(configured.read('outboxify.json')).toContain('{ "name": "app", "root": ".", "database": "mariadb" }');
    expect(JSON.parse(configured.read('outboxify.json'))).toMatchObject({ tables: { outbox: 'events' } });
    const told = await migration({ ...project(['knex', 'mysql2']), 'outboxify.json': own }, { database: 'mysql' });
    expect(told.read('outboxify.json')).toBe(own);
  });

  it('are read from the configuration', async () => {
    const tables = { columns: 'debezium', partialIndex: true, storage: { outbox: { fillfactor: 90 } } };
    const { text, outcome } = await migration({ ...knex, 'outboxify.json': JSON.stringify({ tables }) }, {});
    expect(text).toMatch(
      /"aggregatetype" character varying\(255\) NOT NULL,\s+"aggregateid" character varying\(255\) NOT NULL,\s+"type" character varying\(255\) NOT NULL,\s+"payload" jsonb NOT NULL/,
    );
    expect(text.replace(/\s+/g, ' ')).toContain(`("status", "occurred_at", "available_at") WHERE status <> 'sent'`);
    expect(text.replace(/\s+/g, ' ')).toContain('fillfactor = 90, autovacuum_vacuum_scale_factor = 0.01');
    expect(outcome.files.map((file) => file.path)).not.toContain('outboxify.json');
  });

  it('say who has to make the partitions', async () => {
    expect((await migration(knex, { partitions: 'procedure', schema: 'messaging' })).outcome.reasons).toContainEqual({
      code: 'schedule-rotation',
      message: expect.stringContaining(`'CALL "messaging"."rotate_outbox"()' run once a day`),
    });
    expect((await migration(knex, { partitions: 'pg_partman' })).outcome.reasons.map(({ code }) => code)).not.toContain(
      'schedule-rotation',
    );
  });

  it('are in the code that uses the table', async () => {
    const { read } = await migration(project(['typeorm', 'pg']), { columns: 'debezium', partialIndex: true });
    expect(read('src/outbox/runtime-settings.ts')).toContain(
      "aggregateType: 'aggregatetype',\n    aggregateId: 'aggregateid',\n    messageType: 'type',",
    );
    expect(read('src/outbox/outbox-message.entity.ts')).toContain(
      `['status', 'occurredAt', 'availableAt'], { where: "status <> 'sent'" })`,
    );
    expect(read('src/outbox/outbox-message.entity.ts')).toContain(
      "@Column({ name: 'aggregatetype', type: 'varchar', length: 255 })\n  aggregateType!: string;",
    );
  });

  it('have the code keep the trace context only when it is asked for', async () => {
    const valuesOf = async (options: Partial<MigrationOptions>): Promise<string> => {
      const { read } = await migration(project(['typeorm', 'pg', '@opentelemetry/api']), { ...options, manual: true });
      return ['runtime-settings', 'outbox-message.entity'].map((name) => read(`src/outbox/${name}.ts`)).join('');
    };
    const [plain, traced] = [await valuesOf({}), await valuesOf({ traceparent: true })];
    for (const text of ['traceparent: true', 'traceparent!: string | null;'])
      expect([plain.includes(text), traced.includes(text)]).toEqual([false, true]);
  });

  it('say which code was written before the table had the trace context', async () => {
    const before = await migration(project(['typeorm', 'pg']), {});
    const files = Object.fromEntries(before.outcome.files.map(({ path: file }) => [file, before.read(file)]));
    const { outcome, text } = await migration(project(['typeorm', 'pg'], files), { traceparent: true });
    expect(text).toContain('ADD COLUMN "traceparent" character varying(255)');
    expect(outcome.reasons).toContainEqual({
      code: 'code-without-trace',
      message: expect.stringContaining("'src/outbox/runtime-settings.ts' was written without") as string,
    });
  });
});

describe('the index of a table that is in use', () => {
  const column = ({ name, type, nullable }: ColumnSpec): LiveColumn => ({
    name,
    type: type.postgresql,
    notNull: !nullable,
    fractionalDigits: 6,
    isSetOnUpdate: false,
  });
  const key: LiveTable['indexes'][number] = {
    name: 'pk_outbox',
    schema: 'public',
    method: 'btree',
    isUnique: true,
    isPrimary: true,
    isValid: true,
    isReady: true,
    isLive: true,
    isVisible: true,
    isDeferrable: false,
    nullsNotDistinct: false,
    constraint: 'pk_outbox',
    predicate: null,
    included: [],
    keys: [
      {
        column: 'id',
        text: 'id',
        isDescending: false,
        nullsFirst: false,
        hasOtherCollation: false,
        collation: null,
        isDeterministic: true,
        prefix: null,
      },
    ],
  };
  const live: LiveTable = {
    role: 'outbox',
    dialect: 'postgresql',
    schema: 'public',
    name: 'outbox',
    kind: 'table',
    persistence: 'permanent',
    engine: null,
    columns: [...outboxTable.columns, deliveryColumn].map(column),
    indexes: [key],
    partitionKey: [],
    unloggedPartitions: [],
    takenNames: [],
  };

  function files(given: Record<string, string>, tool: string | null = null): Record<string, string> {
    const workspace = memoryWorkspace({ 'package.json': '{"name":"app","dependencies":{"pg":"*"}}', ...given });
    const [service] = resolveServices(workspace, defaultConfig);
    if (service === undefined) throw new Error('no service');
    const { changes, refusals } = planMigration({
      workspace,
      config: defaultConfig,
      service,
      role: 'outbox',
      name: null,
      now: 1_750_000_000_000,
      tool,
      database: 'postgresql',
      live,
      isConcurrent: true,
    });
    expect(refusals).toEqual([]);
    return Object.fromEntries(
      changes.filter(({ file }) => !file.startsWith('outbox/')).map(({ file, after }) => [file, after ?? '']),
    );
  }

  it('is made by goose, Flyway and golang-migrate as each wants it outside of a transaction', () => {
    expect(
      Object.values(files({ 'migrations/20240101000000_first.sql': '-- +goose Up\n-- +goose Down\n' }))[0],
    ).toMatch(
      /^-- \+goose NO TRANSACTION\n-- \+goose Up\n[^]*DROP INDEX CONCURRENTLY IF EXISTS "idx_outbox_status_time";\nCREATE INDEX CONCURRENTLY "idx_outbox_status_time"/,
    );
    expect(files({ 'sql/V3__first.sql': 'SELECT 1;' })['sql/V4__index_outbox.sql.conf']).toBe(
      'executeInTransaction=false\n',
    );
    // One batch is one transaction to PostgreSQL: a file for each statement.
    const pairs = files({ 'migrations/000003_first.up.sql': 'SELECT 1;' });
    expect(Object.keys(pairs)).toEqual(
      ['000004_index_outbox.up', '000004_index_outbox.down', '000005_index_outbox.up', '000005_index_outbox.down'].map(
        (name) => `migrations/${name}.sql`,
      ),
    );
    expect(Object.values(pairs).map((text) => text.split(';').length - 1)).toEqual([1, 0, 1, 1]);
  });
});

describe('options that are refused', () => {
  const relay = {
    'src/relay.ts': "export const claim = 'SELECT id FROM outbox WHERE status = $1 ORDER BY occurred_at';\n",
  };

  it.each([
    [
      'a partial index on MariaDB',
      project(['knex', 'mysql2']),
      { partialIndex: true, database: 'mariadb' },
      'mariadb has no partial indexes',
    ],
    [
      'a partial index on SQLite',
      project(['knex', 'better-sqlite3']),
      { partialIndex: true },
      'a query that repeats its condition',
    ],
    [
      'a partial index under a relay that binds the status',
      { ...knex, ...relay },
      { partialIndex: true, tableName: 'outbox' },
      "would not serve 'src/relay.ts'",
    ],
    [
      'a new table whose index is made concurrently',
      knex,
      { concurrently: true },
      "give its database with '--db <url>'",
    ],
    [
      'partitions of a table that is there',
      {
        ...knex,
        'migrations/20240101000000_outbox.js': `exports.up = (knex) => knex.raw(\`${createStatements(outboxTable, { schema: null, name: 'outbox' }).join('; ')}\`);\n`,
      },
      { partitions: 'procedure' },
      'is there without partitions',
    ],
    [
      'partitions of a table with a long name',
      knex,
      { partitions: 'procedure', tableName: 'e'.repeat(54) },
      '53 characters at most',
    ],
    [
      'partitions on SQLite',
      project(['knex', 'better-sqlite3']),
      { partitions: 'procedure' },
      'SQLite has no partitions',
    ],
    [
      'pg_partman on MariaDB',
      project(['knex', 'mysql2']),
      { partitions: 'pg_partman', database: 'mariadb' },
      "with 'procedure'",
    ],
    [
      'an index that is called as the key is',
      knex,
      { index: 'pk_outbox' },
      "'pk_outbox' would be the name of two things",
    ],
    [
      'storage parameters on SQLite',
      project(['knex', 'better-sqlite3']),
      { storage: { fillfactor: 80 } },
      'sqlite has no storage parameters',
    ],
  ] as const)('%s', async (_, files, options, says) => {
    const { outcome } = await migration(files, options);
    expect([outcome.outcome, outcome.files, outcome.reasons.map(({ code }) => code)]).toEqual([
      'refused',
      [],
      ['option-not-possible'],
    ]);
    expect(outcome.reasons[0]?.message).toContain(says);
  });
});

describe("the ORM's schema", () => {
  const source = (schema: string): string => `new DataSource({ type: 'postgres', schema: ${schema} });`;
  it.each([
    ['typeorm', source("process.env.SCHEMA ?? 'apiary'"), 'apiary'],
    ['typeorm', source('process.env.SCHEMA'), 'public'],
    ['sequelize', "new Sequelize(url, { dialect: 'postgres', define: { schema: 'apiary' } });", 'apiary'],
    ['sequelize', "new Sequelize({ searchPath: 'apiary', dialectOptions: { prependSearchPath: true } });", 'apiary'],
    ['sequelize', "new Sequelize({ searchPath: 'apiary', dialect: 'postgres' });", ''],
    ['knex', "knex({ client: 'pg', searchPath: ['apiary', 'public'] });", 'apiary'],
    ['knex', "knex({ client: 'pg' }); route({ url: '/', schema: 'hive' });", ''],
  ])('is followed for %s: %s', async (orm, code, schema) => {
    const { read, text } = await migration(
      project([orm, 'pg'], { 'src/database.ts': code, 'tsconfig.json': '{}' }),
      {},
    );
    expect(read('src/outbox/runtime-settings.ts')).toContain(`schema: '${schema}'`);
    expect(/CREATE TABLE (?:IF NOT EXISTS )?(?:"(\w+)"\.)?"outbox"/.exec(text)?.[1] ?? '').toBe(schema);
  });

  it.each([
    ["{ schema: 'apiary' }", {}, 'apiary', false],
    ['{ disposeExternalPool: true }', {}, '', false],
    ['{ schema: process.env.SCHEMA }', {}, 'public', true],
    ['options', { schema: 'apiary' }, 'apiary', false],
  ])("is followed for Prisma's adapter: %s", async (options, flags, schema, isAsked) => {
    const files = {
      'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n}\n',
      'src/database.ts': `new PrismaClient({ adapter: new PrismaPg(pool, ${options}) });`,
      'tsconfig.json': '{}',
    };
    const { read, outcome } = await migration(project(['@prisma/client'], files), flags);
    expect(read('src/outbox/runtime-settings.ts')).toContain(`schema: '${schema}'`);
    expect(outcome.reasons.some(({ message }) => message.includes('computes its schema'))).toBe(isAsked);
  });

  it.each([
    ['"billing", "public"', {}, 'public'],
    ['"billing", "staff"', {}, 'billing'],
    ['"billing", "staff"', { schema: 'staff' }, 'staff'],
  ])("is one that Prisma's datasource lists: %s", async (listed, flags, schema) => {
    const files = {
      'prisma/schema.prisma': `datasource db {\n  provider = "postgresql"\n  schemas = [${listed}]\n}\n`,
      'tsconfig.json': '{}',
    };
    const { read, text } = await migration(project(['@prisma/client'], files), flags);
    expect(read('src/outbox/runtime-settings.ts')).toContain(`schema: '${schema}'`);
    expect(read('prisma/schema.prisma')).toContain(`@@schema("${schema}")`);
    expect(text).toContain(`CREATE TABLE "${schema}"."outbox"`);
  });
});
