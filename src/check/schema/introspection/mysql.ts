import type { TablesConfig } from '../../../core/config.js';
import type { DatabaseConnection } from '../connection.js';
import { displayName, tableName } from '../../../sql/identifiers.js';
import {
  doctrineVersions,
  type LiveColumn,
  type LiveIndex,
  type LiveKey,
  type LiveTable,
  type MissingTable,
} from '../../../sql/live.js';
import type { TableRole } from '../../../sql/tables.js';
import { partitionColumns, readSurroundings } from './mysql-surroundings.js';

// information_schema only: a user sees there what it has some right on. The two servers differ in how they hide an index.

/** Reads a table as MySQL or MariaDB has it. */
export async function readMysql(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<LiveTable | MissingTable> {
  tableName(tables, role);
  const [table] = await connection.query<TableRow>(tableSql, [tables.schema, tables[role]]);
  if (table === undefined) return readMissing(connection, tables, role);
  const dialect = connection.dialect === 'mariadb' ? 'mariadb' : 'mysql';
  const columns = await connection.query<ColumnRow & { readonly comment: string }>(columnSql, [
    table.schema,
    table.name,
  ]);
  const keys = await connection.query<KeyRow>(indexSql(connection), [table.schema, table.name]);
  const names = await connection.query<{ readonly name: string }>(
    'SELECT table_name AS name FROM information_schema.tables WHERE table_schema = ?',
    [table.schema],
  );
  const partitionKey = await partitionColumns(connection, table);
  const isDoctrine =
    names.some(({ name }) => name === doctrineVersions) || columns.some(({ comment }) => comment.includes('(DC2Type:'));
  return {
    ...toTable({ role, dialect, table, columns, keys }),
    takenNames: names.map(({ name }) => ({ name, table: null })),
    surroundings: await readSurroundings(connection, table),
    isDoctrine,
    ...(partitionKey === null ? {} : { kind: 'partitioned table', partitionKey }),
  };
}

/** What the catalog answers, row by row. */
export interface MysqlRows {
  readonly role: TableRole;
  readonly dialect: 'mysql' | 'mariadb';
  readonly table: TableRow;
  readonly columns: readonly ColumnRow[];
  readonly keys: readonly KeyRow[];
}

export interface TableRow {
  readonly schema: string;
  readonly name: string;
  readonly type: string;
  readonly engine: string | null;
}

export interface ColumnRow {
  readonly name: string;
  readonly type: string;
  readonly nullable: string;
  readonly digits: number | string | null;
  readonly extra: string;
  readonly collation: string | null;
  readonly default: string | null;
}

export interface KeyRow {
  readonly index: string;
  readonly nonUnique: number | string;
  readonly column: string | null;
  /** `A` or `D`. */
  readonly direction: string | null;
  readonly prefix: number | string | null;
  readonly method: string;
  readonly expression: string | null;
  /** `YES` or `NO`. */
  readonly hidden: string;
}

/** The table that the rows describe. */
export function toTable({ role, dialect, table, columns, keys }: MysqlRows): LiveTable {
  const collations = new Map(columns.map(({ name, collation }) => [name.toLowerCase(), collation]));
  const names = [...new Set(keys.map(({ index }) => index))];
  return {
    role,
    dialect,
    schema: table.schema,
    name: table.name,
    engine: table.engine,
    kind: /VIEW/i.test(table.type) ? 'view' : /SEQUENCE/i.test(table.type) ? 'other' : 'table',
    persistence: /TEMPORARY/i.test(table.type) ? 'temporary' : 'permanent',
    columns: columns.map(toColumn),
    indexes: names.map((name) =>
      toIndex(
        name,
        table.schema,
        keys.filter(({ index }) => index === name),
        collations,
      ),
    ),
    partitionKey: [],
    unloggedPartitions: [],
    takenNames: [],
  };
}

/** Names of columns have no case there. A column that counts up or is computed needs no value, as if it had a default. */
function toColumn({ name, type, nullable, digits, extra, default: fallback }: ColumnRow): LiveColumn {
  const values = /^enum\((.*)\)$/i.exec(type)?.[1];
  return {
    name: name.toLowerCase(),
    type,
    notNull: nullable === 'NO',
    fractionalDigits: digits === null ? null : Number(digits),
    isSetOnUpdate: /on update/i.test(extra),
    default: /auto_increment|generated/i.test(extra) ? (fallback ?? extra) : fallback === 'NULL' ? null : fallback,
    ...(values === undefined
      ? {}
      : { labels: [...values.matchAll(/'((?:[^']|'')*)'/g)].map(([, label = '']) => label) }),
  };
}

function toIndex(
  name: string,
  schema: string,
  rows: readonly KeyRow[],
  collations: ReadonlyMap<string, string | null>,
): LiveIndex {
  const [first] = rows;
  const isUnique = Number(first?.nonUnique) === 0;
  return {
    name,
    schema,
    method: (first?.method ?? '').toLowerCase(),
    isUnique,
    isPrimary: name === 'PRIMARY',
    isValid: true,
    isReady: true,
    isLive: true,
    isVisible: first?.hidden !== 'YES',
    isDeferrable: false,
    nullsNotDistinct: false,
    constraint: isUnique ? name : null,
    predicate: null,
    included: [],
    keys: rows.map((row) => toKey(row, collations)),
  };
}

function toKey(
  { column: name, direction, prefix, expression }: KeyRow,
  collations: ReadonlyMap<string, string | null>,
): LiveKey {
  const column = name?.toLowerCase() ?? null;
  const isDescending = direction === 'D';
  const collation = column === null ? null : (collations.get(column) ?? null);
  return {
    column,
    text: column ?? expression ?? '(expression)',
    isDescending,
    nullsFirst: isDescending,
    hasOtherCollation: false,
    collation,
    isDeterministic: collation === null || isBinaryCollation(collation),
    prefix: prefix === null ? null : Number(prefix),
  };
}

/** Equal bytes only: the other binary collations compare without trailing spaces. */
export function isBinaryCollation(collation: string): boolean {
  return collation === 'binary' || /_nopad_bin$|_0900_bin$/.test(collation);
}

const tableSql = `
  SELECT table_schema AS \`schema\`, table_name AS name, table_type AS type, engine AS engine
  FROM information_schema.tables WHERE table_schema = COALESCE(?, DATABASE()) AND table_name = ?`;

const columnSql = `
  SELECT column_name AS name, column_type AS type, is_nullable AS nullable, datetime_precision AS digits, extra AS extra, collation_name AS collation, column_default AS \`default\`, column_comment AS comment
  FROM information_schema.columns WHERE table_schema = ? AND table_name = ? ORDER BY ordinal_position`;

/** MySQL since 8.0.13 has expressions; MariaDB since 10.6 says IGNORED. */
function indexSql({ dialect, isOldMysql }: DatabaseConnection): string {
  const ofMysql =
    isOldMysql === true ? ['NULL', "'NO'"] : ['expression', "CASE is_visible WHEN 'NO' THEN 'YES' ELSE 'NO' END"];
  const [expression, hidden] = dialect === 'mysql' ? ofMysql : ['NULL', 'ignored'];
  return `
  SELECT index_name AS \`index\`, non_unique AS nonUnique, column_name AS \`column\`, collation AS direction, sub_part AS prefix, index_type AS method, ${expression} AS expression, ${hidden} AS hidden
  FROM information_schema.statistics WHERE table_schema = ? AND table_name = ? ORDER BY index_name, seq_in_index`;
}

async function readMissing(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<MissingTable> {
  const elsewhere = await connection.query<{ readonly schema: string }>(
    'SELECT table_schema AS `schema` FROM information_schema.tables WHERE table_name = ? ORDER BY 1',
    [tables[role]],
  );
  const [database] = await connection.query<{ readonly name: string | null }>('SELECT DATABASE() AS name');
  return {
    role,
    wanted: displayName(tables, role),
    elsewhere: elsewhere.map(({ schema }) => schema),
    lookedIn: `the database '${database?.name ?? ''}'`,
  };
}
