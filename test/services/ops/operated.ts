import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { afterAll } from 'vitest';
import type { TablesConfig } from '../../../src/core/config.js';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { qualifiedFor } from '../../../src/sql/identifiers.js';
import { defaultTables, withOwnColumns, type Dialect } from '../../../src/sql/tables.js';
import { freshDatabase, service } from '../service.js';

/** A real database with the two tables, and how to fill them without the code under test. */
export interface Operated {
  readonly dialect: Dialect;
  readonly available: boolean;
  readonly url: string;
  rows<Row>(sql: string): Promise<readonly Row[]>;
  /** Runs a statement in a transaction that stays open until its end. */
  hold(sql: string): Promise<{ end(): Promise<void> }>;
  /** A time so many seconds ago, by the database's clock. */
  ago(seconds: number): string;
  /** An id as its column takes it. */
  id(uuid: string): string;
}

/** One of each kind, with nothing in it; removed when the file's tests are done. Call it at the top of a test file. */
export async function operatedDatabases(): Promise<readonly Operated[]> {
  return [await postgresql(), await mysqlOr('mariadb'), sqlite(), await mysqlOr('mysql')];
}

async function postgresql(): Promise<Operated> {
  const { url, available } = await freshDatabase();
  const rows = async <Row>(sql: string): Promise<readonly Row[]> => {
    const client = new pg.Client({ connectionString: url });
    await client.connect();
    return client
      .query(sql)
      .then((result) => result.rows as Row[])
      .finally(() => client.end());
  };
  const hold: Operated['hold'] = async (sql) => {
    const client = new pg.Client({ connectionString: url });
    await client.connect();
    await client.query('BEGIN');
    await client.query(sql);
    return { end: () => client.end() };
  };
  return {
    dialect: 'postgresql',
    available,
    url,
    rows,
    hold,
    ago: (seconds) => `clock_timestamp() - interval '${seconds} seconds'`,
    id: (uuid) => `'${uuid}'`,
  };
}

async function mysqlOr(dialect: 'mysql' | 'mariadb'): Promise<Operated> {
  const { available, url: server } = await service(dialect);
  const name = `ops_${randomBytes(5).toString('hex')}`;
  const on = async <Row>(url: string, sql: string): Promise<readonly Row[]> => {
    const connection = await mysql.createConnection(url);
    return connection
      .query(sql)
      .then(([result]) => (Array.isArray(result) ? (result as Row[]) : []))
      .finally(() => connection.end());
  };
  const url = server.replace(/\/[^/]*$/, `/${name}`);
  if (available) await on(server, `CREATE DATABASE ${name}`);
  if (available) afterAll(() => on(server, `DROP DATABASE ${name}`));
  const hold: Operated['hold'] = async (sql) => {
    const connection = await mysql.createConnection(url);
    await connection.query('START TRANSACTION');
    await connection.query(sql);
    return { end: () => connection.end() };
  };
  return {
    dialect,
    available,
    url,
    rows: (sql) => on(url, sql),
    hold,
    ago: (seconds) => `CURRENT_TIMESTAMP(6) - INTERVAL ${seconds} SECOND`,
    id: binary,
  };
}

/** It uses the tool's driver, since two copies of SQLite in one process release each other's locks. */
function sqlite(): Operated {
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-ops-'));
  const file = path.join(folder, 'shop.db');
  new DatabaseSync(file).exec('PRAGMA journal_mode = WAL');
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const rows = async <Row>(sql: string): Promise<readonly Row[]> => {
    const database = new DatabaseSync(file, { timeout: 10_000 });
    try {
      if (/^(?:select|explain)/i.test(sql)) return database.prepare(sql).all() as Row[];
      database.exec(sql);
      return [];
    } finally {
      database.close();
    }
  };
  const hold: Operated['hold'] = async (sql) => {
    const database = new DatabaseSync(file);
    database.exec(`BEGIN IMMEDIATE; ${sql}`);
    return {
      end: async () => {
        database.close();
      },
    };
  };
  return {
    dialect: 'sqlite',
    available: true,
    url: `sqlite:${file}`,
    rows,
    hold,
    ago: (seconds) => `strftime('%Y-%m-%d %H:%M:%f', 'now', '-${seconds} seconds')`,
    id: binary,
  };
}

