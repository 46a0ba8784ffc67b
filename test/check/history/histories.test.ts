import { describe, expect, it } from 'vitest';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { historyProblems } from '../../../src/check/history/check.js';
import { createStatements } from '../../../src/sql/create.js';
import { defaultTables, tableSpecs, type Dialect, type TableRole } from '../../../src/sql/tables.js';
import { readScript } from '../../../src/tables/read-script.js';
import { noFiles } from '../../../src/tables/script/files.js';
import { scriptOf } from '../../../src/tables/sources.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';

await loadPhpParser();

const check = (files: Readonly<Record<string, string>>): string[] =>
  (historyProblems(memoryWorkspace(files), defaultTables) ?? ['none']).map((problem) =>
    typeof problem === 'string' ? problem : `${problem.file}:${problem.line} ${problem.rule}`,
  );
const sql = (role: TableRole, dialect: Dialect = 'postgresql'): string =>
  createStatements(tableSpecs[role], { schema: null, name: role, dialect })
    .map((statement) => `${statement};\n`)
    .join('');
const drop = 'DROP INDEX idx_outbox_status_time;\n';
const create = 'CREATE INDEX idx_outbox_status_time ON outbox (status, occurred_at);\n';

describe('the migrations of several databases', () => {
  it('are one history for each service of a monorepo', () => {
    const files = {
      'services/orders/package.json': '{}',
      'services/orders/migrations/001_outbox.sql': sql('outbox'),
      'services/orders/migrations/003_drop.sql': drop,
      'services/billing/package.json': '{}',
      'services/billing/migrations/002_outbox.sql': sql('outbox'),
      'services/billing/migrations/004_other.sql': 'ALTER TABLE outbox ADD COLUMN note text;',
    };
    expect(check(files)).toEqual(['services/orders/migrations/003_drop.sql:1 outbox-index']);
  });

  it('are told apart by their folders, where one manifest serves them all', () => {
    const files = {
      'package.json': '{}',
      'apps/a/db/migrations/1_outbox.sql': sql('outbox'),
      'apps/b/db/migrations/2_outbox.sql': sql('outbox'),
      'apps/b/db/migrations/3_drop.sql': drop,
      'apps/b/db/later/4_mend.sql': create,
    };
    expect(check(files)).toEqual([]);
    expect(check({ ...files, 'apps/b/db/later/4_mend.sql': 'SELECT 1;' })).toEqual([
      'apps/b/db/migrations/3_drop.sql:1 outbox-index',
    ]);
  });

  it('of one service may lie in several folders, by year or by module', () => {
    expect(
      check({
        'package.json': '{}',
        'migrations/2023/20230101_outbox.sql': sql('outbox'),
        'migrations/2024/20240101_drop.sql': drop,
      }),
    ).toEqual(['migrations/2024/20240101_drop.sql:1 outbox-index']);
    expect(
      check({
        'package.json': '{}',
        'src/outbox/migrations/1_a.sql': sql('outbox'),
        'src/inbox/migrations/2_b.sql': sql('inbox'),
        'src/inbox/migrations/3_c.sql': 'ALTER TABLE inbox DROP CONSTRAINT uq_inbox_event_consumer;',
      }),
    ).toEqual(['src/inbox/migrations/3_c.sql:1 inbox-unique']);
  });

  it('are found whatever their folder is called', () => {
    const files = {
      'db/changes/001_outbox.js': `exports.up = (knex) => knex.raw(\`${sql('outbox')}\`);\nexports.down = () => {};`,
      'src/schema/1800000000000-Tidy.ts': `export class Tidy1800000000000 {\n  async up(q) { await q.query('${drop.trim()}'); }\n  async down(q) {}\n}`,
    };
    expect(check(files)).toEqual(['src/schema/1800000000000-Tidy.ts:2 outbox-index']);
    expect(check({ ...files, 'src/schema/1800000000000-Tidy.ts': `export const query = '${drop.trim()}';` })).toEqual(
      [],
    );
  });

  it('are of the database that their SQL is for, also where its quotes are escaped', () => {
    const text = sql('outbox', 'sqlite')
      .split(';\n')
      .filter((each) => each !== '')
      .map((each) => `await knex.raw(${JSON.stringify(each)});`)
      .join('\n');
    expect(check({ 'migrations/1_a.js': `exports.up = async (knex) => {\n${text}\n};` })).toEqual([]);
  });

  it('are read as the SQL of each', () => {
    const releasedInbox = sql('inbox', 'mysql').replace('varbinary(190)', 'varchar(190) COLLATE utf8mb4_0900_bin');
    const files = {
      'db/mysql/1_a.sql': sql('outbox', 'mysql') + releasedInbox,
      'db/sqlite/1_a.sql': sql('outbox', 'sqlite') + sql('inbox', 'sqlite'),
      'db/postgres/1_a.sql': sql('outbox') + sql('inbox'),
    };
    expect(check(files)).toEqual([]);
    expect(
      check({
        ...files,
        'db/mysql/2_b.sql':
          'ALTER TABLE `outbox` DROP KEY `idx_outbox_status_time`, ADD KEY `relay` (`occurred_at`,`status`);',
      }),
    ).toEqual(['db/mysql/2_b.sql:1 outbox-index']);
    expect(check({ ...files, 'db/mysql/2_b.sql': 'ALTER TABLE inbox CONVERT TO CHARACTER SET utf8mb4;' })).toEqual([
      'db/mysql/2_b.sql:1 inbox-unique-collation',
    ]);
    expect(
      check({
        ...files,
        'db/sqlite/2_b.sql':
          'PRAGMA foreign_keys=off;\nCREATE TABLE new_outbox AS SELECT * FROM outbox;\nDROP TABLE outbox;\nALTER TABLE new_outbox RENAME TO outbox;',
      }).map((each) => each.split(' ')[1]),
    ).toContain('outbox-index');
  });
});

