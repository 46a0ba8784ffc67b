import type { LiveColumn, LiveIndex, LiveKey, LiveTable } from '../sql/live.js';
import type { Beside, NamedBeside } from './beside.js';

/** A table as a migration names it. */
export interface TableName {
  readonly schema: string | null;
  readonly name: string;
}

/** A column as a migration declares it. `collation`: null where it says none. */
export type Column = LiveColumn & { readonly collation: string | null };

/** A key of an index; `collation` is its own one, not the column's. */
export type Key = Pick<LiveKey, 'column' | 'text' | 'isDescending' | 'nullsFirst' | 'collation' | 'prefix'>;

/** An index or a unique constraint as a migration declares it. */
export interface Index extends Pick<
  LiveIndex,
  | 'method'
  | 'isUnique'
  | 'isPrimary'
  | 'isDeferrable'
  | 'nullsNotDistinct'
  | 'predicate'
  | 'included'
  | 'isVisible'
  | 'isValid'
> {
  /** Null: the database gives it one. */
  readonly name: string | null;
  readonly isConstraint: boolean;
  readonly keys: readonly Key[];
}

export interface NewTable {
  readonly kind: LiveTable['kind'];
  readonly persistence: LiveTable['persistence'];
  readonly engine: string | null;
  /** Collation of columns that name none. */
  readonly collation: string | null;
  readonly partitionKey: readonly string[];
  readonly columns: readonly Column[];
  readonly indexes: readonly Index[];
  readonly beside: Partial<Beside>;
}

/** What a table takes over from another: its columns, or its indexes as well. */
export interface Pattern {
  readonly table: TableName;
  readonly withIndexes: boolean;
  readonly withNotNull: boolean;
  readonly withDefaults?: boolean;
}

/** What an index or constraint is found by, to be dropped or renamed: its name, or the columns that it has. */
export interface IndexReference {
  readonly table: TableName | null;
  readonly name: string | null;
  readonly columns?: readonly string[];
  readonly isPrimary?: boolean;
  /** Schema that its name is said with. */
  readonly schema?: string | null;
  /** What code looks for among the indexes of the table: each is their name or one of their columns. */
  readonly asked?: { readonly words: readonly string[]; readonly isConstraint: boolean };
}

/**
 * One step of a migration, whatever language or builder says it. `isLenient`: IF EXISTS, IF NOT EXISTS, or a question in the code that
 * comes to the same.
 */
export type Change =
  | {
      readonly kind: 'create-table';
      readonly table: TableName;
      readonly isLenient: boolean;
      readonly made: NewTable;
      readonly like: Pattern | null;
    }
  | {
      readonly kind: 'create-partition';
      readonly of: TableName;
      readonly table: TableName;
      readonly isUnlogged: boolean;
      /** The rows that it takes, as SQL. */ readonly bound?: string;
    }
  | { readonly kind: 'drop-table'; readonly table: TableName }
  | { readonly kind: 'drop-schema'; readonly schema: string }
  | { readonly kind: 'rename-table'; readonly table: TableName; readonly to: TableName }
  | {
      readonly kind: 'set-table';
      readonly table: TableName;
      readonly persistence?: LiveTable['persistence'];
      readonly engine?: string;
      readonly collation?: string;
    }
  | {
      readonly kind: 'add-column';
      readonly table: TableName;
      readonly column: Column;
      readonly indexes: readonly Index[];
    }
  | { readonly kind: 'drop-column'; readonly table: TableName; readonly name: string }
  | { readonly kind: 'rename-column'; readonly table: TableName; readonly name: string; readonly to: string }
  /** `isMadeAnew`: where its type changes, the column is dropped with its indexes and added again. */
  | {
      readonly kind: 'change-column';
      readonly table: TableName;
      readonly name: string;
      readonly change: Partial<Column>;
      readonly isMadeAnew?: boolean;
    }
  | {
      readonly kind: 'add-index';
      readonly table: TableName;
      readonly index: Index;
      readonly isLenient: boolean;
      readonly isConcurrent?: boolean;
    }
  /** A constraint takes an index over that is there. */
  | {
      readonly kind: 'adopt-index';
      readonly table: TableName;
      readonly index: string;
      readonly name: string | null;
      readonly isPrimary: boolean;
      readonly isDeferrable: boolean;
    }
  | {
      readonly kind: 'change-index';
      readonly index: IndexReference;
      readonly change: Partial<Pick<Index, 'isVisible' | 'isValid'>>;
    }
  | { readonly kind: 'drop-index'; readonly index: IndexReference; readonly isConcurrent?: boolean }
  | { readonly kind: 'rename-index'; readonly index: IndexReference; readonly to: string }
  | { readonly kind: 'define'; readonly what: 'loose-collation'; readonly name: string }
  | { readonly kind: 'define'; readonly what: 'domain'; readonly name: string; readonly column: Column }
  | { readonly kind: 'define'; readonly what: 'function'; readonly name: string; readonly text: string }
  /** Values that an enum has; `isMore`: besides those that it had. */
  | {
      readonly kind: 'define';
      readonly what: 'enum';
      readonly name: string;
      readonly labels: readonly string[];
      readonly isMore?: boolean;
    }
  | { readonly kind: 'set-beside'; readonly table: TableName; readonly beside: Partial<Beside> }
  | {
      readonly kind: 'drop-beside';
      readonly table: TableName | null;
      readonly lists: readonly NamedBeside[];
      readonly name: string;
    }
  /** Without a name, all of them. */
  | { readonly kind: 'switch-trigger'; readonly table: TableName; readonly name: string | null; readonly isOn: boolean }
  /** A table inherits from this one no more. */
  | { readonly kind: 'drop-heir'; readonly table: TableName; readonly name: string }
  | { readonly kind: 'use-schema'; readonly schema: string }
  /** Something is done to a table and can't be told. Null: to whatever the text names, and without a text to any. */
  | { readonly kind: 'unknown'; readonly table: TableName | null; readonly text: string | null; readonly why: string };

/** A change with the line of the call that says it, where that is another than the line of the statement. */
export type PlacedChange = Change & { readonly line?: number };

/** A statement or call of a migration, and what it changes. */
export interface MigrationStep {
  readonly line: number;
  readonly changes: readonly Change[];
}

/** A column of which nothing else is said. */
export function columnOf(name: string, more: Partial<Column> = {}): Column {
  return {
    name: name.toLowerCase(),
    type: '',
    notNull: false,
    fractionalDigits: null,
    isSetOnUpdate: false,
    collation: null,
    ...more,
  };
}

/** Key columns in the order that they have when nothing else is said. */
export function keysOf(columns: readonly string[]): Key[] {
  return columns.map((name) => ({
    column: name.toLowerCase(),
    text: name,
    isDescending: false,
    nullsFirst: false,
    collation: null,
    prefix: null,
  }));
}

/** An index that is whole, as CREATE INDEX makes it. */
export function indexOf(name: string | null, keys: readonly Key[], more: Partial<Index> = {}): Index {
  return {
    name,
    keys,
    method: 'btree',
    isUnique: false,
    isPrimary: false,
    isConstraint: false,
    isDeferrable: false,
    nullsNotDistinct: false,
    predicate: null,
    included: [],
    isVisible: true,
    isValid: true,
    ...more,
  };
}

export function tableOf(made: Partial<NewTable> = {}): NewTable {
  return {
    kind: 'table',
    persistence: 'permanent',
    engine: null,
    collation: null,
    partitionKey: [],
    columns: [],
    indexes: [],
    beside: {},
    ...made,
  };
}
