import { execFile, execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { OrmId } from '../../../src/core/config.js';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { temporaryProject } from '../../project.js';
import { repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { linkPackages, type InstalledTool } from '../../tools/link.js';
import { service } from '../service.js';
import { isHere, keepsApart, target, type Target } from '../target.js';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { renderService } from '../../outbox-code/render.js';

const [mongodb, prisma] = await Promise.all([service('mongodb'), service('prisma')]);

type Stack = readonly [OrmId, 'postgresql' | 'mariadb' | 'mongodb', 'cjs' | 'esm', InstalledTool?];

const BUILD = 'source/node_modules/@outboxify/runtime/dist';

function place([orm, database, language, tool]: Stack, hasPostgresJs = false): string {
  const style = { language, importExtension: language === 'esm' ? '.js' : '', quotes: 'single' } as const;
  const files = renderService({ orm, database }, { style: { ...style, hasPostgresJs } });
  const root = temporaryProject({
    'package.json': JSON.stringify({ type: language === 'esm' ? 'module' : 'commonjs' }),
    ...Object.fromEntries(files.map(({ file, content }) => [file, content])),
  });
  symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
  const folder = installRuntime(path.join(root, 'source'));
  if (tool !== undefined) linkPackages(path.join(root, 'source'), tool);
  if (orm === 'prisma')
    symlinkSync(path.join(prisma.url, 'node_modules/@prisma'), path.join(folder, '../../@prisma'), 'junction');
  return root;
}

/** A database with rows of the team's in both tables. */
async function migrated(dialect: 'postgresql' | 'mariadb'): Promise<Target> {
  const at = await target(dialect);
  for (const role of ['outbox', 'inbox'] as const) {
    const { spec, options } = newTable(defaultTables, role, dialect);
    for (const statement of createStatements(spec, options)) await at.run(statement);
  }
  await keepsApart(at);
  return at;
}

/** A row that recovery would purge. */
function oldSentRow(dialect: string): string {
  const id = dialect === 'mariadb' ? `UNHEX('${'0'.repeat(32)}')` : `'${'0'.repeat(32)}'`;
  return `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, sent_at, status)
    VALUES (${id}, 'item', '1', 'item.added', '{}', '2001-01-01', '2001-01-01', '2001-01-01', 'sent')`;
}

function contentsOf(at: Target): Promise<unknown> {
  const tables = at.dialect === 'mariadb' ? 'SHOW TABLES' : 'SELECT count(*) FROM pg_tables';
  return Promise.all(['SELECT * FROM outbox', 'SELECT * FROM inbox', tables].map((sql) => at.query(sql)));
}

/** Runs the command of the manual. */
function check(cwd: string, url: string, more = {}): Promise<{ code: unknown; text: string }> {
  const args = ['--import', './source/outbox/runtime-settings.js', `${BUILD}/check/main.js`];
  const env = { OUTBOX_TEST_DATABASE_URL: url, ...more };
  return new Promise((resolve) =>
    execFile(process.execPath, args, { cwd, env }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, text: stdout + stderr }),
    ),
  );
}

function passed(isJoined = true) {
  const names = isJoined
    ? [
        'explicit commit',
        'explicit rollback',
        'commit',
        'rollback',
        'scope of one write',
        'duplicate',
        'relay',
        'recovery',
      ]
    : ['explicit commit', 'explicit rollback', 'commit', 'rollback', 'duplicate', 'relay'];
  return { code: 0, text: expect.stringMatching(`^${names.map((name) => `ok +${name}.*\n`).join('')}`) as string };
}

