import { describe, expect, it } from 'vitest';
import { planMigration, type MigrationPlan } from '../../../src/set-up/add-table/plan.js';
import type { Config } from '../../../src/core/config.js';
import { nextName, type Naming } from '../../../src/set-up/migrations/names.js';
import { createStatements } from '../../../src/sql/create.js';
import { type Dialect } from '../../../src/sql/tables.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';

const now = 1_750_000_000_000;
const config: Config = {
  schemaVersion: 1,
  exclude: [],
  publishers: [],
  writers: [],
  tables: { outbox: 'outbox', inbox: 'inbox', schema: null },
  services: [],
};

function plan(
  files: Record<string, string>,
  changed: { tool?: string; database?: Dialect; role?: 'outbox' | 'inbox'; name?: string } = {},
): MigrationPlan {
  const workspace = memoryWorkspace(files);
  const [service] = resolveServices(workspace, config);
  if (service === undefined) throw new Error('no service');
  return planMigration({
    workspace,
    config,
    service,
    role: changed.role ?? 'outbox',
    name: changed.name ?? null,
    now,
    tool: changed.tool ?? null,
    database: changed.database ?? null,
    live: null,
    isConcurrent: false,
  });
}

/** The migration, without the code beside it. */
const written = ({ changes }: MigrationPlan): Record<string, string> =>
  Object.fromEntries(
    changes.filter(({ file }) => !/(?:^|\/)outbox\//.test(file)).map(({ file, after }) => [file, after ?? '']),
  );
const refused = ({ refusals }: MigrationPlan): readonly string[] => refusals.map(({ code }) => code);
const manifest = (dependencies: readonly string[], more: object = {}): string =>
  JSON.stringify({ name: 'app', dependencies: Object.fromEntries(dependencies.map((name) => [name, '*'])), ...more });

describe('the name of the next migration', () => {
  const usual: Naming = { prefix: '', version: 'date', width: 0, separator: '_', words: 'snake' };
  const next = (...names: string[]): string =>
    nextName(
      names.map((file) => ({ file: `m/${file}`, text: '' })),
      { title: 'create outbox', now },
      usual,
    );

  it.each([
    [[], '20250615150640_create_outbox'],
    [['20240101000000_first.js'], '20250615150640_create_outbox'],
    [['20240101000000-add-users.js'], '20250615150640-create-outbox'],
    [['20400101000000_first.js'], '20400101000001_create_outbox'],
    [['1700000000000_add-users.js'], '1750000000000_create-outbox'],
    [['1900000000000_first.js'], '1900000000001_create_outbox'],
    [['1700000000_first.up.sql'], '1750000000_create_outbox'],
    [['000001_first.up.sql', '000009_second.up.sql'], '000010_create_outbox'],
    [['9_a.sql', '10_b.sql'], '11_create_outbox'],
    [['V1__first.sql', 'V1.2__add_users.sql'], 'V1.3__create_outbox'],
    [['V1_1__first.sql', 'V1_9__b.sql', 'V1_10__c.sql'], 'V1_11__create_outbox'],
    [['V2024_02_01__b.sql'], 'V2025_06_15__create_outbox'],
    [['V2040_02_29__b.sql'], 'V2040_03_01__create_outbox'],
    [['V2025_06_15_1__b.sql'], 'V2025_06_15_2__create_outbox'],
    [['V20240101_1200__y.sql'], 'V20250615_1506__create_outbox'],
    [['V20400101_2359__y.sql'], 'V20400102_0000__create_outbox'],
    [['20240101-first.sql'], '20250615-create_outbox'],
    [['2024.12.01T10.00.00.add-users.ts'], '2025.06.15T15.06.40.create-outbox'],
    [['2024.12.01T10.00.00.a.ts', '2040.12.31T23.59.59.b.ts'], '2041.01.01T00.00.00.create_outbox'],
    [['001.addUsers.sql'], '002.createOutbox'],
    [['001-first.sql', '002-AddUsers.sql'], '003-CreateOutbox'],
  ])('%j is followed by %s', (names, expected) => {
    expect(next(...names)).toBe(expected);
  });
});

describe('the tool of a project', () => {
  it('is the one that has migrations, where others are only installed', () => {
    const files = {
      'package.json': manifest(['knex', 'kysely', 'pg']),
      'db/migrations/20240101000000_first.js': 'exports.up = (knex) => knex.raw("SELECT 1");\n',
    };
    expect(Object.keys(written(plan(files)))).toEqual(['db/migrations/20250615150640_create_outbox.js']);
  });

  it('is not taken for Sequelize where db-migrate runs the folder', () => {
    const files = { 'package.json': manifest(['sequelize', 'db-migrate', 'pg']), 'index.js': '' };
    const [[file, text] = []] = Object.entries(written(plan(files)));
    expect([file, text]).toEqual(['migrations/20250615150640-create-outbox.js', expect.stringContaining('db.runSql(')]);
  });

  it.each([
    [{ '.db-migraterc': '{ "migrations-dir": "db/changes" }' }, {}],
    [{}, { up: 'db-migrate up --migrations-dir db/changes' }],
    [{ 'db/changes/20240101000000-first.js': 'exports.up = (db) => db.dropTable("old");\n' }, {}],
  ])('is db-migrate in the folder that it runs: %j %j', (files, scripts) => {
    const dependencies = { 'db-migrate': '^0.11.0', pg: '^8.0.0' };
    const planned = plan({ 'package.json': JSON.stringify({ dependencies, scripts }), 'index.js': '', ...files });
    expect(Object.keys(written(planned))).toEqual(['db/changes/20250615150640-create-outbox.js']);
  });

  it.each([
    [{}, "'knex migrate:latest'"],
    [{ 'migrate:make': 'knex migrate:make', 'db:migrate': 'knex migrate:latest' }, "'npm run db:migrate'"],
    [{ migrate: 'knex migrate:rollback && knex migrate:latest' }, "'knex migrate:latest'"],
    [{ migrate: 'knex migrate:latest --env production' }, "'knex migrate:latest'"],
  ])('is run by a script of the project that only migrates: %j', (scripts, command) => {
    const dependencies = { knex: '^3.0.0', pg: '^8.0.0' };
    expect(plan({ 'package.json': JSON.stringify({ dependencies, scripts }) }).howToMigrate).toBe(
      `run the migration with ${command}`,
    );
  });

  it('is said to need an entry if an index lists the migrations', () => {
    const { followUps } = plan({
      'package.json': manifest(['kysely', 'pg']),
      'migrations/001-first.ts': "import 'kysely';\nexport const up = () => {};",
      'migrations/index.ts': "export * as first from './001-first';",
    });
    expect(followUps.map(({ code }) => code)).toContain('migration-not-listed');
  });

  it('is asked for where several have a part, or none', () => {
    const two = plan({ 'package.json': manifest(['knex', 'kysely', 'pg']), 'index.js': '' });
    expect(refused(two)).toEqual(['several-migration-tools']);
    expect(two.refusals[0]?.message).toContain('knex (migrations), kysely (migrations)');
    expect(refused(plan({ 'package.json': manifest(['pg']), 'index.js': '' }))).toEqual(['no-migration-tool']);
    const shared = {
      'packages/db/package.json': manifest(['knex', 'pg']),
      'packages/db/migrations/20240101000000_first.js': 'exports.up = (knex) => knex.raw("SELECT 1");',
    };
    expect(plan({ 'package.json': manifest(['pg']), ...shared }).refusals[0]?.message).toContain(
      "those of Knex are in 'packages/db' ('--cwd packages/db')",
    );
    expect(
      Object.keys(written(plan({ 'package.json': manifest(['pg']), 'index.js': '' }, { tool: 'flyway' }))),
    ).toEqual(['src/main/resources/db/migration/V1__create_outbox.sql']);
    expect(refused(plan({ 'package.json': manifest(['pg']) }, { tool: 'liquibase' }))).toEqual(['unknown-tool']);
  });

  it('is found among the packages for development', () => {
    expect(
      Object.keys(written(plan({ 'package.json': manifest(['pg'], { devDependencies: { dbmate: '*' } }) }))),
    ).toEqual(['db/migrations/20250615150640_create_outbox.sql']);
  });

  it('is Flyway whose versions have underscores, too', () => {
    const after = (...names: string[]): readonly string[] =>
      Object.keys(
        written(
          plan({
            'package.json': manifest(['pg']),
            ...Object.fromEntries(names.map((name) => [`db/sql/${name}`, 'SELECT 1;\n'])),
          }),
        ),
      );
    expect(after('V2024_02_01__b.sql')).toEqual(['db/sql/V2025_06_15__create_outbox.sql']);
    expect(after('V1_1__x.sql', 'U1_1__x.sql')).toEqual([
      'db/sql/V1_2__create_outbox.sql',
      'db/sql/U1_2__create_outbox.sql',
    ]);
    expect(after('V20240101_1200__y.sql')).toEqual(['db/sql/V20250615_1506__create_outbox.sql']);
  });

  it('is Umzug with the names that it gives', () => {
    const first =
      "exports.up = async ({ context: queryInterface }) => { await queryInterface.sequelize.query('SELECT 1'); };\n";
    expect(
      Object.keys(
        written(
          plan({
            'package.json': manifest(['sequelize', 'umzug', 'pg']),
            'migrations/2024.12.01T10.00.00.a.ts': first,
          }),
        ),
      ),
    ).toEqual(['migrations/2025.06.15T15.06.40.create-outbox.ts']);
  });

  it("is Knex also where its migrations don't name it", () => {
    const files = {
      'database/migrations/001_users.js': "exports.up = k => k.schema.createTable('users', t => t.increments());\n",
      'database/migrations/002_orders.js': "exports.up = (k) => k.schema.createTable('orders', t => t.increments());\n",
      'database/migrations/003_rows.js': "exports.up = (k) => k('users').insert({ id: 1 });\n",
    };
    expect(Object.keys(written(plan({ 'package.json': manifest(['knex', 'pg']), ...files })))).toEqual([
      'database/migrations/004_create_outbox.js',
    ]);
    expect(Object.keys(written(plan({ 'package.json': manifest(['knex', 'kysely', 'pg']), ...files })))).toEqual([
      'database/migrations/004_create_outbox.js',
    ]);
    const both = plan({
      'package.json': manifest(['knex', 'sequelize', 'pg']),
      ...files,
      'migrations/20240101000000-first.js':
        "module.exports = { up: (queryInterface) => queryInterface.dropTable('old') };\n",
    });
    expect(refused(both)).toEqual(['several-migration-tools']);
    expect(both.refusals[0]?.message).toContain('knex (database/migrations), sequelize (migrations)');
  });

  it('is Kysely or Sequelize, not Knex, where the builders are theirs', () => {
    const of = (text: string): readonly string[] =>
      Object.keys(
        written(
          plan({ 'package.json': manifest(['knex', 'kysely', 'sequelize', 'pg']), 'migrations/003_first.js': text }),
        ),
      );
    expect(of("exports.up = async (db) => { await db.schema.dropTable('old').execute(); };\n")).toEqual([
      'migrations/004_create_outbox.js',
    ]);
    expect(
      of("exports.up = async (q, Sequelize) => { await q.addColumn('users', 'age', Sequelize.INTEGER); };\n"),
    ).toEqual(['migrations/004_create-outbox.js']);
  });

  it('is not numbered SQL where Prisma or Drizzle keep a record of the folder', () => {
    expect(
      refused(
        plan({
          'package.json': manifest(['pg']),
          'drizzle/migrations/0000_first.sql': 'SELECT 1;',
          'drizzle/migrations/meta/_journal.json': '{}',
        }),
      ),
    ).toEqual(['no-migration-tool']);
    expect(
      refused(
        plan({
          'package.json': manifest(['pg', 'prisma']),
          'prisma/migrations/20240101000000_first/migration.sql': 'SELECT 1;',
          'prisma/migrations/migration_lock.toml': '',
        }),
      ),
    ).toEqual(['no-migration-tool']);
  });
});

describe('the folder of the first migration', () => {
  const first = (
    dependencies: readonly string[],
    files: Record<string, string>,
    more: object = {},
  ): readonly string[] =>
    Object.keys(written(plan({ 'package.json': manifest([...dependencies, 'pg'], more), 'index.js': '', ...files })));

  it.each([
    ["path.join(__dirname, 'database', 'migrations')", 'server/database/migrations'],
    ['`${__dirname}/database/migrations`', 'server/database/migrations'],
    ["path.join(process.cwd(), 'steps')", 'server/steps'],
    ["['./old', './new']", 'server/new'],
  ])('is that of the knexfile, given as %s', (directory, expected) => {
    const knexfile = `const path = require('path');\nmodule.exports = { development: { client: 'pg', migrations: { tableName: 'steps', directory: ${directory} } } };\n`;
    expect(first(['knex'], { 'server/knexfile.js': knexfile })).toEqual([
      `${expected}/20250615150640_create_outbox.js`,
    ]);
  });

  it.each([
    ["extension: 'cjs'", 'cjs'],
    ["loadExtensions: ['.cjs']", 'cjs'],
    ["loadExtensions: ['.mjs', '.js']", 'js'],
    ["extension: 'ts'", 'ts'],
  ])('has the extension that the knexfile asks for with %s', (setting, extension) => {
    const files = { 'knexfile.js': `export default { client: 'pg', migrations: { ${setting} } };\n` };
    const changes = written(plan({ 'package.json': manifest(['knex', 'pg'], { type: 'module' }), ...files }));
    expect(Object.keys(changes)).toEqual([`migrations/20250615150640_create_outbox.${extension}`]);
    expect(Object.values(changes)[0]).toContain(extension === 'cjs' ? 'exports.up = ' : 'export async function up');
  });

  it.each([
    "const path = require('path'); module.exports = { 'config': path.resolve('server', 'config.js'), 'migrations-path': path.resolve('server', 'db', 'migrate'), 'models-path': path.resolve('server', 'models') };",
    "const { join } = require('path');\nmodule.exports = {\n  'migrations-path': join(__dirname, 'server/db/migrate'),\n  'models-path': 'server/models',\n};",
    '{ "migrations-path": "server/db/migrate", "models-path": "server/models" }',
  ])('is that of .sequelizerc: %s', (settings) => {
    expect(first(['sequelize', 'sequelize-cli'], { '.sequelizerc': settings })).toEqual([
      'server/db/migrate/20250615150640-create-outbox.js',
    ]);
  });

  it('is that of a data source of TypeORM, whatever its file is called, but not of a test', () => {
    const source = (folder: string): string =>
      `const { DataSource } = require('typeorm');\nmodule.exports = new DataSource({ type: 'postgres', migrations: ['${folder}/*.js'] });\n`;
    expect(first(['typeorm'], { 'src/ds.js': source('src/migration'), 'src/a.spec.js': source('src/other') })).toEqual([
      'src/migration/1750000000000-create-outbox.js',
    ]);
  });
});

describe('the database', () => {
  const knexOn = (driver: string, more: Record<string, string> = {}): Record<string, string> => ({
    'package.json': manifest(['knex', driver]),
    ...more,
  });

  it('is that of the driver', () => {
    expect(Object.values(written(plan(knexOn('pg'))))[0]).toContain('"payload" jsonb NOT NULL');
    expect(Object.values(written(plan(knexOn('better-sqlite3'))))[0]).toContain('"id" blob NOT NULL');
  });

  it('is that of an address or an image where no driver tells', () => {
    const address = { '.env.example': '# mysql://old\nDATABASE_URL=postgres://app@localhost/app\n' };
    expect(refused(plan(knexOn('bullmq')))).toEqual(['unknown-database']);
    expect(Object.values(written(plan(knexOn('bullmq', address))))[0]).toContain('"payload" jsonb NOT NULL');
    const both = { ...address, 'compose.yaml': 'services:\n  db:\n    image: mysql:8\n' };
    expect(refused(plan(knexOn('bullmq', both)))).toEqual(['unknown-database']);
  });

  it('need not be told from MariaDB for the outbox', () => {
    const ofMariadb = plan(knexOn('mysql2', { 'compose.yaml': 'services:\n  db:\n    image: mariadb:11\n' }));
    expect(Object.values(written(plan(knexOn('mysql2'))))[0]).toBe(Object.values(written(ofMariadb))[0]);
  });

  it('is MySQL or MariaDB as the image of Compose says, and asked for without one', () => {
    const asked = plan(knexOn('mysql2'), { role: 'inbox' });
    expect(refused(asked)).toEqual(['unknown-database']);
    expect(asked.refusals[0]?.message).toContain("'--database");
    const compose = (image: string): Record<string, string> =>
      knexOn('mysql2', { 'docker-compose.yml': `services:\n  db:\n    image: ${image}\n` });
    expect(Object.values(written(plan(compose('mariadb:11'), { role: 'inbox' })))[0]).toContain(
      'COLLATE utf8mb4_nopad_bin',
    );
    expect(Object.values(written(plan(compose('mysql:8.4'), { role: 'inbox' })))[0]).toContain('varbinary(190)');
    expect(Object.values(written(plan(knexOn('mysql2'), { role: 'inbox', database: 'mariadb' })))[0]).toContain(
      'COLLATE utf8mb4_nopad_bin',
    );
    expect(
      Object.values(written(plan({ 'package.json': manifest(['knex', 'mysql2', 'mariadb']) }, { role: 'inbox' })))[0],
    ).toContain('COLLATE utf8mb4_nopad_bin');
  });

  it('has to be one that the tool has', () => {
    expect(refused(plan({ 'package.json': manifest(['node-pg-migrate', 'mysql2']) }, { database: 'mysql' }))).toEqual([
      'unsupported-database',
    ]);
  });
});

describe('a table that is there', () => {
  const withoutCode = (files: Record<string, string>): MigrationPlan => {
    const whole = plan({ 'package.json': manifest(['knex', 'pg']), ...files });
    return { ...whole, changes: whole.changes.filter(({ file }) => !file.startsWith('outbox/')) };
  };
  const made = (up: string): MigrationPlan =>
    withoutCode({ 'migrations/20240101000000_outbox.js': `exports.up = (knex) => ${up};\n` });
  const builder = (
    more: string,
  ): string => `knex.schema.createTable('outbox', (t) => { t.uuid('id').primary(); t.string('aggregate_type').notNullable(); t.string('aggregate_id').notNullable(); t.string('message_type').notNullable();
    t.jsonb('payload').notNullable(); t.timestamp('occurred_at').notNullable(); t.timestamp('available_at').notNullable(); t.string('status', 16).notNullable(); t.timestamp('sent_at'); ${more} })`;

  it.each([
    [
      'SQL',
      `knex.raw(\`${createStatements(newTable(defaultTables, 'outbox', 'postgresql').spec, { schema: null, name: 'outbox' }).join('; ')}\`)`,
    ],
    [
      'a builder',
      builder(
        "t.integer('attempts').notNullable(); t.text('last_error'); t.jsonb('delivery'); t.index(['status', 'occurred_at']);",
      ),
    ],
  ])('by %s is left alone', (_, up) => {
    expect(made(up)).toMatchObject({ refusals: [], changes: [] });
  });

  it('is brought up to date as far as the migrations tell what it lacks', () => {
    const [change, second] = made(builder('')).changes;
    expect(second?.after).toContain('ADD COLUMN "delivery" jsonb');
    expect(change?.file).toBe('migrations/20250615150640_upgrade_outbox.js');
    expect(change?.after).toContain('ADD COLUMN "attempts" integer NOT NULL DEFAULT 0');
    expect(change?.after).toContain('CREATE INDEX "idx_outbox_status_time"');
    expect(change?.after).not.toContain('"sent_at"');
  });

  it('is made again where a later migration drops it', () => {
    const files = {
      'migrations/20240101000000_outbox.js': `exports.up = (knex) => ${builder('')};\n`,
      'migrations/20240102000000_gone.js': "exports.up = (knex) => knex.schema.dropTable('outbox');\n",
    };
    expect(withoutCode(files).changes.map(({ file }) => file)).toEqual(['migrations/20250615150640_create_outbox.js']);
  });

  it("is refused where it is somebody else's, and only mentioned where nothing tells what it is like", () => {
    expect(made("knex.raw('CREATE TABLE outbox (id uuid, recipient text)')").refusals).toMatchObject([
      { code: 'other-table', message: expect.stringContaining("it has no column 'payload'") },
    ]);
    expect(made("knex.schema.createTable('outbox', require('./columns').outbox)")).toMatchObject({
      refusals: [],
      changes: [],
      followUps: [{ code: 'table-not-compared' }, { code: 'no-delivery-column' }],
    });
  });

  it('of a longer name is another one', () => {
    expect(
      withoutCode({
        'migrations/20240101000000_old.js': "exports.up = (knex) => knex.raw('CREATE TABLE outbox_old (id uuid)');\n",
      }).changes,
    ).toHaveLength(1);
  });
});

describe('the text', () => {
  it('of Knex in TypeScript is typed, and takes over semicolons and indentation', () => {
    const files = {
      'package.json': manifest(['knex', 'pg']),
      'knexfile.ts': "export default { migrations: { directory: './src/db' } };\n",
      'src/db/20240101000000_first.ts':
        "import type { Knex } from 'knex'\n\nexport async function up(knex: Knex) {\n    await knex.raw('SELECT 1')\n}\n",
    };
    expect(written(plan(files, { role: 'inbox' }))).toMatchInlineSnapshot(`
      {
        "src/db/20250615150640_create_inbox.ts": "import type { Knex } from 'knex'

      export async function up(knex: Knex): Promise<void> {
          // The primary key decides which of two deliveries does the work.
          await knex.raw(\`
              CREATE TABLE "inbox" (
                  "event_id" uuid NOT NULL,
                  "consumer" character varying(190) NOT NULL,
                  "message_type" character varying(255),
                  "processed_at" timestamp with time zone NOT NULL
                      DEFAULT clock_timestamp(),
                  "duplicates" integer NOT NULL DEFAULT 0,
                  "last_duplicate_at" timestamp with time zone,
                  CONSTRAINT "uq_inbox_event_consumer"
                      PRIMARY KEY ("event_id", "consumer")
              ) WITH (
                  autovacuum_vacuum_scale_factor = 0.02,
                  autovacuum_vacuum_threshold = 1000
              )
          \`)
      }

      export async function down(knex: Knex): Promise<void> {
          // Messages that are delivered again are processed again.
          await knex.raw(\`DROP TABLE "inbox"\`)
      }
      ",
      }
    `);
  });

  it('of Knex in CommonJS on MariaDB has its backticks escaped', () => {
    expect(written(plan({ 'package.json': manifest(['knex', 'mysql2']) }, { database: 'mariadb' })))
      .toMatchInlineSnapshot(`
        {
          "migrations/20250615150640_create_outbox.js": "/** @param {import("knex").Knex} knex */
        exports.up = async function (knex) {
          // The index finds unsent rows.
          await knex.raw(\`
            CREATE TABLE outbox (
              id binary(16) NOT NULL,
              aggregate_type varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT
                NULL,
              aggregate_id varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT
                NULL,
              message_type varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT
                NULL,
              payload json NOT NULL,
              occurred_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
              available_at datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6),
              status varchar(16) CHARACTER SET ascii COLLATE ascii_bin NOT NULL
                DEFAULT 'pending',
              attempts int NOT NULL DEFAULT 0,
              last_error text NULL,
              sent_at datetime(6) NULL,
              \\\`delivery\\\` json NULL,
              PRIMARY KEY (id)
            ) ENGINE=InnoDB
          \`);
          await knex.raw(\`
            CREATE INDEX idx_outbox_status_time
              ON outbox (status, occurred_at, available_at)
          \`);
        };

        /** @param {import("knex").Knex} knex */
        exports.down = async function (knex) {
          // Events that were not published yet are lost with the table.
          await knex.raw(\`DROP TABLE outbox\`);
        };
        ",
        }
      `);
  });

  it('of Sequelize is an object for its own command, and exports for Umzug', () => {
    expect(written(plan({ 'package.json': manifest(['sequelize', 'sequelize-cli', 'pg']) }, { role: 'inbox' })))
      .toMatchInlineSnapshot(`
        {
          "migrations/20250615150640-create-inbox.js": "module.exports = {
          async up(queryInterface) {
            // The primary key decides which of two deliveries does the work.
            await queryInterface.sequelize.query(\`
              CREATE TABLE "inbox" (
                "event_id" uuid NOT NULL,
                "consumer" character varying(190) NOT NULL,
                "message_type" character varying(255),
                "processed_at" timestamp with time zone NOT NULL
                  DEFAULT clock_timestamp(),
                "duplicates" integer NOT NULL DEFAULT 0,
                "last_duplicate_at" timestamp with time zone,
                CONSTRAINT "uq_inbox_event_consumer"
                  PRIMARY KEY ("event_id", "consumer")
              ) WITH (
                autovacuum_vacuum_scale_factor = 0.02,
                autovacuum_vacuum_threshold = 1000
              )
            \`);
          },

          async down(queryInterface) {
            // Messages that are delivered again are processed again.
            await queryInterface.sequelize.query(\`DROP TABLE "inbox"\`);
          },
        };
        ",
        }
      `);
    expect(
      Object.values(written(plan({ 'package.json': manifest(['sequelize', 'umzug', 'pg']) }, { role: 'inbox' })))[0],
    ).toContain('exports.up = async ({ context: queryInterface }) => {');
  });

  it('of node-pg-migrate is SQL where the others are', () => {
    const files = {
      'package.json': manifest(['node-pg-migrate', 'pg']),
      'migrations/1700000000000_first.sql': '-- Up Migration\nSELECT 1;\n-- Down Migration\n',
    };
    expect(written(plan(files, { role: 'inbox' }))).toMatchInlineSnapshot(`
      {
        "migrations/1750000000000_create-inbox.sql": "-- Up Migration
      -- The primary key decides which of two deliveries does the work.
      CREATE TABLE "inbox" (
        "event_id" uuid NOT NULL,
        "consumer" character varying(190) NOT NULL,
        "message_type" character varying(255),
        "processed_at" timestamp with time zone NOT NULL DEFAULT clock_timestamp(),
        "duplicates" integer NOT NULL DEFAULT 0,
        "last_duplicate_at" timestamp with time zone,
        CONSTRAINT "uq_inbox_event_consumer" PRIMARY KEY ("event_id", "consumer")
      ) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_threshold = 1000);

      -- Down Migration
      -- Messages that are delivered again are processed again.
      DROP TABLE "inbox";
      ",
      }
    `);
  });

  it('of dbmate, goose, Flyway, pairs and numbered files has the way back as each of them has it', () => {
    const of = (file: string, text = 'SELECT 1;\n'): Record<string, string> =>
      written(plan({ 'package.json': manifest(['pg']), [file]: text }, { role: 'inbox', name: 'add inbox' }));
    expect(Object.values(of('db/migrations/20240101000000_first.sql', '-- migrate:up\n-- migrate:down\n'))[0]).toMatch(
      /^-- migrate:up\n[^]*CREATE TABLE "inbox"[^]*\n-- migrate:down\n[^]*DROP TABLE "inbox";\n$/,
    );
    expect(Object.values(of('db/migrations/20240101000000_first.sql', '-- +goose Up\n-- +goose Down\n'))[0]).toMatch(
      /^-- \+goose Up\n[^]*\n-- \+goose Down\n[^]*DROP TABLE "inbox";\n$/,
    );
    expect(Object.keys(of('sql/V3__first.sql'))).toEqual(['sql/V4__add_inbox.sql']);
    expect(Object.keys(of('migrations/000003_first.up.sql'))).toEqual([
      'migrations/000004_add_inbox.up.sql',
      'migrations/000004_add_inbox.down.sql',
    ]);
    expect(Object.values(of('migrations/003-first.sql'))[0]).toContain('-- To undo it: DROP TABLE "inbox";');
  });

  it.each([
    [[], 'migrations/20240101000000_first.sql', '-- migrate:up\r\n-- migrate:down\r\n'],
    [['knex'], 'migrations/20240101000000_first.js', 'exports.up = async (knex) => {};\r\n'],
  ])('has the line ends of the newest migration (%j)', (dependencies, file, text) => {
    const of = (before: string): string =>
      Object.values(written(plan({ 'package.json': manifest([...dependencies, 'pg']), [file]: before })))[0] ?? '';
    expect(of(text)).toMatch(/^(?:[^\r\n]*\r\n)+$/);
    expect(of(text.replaceAll('\r', ''))).not.toContain('\r');
  });
});
