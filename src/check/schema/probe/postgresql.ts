import type { TablesConfig } from '../../../core/config.js';
import { ToolError } from '../../../core/errors.js';
import { forUsualColumns, withConnection, type DatabaseConnection } from '../connection.js';
import { tableName } from '../../../sql/identifiers.js';
import { backlog, batchSize, deliveries, eventIds, type Claim, type Probe, type Workers } from './evidence.js';
import { withValues, type OwnStatements } from './statements.js';

const always = '2000-01-01';
const copies = 'outboxify_probe';

/**
 * The backlog and the inbox are tried on the tables themselves, in transactions that are rolled back: whoever kills the check leaves
 * nothing behind. Two relays can only meet at rows that are committed: they get a small copy in a schema of its own, which the next probe
 * removes, should this one not come to it.
 */
export const probePostgresql: Probe = {
  async outbox(url, connection, { tables, statements }) {
    const outbox = tableName(tables, 'outbox');
    const claims = await inVain(connection, () => claimFromBacklog(connection, outbox, statements));
    // The dead rows of the backlog.
    await connection.execute(`VACUUM ${outbox}`);
    return { claims, workers: await meet(url, connection, { outbox, tables, statements }) };
  },
  async inbox(connection, { tables, statements }) {
    const inbox = tableName(tables, 'inbox');
    const counters = await readCounters(connection, inbox);
    const mistakes = await inVain(connection, () => deliver(connection, inbox, statements));
    // A rollback does not turn them back.
    for (const { name, value, isCalled } of counters)
      await connection.query('SELECT setval(?::regclass, ?::int8, ?::boolean)', [name, value, isCalled]);
    return mistakes;
  },
};

async function inVain<T>(connection: DatabaseConnection, use: () => Promise<T>): Promise<T> {
  await connection.execute('BEGIN');
  try {
    await connection.execute("SET LOCAL statement_timeout = '15s'");
    await connection.execute("SET LOCAL lock_timeout = '3s'");
    return await use();
  } finally {
    await connection.execute('ROLLBACK');
  }
}

const rows = (
  table: string,
  status: string,
  count: number,
): string => `INSERT INTO ${table} (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status, attempts)
  SELECT gen_random_uuid(), 'Probe', i::text, 'probe', '{}', clock_timestamp() - ${count} * interval '1 ms' + i * interval '1 ms', clock_timestamp() - interval '1 minute', '${status}', 0 FROM generate_series(1, ${count}) AS i`;

async function claimFromBacklog(
  connection: DatabaseConnection,
  outbox: string,
  { claim }: OwnStatements,
): Promise<readonly Claim[]> {
  await connection.execute(rows(outbox, 'sent', backlog));
  await connection.execute(rows(outbox, 'pending', backlog));
  await connection.execute(`ANALYZE ${outbox}`);
  await connection.execute(`PREPARE outboxify_claim AS ${claim(outbox)}`);
  const claims: Claim[] = [];
  for (const plan of ['custom', 'generic'] as const) {
    await connection.execute(`SET LOCAL plan_cache_mode = force_${plan}_plan`);
    const [row] = await connection.query<{ readonly 'QUERY PLAN': readonly { readonly Plan: PlanNode }[] }>(
      `EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) EXECUTE outboxify_claim ('${always}', ${batchSize})`,
    );
    const node = row?.['QUERY PLAN'][0]?.Plan;
    if (node === undefined) throw new Error('EXPLAIN has no plan');
    claims.push({ plan, claimed: node['Actual Rows'], read: node['Shared Hit Blocks'] + node['Shared Read Blocks'] });
  }
  await connection.execute('DEALLOCATE outboxify_claim');
  return claims;
}

interface PlanNode {
  readonly 'Actual Rows': number;
  readonly 'Shared Hit Blocks': number;
  readonly 'Shared Read Blocks': number;
}

async function deliver(
  connection: DatabaseConnection,
  inbox: string,
  { receive }: OwnStatements,
): Promise<readonly string[]> {
  const mistakes: string[] = [];
  for (const { event, consumer, isFirst, mistake } of deliveries) {
    await connection.execute('SAVEPOINT delivery');
    try {
      const [row] = await connection.query<{ readonly first: boolean }>(
        withValues(receive(inbox), [eventIds[event], consumer]),
      );
      if (consumer === null || (row?.first === true) !== isFirst) mistakes.push(mistake);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      if (consumer !== null) mistakes.push(`${mistake}, or fails: ${error.message}`);
      await connection.execute('ROLLBACK TO SAVEPOINT delivery');
    }
  }
  return mistakes;
}

interface Counter {
  readonly name: string;
  readonly value: string;
  readonly isCalled: boolean;
}

async function readCounters(connection: DatabaseConnection, table: string): Promise<readonly Counter[]> {
  const names = await connection.query<{ readonly name: string }>(
    "SELECT s.oid::regclass::text AS name FROM pg_depend d JOIN pg_class s ON s.oid = d.objid AND s.relkind = 'S' WHERE d.refobjid = to_regclass(?) AND d.deptype IN ('a', 'i')",
    [table],
  );
  const counters: Counter[] = [];
  for (const { name } of names)
    counters.push(
      ...(
        await connection.query<Omit<Counter, 'name'>>(
          `SELECT last_value::text AS value, is_called AS "isCalled" FROM ${name}`,
        )
      ).map((each) => ({ ...each, name })),
    );
  return counters;
}

async function meet(
  url: string,
  connection: DatabaseConnection,
  {
    outbox,
    tables,
    statements,
  }: { readonly outbox: string; readonly tables: TablesConfig; readonly statements: OwnStatements },
): Promise<Workers> {
  const copy = `${copies}.outbox`;
  await connection.execute(`DROP SCHEMA IF EXISTS ${copies} CASCADE`);
  await connection.execute(`CREATE SCHEMA ${copies}`);
  try {
    await connection.execute(`CREATE TABLE ${copy} (LIKE ${outbox} INCLUDING ALL)`);
    await connection.execute(rows(copy, 'pending', 3 * batchSize));
    const claim = withValues(statements.claim(copy), [always, String(batchSize)]);
    return await inVain(connection, async () => {
      const first = await connection.query<{ readonly id: string }>(claim);
      return withConnection(url, (opened) =>
        inVain(opened, async () => {
          const other = forUsualColumns(opened, tables);
          const second = await unlessHeld(() => other.query<{ readonly id: string }>(claim));
          if (second === null) return { first: first.length, second, shared: 0, isProducerHeld: false };
          const stored = await unlessHeld(() => other.execute(rows(copy, 'pending', 1)));
          const taken = new Set(first.map(({ id }) => id));
          return {
            first: first.length,
            second: second.length,
            shared: second.filter(({ id }) => taken.has(id)).length,
            isProducerHeld: stored === null,
          };
        }),
      );
    });
  } finally {
    await connection.execute(`DROP SCHEMA IF EXISTS ${copies} CASCADE`);
  }
}

/** Null: it waited for a lock until its time was over. */
export async function unlessHeld<T>(use: () => Promise<T>): Promise<T | null> {
  try {
    return await use();
  } catch (error) {
    if (error instanceof ToolError && error.code === 'database-locked') return null;
    throw error;
  }
}
