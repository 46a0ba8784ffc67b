import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { beforeAll, describe, expect, it } from 'vitest';
import { createStatements } from '../../../src/sql/create.js';
import { probeUrl } from '../../../src/check/schema/probe/probe.js';
import { ownStatements } from '../../../src/check/schema/probe/statements.js';
import { defaultTables, tableSpecs, type Dialect } from '../../../src/sql/tables.js';
import { repetitions, skipRerun, withoutRerun } from '../../repetitions.js';
import { freshDatabase } from '../service.js';
import { isHere, target, type Target } from '../target.js';
import { installedBin } from '../../pack/installed.js';

const relay = readFileSync('packages/runtime/src/store/postgresql/relay-rows.ts', 'utf8');
const inbox = readFileSync('packages/runtime/src/store/postgresql/rows.ts', 'utf8');
const options = {
  tables: defaultTables,
  statements: ownStatements(relay, inbox),
  isScratch: false,
  roles: ['outbox', 'inbox'] as const,
};
const tablesOf = (dialect: Dialect): string[] =>
  Object.values(tableSpecs).flatMap((spec) => createStatements(spec, { schema: null, name: spec.role, dialect }));
const rulesOf = async (url: string, changed: Partial<typeof options> = {}): Promise<string[]> =>
  (await probeUrl(url, { ...options, ...changed })).map(({ rule }) => rule);

const postgres = await freshDatabase();
describe.skipIf(!postgres.available)('the probe on PostgreSQL', () => {
  const run = async (...statements: readonly string[]): Promise<void> => {
    const client = new pg.Client({ connectionString: postgres.url });
    await client.connect();
    for (const statement of statements) await client.query(statement);
    await client.end();
  };
  /** What a dump has: schemas, relations, keys and indexes, counters and rows. */
  const dump = async (): Promise<unknown> => {
    const client = new pg.Client({ connectionString: postgres.url });
    await client.connect();
    const { rows } = await client.query(`SELECT
      (SELECT json_agg(nspname ORDER BY nspname) FROM pg_namespace WHERE nspname !~ '^pg_(temp|toast_temp)') AS schemas,
      (SELECT json_agg(json_build_object('name', c.oid::regclass, 'kind', c.relkind, 'options', c.reloptions, 'rights', c.relacl, 'index', pg_get_indexdef(c.oid)) ORDER BY c.oid) FROM pg_class c WHERE c.oid >= 16384) AS relations,
      (SELECT json_agg(json_build_array(conname, pg_get_constraintdef(oid)) ORDER BY oid) FROM pg_constraint WHERE oid >= 16384) AS constraints,
      (SELECT json_agg(json_build_array(schemaname, sequencename, last_value) ORDER BY sequencename) FROM pg_sequences) AS counters,
      (SELECT json_agg(o) FROM outbox o) AS outbox, (SELECT json_agg(i) FROM inbox i) AS inbox`);
    await client.end();
    return rows[0];
  };

  it('finds nothing in what the migration makes, and leaves the database as it was', async () => {
    skipRerun();
    await run(...tablesOf('postgresql'), 'ALTER TABLE inbox ADD COLUMN number bigint GENERATED ALWAYS AS IDENTITY');
    const before = await dump();
    expect(await probeUrl(postgres.url, options)).toEqual([]);
    expect(await dump()).toEqual(before);
  });

  it('leaves nothing behind when it is killed on the way', async () => {
    skipRerun();
    const before = await dump();
    const child = spawn(
      process.execPath,
      [installedBin(), 'check', '--cwd', 'schemas', '--db', postgres.url, '--probe'],
      { stdio: 'ignore' },
    );
    const client = new pg.Client({ connectionString: postgres.url });
    await client.connect();
    const sessions = async (query: string): Promise<number> =>
      (
        await client.query(
          'SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid() AND query ~ $1',
          [query],
        )
      ).rows.length;
    await expect.poll(() => sessions('^INSERT INTO "outbox"'), { timeout: 30_000, interval: 20 }).toBe(1);
    child.kill('SIGKILL');
    await expect.poll(() => sessions(''), { timeout: 30_000 }).toBe(0);
    await client.end();
    expect(await dump()).toEqual(before);
  });

  it('names a relay whose statement asks for more than one status', async () => {
    skipRerun();
    const statements = ownStatements(
      relay.replace("status = 'pending' AND occurred_at", "status IN ('pending', 'retry') AND occurred_at"),
      inbox,
    );
    expect(await rulesOf(postgres.url, { statements })).toEqual(['probe-backlog']);
  });

  it('names a relay that waits for another one, and an inbox that changes what it is given', async () => {
    skipRerun();
    const statements = ownStatements(
      relay.replace(' SKIP LOCKED`', '`'),
      inbox.replace('$2, $3, clock_timestamp()', 'lower($2), $3, clock_timestamp()'),
    );
    const problems = await probeUrl(postgres.url, { ...options, statements });
    expect(problems.map(({ rule, message }) => [rule, /'Facture' and 'facture'/.test(message)])).toEqual([
      ['probe-relays', false],
      ['probe-deliveries', true],
    ]);
  });

  it('names a plan that is slow once it is kept: a partial index and a parameter', async () => {
    skipRerun();
    await run(
      'DROP INDEX idx_outbox_status_time',
      "CREATE INDEX pending ON outbox (occurred_at) WHERE status = 'pending'",
    );
    // A status that is known only with the values.
    const statements = ownStatements(
      relay.replace(
        "status = 'pending' AND occurred_at >= $1",
        "status = left($1, 0) || 'pending' AND occurred_at >= $1::text::timestamptz",
      ),
      inbox,
    );
    expect(await rulesOf(postgres.url, { statements })).toContain('probe-generic-plan');
  });

  it('keeps away from tables with rows unless it is told, and then finds nothing against the partial index', async () => {
    skipRerun();
    await run("INSERT INTO inbox (event_id, consumer) VALUES (gen_random_uuid(), 'billing')");
    await expect(probeUrl(postgres.url, options)).rejects.toMatchObject({
      code: 'not-a-scratch-database',
      hint: expect.stringContaining('--scratch') as string,
    });
    expect(await rulesOf(postgres.url, { isScratch: true })).toEqual([]);
  });
});

