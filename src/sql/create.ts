import type { StorageParameters, TablesConfig } from '../core/config.js';
import { qualifiedFor, quoteFor } from './identifiers.js';
import { dropRotation, partitionClause, partitionStatements } from './partitions.js';
import {
  indexName,
  isMysql,
  keyName,
  deliveryColumn,
  specOf,
  type ColumnSpec,
  type Dialect,
  type TableRole,
  type TableSpec,
} from './tables.js';

/** Kept by vacuum in time: a queue's rows die young, and the default waits for a fifth of a large table. */
const usualStorage: Readonly<Record<TableRole, StorageParameters>> = {
  outbox: {
    fillfactor: 70,
    autovacuum_vacuum_scale_factor: 0.01,
    autovacuum_vacuum_threshold: 1000,
    autovacuum_vacuum_cost_delay: 0,
  },
  inbox: { autovacuum_vacuum_scale_factor: 0.02, autovacuum_vacuum_threshold: 1000 },
};

export interface CreateOptions {
  /** Null: where the connection's search_path says. */
  readonly schema: string | null;
  readonly name: string;
  /** PostgreSQL when it is not given. */
  readonly dialect?: Dialect;
  /** The index without `available_at`. */
  readonly twoColumns?: boolean;
  /** The index without rows that were sent. PostgreSQL. */
  readonly partialIndex?: boolean;
  /** Storage parameters of PostgreSQL, besides the usual ones or in their place. */
  readonly storage?: StorageParameters;
  /** A partition for each day, made by a procedure of the migration or by pg_partman. */
  readonly partitions?: 'procedure' | 'pg_partman' | null;
}

/** A table of ours as one project has it: its columns and keys, and how it is made. */
export interface NewTable {
  readonly spec: TableSpec;
  readonly options: CreateOptions & { readonly dialect: Dialect };
}

/** What the configuration says of a table. */
export function newTable(tables: TablesConfig, role: TableRole, dialect: Dialect = 'postgresql'): NewTable {
  const { schema, twoColumns = false, partialIndex = false, partitions = null, storage } = tables;
  return {
    spec: specOf(tables, role),
    options: {
      schema,
      name: tables[role],
      dialect,
      twoColumns,
      partialIndex,
      storage: storage?.[role] ?? {},
      partitions: role === 'outbox' ? partitions : null,
    },
  };
}

/** Returns the table without the column `delivery`, as an older outbox has it. */
export function withoutDelivery({ spec, options }: NewTable): NewTable {
  return { spec: { ...spec, columns: spec.columns.filter(({ name }) => name !== deliveryColumn.name) }, options };
}

/** Statements that create a table with its keys and index, in order; each may have several lines. */
export function createStatements(spec: TableSpec, options: CreateOptions): string[] {
  const { dialect = 'postgresql' } = options;
  const quote = (name: string): string => quoteFor(dialect, name);
  const columns = spec.columns.map((column) => columnText(column, dialect));
  // MySQL and MariaDB drop the name of a primary key.
  const named = isMysql(dialect) ? '' : `CONSTRAINT ${quote(keyName(spec, options.name))} `;
  const key = `${named}PRIMARY KEY (${spec.primaryKey.columns.map(quote).join(', ')})`;
  const lines = [...columns, key].map((line) => `  ${line}`).join(',\n');
  const index = indexStatement(spec, options);
  const storage = dialect === 'postgresql' ? storageText(spec, options) : '';
  const isPartitioned = options.partitions != null;
  // PostgreSQL keeps the parameters of storage with each partition.
  const ending = `${isMysql(dialect) ? ' ENGINE=InnoDB' : isPartitioned ? '' : storage}${isPartitioned ? partitionClause(options) : ''}`;
  return [
    `CREATE TABLE ${qualifiedFor(dialect, options.schema, options.name)} (\n${lines}\n)${ending}`,
    ...(index === null ? [] : [index]),
    ...(isPartitioned ? partitionStatements(options, storage) : []),
  ];
}

/** The statement that makes the index; null: the table has none besides its key. */
export function indexStatement(
  spec: TableSpec,
  options: CreateOptions,
  { concurrently = false }: { readonly concurrently?: boolean } = {},
): string | null {
  const { dialect = 'postgresql', schema, name } = options;
  const index = indexName(spec, name);
  if (index === null) return null;
  const columns = indexColumns(spec, options)
    .map((column) => quoteFor(dialect, column))
    .join(', ');
  const predicate = indexPredicate(spec, options);
  return `CREATE INDEX ${concurrently ? 'CONCURRENTLY ' : ''}${quoteFor(dialect, index)} ON ${qualifiedFor(dialect, schema, name)} (${columns})${predicate === null ? '' : ` WHERE ${predicate}`}`;
}

/** A column as CREATE TABLE and ADD COLUMN have it. */
export function columnText(column: ColumnSpec, dialect: Dialect): string {
  const fallback = column.default === null ? '' : ` DEFAULT ${column.default[dialect]}`;
  return `${quoteFor(dialect, column.name)} ${column.type[dialect]}${column.nullable ? (isMysql(dialect) ? ' NULL' : '') : ' NOT NULL'}${fallback}`;
}

/** Parameters of storage as CREATE TABLE of PostgreSQL has them. */
export function storageText({ role }: TableSpec, { storage = {} }: CreateOptions): string {
  return ` WITH (${Object.entries({ ...usualStorage[role], ...storage })
    .map(([name, value]) => `${name} = ${value}`)
    .join(', ')})`;
}

export function indexColumns(
  spec: TableSpec,
  { twoColumns = false }: Pick<CreateOptions, 'twoColumns'>,
): readonly string[] {
  if (spec.index === null) return [];
  return twoColumns ? spec.index.shortColumns : spec.index.columns;
}

/**
 * The condition of a partial index; null: it has every row. Failed rows stay in it: the relay counts them, too, and would read the whole table
 * for that. PostgreSQL derives it from the relay's `status = 'pending'`, as that is a literal.
 */
export function indexPredicate(
  { index }: TableSpec,
  { partialIndex = false }: Pick<CreateOptions, 'partialIndex'>,
): string | null {
  return index !== null && partialIndex ? "status <> 'sent'" : null;
}

/** Statements that take the table away again, with all that belongs to it. */
export function dropStatements(options: CreateOptions): string[] {
  const { schema, name, dialect = 'postgresql' } = options;
  return [`DROP TABLE ${qualifiedFor(dialect, schema, name)}`, ...dropRotation(options)];
}
