import type { TablesConfig } from '../core/config.js';
import { ToolError } from '../core/errors.js';
import type { Binding, DatabaseConnection } from '../check/schema/connection.js';
import { displayName } from '../sql/identifiers.js';
import { introspect } from '../check/schema/introspect.js';
import { isLive, type LiveTable } from '../sql/live.js';
import { sqlName } from '../check/schema/rule.js';
import type { TableRole } from '../sql/tables.js';
import { wordsFor, type Words } from './words.js';

/** One of the two tables, as the operations work on it. */
export interface OperatedTable {
  readonly connection: DatabaseConnection;
  /** With its schema, as SQL names it. */
  readonly name: string;
  readonly words: Words;
  readonly live: LiveTable;
  /** The message types of one service, for figures and cut-over in a shared outbox. Missing: all. */
  readonly types?: readonly string[] | undefined;
}

/** The table where the connection finds it; null: there is none. */
export async function findTable(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<OperatedTable | null> {
  const live = await introspect(connection, tables, role);
  return isLive(live) ? { connection, name: sqlName(live), words: wordsFor(connection, live.columns), live } : null;
}

/** The same; a clear error when it is not there. */
export async function requireTable(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<OperatedTable> {
  const table = await findTable(connection, tables, role);
  if (table !== null) return table;
  throw new ToolError(
    `The database '${connection.address}' has no table '${displayName(tables, role)}' where this connection looks for it.`,
    {
      code: 'table-missing',
      hint: `Run the migration of 'outboxify migration ${role}', or correct 'tables' in outboxify.json.`,
    },
  );
}

/** The one row that a SELECT without FROM, or of nothing but aggregates, answers. */
export async function queryOne<Row>(
  { connection }: Pick<OperatedTable, 'connection'>,
  sql: string,
  bindings: readonly Binding[] = [],
): Promise<Row> {
  const [row] = await connection.query<Row>(sql, bindings);
  if (row === undefined) throw new Error('a statement that always answers a row answered none');
  return row;
}

/** Milliseconds since 1970, by the clock of the database. */
export async function databaseNow(table: OperatedTable): Promise<number> {
  const { now } = await queryOne<{ readonly now: number | string }>(
    table,
    `SELECT ${table.words.milliseconds(table.words.now)} AS now`,
  );
  return Number(now);
}

/** ISO time of what `milliseconds` answered. */
export function toIso(milliseconds: number | string): string {
  return new Date(Number(milliseconds)).toISOString();
}

/** An id as text, whatever the column keeps it as. */
export function toUuid(value: unknown): string {
  if (!(value instanceof Uint8Array)) return String(value).toLowerCase();
  return Buffer.from(value)
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}

/** An id as its column keeps it: `id` of the outbox, `event_id` of the inbox. */
export function fromUuid({ live }: Pick<OperatedTable, 'live'>, uuid: string): Binding {
  const column = live.columns.find(({ name }) => name === (live.role === 'outbox' ? 'id' : 'event_id'));
  return /binary|blob/i.test(column?.type ?? '') ? Buffer.from(uuid.replaceAll('-', ''), 'hex') : uuid.toLowerCase();
}

/** The condition that limits a statement to the table's types, and its bindings. */
export function ofTypes({ types }: Pick<OperatedTable, 'types'>): readonly [sql: string, bindings: readonly string[]] {
  if (types?.length === 0) return [' AND 1 = 0', []];
  return types === undefined ? ['', []] : [` AND message_type IN (${placeholders(types)})`, types];
}

/** `?, ?, ?` */
export function placeholders(values: readonly unknown[]): string {
  return values.map(() => '?').join(', ');
}