describe('whole seconds', () => {
  const seconds = sql('outbox').replaceAll('timestamp with time zone', 'timestamp(0) without time zone');

  it('are what Doctrine maps times to, and too coarse for everybody else', () => {
    const method = (statement: string): string => `$this->addSql('${statement.replaceAll("'", "\\'")}');`;
    const migration = `<?php\nfinal class Version20250101000000 extends AbstractMigration {\n  public function up(Schema $schema): void { ${seconds
      .split(/;\n/)
      .filter((each) => each !== '')
      .map(method)
      .join(' ')} }\n}`;
    expect(
      check({ 'composer.json': '{"require":{"doctrine/orm":"*"}}', 'migrations/Version20250101000000.php': migration }),
    ).toEqual([]);
    expect(check({ 'migrations/1_outbox.sql': seconds })).toEqual([
      'migrations/1_outbox.sql:1 outbox-occurred-at-precision',
    ]);
  });
});

describe('the order of migrations', () => {
  const knex = (text: string): string => `exports.up = (knex) => knex.raw(\`${text.replaceAll('`', '\\`')}\`);\n`;

  it.each([
    [
      'numbers are counted',
      { 'migrations/2_outbox.sql': sql('outbox'), 'migrations/9_drop.sql': drop, 'migrations/10_create.sql': create },
      [],
    ],
    [
      'Knex goes by letters',
      {
        'migrations/10_outbox.js': knex(sql('outbox')),
        'migrations/2_create.js': knex(create),
        'migrations/11_drop.js': knex(drop),
      },
      [],
    ],
    [
      'Flyway counts each part, and repeats last',
      {
        'db/migration/V1.2__outbox.sql': sql('outbox'),
        'db/migration/V1.10__drop.sql': drop,
        'db/migration/R__indexes.sql':
          'CREATE INDEX IF NOT EXISTS idx_outbox_status_time ON outbox (status, occurred_at);',
      },
      [],
    ],
    [
      'a baseline has what was before it',
      {
        'db/migration/V1__outbox.sql': sql('outbox'),
        'db/migration/V2__drop.sql': drop,
        'db/migration/B3__baseline.sql': sql('outbox'),
        'db/migration/V4__x.sql': 'ALTER TABLE outbox ADD x int;',
      },
      [],
    ],
    [
      'Drizzle keeps a journal',
      {
        'drizzle/0002_b.sql': sql('outbox'),
        'drizzle/0001_a.sql': drop,
        'drizzle/meta/_journal.json': '{ "entries": [{ "idx": 0, "tag": "0002_b" }, { "idx": 1, "tag": "0001_a" }] }',
      },
      ['drizzle/0001_a.sql:1 outbox-index'],
    ],
    [
      'TypeORM goes by the name of the class',
      {
        'src/migrations/b.ts': `export class First1700000000000 implements MigrationInterface { async up(q) { await q.query(\`${sql('outbox')}\`); } }`,
        'src/migrations/a.ts': `export class Second1800000000000 implements MigrationInterface { async up(q) { await q.query('${drop.trim()}'); } }`,
      },
      ['src/migrations/a.ts:1 outbox-index'],
    ],
    [
      'a dump of the schema beside migrations is passed over',
      {
        'db/migrations/1_outbox.sql': sql('outbox'),
        'db/migrations/2_x.sql': 'ALTER TABLE outbox ADD x int;',
        'db/schema.sql': sql('outbox').replace(/CREATE INDEX.*/, ''),
      },
      [],
    ],
    [
      'a schema file alone is what there is',
      { 'db/schema.sql': sql('outbox').replace(/CREATE INDEX.*/, '') },
      ['db/schema.sql:1 outbox-index'],
    ],
    [
      'what was pruned into a dump comes first',
      {
        'database/schema/pgsql-schema.sql': sql('outbox'),
        'database/migrations/2024_01_01_000000_x.php':
          "<?php\nreturn new class extends Migration {\n  public function up() { DB::statement('DROP INDEX idx_outbox_status_time'); }\n};",
      },
      ['database/migrations/2024_01_01_000000_x.php:3 outbox-index'],
    ],
  ])('%s', (_, files, expected) => {
    expect(check(files as unknown as Record<string, string>)).toEqual(expected);
  });
});

