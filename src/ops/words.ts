import type { DatabaseConnection } from '../check/schema/connection.js';
import { databaseTime, type Dialect } from '../sql/tables.js';

/** What the databases say differently. All other SQL of the operations is the same on each. */
export interface Words {
  /** A time as milliseconds since 1970, rounded down. */
  readonly milliseconds: (time: string) => string;
  /** The time of milliseconds that are bound to it: a constant, so that an index serves comparisons with it. */
  readonly moment: string;
  readonly now: string;
  /** JSON as it is stored: a driver that parses it rounds long numbers. */
  readonly text: (column: string) => string;
  /** One field of a JSON column, as JSON text. */
  readonly jsonField: (column: string, field: string) => string;
  /** Opens a transaction. */
  readonly begin: readonly string[];
  /** Behind SELECT: locks the rows, past those that another session holds. MySQL 5.7 waits for them. */
  readonly lock: string;
}

// The times in the tables have no zone here. They are those of UTC, as store and relay write them, whatever the session's is.
const mysql: Words = {
  milliseconds: (time) => `TIMESTAMPDIFF(MICROSECOND, '1970-01-01', ${time}) DIV 1000`,
  moment: "(TIMESTAMP('1970-01-01') + INTERVAL ? * 1000 MICROSECOND)",
  now: 'UTC_TIMESTAMP(6)',
  text: (column) => `CAST(${column} AS CHAR)`,
  jsonField: (column, field) => `IF(JSON_VALID(${column}), CAST(JSON_EXTRACT(${column}, '$.${field}') AS CHAR), NULL)`,
  // Under REPEATABLE READ a search locks the gaps that it passes, and producers wait.
  begin: ['SET TRANSACTION ISOLATION LEVEL READ COMMITTED', 'START TRANSACTION'],
  lock: 'FOR UPDATE SKIP LOCKED',
};

const words: Readonly<Record<Dialect, Words>> = {
  postgresql: {
    milliseconds: (time) => `floor(extract(epoch FROM (${time})::timestamptz) * 1000)::float8`,
    moment: 'to_timestamp(?::float8 / 1000)',
    now: databaseTime.postgresql,
    text: (column) => `${column}::text`,
    jsonField: (column, field) => `(to_jsonb(${column}) -> '${field}')::text`,
    begin: ['BEGIN'],
    lock: 'FOR UPDATE SKIP LOCKED',
  },
  mysql,
  mariadb: mysql,
  sqlite: {
    milliseconds: (time) => `CAST(round((julianday(${time}) - 2440587.5) * 86400000) AS integer)`,
    moment: "strftime('%Y-%m-%d %H:%M:%f', ? / 1000.0, 'unixepoch')",
    now: databaseTime.sqlite,
    text: (column) => column,
    jsonField: (column, field) => `CASE WHEN json_valid(${column}) THEN json_extract(${column}, '$.${field}') END`,
    begin: ['BEGIN IMMEDIATE'],
    lock: '',
  },
};

/** Doctrine's times have no zone on PostgreSQL either. The generated PHP writes UTC, whatever the session's zone is. */
const doctrinePostgresql: Words = {
  ...words.postgresql,
  milliseconds: (time) => `floor(extract(epoch FROM ${time}) * 1000)::float8`,
  moment: `(${words.postgresql.moment} AT TIME ZONE 'UTC')`,
  now: `(${databaseTime.postgresql} AT TIME ZONE 'UTC')`,
};

/** Returns the words for a table with these columns. */
export function wordsFor(
  { dialect, isOldMysql }: Pick<DatabaseConnection, 'dialect' | 'isOldMysql'>,
  columns: readonly { readonly name: string; readonly type: string }[],
): Words {
  if (isOldMysql === true) return { ...mysql, lock: 'FOR UPDATE' };
  const time = columns.find(({ name }) => name === 'occurred_at' || name === 'processed_at');
  return dialect === 'postgresql' && time?.type === 'timestamp(0) without time zone'
    ? doctrinePostgresql
    : words[dialect];
}