describe("the check on a team's database", () => {
  it.for<Stack>([
    ...withoutRerun<Stack>(
      ['typeorm', 'mariadb', 'cjs'],
      ['drizzle', 'postgresql', 'esm'],
      ['mongoose', 'mongodb', 'cjs', 'mongodb-6'],
    ),
    ...repetitions<Stack>(
      ['prisma', 'postgresql', 'cjs'],
      ['mikro-orm', 'postgresql', 'cjs', 'mikro-orm-6'],
      ['typeorm', 'postgresql', 'esm'],
      ['prisma', 'mariadb', 'esm'],
      ['drizzle', 'mariadb', 'cjs'],
      ['mikro-orm', 'mariadb', 'cjs', 'mikro-orm-6'],
      ['mikro-orm', 'postgresql', 'esm', 'mikro-orm-7'],
      ['mongodb', 'mongodb', 'esm', 'mongodb-7'],
      ['knex', 'postgresql', 'esm'],
      ['knex', 'mariadb', 'cjs'],
      ['kysely', 'postgresql', 'esm'],
      ['kysely', 'mariadb', 'esm'],
      ['sequelize', 'postgresql', 'cjs'],
      ['sequelize', 'mariadb', 'esm'],
      ['pg', 'postgresql', 'esm'],
      ['mysql2', 'mariadb', 'cjs'],
    ),
  ])("passes with %s on %s as %s, and leaves the team's rows alone", async (stack, { skip }) => {
    const [orm, database] = stack;
    if (database === 'mongodb') {
      skip(!mongodb.available);
      const url = new URL(mongodb.url);
      url.pathname = `/check_${randomBytes(4).toString('hex')}`;
      expect(await check(place(stack), url.href)).toEqual(passed());
      return;
    }
    skip(!isHere[database] || (orm === 'prisma' && !prisma.available));
    const at = await migrated(database);
    await at.run(oldSentRow(database));
    const before = await contentsOf(at);
    const client = orm === 'prisma' ? path.join(generateClient(prisma.url, database), 'index.js') : '';
    expect(await check(place(stack), at.url, { OUTBOX_TEST_PRISMA_CLIENT: client })).toEqual(
      passed(stack[3] !== 'mikro-orm-7'),
    );
    expect(await contentsOf(at)).toEqual(before);
  });

  it.skipIf(!isHere.postgresql).each([
    ['explicit rollback', 'explicit/outbox-event', /\(0, \w+\.isOff\)\(options\.events\)/, 'true'],
    ['commit', 'scope/one-transaction/defer', 'run: (onSent) =>', 'run() {}, unused: (onSent) =>'],
    ['rollback', 'orms/join-driver-pool', /\(0, \w+\.joinDriverPool\)\(.*;/, ''],
    ['scope of one write', 'scope/one-write/scope', '.measure(due,', '.measure([],'],
    ['duplicate', 'store/postgresql/rows', /String\(.*\.first\)\.startsWith\('t'\)/, 'true'],
    ['relay', 'store/postgresql/row-store', "SET status = 'sent'", "SET status = 'pending'"],
  ])('fails if %s is broken', async (name, stem, right, wrong) => {
    skipRerun();
    const [root, at] = [place(['pg', 'postgresql', 'cjs']), await migrated('postgresql')];
    const file = path.join(root, `${BUILD}/${stem}.js`);
    writeFileSync(file, readFileSync(file, 'utf8').replace(right, wrong));
    const before = await contentsOf(at);
    expect(await check(root, at.url)).toEqual({
      code: 1,
      text: expect.stringMatching(`FAILED  ${name}.*\n.*expected`) as string,
    });
    expect(await contentsOf(at)).toEqual(before);
  });

  it.for([
    [
      'drizzle',
      'postgresql',
      'outbox',
      'inbox',
      /^SKIPPED explicit.*\nSKIPPED outbox.*\nSKIPPED relay.*\nSKIPPED recovery.*\nok +duplicate.*\n$/,
    ],
    ['mysql2', 'mariadb', 'inbox', 'outbox', /^SKIPPED inbox.*\n(?:ok .*\n){7}$/],
  ] as const)('skips what %s on %s cannot test without an %s', async ([orm, dialect, one, other, text], { skip }) => {
    skipRerun();
    skip(!isHere[dialect]);
    const [root, at] = [place([orm, dialect, 'cjs']), await migrated(dialect)];
    await at.run(`DROP TABLE ${one}`);
    expect(await check(root, at.url)).toEqual({ code: 0, text: expect.stringMatching(text) as string });
    await at.run(`DROP TABLE ${other}`);
    expect(await check(root, at.url)).toEqual({ code: 2, text: expect.stringContaining('migrations') as string });
  });

  it("does not fall back on the service's own database", async () => {
    const result = await check(place(['pg', 'postgresql', 'cjs']), '', { DATABASE_URL: 'not an address' });
    expect(result).toEqual({ code: 2, text: expect.stringContaining('Set OUTBOX_TEST_DATABASE_URL') as string });
  });
});

// Its queries are promises of a class that nobody else can make.
it.skipIf(!isHere.postgresql)('the join of Postgres.js passes its self-test, which sends no statement', async () => {
  skipRerun();
  const script = `require('./source/outbox/runtime-settings');
    const { joinPool } = require('./${BUILD}/join');
    const { withOutbox } = require('./${BUILD}/scope');
    const sql = joinPool(require('postgres')(process.env.URL, { debug: (_, text) => console.log(text) }));
    console.error = console.log;
    withOutbox({ stage: 'dual-publish', events: [], quiet: true }, async () => await sql\`select 2\`).then(() => sql.end());`;
  const [cwd, { url }] = [place(['drizzle', 'postgresql', 'cjs'], true), await migrated('postgresql')];
  const env = { URL: url };
  const printed = execFileSync(process.execPath, ['-e', script], { cwd, env, encoding: 'utf8', timeout: 120_000 });
  // The client's own query for types is indented.
  expect(printed.match(/^\S.*/gm)).toEqual(['select 2']);
});

it.skipIf(!isHere.postgresql)('the join passes its self-test behind a queue of one query at a time', async () => {
  skipRerun();
  const script = `require('./source/outbox/runtime-settings');
    const { joinPool } = require('./${BUILD}/join');
    const { withOutbox } = require('./${BUILD}/scope');
    const pool = joinPool(new (require('pg').Pool)({ connectionString: process.env.URL }));
    console.error = console.log;
    pool.connect().then(async (client) => {
      pool.query = (...args) => client.query(...args);
      await withOutbox({ stage: 'dual-publish', events: [] }, async () => await pool.query('SELECT 2'));
      client.release();
      await pool.end();
    });`;
  const [cwd, { url }] = [place(['pg', 'postgresql', 'cjs']), await migrated('postgresql')];
  const options = { cwd, env: { URL: url }, encoding: 'utf8', timeout: 120_000 } as const;
  expect(execFileSync(process.execPath, ['-e', script], options)).toBe('');
});
