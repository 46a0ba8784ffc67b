import type { TablesConfig } from '../core/config.js';

/** Which of the two tables. */
export type TableRole = 'outbox' | 'inbox';

/** A database that the tables are described for. */
export type Dialect = 'postgresql' | 'mysql' | 'mariadb' | 'sqlite';

/** MySQL or MariaDB: most of their SQL is the same. */
export const isMysql = (dialect: Dialect): dialect is 'mysql' | 'mariadb' =>
  dialect === 'mysql' || dialect === 'mariadb';

/** Text that differs per database. */
export type PerDatabase = Readonly<Record<Dialect, string>>;

export interface ColumnSpec {
  readonly name: string;
  readonly type: PerDatabase;
  readonly nullable: boolean;
  /** SQL expression; null: the column has no default. */
  readonly default: PerDatabase | null;
  /** Property of the entity. */
  readonly property: string;
}

export interface TableSpec {
  readonly role: TableRole;
  readonly columns: readonly ColumnSpec[];
  /** In the names of key and index, `{table}` stands for that of the table. */
  readonly primaryKey: { readonly name: string; readonly columns: readonly string[] };
  readonly index: {
    readonly name: string;
    readonly columns: readonly string[];
    readonly shortColumns: readonly string[];
  } | null;
}

const everywhere = (text: string): PerDatabase => ({ postgresql: text, mysql: text, mariadb: text, sqlite: text });
/** MySQL's and MariaDB's texts are alike, but for the type of the consumer. */
const perFamily = (postgresql: string, mysql: string, sqlite: string): PerDatabase => ({
  postgresql,
  mysql,
  mariadb: mysql,
  sqlite,
});

/** The clock of the database, as the tables' times are written. */
export const databaseTime = perFamily(
  'clock_timestamp()',
  'CURRENT_TIMESTAMP(6)',
  "(strftime('%Y-%m-%d %H:%M:%f', 'now'))",
);
const time = perFamily('timestamp with time zone', 'datetime(6)', 'text');
const uuid = perFamily('uuid', 'binary(16)', 'blob');
const integer = perFamily('integer', 'int', 'integer');
/** Compared byte by byte: the server's default takes `Order` and `order` for one name. */
const name255 = perFamily('character varying(255)', 'varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin', 'text');
/** Without padding as well: to the others `billing` and `billing ` are one consumer, and the second is taken for a duplicate. MySQL 5.7 has no such collation. */
const consumer: PerDatabase = {
  postgresql: 'character varying(190)',
  mysql: 'varbinary(190)',
  mariadb: 'varchar(190) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin',
  sqlite: 'text',
};

/** `id` is the eventId. Times are the database's: now() is the start of the transaction and ties. */
export const outboxTable: TableSpec = {
  role: 'outbox',
  columns: [
    { name: 'id', property: 'id', type: uuid, nullable: false, default: null },
    { name: 'aggregate_type', property: 'aggregateType', type: name255, nullable: false, default: null },
    { name: 'aggregate_id', property: 'aggregateId', type: name255, nullable: false, default: null },
    { name: 'message_type', property: 'messageType', type: name255, nullable: false, default: null },
    { name: 'payload', property: 'payload', type: perFamily('jsonb', 'json', 'text'), nullable: false, default: null },
    { name: 'occurred_at', property: 'occurredAt', type: time, nullable: false, default: databaseTime },
    { name: 'available_at', property: 'availableAt', type: time, nullable: false, default: databaseTime },
    {
      name: 'status',
      property: 'status',
      type: perFamily('character varying(16)', 'varchar(16) CHARACTER SET ascii COLLATE ascii_bin', 'text'),
      nullable: false,
      default: everywhere("'pending'"),
    },
    { name: 'attempts', property: 'attempts', type: integer, nullable: false, default: everywhere('0') },
    { name: 'last_error', property: 'lastError', type: everywhere('text'), nullable: true, default: null },
    { name: 'sent_at', property: 'sentAt', type: time, nullable: true, default: null },
  ],
  primaryKey: { name: 'pk_{table}', columns: ['id'] },
  // available_at behind the two: a broker outage leaves delayed rows at the head of the queue, and the index passes over them.
  index: {
    name: 'idx_{table}_status_time',
    columns: ['status', 'occurred_at', 'available_at'],
    shortColumns: ['status', 'occurred_at'],
  },
};

/** W3C Trace Context of what stored the event, for projects that ask for it. */
const traceColumn: ColumnSpec = {
  name: 'traceparent',
  property: 'traceparent',
  type: name255,
  nullable: true,
  default: null,
};

/** Where and how a captured message is sent. Every new outbox has it; one without it serves `store` alone. */
export const deliveryColumn: ColumnSpec = {
  name: 'delivery',
  property: 'delivery',
  type: perFamily('jsonb', 'json', 'text'),
  nullable: true,
  default: null,
};

/** Columns that only some projects ask for. */
export function askedColumns({ traceparent }: TablesConfig, role: TableRole): readonly ColumnSpec[] {
  return role === 'outbox' && traceparent === true ? [traceColumn] : [];
}

