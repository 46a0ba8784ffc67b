import { isBinaryCollation } from '../schema/introspection/mysql.js';
import type { LiveIndex, LiveKey, LiveTable } from '../../sql/live.js';
import type { Dialect, TableRole } from '../../sql/tables.js';
import { toSurroundings, type Beside } from '../../tables/beside.js';
import type { Column, Index, Key, NewTable, TableName } from '../../tables/changes.js';

export type ModelIndex = Index & {
  readonly name: string;
  /** An invalid one of that name would have kept it from being made. */ readonly isDoubtful: boolean;
};

/** A table as the migrations so far have made it. */
export interface ModelTable extends Omit<NewTable, 'columns' | 'indexes' | 'beside'> {
  readonly name: TableName;
  readonly columns: readonly Column[];
  readonly indexes: readonly ModelIndex[];
  readonly partitions: readonly { readonly name: string; readonly isUnlogged: boolean; readonly bound?: string }[];
  readonly beside: Beside;
  /** Why it is not known what the table is like; null: it is known. */
  readonly unknown: string | null;
}

/** What the migrations so far have made. It changes as they are played. */
export interface Model {
  readonly dialect: Dialect;
  /** Whether Doctrine makes the tables: its times have types of their own. */
  readonly isDoctrine: boolean;
  /** Schema that names without one stand for. */
  readonly home: string;
  /** Where a migration has set it otherwise. */
  path: string | null;
  readonly tables: Map<string, ModelTable>;
  readonly domains: Map<string, Column>;
  /** The code of functions, and the values of enums, by their names. */
  readonly functions: Map<string, string>;
  readonly enums: Map<string, readonly string[]>;
  /** Collations of PostgreSQL that are not by bytes. */
  readonly looseCollations: Set<string>;
  /** Indexes that the migration has just dropped, if they were there. */
  readonly cleared: Set<string>;
  /** Tables that were taken from elsewhere and are not known: migrations that name them say more. */
  readonly wanted: Set<string>;
}

export function newModel(dialect: Dialect, schema: string | null, isDoctrine = false): Model {
  return {
    dialect,
    isDoctrine,
    home: (schema ?? (dialect === 'postgresql' ? 'public' : '')).toLowerCase(),
    path: null,
    tables: new Map(),
    domains: new Map(),
    functions: new Map(),
    enums: new Map(),
    looseCollations: new Set(),
    cleared: new Set(),
    wanted: new Set(),
  };
}

/** The table as the rules of the check look at it. */
export function toLive(model: Model, table: ModelTable, role: TableRole): LiveTable {
  const { dialect } = model;
  const schema = table.name.schema ?? (dialect === 'sqlite' ? '' : model.home);
  return {
    role,
    dialect,
    schema,
    name: table.name.name,
    kind: table.kind,
    persistence: table.persistence,
    engine: table.engine,
    partitionKey: table.partitionKey,
    isDoctrine: model.isDoctrine,
    columns: table.columns.map((column) => withLabels(model, column)),
    surroundings: toSurroundings(table.beside, {
      functions: model.functions,
      bounds: table.partitions.flatMap(({ bound }) => bound ?? []),
    }),
    indexes: table.indexes.map((index) => toLiveIndex(model, table, index, schema)),
    unloggedPartitions: table.partitions.filter(({ isUnlogged }) => isUnlogged).map(({ name }) => `"${name}"`),
    takenNames: [...model.tables.values()].flatMap((other) =>
      other.indexes.map(({ name }) => ({ name, table: other.name.name })),
    ),
  };
}

function withLabels({ enums }: Model, column: Column): Column {
  const labels =
    enums.get(column.type) ??
    (/^enum\(/.test(column.type) ? [...column.type.matchAll(/'([^']*)'/g)].map(([, label = '']) => label) : undefined);
  return labels === undefined ? column : { ...column, labels };
}

function toLiveIndex(
  model: Model,
  table: ModelTable,
  { isConstraint, keys, ...index }: ModelIndex,
  schema: string,
): LiveIndex {
  return {
    ...index,
    schema,
    isReady: true,
    isLive: true,
    constraint: isConstraint ? index.name : null,
    keys: keys.map((key) => toLiveKey(model, table, key)),
  };
}

function toLiveKey({ dialect, looseCollations }: Model, table: ModelTable, key: Key): LiveKey {
  const column = table.columns.find(({ name }) => name === key.column);
  const isText = /char|text|enum/i.test(column?.type ?? '');
  const own = column?.collation ?? (isText && dialect !== 'sqlite' ? table.collation : null);
  const collation = key.collation ?? own;
  const isSame =
    (key.collation ?? '').toLowerCase() === (own ?? (dialect === 'sqlite' ? 'binary' : 'default')).toLowerCase();
  return {
    ...key,
    collation,
    hasOtherCollation: key.collation !== null && !isSame,
    isDeterministic: isDeterministic(),
  };

  function isDeterministic(): boolean {
    if (dialect === 'postgresql') return collation === null || !looseCollations.has(collation.toLowerCase());
    if (dialect === 'sqlite') return collation === null || collation.toLowerCase() === 'binary';
    // Nobody has changed the server's default, which takes upper and lower case for one.
    return !isText || (collation !== null && isBinaryCollation(collation));
  }
}
