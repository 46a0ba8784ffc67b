import type { TablesConfig } from '../../../core/config.js';
import type { DatabaseConnection } from '../connection.js';
import { tableName } from '../../../sql/identifiers.js';
import type { LiveIndex, LiveKey, LiveTable, MissingTable } from '../../../sql/live.js';
import type { TableRole } from '../../../sql/tables.js';
import { readSurroundings } from './sqlite-surroundings.js';

/** Reads a table as SQLite has it, by its pragmas. */
export async function readSqlite(
  connection: DatabaseConnection,
  tables: TablesConfig,
  role: TableRole,
): Promise<LiveTable | MissingTable> {
  tableName(tables, role);
  const name = tables[role];
  const [table] = await connection.query<ObjectRow>(
    "SELECT name, type, sql FROM sqlite_master WHERE type IN ('table', 'view') AND lower(name) = lower(?)",
    [name],
  );
  if (table === undefined) return { role, wanted: name, elsewhere: [], lookedIn: `the file '${connection.address}'` };
  const columns = await connection.query<ColumnRow>(
    'SELECT name, type, "notnull" AS required, pk, dflt_value AS "default" FROM pragma_table_info(?)',
    [table.name],
  );
  const list = await connection.query<IndexRow>(
    'SELECT l.name, l."unique" AS isUnique, l.origin, l.partial, m.sql FROM pragma_index_list(?) l LEFT JOIN sqlite_master m ON m.type = \'index\' AND m.name = l.name',
    [table.name],
  );
  const indexes: LiveIndex[] = [];
  for (const index of list) {
    const keys = await connection.query<KeyRow>(
      'SELECT name, "desc" AS isDescending, coll FROM pragma_index_xinfo(?) WHERE key = 1 ORDER BY seqno',
      [index.name],
    );
    indexes.push(toIndex(index, keys, table.sql ?? ''));
  }
  const names = await connection.query<{ readonly name: string }>('SELECT name FROM sqlite_master');
  return {
    role,
    dialect: 'sqlite',
    schema: '',
    name: table.name,
    engine: null,
    kind: table.type === 'view' ? 'view' : /^\s*create\s+virtual\b/i.test(table.sql ?? '') ? 'other' : 'table',
    persistence: 'permanent',
    columns: columns.map(({ name: column, type, required, pk, default: fallback }) => ({
      name: column.toLowerCase(),
      type: type.toLowerCase(),
      notNull: Number(required) === 1 || isRowId(columns, pk, type),
      fractionalDigits: null,
      isSetOnUpdate: false,
      default: isRowId(columns, pk, type) ? 'rowid' : fallback,
    })),
    indexes: [...rowIdKey(columns), ...indexes],
    partitionKey: [],
    unloggedPartitions: [],
    takenNames: names.map((taken) => ({ name: taken.name, table: null })),
    surroundings: await readSurroundings(connection, { name: table.name, sql: table.sql ?? '' }),
  };
}

interface ObjectRow {
  readonly name: string;
  readonly type: string;
  readonly sql: string | null;
}

interface ColumnRow {
  readonly name: string;
  readonly type: string;
  readonly required: number;
  readonly pk: number;
  readonly default: string | null;
}

interface IndexRow {
  readonly name: string;
  readonly isUnique: number;
  /** `c`: CREATE INDEX; `u`: UNIQUE; `pk`: PRIMARY KEY. */
  readonly origin: string;
  readonly partial: number;
  readonly sql: string | null;
}

interface KeyRow {
  /** Null for an expression, and for a misspelt column in double quotes, which SQLite takes for a text. */
  readonly name: string | null;
  readonly isDescending: number;
  readonly coll: string | null;
}

function toIndex(index: IndexRow, keys: readonly KeyRow[], tableSql: string): LiveIndex {
  const predicate =
    Number(index.partial) === 1
      ? (/\bwhere\s+([^]+)$/i
          .exec(index.sql ?? '')?.[1]
          ?.replace(/["`[\]]/g, '')
          .replace(/\s+/g, ' ')
          .trim() ?? '')
      : null;
  return {
    name: index.name,
    schema: '',
    method: 'btree',
    isUnique: Number(index.isUnique) === 1,
    isPrimary: index.origin === 'pk',
    isValid: true,
    isReady: true,
    isLive: true,
    isVisible: true,
    isDeferrable: false,
    nullsNotDistinct: false,
    constraint: index.origin === 'c' ? null : index.name,
    predicate,
    included: [],
    keys: keys.map((key) => toKey(key, tableSql)),
  };
}

function toKey({ name: written, isDescending, coll }: KeyRow, tableSql: string): LiveKey {
  const name = written?.toLowerCase() ?? null;
  const collation = (coll ?? 'BINARY').toUpperCase();
  const isDown = Number(isDescending) === 1;
  return {
    column: name,
    text: name ?? '(expression or text)',
    isDescending: isDown,
    nullsFirst: isDown,
    prefix: null,
    hasOtherCollation: name !== null && collation !== collationOf(name, tableSql),
    collation,
    isDeterministic: collation === 'BINARY',
  };
}

/** No pragma tells the collation of a column. */
function collationOf(column: string, tableSql: string): string {
  const quoted = String.raw`["\x60\[]?${column}["\x60\]]?`;
  return (
    new RegExp(String.raw`(?:^|[(,])\s*${quoted}\s[^,]*?\bcollate\s+["\x60]?(\w+)`, 'im').exec(tableSql)?.[1] ??
    'BINARY'
  ).toUpperCase();
}

/** `id INTEGER PRIMARY KEY` is the row's own number and has no index. */
function isRowId(columns: readonly ColumnRow[], pk: number, type: string): boolean {
  return (
    Number(pk) === 1 &&
    type.toUpperCase() === 'INTEGER' &&
    columns.filter((column) => Number(column.pk) > 0).length === 1
  );
}

function rowIdKey(columns: readonly ColumnRow[]): LiveIndex[] {
  return columns
    .filter(({ pk, type }) => isRowId(columns, pk, type))
    .map(({ name }) =>
      toIndex(
        { name: 'rowid', isUnique: 1, origin: 'pk', partial: 0, sql: null },
        [{ name, isDescending: 0, coll: null }],
        '',
      ),
    );
}
