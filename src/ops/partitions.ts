import { setTimeout as pause } from 'node:timers/promises';
import { ToolError } from '../core/errors.js';
import { quoteFor, qualifiedFor } from '../sql/identifiers.js';
import { queryOne, type OperatedTable } from './table.js';

/** A partition of the outbox that holds nothing but sent rows of that age. */
export interface OldPartition {
  readonly name: string;
  /** As a SELECT names it. */
  readonly source: string;
  readonly rows: number;
}

/** Partitions by `occurred_at` that end before this time (milliseconds since 1970) and have no row that must stay; oldest first. */
export async function findOldPartitions(table: OperatedTable, before: number): Promise<readonly OldPartition[]> {
  const found: OldPartition[] = [];
  for (const partition of await findEnded(table, before)) {
    const { rows, sent } = await queryOne<{ readonly rows: number | string; readonly sent: number | string }>(
      table,
      `SELECT COUNT(*) AS "rows", COUNT(CASE WHEN status = 'sent' AND sent_at < ${table.words.moment} THEN 1 END) AS sent FROM ${partition.source}`,
      [before],
    );
    if (Number(rows) === Number(sent)) found.push({ ...partition, rows: Number(rows) });
  }
  return found;
}

type Partition = Omit<OldPartition, 'rows'>;

async function findEnded(table: OperatedTable, before: number): Promise<readonly Partition[]> {
  const { connection, live, name } = table;
  if (connection.dialect === 'sqlite') return [];
  if (connection.dialect !== 'postgresql') return findEndedMysql(table, before);
  if (live.partitionKey.join() !== 'occurred_at') return [];
  const rows = await connection.query<{ readonly schema: string; readonly name: string }>(endedPostgresql, [
    name,
    before,
  ]);
  return rows.map((row) => ({ name: row.name, source: qualifiedFor('postgresql', row.schema, row.name) }));
}

/** A partition that is divided again is none of these: its rows are deleted one by one. */
const endedPostgresql = `
  SELECT schema, name FROM (
    SELECT n.nspname AS schema, c.relname AS name, substring(pg_get_expr(c.relpartbound, c.oid) FROM 'TO \\(''([^'']+)''\\)$')::timestamptz AS ends
    FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE i.inhparent = to_regclass(?) AND c.relkind = 'r') AS parts
  WHERE ends <= to_timestamp(?::float8 / 1000) ORDER BY ends`;

interface MysqlPartition {
  readonly name: string;
  readonly method: string;
  readonly expression: string;
  /** The first value behind the partition: a number, a time in quotes, or MAXVALUE. */
  readonly ends: string;
}

async function findEndedMysql(table: OperatedTable, before: number): Promise<readonly Partition[]> {
  const { connection, live, name, words } = table;
  const rows = await connection.query<MysqlPartition>(
    `SELECT partition_name AS name, partition_method AS method, partition_expression AS expression, partition_description AS ends FROM information_schema.partitions
      WHERE table_schema = ? AND table_name = ? AND partition_method IN ('RANGE', 'RANGE COLUMNS') AND subpartition_name IS NULL ORDER BY partition_ordinal_position`,
    [live.schema, live.name],
  );
  // Only functions that grow with the time: of the others, MONTH() say, an end tells nothing.
  const [, call = ''] =
    /^(to_days|to_seconds|year|unix_timestamp)\(`?occurred_at`?\)$/i.exec(rows[0]?.expression ?? '') ?? [];
  if (call === '' && !/^`?occurred_at`?$/i.test(rows[0]?.expression ?? '')) return [];
  const { limit } = await queryOne<{ readonly limit: string }>(
    table,
    `SELECT CAST(${call}(${words.moment}) AS CHAR) AS "limit"`,
    [before],
  );
  const hasEnded = ({ ends }: MysqlPartition): boolean =>
    ends !== 'MAXVALUE' && (call === '' ? ends.replaceAll("'", '') <= limit : Number(ends) <= Number(limit));
  return rows
    .filter(hasEnded)
    .map((row) => ({ name: row.name, source: `${name} PARTITION (${quoteFor('mysql', row.name)})` }));
}

/** Who wants the whole table makes all others wait behind it: asked for briefly, and a few times. */
const attempts = 5;

/** Takes a partition off and drops it. Answers false when others hold the table, the user does not own it, or a row that must stay has come since. */
export async function dropPartition(table: OperatedTable, partition: OldPartition): Promise<boolean> {
  const drop = table.connection.dialect === 'postgresql' ? dropPostgresql : dropMysql;
  for (let attempt = 1; attempt <= attempts; attempt += 1) {
    try {
      return await drop(table, partition);
    } catch (error) {
      if (error instanceof ToolError && error.code === 'database-permission') return false;
      if (!(error instanceof ToolError) || error.code !== 'database-locked') throw error;
      await pause(attempt * 200);
    }
  }
  return false;
}

/** By the index, as the table is locked meanwhile. */
async function hasOpenRow({ connection }: OperatedTable, source: string): Promise<boolean> {
  return (
    (await connection.query(`SELECT 1 AS found FROM ${source} WHERE status < 'sent' OR status > 'sent' LIMIT 1`))
      .length > 0
  );
}

async function dropPostgresql(table: OperatedTable, { source }: OldPartition): Promise<boolean> {
  const { connection, name } = table;
  let isDropped = false;
  await connection.execute('BEGIN');
  try {
    await connection.execute("SET LOCAL lock_timeout = '300ms'");
    await connection.execute(`ALTER TABLE ${name} DETACH PARTITION ${source}`);
    isDropped = !(await hasOpenRow(table, source));
    if (isDropped) await connection.execute(`DROP TABLE ${source}`);
  } finally {
    await connection.execute(isDropped ? 'COMMIT' : 'ROLLBACK');
  }
  return isDropped;
}

/** Their statements on tables commit by themselves: the lock is what holds check and drop together. */
async function dropMysql(table: OperatedTable, partition: OldPartition): Promise<boolean> {
  const { connection, name } = table;
  await connection.execute('SET SESSION lock_wait_timeout = 1');
  try {
    await connection.execute(`LOCK TABLES ${name} WRITE`);
    if (await hasOpenRow(table, partition.source)) return false;
    await connection.execute(`ALTER TABLE ${name} DROP PARTITION ${quoteFor('mysql', partition.name)}`);
    return true;
  } finally {
    await connection.execute('UNLOCK TABLES');
    await connection.execute('SET SESSION lock_wait_timeout = DEFAULT');
  }
}
