import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { runMigration } from '../../../src/cli/migration/index.js';
import type { MigrationOptions } from '../../../src/cli/options.js';
import type { ChangeOutcome } from '../../../src/core/outcome.js';
import { checkUrl } from '../../../src/check/schema/check.js';
import { withConnection } from '../../../src/check/schema/connection.js';
import { isMysql, type TableRole } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { fixtureTexts } from '../../../scripts/fixture-texts.mjs';
import { isLong, repetitions, withoutRerun } from '../../repetitions.js';
import { isHere, target } from '../target.js';
import { withKnex } from '../with-knex.js';

const printed: string[] = [];
vi.spyOn(process.stdout, 'write').mockImplementation((text) => printed.push(String(text)) > 0);

const tables = { outbox: 'outbox', inbox: 'inbox', schema: null };
const manifest = JSON.stringify({ name: 'app', dependencies: { knex: '^3.1.0' } });

/** What a fixture says in its first lines, and its statements. */
function read(text: string): {
  readonly role: TableRole;
  readonly sql: string;
  readonly refused: string | undefined;
  readonly hint: string;
  readonly query: string;
  readonly rows: unknown;
  readonly says: string;
} {
  const said = (word: string): string | undefined => new RegExp(`^-- ${word}: (.+)$`, 'm').exec(text)?.[1];
  const refused = said('refused');
  return {
    role: /^CREATE \w+ inbox\b/m.test(text) ? 'inbox' : 'outbox',
    sql: text,
    refused,
    hint: said('hint') ?? "Give ours another name with '--table <name>'",
    query: said('keeps') ?? '',
    rows: refused === undefined ? JSON.parse(said('as') ?? '') : null,
    says: said('says') ?? '',
  };
}

async function migration(root: string, table: TableRole, options: Partial<MigrationOptions>): Promise<ChangeOutcome> {
  printed.length = 0;
  await runMigration(
    { cwd: root, table, write: true, quiet: true, format: 'json', ...options },
    () => 1_750_000_000_000,
  );
  const outcome = JSON.parse(printed.join('')) as ChangeOutcome;
  // These tests are about the table, not the code beside it.
  const reasons = outcome.reasons.filter(({ code }) => code !== 'dependency-added');
  return { ...outcome, reasons, files: outcome.files.filter((file) => file.path.startsWith('migrations/')) };
}

/** MySQL's column is `varbinary`, for which the driver returns bytes. */
function decodeConsumer(row) {
  return Buffer.isBuffer(row.consumer) ? { ...row, consumer: row.consumer.toString() } : row;
}

const dialects = [...withoutRerun('postgresql'), ...repetitions('mysql'), 'mariadb', 'sqlite'] as const;

/** Only the long tests run a fixture that PostgreSQL has too, except for one upgrade of each table. */
function fixturesOf(dialect: (typeof dialects)[number]): ReturnType<typeof fixtureTexts> {
  const fixtures = fixtureTexts('upgrade', dialect);
  if (isLong() || dialect === 'postgresql') return fixtures;
  const repeated = fixtureTexts('upgrade', 'postgresql')
    .map(([name]) => name)
    .filter((name) => name !== 'outbox-before-retries' && name !== 'inbox-without-key');
  return fixtures.filter(([name]) => !repeated.includes(name));
}

