import { describe, expect, it } from 'vitest';
import { planMigration, type MigrationPlan } from '../../../src/set-up/add-table/plan.js';
import type { Config } from '../../../src/core/config.js';
import { createStatements } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { toWords } from '../../../src/set-up/migrations/names.js';
import { entityText } from '../../../src/set-up/migrations/typeorm/entity.js';
import { migrationFileName } from '../../../src/set-up/migrations/typeorm/style.js';
import { newTable } from '../../../src/sql/create.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';

const outboxWithDelivery = newTable(defaultTables, 'outbox', 'postgresql').spec;
const now = 1_750_000_000_000;
const config: Config = {
  schemaVersion: 1,
  exclude: [],
  publishers: [],
  writers: [],
  tables: { outbox: 'outbox', inbox: 'inbox', schema: null },
  services: [],
};
const manifest = JSON.stringify({ name: 'orders', dependencies: { typeorm: '^0.3.0', pg: '^8.0.0' } });
const dataSource = [
  "import { DataSource } from 'typeorm';",
  "export default new DataSource({ type: 'postgres', entities: [__dirname + '/**/*.entity{.ts,.js}'], migrations: [__dirname + '/migrations/*{.ts,.js}'] });",
].join('\n');

function plan(
  files: Record<string, string>,
  changed: { role?: 'outbox' | 'inbox'; name?: string; tables?: Partial<Config['tables']> } = {},
): MigrationPlan {
  const workspace = memoryWorkspace({
    'package.json': manifest,
    'src/data-source.ts': dataSource,
    ...files,
  });
  const [service] = resolveServices(workspace, config);
  if (service === undefined) throw new Error('no service');
  return planMigration({
    workspace,
    service,
    role: changed.role ?? 'outbox',
    name: changed.name ?? null,
    now,
    tool: null,
    database: null,
    live: null,
    isConcurrent: false,
    config: { ...config, tables: { ...config.tables, ...changed.tables } },
  });
}