/**
 * UNIQUE (event_id, consumer) is the primary key: TypeORM's entities need one and their diff drops a second unique key on
 * the same columns; and a table without a primary key can't be updated where logical replication publishes it.
 */
export const inboxTable: TableSpec = {
  role: 'inbox',
  columns: [
    { name: 'event_id', property: 'eventId', type: uuid, nullable: false, default: null },
    { name: 'consumer', property: 'consumer', type: consumer, nullable: false, default: null },
    { name: 'message_type', property: 'messageType', type: name255, nullable: true, default: null },
    { name: 'processed_at', property: 'processedAt', type: time, nullable: false, default: databaseTime },
    { name: 'duplicates', property: 'duplicates', type: integer, nullable: false, default: everywhere('0') },
    { name: 'last_duplicate_at', property: 'lastDuplicateAt', type: time, nullable: true, default: null },
  ],
  primaryKey: { name: 'uq_{table}_event_consumer', columns: ['event_id', 'consumer'] },
  index: null,
};

export const tableSpecs: Readonly<Record<TableRole, TableSpec>> = { outbox: outboxTable, inbox: inboxTable };

/** What Debezium's outbox event router calls the columns that it reads. `id` and `payload` have the same name in both. */
const debeziumNames: Readonly<Record<string, string>> = {
  aggregate_type: 'aggregatetype',
  aggregate_id: 'aggregateid',
  message_type: 'type',
};

/** The outbox with the columns of Debezium's outbox event router. */
export const debeziumOutbox: TableSpec = {
  ...outboxTable,
  columns: outboxTable.columns.map((column) => ({ ...column, name: debeziumNames[column.name] ?? column.name })),
};

/** SQL on the outbox, with the names that the project has for the columns. */
export function withOwnColumns(sql: string, { columns }: Pick<TablesConfig, 'columns'>): string {
  if (columns !== 'debezium') return sql;
  return Object.entries(debeziumNames).reduce(
    (text, [usual, own]) => text.replace(new RegExp(String.raw`\b${usual}\b(?: AS ${own}\b)?`, 'g'), own),
    sql,
  );
}

/** What a table with these columns is measured by: both ways of naming them are ours. */
export function specFor(role: TableRole, columns: readonly { readonly name: string }[]): TableSpec {
  return role === 'outbox' && columns.some(({ name }) => name === 'aggregatetype') ? debeziumOutbox : tableSpecs[role];
}

/** A table as a project wants it. */
export function specOf(tables: TablesConfig, role: TableRole): TableSpec {
  if (role === 'inbox')
    return {
      ...inboxTable,
      primaryKey: { ...inboxTable.primaryKey, name: tables.inboxKey ?? inboxTable.primaryKey.name },
    };
  const spec = tables.columns === 'debezium' ? debeziumOutbox : outboxTable;
  const { primaryKey, index } = spec;
  // Every unique key of a partitioned table has to have the column that tells the partition.
  const keys = tables.partitions == null ? primaryKey.columns : [...primaryKey.columns, 'occurred_at'];
  const columns = [...spec.columns, ...askedColumns(tables, role), deliveryColumn];
  return {
    ...spec,
    columns,
    primaryKey: { name: tables.outboxKey ?? primaryKey.name, columns: keys },
    index: index === null ? null : { ...index, name: tables.outboxIndex ?? index.name },
  };
}

/** Names that are used when nothing else is configured. */
export const defaultTables: TablesConfig = { outbox: 'outbox', inbox: 'inbox', schema: null };

/** Names for a project that has tables of its own under the default ones. */
export const secondNames: Readonly<Record<TableRole, string>> = {
  outbox: 'outboxify_outbox',
  inbox: 'outboxify_inbox',
};

const maximumName = 63;

/** Name of the primary key of a table of this name. */
export function keyName(spec: TableSpec, table: string): string {
  return spec.primaryKey.name.replace('{table}', () => table).slice(0, maximumName);
}

/** Name of the index of a table of this name; null: it has none. */
export function indexName(spec: TableSpec, table: string): string | null {
  return spec.index === null ? null : spec.index.name.replace('{table}', () => table).slice(0, maximumName);
}

/** Statements that mend the tables, with the project's names for the index and the keys that they make. What they only change or drop is called as it is. */
export function withOwnNames(sql: string, tables: TablesConfig): string {
  const makes = (text: string, name: string): boolean =>
    new RegExp(String.raw`\b(?:CREATE|ADD)\b[^;]*\b${name}\b`).test(text) &&
    !new RegExp(String.raw`\bDROP\b[^;]*\b${name}\b`).test(text);
  return (['outbox', 'inbox'] as const).reduce((text, role) => {
    const [own, usual] = [specOf(tables, role), tableSpecs[role]];
    const names = [
      [keyName(usual, tables[role]), keyName(own, tables[role])],
      [indexName(usual, tables[role]), indexName(own, tables[role])],
    ] as const;
    return names.reduce(
      (named, [from, to]) =>
        from !== null && to !== null && makes(named, from)
          ? named.replace(new RegExp(String.raw`\b${from}\b`, 'g'), to)
          : named,
      text,
    );
  }, sql);
}