const binary = (uuid: string): string => `x'${uuid.replaceAll('-', '')}'`;

/** Makes both tables anew, empty, as a migration of ours has them. */
export async function createTables({ dialect, rows }: Operated, tables: TablesConfig = defaultTables): Promise<void> {
  for (const role of ['outbox', 'inbox'] as const) {
    const { spec, options } = newTable(tables, role, dialect);
    await rows(`DROP TABLE IF EXISTS ${qualifiedFor(dialect, tables.schema, tables[role])}`);
    for (const statement of createStatements(spec, options)) await rows(statement);
  }
}

export interface StoredRows {
  readonly status: 'pending' | 'sent' | 'failed';
  /** Seconds since they were stored; sent ones went out at once. */
  readonly age: number;
  readonly count?: number;
  readonly type?: string;
  /** What the generated code has noted of the legacy send. */
  readonly note?: 'sent' | 'not confirmed';
  readonly table?: string;
  readonly columns?: TablesConfig['columns'];
}

/** Stores messages; answers their ids. */
export async function store(
  { rows, ago, id }: Operated,
  { status, age, count = 1, type = 'order.placed', note, table = 'outbox', columns = 'usual' }: StoredRows,
): Promise<string[]> {
  const ids = Array.from({ length: count }, () => randomUUID());
  const error =
    status === 'failed' ? "5, 'broker said no'" : note === undefined ? '0, NULL' : `0, 'legacy publish: ${note}'`;
  const values = ids.map(
    (uuid) =>
      `(${id(uuid)}, 'Order', '1', '${type}', '{"total": 12345678901234567890}', ${ago(age)}, '${status}', ${error}, ${status === 'sent' ? ago(age) : 'NULL'})`,
  );
  const names = withOwnColumns(
    'id, aggregate_type, aggregate_id, message_type, payload, occurred_at, status, attempts, last_error, sent_at',
    { columns },
  );
  await rows(`INSERT INTO ${table} (${names}) VALUES ${values.join(', ')}`);
  return ids;
}

export interface ReceivedRows {
  readonly ids: readonly string[];
  readonly consumer: string;
  readonly age: number;
  readonly duplicates?: number;
  /** Seconds since the last copy came. */
  readonly lastCopy?: number;
}

/** Records messages in the inbox. */
export async function receive(
  { rows, ago, id }: Operated,
  { ids, consumer, age, duplicates = 0, lastCopy }: ReceivedRows,
): Promise<void> {
  const values = ids.map(
    (uuid) =>
      `(${id(uuid)}, '${consumer}', ${ago(age)}, ${duplicates}, ${lastCopy === undefined ? 'NULL' : ago(lastCopy)})`,
  );
  await rows(
    `INSERT INTO inbox (event_id, consumer, processed_at, duplicates, last_duplicate_at) VALUES ${values.join(', ')}`,
  );
}

/** How many rows of the outbox have which status. */
export async function statuses({ rows }: Operated, table = 'outbox'): Promise<Record<string, number>> {
  const counts = await rows<{ status: string; count: number | string }>(
    `SELECT status, COUNT(*) AS count FROM ${table} GROUP BY status`,
  );
  return Object.fromEntries(counts.map(({ status, count }) => [status, Number(count)]));
}

/** A service whose code stores `order.paid` in the outbox, and publishes it nowhere. */
export const storesOrderPaid = {
  'package.json': JSON.stringify({ name: 'orders', dependencies: { typeorm: '^0.3.0' } }),
  'src/outbox/store.ts':
    'export async function store(transaction: unknown, event: unknown, entry: unknown): Promise<void> {}',
  'src/orders.ts': `import type { DataSource } from 'typeorm';
    import { store } from './outbox/store.js';
    export const pay = (database: DataSource, id: string) => database.transaction(async (manager) => {
      await manager.update('Order', { id }, { state: 'paid' });
      await store(manager, { eventId: id }, { type: 'order.paid', aggregateType: 'Order', aggregateId: id });
    });`,
};

/** Returns the file that gives a service routes for these types. */
export function routesFor(...types: readonly string[]): Record<string, string> {
  const entries = types.map((type) => `'${type}': { transport: 'nest', client: 'BUS', pattern: '${type}' }`);
  return { 'src/outbox/routes.ts': `export const routes = { ${entries.join(', ')} };` };
}
