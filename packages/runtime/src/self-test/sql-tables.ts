// Creates, reads and drops the self-test's temporary tables on PostgreSQL and MySQL.

import { inspect } from 'util';
import { run } from '../store/shared/database.js';
import type { Database, Transaction } from '../store/shared/database.js';
import type { Context } from './kit.js';

export { listLimits } from './mysql-limits.js';

type Filter = Readonly<Record<string, string>>;

export async function isMissing(context: Pick<Context, 'url' | 'database'>, table: string): Promise<boolean> {
  try {
    await run(context.database, `SELECT 1 AS one ${from(context, table, {})} LIMIT 1`);
    return false;
  } catch (error) {
    // Each ORM wraps the driver's error in its own way.
    if (/42P01|ER_NO_SUCH_TABLE|(?:relation|table) \S+ does(?: not|n't) exist/i.test(inspect(error))) return true;
    throw error;
  }
}

export function createTable(database: Database, table: string): Promise<unknown> {
  return run(database, `CREATE TABLE ${table} (id serial PRIMARY KEY, amount int)`);
}

/** Creates an empty table with the columns and indexes of another. */
export function createTableLike(
  { url, database }: Pick<Context, 'url' | 'database'>,
  table: string,
  model: string,
): Promise<unknown> {
  const like = url.startsWith('postgres') ? `(LIKE ${model} INCLUDING ALL)` : `LIKE ${model}`;
  return run(database, inDialect(url, `CREATE TABLE ${table} ${like}`));
}

export function dropTable({ url, database }: Pick<Context, 'url' | 'database'>, table: string): Promise<unknown> {
  return run(database, `DROP TABLE ${inDialect(url, table)}`);
}

export function insert(database: Database, table: string, transaction?: Transaction): Promise<unknown> {
  return run(transaction ?? database, `INSERT INTO ${table} (amount) VALUES (1)`);
}

export async function count(context: Context, table: string, filter: Filter = {}): Promise<number> {
  return (await run(context.database, `SELECT 1 AS one ${from(context, table, filter)}`)).rows.length;
}

export function remove(context: Context, table: string, filter: Filter): Promise<unknown> {
  return run(context.database, `DELETE ${from(context, table, filter)}`);
}

/** The values are the check's own words, so they need no escaping. */
function from({ url }: Pick<Context, 'url'>, table: string, filter: Filter): string {
  const where = Object.entries(filter).map(([column, value]) => ` AND ${column} = '${value}'`);
  return `FROM ${inDialect(url, table)} WHERE 1 = 1${where.join('')}`;
}

function inDialect(url: string, text: string): string {
  return url.startsWith('postgres') ? text : text.replace(/"/g, '`');
}
