import type { TablesConfig } from '../../../core/config.js';
import { ToolError } from '../../../core/errors.js';
import { forUsualColumns, withConnection, type DatabaseConnection } from '../connection.js';
import { assertIdentifier, qualifiedFor } from '../../../sql/identifiers.js';
import type { TableRole } from '../../../sql/tables.js';
import { backlog, batchSize, deliveries, eventIds, type Claim, type Probe, type Workers } from './evidence.js';
import { claimOfMysql, withValues } from './statements.js';
import { unlessHeld } from './postgresql.js';

const always = '2000-01-01';

/**
 * MySQL and MariaDB know the size of a table only from committed rows: the backlog is in a copy of the outbox, which the next probe removes,
 * should this one not come to it. The inbox is tried itself, in a transaction that is rolled back.
 */
export const probeMysql: Probe = {
  async outbox(url, connection, { tables, statements }) {
    if (connection.isOldMysql === true)
      throw new ToolError(`'--probe' needs MySQL 8, and '${connection.address}' is older.`, {
        code: 'unsupported-database',
        hint: "Leave out '--probe': 'check --db' works there.",
      });
    const copy = nameOf(connection, tables, 'outbox', 'outboxify_probe_');
    await connection.execute(`DROP TABLE IF EXISTS ${copy}`);
    await connection.execute(`CREATE TABLE ${copy} LIKE ${nameOf(connection, tables, 'outbox')}`);
    try {
      for (const status of ['sent', 'pending']) await connection.execute(rows(copy, status, backlog));
      await connection.query(`ANALYZE TABLE ${copy}`);
      const claim = withValues(claimOfMysql(statements.claim(copy)), [always, '#']).replace("'#'", String(batchSize));
      return {
        claims: [await inVain(connection, () => claimFromBacklog(connection, claim))],
        workers: await meet(url, connection, { copy, tables, claim }),
      };
    } finally {
      await connection.execute(`DROP TABLE IF EXISTS ${copy}`);
    }
  },
  inbox: (connection, { tables, statements }) =>
    inVain(connection, () => deliver(connection, statements.receive(nameOf(connection, tables, 'inbox')))),
};

function nameOf({ dialect }: DatabaseConnection, tables: TablesConfig, role: TableRole, prefix = ''): string {
  assertIdentifier(tables[role], `the ${role} table`);
  return qualifiedFor(dialect, tables.schema, `${prefix}${tables[role]}`);
}

/** As a relay should work there: under REPEATABLE READ, a claim also locks the gaps between its rows. */
async function inVain<T>(connection: DatabaseConnection, use: () => Promise<T>): Promise<T> {
  await connection.execute('SET SESSION innodb_lock_wait_timeout = 3');
  await connection.execute('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
  await connection.execute('START TRANSACTION');
  try {
    return await use();
  } finally {
    await connection.execute('ROLLBACK');
  }
}

/** A recursion has 1000 steps there. */
const rows = (table: string, status: string, count: number): string => `
  INSERT INTO ${table} (id, aggregate_type, aggregate_id, message_type, payload, occurred_at, available_at, status, attempts)
  WITH RECURSIVE n AS (SELECT 0 AS i UNION ALL SELECT i + 1 FROM n WHERE i < ${Math.min(count, 1000) - 1}), m AS (SELECT 0 AS i UNION ALL SELECT i + 1 FROM m WHERE i < ${Math.ceil(count / 1000) - 1})
  SELECT UNHEX(REPLACE(UUID(), '-', '')), 'Probe', m.i * 1000 + n.i, 'probe', '{}', UTC_TIMESTAMP(6) - INTERVAL 1 HOUR + INTERVAL (m.i * 1000 + n.i) * 1000 MICROSECOND, UTC_TIMESTAMP(6) - INTERVAL 1 MINUTE, '${status}', 0 FROM m JOIN n`;

async function claimFromBacklog(connection: DatabaseConnection, claim: string): Promise<Claim> {
  const before = await readsOf(connection);
  const claimed = await connection.query(claim);
  return { plan: 'custom', claimed: claimed.length, read: (await readsOf(connection)) - before };
}

async function readsOf(connection: DatabaseConnection): Promise<number> {
  const counts = await connection.query<{ readonly Variable_name: string; readonly Value: string }>(
    "SHOW SESSION STATUS LIKE 'Handler\\_read\\_%'",
  );
  return counts
    .filter(({ Variable_name: name }) => !/rnd_deleted|retry/.test(name))
    .reduce((sum, { Value: value }) => sum + Number(value), 0);
}

/** An insert counts 1, an update 2. */
async function deliver(connection: DatabaseConnection, statement: string): Promise<readonly string[]> {
  const mistakes: string[] = [];
  // The code of release 0.1.0 has no parameter for the message type.
  const parameters = statement.split('?').length - 1;
  for (const { event, consumer, isFirst, mistake } of deliveries) {
    try {
      const touched = await connection.execute(statement, [eventIds[event], consumer, null].slice(0, parameters));
      if (consumer === null || (touched === 1) !== isFirst) mistakes.push(mistake);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      if (consumer !== null) mistakes.push(`${mistake}, or fails: ${error.message}`);
    }
  }
  return mistakes;
}

async function meet(
  url: string,
  connection: DatabaseConnection,
  { copy, tables, claim }: { readonly copy: string; readonly tables: TablesConfig; readonly claim: string },
): Promise<Workers> {
  const idsOf = (claimed: readonly { readonly id: unknown }[]): string[] =>
    claimed.map(({ id }) => (Buffer.isBuffer(id) ? id.toString('hex') : String(id)));
  return inVain(connection, async () => {
    const first = idsOf(await connection.query<{ readonly id: unknown }>(claim));
    return withConnection(url, (opened) =>
      inVain(opened, async () => {
        const other = forUsualColumns(opened, tables);
        const found = await unlessHeld(() => other.query<{ readonly id: unknown }>(claim));
        if (found === null) return { first: first.length, second: null, shared: 0, isProducerHeld: false };
        const stored = await unlessHeld(() => other.execute(rows(copy, 'pending', 1)));
        const second = idsOf(found);
        return {
          first: first.length,
          second: second.length,
          shared: second.filter((id) => first.includes(id)).length,
          isProducerHeld: stored === null,
        };
      }),
    );
  });
}
