import type { Dialect, TableRole } from './tables.js';

/** One of the two tables as the database has it. */
export interface LiveTable {
  readonly role: TableRole;
  readonly dialect: Dialect;
  /** Empty where a database has none: SQLite. */
  readonly schema: string;
  readonly name: string;
  readonly kind: 'table' | 'partitioned table' | 'partition' | 'view' | 'materialized view' | 'foreign table' | 'other';
  readonly persistence: 'permanent' | 'unlogged' | 'temporary';
  /** Storage engine of MySQL and MariaDB; null elsewhere. */
  readonly engine: string | null;
  readonly columns: readonly LiveColumn[];
  readonly indexes: readonly LiveIndex[];
  /** Columns of the partition key; empty for a plain table. */
  readonly partitionKey: readonly string[];
  /** Partitions that are unlogged, with their schema, quoted. */
  readonly unloggedPartitions: readonly string[];
  /** PostgreSQL: the indexes of each partition. Empty for a partition that has only those of the table. */
  readonly partitionIndexes?: readonly (readonly LiveIndex[])[];
  /** Names in the table's schema that a new index can't have. */
  readonly takenNames: readonly TakenName[];
  /** Absent where only the text of migrations is known. */
  readonly surroundings?: Surroundings;
  /** Whether Doctrine made it: by a comment of its own on a column (DBAL up to 3), or the table beside that its migrations keep. */
  readonly isDoctrine?: boolean;
}

/** What else has a say in the rows of a table, besides the statements of relay and handlers. */
export interface Surroundings {
  readonly triggers: readonly LiveTrigger[];
  /** Rules of PostgreSQL, which rewrite statements. */
  readonly rewrites: readonly { readonly name: string; readonly event: string; readonly isInstead: boolean }[];
  readonly foreignKeys: readonly {
    readonly name: string;
    readonly columns: readonly string[];
    readonly references: string;
    readonly onDelete: string;
  }[];
  /** `domain`: the type of a column that has the condition, and not the table. */
  readonly checks: readonly { readonly name: string; readonly expression: string; readonly domain?: string | null }[];
  /** Tables that inherit from it, other than its partitions. */
  readonly heirs: readonly string[];
  /** Whether row-level security is on, and no policy lets everybody at every row. */
  readonly hasRowSecurity: boolean;
  /** False where the table keeps autovacuum away. */
  readonly isVacuumed: boolean;
  /** Null: the table has no partitions. */
  readonly partitions: Partitions | null;
  /** What a key of SQLite does with a second row instead of refusing it; null: nothing. */
  readonly onConflict: string | null;
}

/** How a table is divided, and what each part takes: `FOR VALUES IN ('sent')`, `DEFAULT`; MySQL tells the values alone. */
export interface Partitions {
  readonly by: 'range' | 'list' | 'hash' | 'other';
  readonly bounds: readonly string[];
}

export interface LiveTrigger {
  readonly name: string;
  /** `before`: for each row. One that runs once for a statement can't change it, whenever it runs. */
  readonly timing: 'before' | 'after' | 'instead of';
  readonly events: readonly string[];
  /** The code that runs. */
  readonly body: string;
}

/** Where Doctrine keeps which migrations have run, unless it is told another name. */
export const doctrineVersions = 'doctrine_migration_versions';

export interface TakenName {
  readonly name: string;
  /** Table whose index has the name; null when something else has it. */
  readonly table: string | null;
}

/** The name does not resolve. */
export interface MissingTable {
  readonly role: TableRole;
  readonly wanted: string;
  /** Schemas that have a table of this name and that the connection does not look into. */
  readonly elsewhere: readonly string[];
  /** Where it was looked for: `the search_path (…)`, `the database …`, `the file …`. */
  readonly lookedIn: string;
}

export interface LiveColumn {
  readonly name: string;
  /** As `format_type` writes it; of a domain, the type below it. */
  readonly type: string;
  readonly notNull: boolean;
  /** Fractional digits of a timestamp; null for other types. */
  readonly fractionalDigits: number | null;
  /** Whether an UPDATE of another column sets it anew: ON UPDATE of MySQL and MariaDB. */
  readonly isSetOnUpdate: boolean;
  /** As SQL; null: it has none; absent: not known. */
  readonly default?: string | null;
  /** Values of an enum; absent: it is none. */
  readonly labels?: readonly string[];
}

export interface LiveIndex {
  readonly name: string;
  readonly schema: string;
  readonly method: string;
  readonly isUnique: boolean;
  readonly isPrimary: boolean;
  /** False after a failed CREATE INDEX CONCURRENTLY, and for an index on a partitioned table that lacks a partition. */
  readonly isValid: boolean;
  readonly isReady: boolean;
  readonly isLive: boolean;
  /** False for one that the planner is told to pass over: INVISIBLE of MySQL, IGNORED of MariaDB. */
  readonly isVisible: boolean;
  readonly isDeferrable: boolean;
  readonly nullsNotDistinct: boolean;
  /** The constraint that owns it; null for a plain index. */
  readonly constraint: string | null;
  readonly predicate: string | null;
  /** Key columns only, in order: an INCLUDE column is not a key. */
  readonly keys: readonly LiveKey[];
  readonly included: readonly string[];
}

export interface LiveKey {
  /** Null for an expression. */
  readonly column: string | null;
  /** The column or expression as SQL. */
  readonly text: string;
  readonly isDescending: boolean;
  readonly nullsFirst: boolean;
  /** Whether the index sorts by another collation than the column's. */
  readonly hasOtherCollation: boolean;
  readonly collation: string | null;
  /** Whether just equal bytes are equal: no two texts that differ in case, accent or trailing spaces. */
  readonly isDeterministic: boolean;
  /** Characters that the index has of the column; null: all of it. */
  readonly prefix: number | null;
}

/** Whether the name resolved. */
export function isLive(table: LiveTable | MissingTable): table is LiveTable {
  return 'columns' in table;
}

/** What the check looks at besides the two tables. */
export interface LiveDatabase {
  readonly dialect: Dialect;
  /** Ways of reading that the planner is told not to take. */
  readonly plannerSettings: readonly PlannerSetting[];
  /** Transactions that are open for so long that dead rows pile up behind them. */
  readonly snapshots: readonly Snapshot[];
  /** Whether a value that does not fit is refused. MySQL and MariaDB may cut it instead. */
  readonly isStrict: boolean;
}

export interface PlannerSetting {
  readonly name: string;
  /** Whether the server has it from its configuration, and not from ALTER ROLE or ALTER DATABASE. */
  readonly isOfServer: boolean;
  /** Null: every one. */
  readonly role: string | null;
  readonly database: string | null;
}

export interface Snapshot {
  readonly kind: 'session' | 'prepared transaction' | 'replication slot';
  readonly id: string;
  readonly seconds: number | null;
}
