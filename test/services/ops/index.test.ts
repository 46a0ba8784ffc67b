import { beforeAll, describe, expect, it } from 'vitest';
import { withConnection, type Binding, type DatabaseConnection } from '../../../src/check/schema/connection.js';
import { readFigures } from '../../../src/ops/figures.js';
import { purgeOutbox } from '../../../src/ops/purge.js';
import { requireTable } from '../../../src/ops/table.js';
import { readTrend } from '../../../src/ops/trend.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { isLong } from '../../repetitions.js';
import { createTables, operatedDatabases, store, type Operated } from './operated.js';

const databases = (await operatedDatabases()).filter(({ dialect }) => isLong() || dialect !== 'mariadb');
const day = 86_400;

/** The plans of all statements on the outbox that the work has asked, as text. */
async function plansOf(
  { url, dialect }: Operated,
  work: (connection: DatabaseConnection) => Promise<unknown>,
): Promise<readonly string[]> {
  const explain = dialect === 'sqlite' ? 'EXPLAIN QUERY PLAN' : 'EXPLAIN';
  return withConnection(
    url,
    async (connection) => {
      const asked: { readonly sql: string; readonly bindings: readonly Binding[] }[] = [];
      const note = (sql: string, bindings: readonly Binding[] = []): void => {
        if (/(?:FROM|UPDATE) \S*outbox\b/.test(sql)) asked.push({ sql, bindings });
      };
      await work({
        ...connection,
        query: (sql, bindings) => {
          note(sql, bindings);
          return connection.query(sql, bindings);
        },
        execute: (sql, bindings) => {
          note(sql, bindings);
          return connection.execute(sql, bindings);
        },
      });
      const plans: string[] = [];
      for (const { sql, bindings } of asked)
        plans.push(JSON.stringify(await connection.query(`${explain} ${sql}`, bindings), null, 1));
      return plans;
    },
    { isWriting: true },
  );
}

/** What a plan says that reads the whole table. */
const mysqlTable = /"table": "outbox",\s+(?:"partitions": null,\s+)?"type": "ALL"/;
const wholeTable: Readonly<Record<Operated['dialect'], RegExp>> = {
  postgresql: /Seq Scan on outbox/,
  mysql: mysqlTable,
  mariadb: mysqlTable,
  sqlite: /SCAN outbox(?! USING)/,
};

const designs = databases.flatMap((database) =>
  database.dialect === 'postgresql'
    ? [
        { database, partialIndex: false },
        { database, partialIndex: true },
      ]
    : [{ database, partialIndex: false }],
);

describe.each(designs)(
  'on $database.dialect, partial index $partialIndex, an index serves',
  ({ database, partialIndex }) => {
    beforeAll(async () => {
      if (!database.available) return;
      await createTables(database, { ...defaultTables, partialIndex });
      for (let part = 0; part < 10; part += 1)
        await store(database, { status: 'sent', age: 20 * day - part, count: 1000 });
      for (const status of ['pending', 'failed'] as const) await store(database, { status, age: 60, count: 20 });
      await database.rows(
        {
          postgresql: 'ANALYZE outbox',
          mysql: 'ANALYZE TABLE outbox',
          mariadb: 'ANALYZE TABLE outbox',
          sqlite: 'ANALYZE',
        }[database.dialect],
      );
    });

    it.skipIf(!database.available)('ops lag, and each batch of a purge', async () => {
      const lag = await plansOf(database, (connection) => readFigures(connection, defaultTables));
      const trend = await plansOf(database, async (connection) =>
        readTrend(await requireTable(connection, defaultTables, 'outbox')),
      );
      const stop = new AbortController();
      // A batch is a small part of these 10,000 rows, as it is in a real table: a larger one is read faster without an index.
      const purge = await plansOf(database, async (connection) =>
        purgeOutbox(await requireTable(connection, defaultTables, 'outbox'), 14, {
          batch: 10,
          signal: stop.signal,
          onBatch: () => stop.abort(),
        }),
      );
      expect([lag.length, trend.length, purge.length]).toEqual([5, 5, 2]);
      // Of what was sent, a partial index has nothing to show.
      for (const plan of [...(partialIndex ? [] : [...lag, ...trend]), ...purge])
        expect(plan).not.toMatch(wholeTable[database.dialect]);
      // The pattern knows what it is to find.
      expect(
        (
          await plansOf(database, (connection) => connection.query('SELECT COUNT(*) FROM outbox WHERE attempts > 1'))
        )[0],
      ).toMatch(wholeTable[database.dialect]);
    });
  },
);