const mysqls = ([...withoutRerun('mysql'), ...repetitions('mariadb')] as const).filter((dialect) => isHere[dialect]);

describe.each(mysqls)('the probe on %s', (dialect) => {
  const statements = ownStatements(relay, readFileSync('packages/runtime/src/store/mysql/rows.ts', 'utf8'));
  let at: Target;
  beforeAll(async () => {
    at = await target(dialect);
    for (const statement of tablesOf(dialect)) await at.run(statement);
  });
  const state = (): Promise<unknown> =>
    Promise.all(
      [
        'SHOW TABLES',
        'SHOW CREATE TABLE outbox',
        'SHOW CREATE TABLE inbox',
        'SELECT * FROM outbox',
        'SELECT * FROM inbox',
      ].map((sql) => at.query(sql)),
    );

  it('finds nothing in what the migration makes, and leaves the database as it was', async () => {
    const before = await state();
    expect(await probeUrl(at.url, { ...options, statements })).toEqual([]);
    expect(await state()).toEqual(before);
  });

  it('runs an inbox that does not store the message type', async () => {
    const receive = (table: string): string =>
      statements.receive(table).replace(' message_type,', '').replace('?, ?,', '?,');
    expect(await probeUrl(at.url, { ...options, roles: ['inbox'], statements: { ...statements, receive } })).toEqual(
      [],
    );
  });

  it('names rows that are sorted, and so locked, and a collation that takes two consumers for one', async () => {
    for (const statement of [
      'DROP INDEX idx_outbox_status_time ON outbox',
      'CREATE INDEX relay ON outbox (status, available_at, occurred_at)',
      'ALTER TABLE inbox MODIFY consumer varchar(190) CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci NOT NULL',
    ])
      await at.run(statement);
    const problems = await probeUrl(at.url, { ...options, statements });
    expect([...new Set(problems.map(({ rule }) => rule))]).toEqual([
      'probe-backlog',
      'probe-relays',
      'probe-deliveries',
    ]);
    expect(
      problems
        .filter(({ rule }) => rule === 'probe-deliveries')
        .map(({ message }) => message)
        .join(),
    ).toMatch(/'Facture' and 'facture'.*'Facturé'.*'Facture '/);
  });
});