describe.each(dialects)('a table that is there, on %s', (dialect) => {
  it.skipIf(!isHere[dialect]).each(fixturesOf(dialect))('%s', async (_, text) => {
    const { role, sql, refused, hint, query, rows, says } = read(text);
    const at = await target(dialect);
    const db = dialect === 'sqlite' ? `sqlite:${at.url}` : at.url;
    await at.run(sql);
    const root = temporaryProject({ 'package.json': manifest, 'src/app.js': '' });
    const outcome = await migration(root, role, { db, tableName: role });
    if (refused !== undefined) {
      expect([outcome.outcome, outcome.reasons.map(({ code }) => code)]).toEqual(['refused', ['other-table']]);
      expect(outcome.reasons[0]?.message).toContain(`: ${refused}. ${hint}`);
      return;
    }
    const lacksDelivery = role === 'outbox' && !/\bdelivery\b/.test(sql);
    expect(outcome.files.map((file) => file.path)).toEqual([
      `migrations/20250615150640_upgrade_${role}.js`,
      ...(lacksDelivery ? ['migrations/20250615150641_add_outbox_delivery.js'] : []),
    ]);
    // Written, and not run yet: another one would do the same again.
    expect(await migration(root, role, { db, tableName: role })).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: expect.arrayContaining([expect.objectContaining({ code: 'migration-waits' })]),
    });

    const kept = async (): Promise<unknown> =>
      (await withConnection(db, (connection) => connection.query(query))).map(decodeConsumer);
    await withKnex(path.join(root, 'migrations'), at, async (knex) => {
      await knex.migrate.latest();
      expect(await kept()).toEqual(rows);
      expect(readFileSync(path.join(root, outcome.files[0]?.path ?? ''), 'utf8').replace(/\n *\/\/ /g, ' ')).toContain(
        says,
      );
      expect((await checkUrl(db, tables, [role])).problems).toEqual([]);
      await knex.migrate.rollback(undefined, true);
      await knex.migrate.latest();
    });
    expect((await checkUrl(db, tables, [role])).problems).toEqual([]);
    expect((await migration(root, role, { db, tableName: role })).outcome).toBe('nothing-to-do');
  });

  it.skipIf(!isHere[dialect])('gets its index again, whether somebody or a migration has dropped it', async () => {
    const at = await target(dialect);
    const db = dialect === 'sqlite' ? `sqlite:${at.url}` : at.url;
    const drop = `DROP INDEX idx_outbox_status_time${isMysql(dialect) ? ' ON outbox' : ''}`;
    const root = temporaryProject({ 'package.json': manifest, 'src/app.js': '' });
    const migrate = (): Promise<void> =>
      withKnex(path.join(root, 'migrations'), at, async (knex) => {
        await knex.migrate.latest();
      });
    await migration(root, 'outbox', { database: dialect });
    await migrate();

    await at.run(drop);
    expect(await migration(root, 'outbox', { db })).toMatchObject({
      outcome: 'written',
      files: [{ path: 'migrations/20250615150641_upgrade_outbox.js' }],
    });
    expect(await migration(root, 'outbox', { db })).toMatchObject({
      outcome: 'nothing-to-do',
      reasons: expect.arrayContaining([expect.objectContaining({ code: 'migration-waits' })]),
    });
    await migrate();
    expect((await checkUrl(db, tables, ['outbox'])).problems).toEqual([]);

    writeFileSync(
      path.join(root, 'migrations/20250615150642_tidy.js'),
      `exports.up = (knex) => knex.raw('${drop}');\nexports.down = () => {};\n`,
    );
    await migrate();
    expect(await migration(root, 'outbox', { db, write: false })).toMatchObject({
      outcome: 'dry-run',
      files: [{ path: 'migrations/20250615150643_upgrade_outbox.js' }],
    });
    expect(await migration(root, 'outbox', { database: dialect })).toMatchObject({
      outcome: 'written',
      files: [{ path: 'migrations/20250615150643_upgrade_outbox.js' }],
    });
    await migrate();
    expect((await checkUrl(db, tables, ['outbox'])).problems).toEqual([]);
  });

  it.skipIf(!isHere[dialect])('as it is made today is left alone', async () => {
    const at = await target(dialect);
    const root = temporaryProject({ 'package.json': manifest, 'src/app.js': '' });
    for (const role of ['outbox', 'inbox'] as const) await migration(root, role, { database: dialect });
    await withKnex(path.join(root, 'migrations'), at, async (knex) => {
      await knex.migrate.latest();
    });
    const other = temporaryProject({ 'package.json': manifest, 'src/app.js': '' });
    for (const role of ['outbox', 'inbox'] as const)
      expect(await migration(other, role, { db: dialect === 'sqlite' ? `sqlite:${at.url}` : at.url })).toMatchObject({
        // This project makes no pool.
        reasons: role === 'outbox' && dialect !== 'sqlite' ? [{ code: 'pool-not-joined' }] : [],
        files: [],
      });
  });
});
