// A service's own table `outbox` or `inbox` is left alone.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { TablesConfig } from '../../../src/core/config.js';
import type { ChangeOutcome } from '../../../src/core/outcome.js';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { findFreeName } from '../../../src/set-up/add-table/free-name.js';
import { createStatements } from '../../../src/sql/create.js';
import { tableSpecs, type TableRole } from '../../../src/sql/tables.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { resolveServices } from '../../../src/workspace/services.js';
import { memoryWorkspace } from '../../../src/workspace/workspace.js';
import { outboxify } from '../../cli/in-process.js';
import { temporaryProject } from '../../project.js';

await loadPhpParser();

type Files = Readonly<Record<string, string>>;

const manifest = (...names: string[]): Files => ({
  'package.json': JSON.stringify({ name: 'app', dependencies: Object.fromEntries(names.map((name) => [name, '*'])) }),
});
const ownTable = `CREATE TABLE outbox (id uuid PRIMARY KEY, aggregate_type text NOT NULL, aggregate_id text NOT NULL,
  message_type text NOT NULL, payload jsonb NOT NULL, occurred_at timestamptz NOT NULL, status text NOT NULL, sent_at timestamptz);
CREATE INDEX idx_outbox_status_time ON outbox (status, occurred_at);`;

function chosen(role: TableRole, files: Files): Partial<TablesConfig> {
  const workspace = memoryWorkspace({ ...manifest('pg'), ...files });
  const [service] = resolveServices(workspace, defaultConfig);
  if (service === undefined) throw new Error('no service');
  return findFreeName({ workspace, config: defaultConfig, service, role, tool: null, database: null }).tables;
}

describe.each(['outbox', 'inbox'] as const)('the name of the %s', (role) => {
  const Role = role === 'outbox' ? 'Outbox' : 'Inbox';

  it.each<[string, Files]>([
    ['a migration', { 'migrations/1_own.sql': `CREATE TABLE public."${role}" (id int);` }],
    ['a renaming', { 'migrations/1_own.sql': `ALTER TABLE letters RENAME TO ${role};` }],
    ['a builder', { 'migrations/1_own.js': `exports.up = (knex) => knex.schema.createTable('${role}', columns);` }],
    ['SQL in the code', { 'src/poll.js': `pool.query(\`SELECT id\n  FROM ${role} WHERE NOT done\`);` }],
    [
      'a constant in a call',
      { 'src/names.js': `exports.tables = { ${role}: '${role}' };`, 'src/poll.js': `db.collection(tables.${role});` },
    ],
    ['a constant in SQL', { 'src/poll.js': `const TABLE = '${role}';\npool.query(\`SELECT id FROM \${TABLE}\`);` }],
    ['a query builder', { 'src/poll.js': `db.selectFrom('${role}').selectAll();` }],
    ["code in the project's own folder of that name", { [`src/${role}/poll.js`]: `knex('${role}').first();` }],
    ['a model of Prisma', { 'prisma/schema.prisma': `model ${Role} {\n  id Int @id\n}\n` }],
    [
      'an entity of TypeORM',
      {
        'src/own.ts': `import { Entity, Column } from 'typeorm';\n@Entity()\nexport class ${Role} { @Column() body!: string }`,
      },
    ],
    ['a collection', { ...manifest('mongodb'), 'src/poll.js': `db.collection('${role}').find();` }],
    ['a model of Mongoose', { ...manifest('mongoose'), 'src/own.js': `new Schema({}, { collection: '${role}' });` }],
    [
      'an entity of Doctrine',
      {
        'src/Entity/Own.php': `<?php\nuse Doctrine\\ORM\\Mapping as ORM;\n#[ORM\\Entity]\n#[ORM\\Table(name: '${role}')]\nclass Own { #[ORM\\Column] public int $id; }`,
      },
    ],
  ])('is another if %s shows a table of that name', (_, files) => {
    expect(chosen(role, files)).toEqual({ [role]: `outboxify_${role}` });
  });

  it.each<[string, Files]>([
    [
      "outboxify's own table",
      { 'migrations/1.sql': createStatements(tableSpecs[role], { schema: null, name: role }).join(';\n') },
    ],
    ['a longer name', { 'migrations/1.sql': `CREATE TABLE ${role}_events (id int); SELECT 1 FROM ${role}_events;` }],
    [
      'an import, a queue and a comment',
      { 'src/a.js': `// from ${role}\nrequire('./${role}'); new Queue('${role}');` },
    ],
    ['a test', { 'test/a.test.js': `pool.query('DELETE FROM ${role}');` }],
  ])('stays beside %s', (_, files) => {
    expect(chosen(role, files)).toEqual({});
  });
});

describe('migration, beside an outbox that the service polls', () => {
  const files = {
    ...manifest('pg'),
    'migrations/001_tables.sql': ownTable,
    'src/db.js': "const { Pool } = require('pg');\nconst pool = new Pool();\nmodule.exports = { pool };\n",
  };
  const migrate = async (cwd: string, ...flags: string[]): Promise<ChangeOutcome> =>
    JSON.parse(
      (await outboxify(['migration', 'outbox', '--format', 'json', ...flags], { cwd })).stdout,
    ) as ChangeOutcome;

  it('creates a table of its own, and keeps that name', async () => {
    const cwd = temporaryProject(files);
    await outboxify(['init'], { cwd });
    const { patch, reasons } = await migrate(cwd, '--write');
    expect(patch).toContain('CREATE TABLE "outboxify_outbox"');
    expect(patch).not.toContain('TABLE "outbox"');
    expect(reasons.map(({ code }) => code)).toContain('other-table');
    expect(readFileSync(path.join(cwd, 'outboxify.json'), 'utf8')).toContain('"outbox": "outboxify_outbox"');
    expect((await migrate(cwd, '--upgrade')).outcome).toBe('nothing-to-do');
  });

  it('takes that table if the owner names it, and stays with it', async () => {
    const cwd = temporaryProject(files);
    const { patch } = await migrate(cwd, '--table', 'outbox', '--write');
    expect(patch).toMatch(/ALTER TABLE \S*"outbox"/);
    expect(patch).not.toContain('outboxify_outbox');
    expect((await migrate(cwd)).patch).toBe('');
  });

  it("does not give its entity the name of the service's", async () => {
    const cwd = temporaryProject({
      ...manifest('typeorm', 'pg'),
      'tsconfig.json': '{}',
      'src/own.ts': "import { Entity } from 'typeorm';\n@Entity('outbox')\nexport class OutboxMessage {}\n",
    });
    expect((await migrate(cwd)).patch).toContain('export class OutboxifyOutboxMessage');
  });
});