describe('names that say nothing', () => {
  it('of an index are known from where it was made', () => {
    const made = sql('outbox').replace('"idx_outbox_status_time"', '"IDX_a1b2c3"');
    expect(check({ 'migrations/1_a.sql': made, 'migrations/2_b.sql': 'DROP INDEX "public"."IDX_a1b2c3";' })).toEqual([
      'migrations/2_b.sql:1 outbox-index',
    ]);
  });

  it('are told from others where the table was made before a squash', () => {
    const squashed = { 'migrations/100_users.sql': 'CREATE TABLE users (id uuid);' };
    expect(check({ ...squashed, 'migrations/101_b.sql': drop })).toEqual(['migrations/101_b.sql:1 outbox-index']);
    expect(
      check({ ...squashed, 'migrations/101_b.sql': 'DROP INDEX outbox_by_topic;\nALTER TABLE outbox ADD x int;' }),
    ).toEqual(['none']);
  });

  it('of a table are known from where it becomes the outbox', () => {
    const files = {
      'migrations/1_a.sql': sql('outbox'),
      'migrations/2_b.sql': createStatements(tableSpecs.outbox, { schema: null, name: 'messages' })[0] ?? '',
      'migrations/3_c.sql': 'DROP TABLE outbox;\nALTER TABLE messages RENAME TO outbox;',
    };
    expect(check(files)).toEqual(['migrations/3_c.sql:2 outbox-index']);
    expect(check({ ...files, 'migrations/2_c.sql': 'CREATE INDEX relay ON messages (status, occurred_at);' })).toEqual(
      [],
    );
  });
});

describe('an index that is made CONCURRENTLY', () => {
  const relay = 'CREATE INDEX CONCURRENTLY relay ON outbox (status, occurred_at);\n';
  const ts = (head: string, text: string): string =>
    `${head}\nexport class A1800000000000 implements MigrationInterface {\n  ${text}\n  async up(q) { await q.query('${relay.trim()}'); }\n}\n`;

  it.each([
    ['dbmate', 'db/migrations/2_b.sql', `-- migrate:up\n${relay}`, ['2 index-in-transaction']],
    ['dbmate, told not to', 'db/migrations/2_b.sql', `-- migrate:up transaction:false\n${relay}`, []],
    ['goose', 'db/migrations/2_b.sql', `-- +goose Up\n${relay}`, ['2 index-in-transaction']],
    ['goose, told not to', 'db/migrations/2_b.sql', `-- +goose NO TRANSACTION\n-- +goose Up\n${relay}`, []],
    ['a transaction of its own', 'db/migrations/2_b.sql', `BEGIN;\n${relay}COMMIT;\n`, ['2 index-in-transaction']],
    [
      'Prisma, which sends all at once',
      'db/migrations/2_b/migration.sql',
      `${relay}SELECT 1;`,
      ['1 index-in-transaction'],
    ],
    ['Prisma, with nothing else', 'db/migrations/2_b/migration.sql', relay, []],
    ['TypeORM', 'db/migrations/1800000000000-b.ts', ts('', ''), ['4 index-in-transaction']],
    ['TypeORM, told not to', 'db/migrations/1800000000000-b.ts', ts('', 'transaction = false;'), []],
    ['plain SQL', 'db/migrations/2_b.sql', relay, []],
  ])('by %s', (_, file, text, expected) => {
    expect(check({ 'db/migrations/1_a.sql': sql('outbox'), [file]: text })).toEqual(
      expected.map((each) => `${file}:${each}`),
    );
  });

  it('IF NOT EXISTS is content with a broken one, unless that is dropped first', () => {
    const lenient = relay.replace('CONCURRENTLY', 'CONCURRENTLY IF NOT EXISTS');
    expect(check({ 'migrations/1_a.sql': sql('outbox'), 'migrations/2_b.sql': lenient })).toEqual([
      'migrations/2_b.sql:1 index-if-not-exists',
    ]);
    expect(
      check({
        'migrations/1_a.sql': sql('outbox'),
        'migrations/2_b.sql': `DROP INDEX CONCURRENTLY IF EXISTS relay;\n${lenient}`,
      }),
    ).toEqual([]);
  });
});

it('code that calls itself many times ends', () => {
  const text =
    "const all = (knex, n) => { all(knex, n); all(knex, n); all(knex, n); all(knex, n); all(knex, n); all(knex, n); };\nexports.up = async (knex) => {\n  all(knex, 9);\n  await knex.raw('DROP INDEX idx_outbox_status_time');\n};\n";
  expect(check({ 'migrations/1_a.sql': sql('outbox'), 'migrations/2_b.js': text })).toEqual([
    'migrations/2_b.js:4 outbox-index',
  ]);
  // Each call leaves one step. Without a limit on calls, the limit on depth would allow 88,573 of these.
  const counted =
    "const all = (knex) => { knex.raw('DROP INDEX a'); all(knex); all(knex); all(knex); };\nexports.up = (knex) => all(knex);\n";
  const options = { dialect: 'postgresql', builder: {}, load: () => null, files: noFiles } as const;
  expect(readScript(scriptOf('migrations/3_c.js', counted), options)).toHaveLength(4_999);
});
