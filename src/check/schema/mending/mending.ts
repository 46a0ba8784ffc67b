import type { LiveColumn, LiveIndex, LiveTable } from '../../../sql/live.js';
import type { ColumnSpec, Dialect } from '../../../sql/tables.js';
import { mysqlMending } from './mysql.js';
import { postgresqlMending } from './postgresql.js';
import { sqliteMending } from './sqlite.js';

/** The statements that mend what the rules find, without `;`, in order. */
export interface Mending {
  /** Takes what has the name out of the way, and makes the table. `kind` is none of a table. */
  readonly replaceOther: (table: LiveTable) => string[];
  readonly addColumns: (table: LiveTable, columns: readonly ColumnSpec[]) => string[];
  /** An index of the usual name and keys in the place of `faulty`. */
  readonly replaceIndex: (table: LiveTable, faulty: LiveIndex | null) => string[];
  /** Makes an index with the right keys usable. */
  readonly reviveIndex: (table: LiveTable, index: LiveIndex) => string[];
  readonly dropIndex: (table: LiveTable, index: LiveIndex) => string[];
  /** A primary key on id. */
  readonly setPrimaryKey: (table: LiveTable) => string[];
  /** The unique key of the outbox's id becomes its primary key. */
  readonly promoteKey: (table: LiveTable, unique: LiveIndex) => string[];
  readonly requireTime: (table: LiveTable) => string[];
  readonly refineTime: (table: LiveTable) => string[];
  /** A plain unique key on event and consumer in the place of `faulty`. */
  readonly replaceUnique: (table: LiveTable, faulty: LiveIndex | null) => string[];
  readonly requireKeys: (table: LiveTable, columns: readonly string[]) => string[];
  readonly toUuid: (table: LiveTable) => string[];
  /** Gives a column the type and the default that it is made with, and lets it be NULL where it may. */
  readonly renewColumn: (table: LiveTable, column: ColumnSpec) => string[];
  /** Columns of the project's own may be left out. */
  readonly allowNull: (table: LiveTable, columns: readonly LiveColumn[]) => string[];
  /** A part that takes what no other takes. */
  readonly addPartition: (table: LiveTable) => string[];
  readonly dropTrigger: (table: LiveTable, name: string) => string[];
  readonly dropForeignKey: (table: LiveTable, name: string) => string[];
  readonly dropCheck: (table: LiveTable, name: string) => string[];
}

const byDialect: Readonly<Record<Dialect, Mending>> = {
  postgresql: postgresqlMending,
  mysql: mysqlMending,
  mariadb: mysqlMending,
  sqlite: sqliteMending,
};

export function mendingOf({ dialect }: Pick<LiveTable, 'dialect'>): Mending {
  return byDialect[dialect];
}