function migrationOf({ changes }: MigrationPlan): { file: string; text: string } {
  const change = changes.find(({ file }) => /migrations\//.test(file));
  if (change === undefined) throw new Error(`no migration among ${changes.map(({ file }) => file).join(', ')}`);
  return { file: change.file, text: change.after ?? '' };
}

describe('the migration of the outbox', () => {
  it('comes with the entity and the code of the step', () => {
    for (const role of ['outbox', 'inbox']) {
      expect(plan({}, { role }).changes.map(({ file }) => file)).toEqual([
        `src/migrations/1750000000000-create-${role}.ts`,
        `src/outbox/${role}-message.entity.ts`,
        'src/outbox/runtime-settings.ts',
      ]);
    }
  });

  it('is a class as TypeORM writes it', () => {
    expect(migrationOf(plan({})).text).toMatchInlineSnapshot(`
      "import { MigrationInterface, QueryRunner } from 'typeorm';

      export class CreateOutbox1750000000000 implements MigrationInterface {
        name = 'CreateOutbox1750000000000';

        public async up(queryRunner: QueryRunner): Promise<void> {
          // The index finds unsent rows. They are short-lived: vacuum often.
          await queryRunner.query(\`
            CREATE TABLE "outbox" (
              "id" uuid NOT NULL,
              "aggregate_type" character varying(255) NOT NULL,
              "aggregate_id" character varying(255) NOT NULL,
              "message_type" character varying(255) NOT NULL,
              "payload" jsonb NOT NULL,
              "occurred_at" timestamp with time zone NOT NULL
                DEFAULT clock_timestamp(),
              "available_at" timestamp with time zone NOT NULL
                DEFAULT clock_timestamp(),
              "status" character varying(16) NOT NULL DEFAULT 'pending',
              "attempts" integer NOT NULL DEFAULT 0,
              "last_error" text,
              "sent_at" timestamp with time zone,
              "delivery" jsonb,
              CONSTRAINT "pk_outbox" PRIMARY KEY ("id")
            ) WITH (
              fillfactor = 70,
              autovacuum_vacuum_scale_factor = 0.01,
              autovacuum_vacuum_threshold = 1000,
              autovacuum_vacuum_cost_delay = 0
            )
          \`);
          await queryRunner.query(\`
            CREATE INDEX "idx_outbox_status_time"
              ON "outbox" ("status", "occurred_at", "available_at")
          \`);
        }

        public async down(queryRunner: QueryRunner): Promise<void> {
          // Events that were not published yet are lost with the table.
          await queryRunner.query(\`DROP TABLE "outbox"\`);
        }
      }
      "
    `);
  });

  it('takes over double quotes, four spaces, Pascal case and the import of the newest migration', () => {
    const existing =
      'import type { MigrationInterface, QueryRunner } from "typeorm";\n\nexport class AddOrders1740000000000 implements MigrationInterface {\n    async up(queryRunner: QueryRunner): Promise<void> {}\n    async down(queryRunner: QueryRunner): Promise<void> {}\n}\n';
    const { file, text } = migrationOf(plan({ 'src/migrations/1740000000000-AddOrders.ts': existing }));
    expect(file).toBe('src/migrations/1750000000000-CreateOutbox.ts');
    expect(text.split('\n').slice(0, 6)).toEqual([
      'import type { MigrationInterface, QueryRunner } from "typeorm";',
      '',
      'export class CreateOutbox1750000000000 implements MigrationInterface {',
      '    async up(queryRunner: QueryRunner): Promise<void> {',
      '        // The index finds unsent rows. They are short-lived: vacuum often.',
      '        await queryRunner.query(`',
    ]);
  });

  it('is CommonJS where the migrations are', () => {
    const existing =
      "module.exports = class AddOrders1740000000000 {\n\tname = 'AddOrders1740000000000'\n\n\tasync up(queryRunner) {}\n\tasync down(queryRunner) {}\n}\n";
    const { file, text } = migrationOf(plan({ 'src/migrations/1740000000000_add_orders.js': existing }));
    expect(file).toBe('src/migrations/1750000000000_create_outbox.js');
    expect(text).toMatch(/^module\.exports = class CreateOutbox1750000000000 \{\n\tname = 'CreateOutbox1750000000000'/);
    expect(text).toContain('\tasync up(queryRunner) {\n');
  });

  it('comes after a migration from the future', () => {
    const existing =
      "import { MigrationInterface, QueryRunner } from 'typeorm';\nexport class Later1900000000000 implements MigrationInterface {\n  public async up(queryRunner: QueryRunner): Promise<void> {}\n}\n";
    expect(migrationOf(plan({ 'src/migrations/1900000000000-later.ts': existing })).file).toBe(
      'src/migrations/1900000000001-create-outbox.ts',
    );
  });

  it('has the names of the configuration, and those of keys and index with them', () => {
    const { text } = migrationOf(plan({}, { tables: { outbox: 'order_events', schema: 'messaging' } }));
    expect(text).toContain('CREATE TABLE "messaging"."order_events" (');
    expect(text.replace(/\s+/g, ' ')).toContain(
      'CREATE INDEX "idx_order_events_status_time" ON "messaging"."order_events" ("status", "occurred_at", "available_at")',
    );
  });

  it('refuses a name that is no identifier', () => {
    expect(() => plan({}, { tables: { outbox: 'out"box' } })).toThrow(
      expect.objectContaining({ code: 'bad-table-name' }),
    );
  });
});

describe('what is there already', () => {
  const withAll = Object.fromEntries(plan({}).changes.map(({ file, after }) => [file, after ?? '']));

  it('is left alone, with the edits of later steps', () => {
    const edited = {
      ...withAll,
      'src/outbox/routes.ts': "export const routes = { 'order.placed': { transport: 'nest' } };\n",
    };
    expect(plan(edited)).toMatchObject({ refusals: [], changes: [], followUps: [] });
  });

  it.each([
    [
      'SQL',
      createStatements(outboxWithDelivery, { schema: 'public', name: 'outbox' })
        .map((sql) => `await queryRunner.query(\`${sql}\`);`)
        .join(' '),
    ],
    [
      'SQL in a double-quoted string',
      createStatements(outboxWithDelivery, { schema: null, name: 'outbox' })
        .map((sql) => `await queryRunner.query(${JSON.stringify(sql)});`)
        .join(' '),
    ],
    [
      'a Table of TypeORM that is made elsewhere',
      "await queryRunner.createTable(new Table({ name: 'outbox', columns: outboxColumns() }))",
    ],
  ])('a migration by %s is found, and only the code is added', (_, body) => {
    const files = {
      'src/migrations/1740000000000-own.ts': `export class Own1740000000000 { async up(queryRunner) { ${body} } }`,
    };
    expect(plan(files).changes.map(({ file }) => file)).not.toContainEqual(expect.stringContaining('migrations/'));
    expect(plan(files)).toMatchObject({ refusals: [], changes: { length: 1 } });
  });

  it('a second table of another name is known to the statements that both share', () => {
    const { refusals, changes } = plan(withAll, { role: 'inbox', tables: { inbox: 'processed_messages' } });
    const rows = changes.find(({ file }) => file === 'src/outbox/runtime-settings.ts');
    expect(refusals).toEqual([]);
    expect(rows?.before).toBe(withAll['src/outbox/runtime-settings.ts']);
    expect(rows?.after).toContain(`outbox: 'outbox',\n  inbox: 'processed_messages',`);
    expect(
      plan(
        { ...withAll, 'src/outbox/runtime-settings.ts': rows?.after ?? '' },
        { role: 'inbox', tables: { inbox: 'processed_messages' } },
      ).changes.map(({ file }) => file),
    ).not.toContain('src/outbox/runtime-settings.ts');
  });

  it('a table whose name only begins the same is another one', () => {
    const files = {
      'src/migrations/1740000000000-own.ts':
        'export class Own1740000000000 { async up(q) { await q.query(`CREATE TABLE "outbox_archive" ()`) } }',
    };
    expect(migrationOf(plan(files)).file).toContain('create-outbox');
  });

  it('a file in the way is a refusal', () => {
    expect(plan({ 'src/outbox/runtime-settings.ts': 'export const store = 1;\n' }).refusals).toEqual([
      {
        code: 'file-exists',
        message: expect.stringContaining("'src/outbox/runtime-settings.ts' exists and is not what would be written"),
      },
    ]);
  });

  it('an identical file is not', () => {
    const settings = 'src/outbox/runtime-settings.ts';
    const answer = plan({ [settings]: withAll[settings] ?? '' });
    expect(answer.refusals).toEqual([]);
    expect(answer.changes.map(({ file }) => file)).not.toContain(settings);
  });
});

describe('the data source', () => {
  it.each([
    ['a pattern beside the file', "entities: [__dirname + '/**/*.entity{.ts,.js}']", []],
    ['a joined pattern', "entities: [join(__dirname, '**', '*.entity.{ts,js}')]", []],
    ['a pattern of compiled files', "entities: ['dist/**/*.entity.js']", []],
    ['a template literal', 'entities: [`${__dirname}/**/*.entity.ts`]', []],
    ['classes', 'entities: [Order, OrderLine]', ['register-entity']],
    ['a pattern of another folder', "entities: [__dirname + '/orders/*.entity.ts']", ['register-entity']],
    ['forFeature', 'autoLoadEntities: true', ['register-entity']],
    [
      'a list that is computed',
      'entities: [__dirname + settings.entities], migrations: [__dirname + settings.migrations]',
      ['register-entity'],
    ],
    ['a variable', "entities: ['src/**/*.entity.ts'], migrations: [process.env.MIGRATIONS]", ['register-migration']],
    ['synchronize by environment', "entities: ['src/**/*.entity.ts'], synchronize: !isProduction", ['synchronize']],
    ['synchronize off', "entities: ['src/**/*.entity.ts'], synchronize: false", []],
    ['synchronize', "entities: ['src/**/*.entity.ts'], synchronize: true", ['synchronize']],
    [
      'listed migrations',
      "entities: ['src/**/*.entity.ts'], migrations: [AddOrders1740000000000]",
      ['register-migration'],
    ],
  ])('with %s', (_, options, codes) => {
    const text = `import { DataSource } from 'typeorm';\nexport default new DataSource({ type: 'postgres', ${options} });\n`;
    expect(plan({ 'src/data-source.ts': text }).followUps.map(({ code }) => code)).toEqual(codes);
  });
});

describe('the entity', () => {
  const entityOf = (files: Record<string, string>): string =>
    plan(files, { role: 'inbox' }).changes.find(({ file }) => /\.entity\./.test(file))?.after ?? '';
  const source = (type: string): string =>
    `import { DataSource } from 'typeorm';\nexport default new DataSource({ type: '${type}', entities: ['src/**/*.entity.ts'] });\n`;

  it('says what MariaDB has', () => {
    expect(entityOf({ 'src/data-source.ts': source('mariadb') })).toMatchInlineSnapshot(`
      "import { Column, Entity, PrimaryColumn } from 'typeorm';

      /**
       * A message that a consumer has processed.
       * If TypeORM loads this, \`migration:generate\` keeps table, key and index.
       * Rows are written by SQL, never through this entity.
       */
      @Entity({ name: 'inbox' })
      export class InboxMessage {
        @PrimaryColumn({ name: 'event_id', type: 'binary', length: 16 })
        eventId!: Buffer;

        @PrimaryColumn({ type: 'varchar', length: 190, charset: 'utf8mb4', collation: 'utf8mb4_nopad_bin' })
        consumer!: string;

        @Column({ name: 'message_type', type: 'varchar', length: 255, charset: 'utf8mb4', collation: 'utf8mb4_bin', nullable: true })
        messageType!: string | null;

        @Column({ name: 'processed_at', type: 'datetime', precision: 6, default: () => 'CURRENT_TIMESTAMP(6)' })
        processedAt!: Date;

        @Column({ type: 'int', default: 0 })
        duplicates!: number;

        @Column({ name: 'last_duplicate_at', type: 'datetime', precision: 6, nullable: true })
        lastDuplicateAt!: Date | null;
      }
      "
    `);
  });

  it('is a schema in JavaScript, which has no decorators', () => {
    expect(entityText(newTable(config.tables, 'outbox', 'sqlite'), { language: 'cjs', namesKeys: true }))
      .toMatchInlineSnapshot(`
        "const { EntitySchema } = require('typeorm');

        /**
         * An event that waits to be sent, or was sent.
         * If TypeORM loads this, \`migration:generate\` keeps table, key and index.
         * Rows are written by SQL, never through this entity.
         */
        module.exports = new EntitySchema({
          name: 'OutboxMessage',
          tableName: 'outbox',
          columns: {
            id: { type: 'blob', primary: true },
            aggregateType: { name: 'aggregate_type', type: 'text' },
            aggregateId: { name: 'aggregate_id', type: 'text' },
            messageType: { name: 'message_type', type: 'text' },
            payload: { type: 'text' },
            occurredAt: { name: 'occurred_at', type: 'text', default: () => "strftime('%Y-%m-%d %H:%M:%f', 'now')" },
            availableAt: { name: 'available_at', type: 'text', default: () => "strftime('%Y-%m-%d %H:%M:%f', 'now')" },
            status: { type: 'text', default: 'pending' },
            attempts: { type: 'integer', default: 0 },
            lastError: { name: 'last_error', type: 'text', nullable: true },
            sentAt: { name: 'sent_at', type: 'text', nullable: true },
            delivery: { type: 'text', nullable: true },
          },
          indices: [{ name: 'idx_outbox_status_time', columns: ['status', 'occurredAt', 'availableAt'] }],
        });
        "
      `);
  });

  it('has no names of keys before TypeORM 0.3, whose ormconfig.json is read', () => {
    const old = {
      'package.json': manifest.replace('^0.3.0', '^0.2.30'),
      'src/data-source.ts': '',
      'ormconfig.json':
        '{ "type": "postgres", "entities": ["dist/**/*.entity.js"], "migrations": ["dist/db/migrations/*.js"] }',
    };
    expect(entityOf(old)).not.toContain('primaryKeyConstraintName');
    expect(migrationOf(plan(old)).file).toBe('src/db/migrations/1750000000000-create-outbox.ts');
    expect(plan(old).followUps.map(({ code }) => code)).not.toContain('table-only');
  });
});

describe('names', () => {
  const style = { timeFirst: true, separator: '-', words: 'kebab', time: 'milliseconds' } as const;

  it.each([
    [style, '1750000000000-create-outbox.ts'],
    [{ ...style, separator: '_', words: 'snake' } as const, '1750000000000_create_outbox.ts'],
    [{ ...style, timeFirst: false, separator: '', words: 'pascal' } as const, 'CreateOutbox1750000000000.ts'],
    [{ ...style, words: 'camel', time: 'date' } as const, '20250615150640-createOutbox.ts'],
  ])('%j gives %s', (fileName, expected) => {
    expect(migrationFileName('create outbox', now, { fileName, extension: '.ts' })).toBe(expected);
  });

  it('are split where people split them', () => {
    expect(toWords('CreateOrder_outbox-table', 'kebab')).toBe('create-order-outbox-table');
  });
});
