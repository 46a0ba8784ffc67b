import type { Dialect } from '../../sql/tables.js';
import { nothingBeside, withBeside, withoutNamed, type Beside } from '../../tables/beside.js';
import {
  columnOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type IndexReference,
  type TableName,
} from '../../tables/changes.js';
import type { Model, ModelIndex, ModelTable } from './model.js';

type Of<K extends Change['kind']> = Extract<Change, { readonly kind: K }>;

/** Plays one change. What it is about and is not there is passed over: a database would have refused it. */
export function play(model: Model, change: Change): void {
  switch (change.kind) {
    case 'create-table':
      createTable(model, change);
      break;
    case 'drop-table':
      model.tables.delete(keyOf(model, find(model, change.table)?.name ?? change.table));
      eachBeside(model, (beside) => withoutHeir(beside, change.table.name));
      break;
    case 'drop-schema':
      for (const [key, { name }] of model.tables)
        if ((name.schema ?? model.home).toLowerCase() === change.schema.toLowerCase()) model.tables.delete(key);
      break;
    case 'rename-table':
      renameTable(model, change);
      break;
    case 'add-index':
      addIndex(model, change);
      break;
    case 'drop-index':
      dropIndex(model, change.index);
      break;
    case 'rename-index':
      changeIndex(model, change.index, (index) => ({ ...index, name: change.to }));
      break;
    case 'change-index':
      changeIndex(model, change.index, (index) => ({ ...index, ...change.change }));
      break;
    case 'define':
      define(model, change);
      break;
    case 'drop-beside':
      if (change.table === null) eachBeside(model, (beside) => withoutNamed(beside, change.lists, change.name));
      else changeBeside(model, change.table, (beside) => withoutNamed(beside, change.lists, change.name));
      break;
    case 'switch-trigger':
      changeBeside(model, change.table, (beside) => ({
        ...beside,
        triggers: beside.triggers.map((trigger) =>
          change.name === null || trigger.name === change.name ? { ...trigger, isOn: change.isOn } : trigger,
        ),
      }));
      break;
    case 'drop-heir':
      changeBeside(model, change.table, (beside) => withoutHeir(beside, change.name));
      break;
    case 'use-schema':
      model.path = change.schema.toLowerCase();
      break;
    case 'unknown':
      lose(model, change);
      break;
    default: {
      const table = find(model, 'of' in change ? change.of : change.table);
      if (table !== null) put(model, changed(model, table, change));
    }
  }
}

function define(model: Model, change: Of<'define'>): void {
  const name = change.name.toLowerCase();
  switch (change.what) {
    case 'loose-collation':
      model.looseCollations.add(name);
      return;
    case 'domain':
      model.domains.set(name, change.column);
      return;
    case 'function':
      model.functions.set(name, change.text);
      break;
    case 'enum':
      model.enums.set(name, [...(change.isMore === true ? (model.enums.get(name) ?? []) : []), ...change.labels]);
      break;
  }
  // Tables that were made before it have it, too.
  for (const table of model.tables.values())
    if (
      table.columns.some(({ type }) => type === name) ||
      table.beside.triggers.some(({ calls }) => calls?.toLowerCase() === name)
    )
      put(model, { ...table });
}

const withoutHeir = (beside: Beside, name: string): Beside =>
  beside.heirs.includes(name) ? { ...beside, heirs: beside.heirs.filter((heir) => heir !== name) } : beside;

function changeBeside(model: Model, name: TableName, change: (beside: Beside) => Beside): void {
  const table = find(model, name);
  if (table !== null) put(model, { ...table, beside: change(table.beside) });
}

function eachBeside(model: Model, change: (beside: Beside) => Beside): void {
  for (const table of model.tables.values()) {
    const beside = change(table.beside);
    if (beside !== table.beside) put(model, { ...table, beside });
  }
}

/** The table of that name; one without a schema may be in any, if there is only one. */
export function find(model: Model, name: TableName): ModelTable | null {
  const known = model.tables.get(keyOf(model, name));
  if (known !== undefined || name.schema !== null) return known ?? null;
  const all = [...model.tables.values()].filter((table) => table.name.name.toLowerCase() === name.name.toLowerCase());
  return all.length === 1 ? (all[0] ?? null) : null;
}

function keyOf({ home, path }: Model, { schema, name }: TableName): string {
  const own = schema?.toLowerCase() ?? path ?? home;
  return `${own === home ? '' : own}.${name.toLowerCase()}`;
}

function put(model: Model, table: ModelTable): void {
  model.tables.set(keyOf(model, table.name), table);
}

function createTable(model: Model, { table: name, isLenient, made, like }: Of<'create-table'>): void {
  if (isLenient && model.tables.has(keyOf(model, name))) return;
  const source = like === null ? null : find(model, like.table);
  if (like !== null && source === null) model.wanted.add(like.table.name);
  const inherited =
    like === null || source === null
      ? []
      : source.columns.map((column) => ({
          ...column,
          notNull: column.notNull && like.withNotNull,
          ...(like.withDefaults === true || column.default === undefined ? {} : { default: null }),
        }));
  const table: ModelTable = {
    ...made,
    name: model.path === null || name.schema !== null ? name : { ...name, schema: model.path },
    partitions: [],
    indexes: [],
    beside: withBeside(nothingBeside, made.beside),
    columns: [...inherited, ...made.columns.map((column) => resolved(model, column))],
    unknown: like !== null && source === null ? 'it is made like another table' : (source?.unknown ?? null),
  };
  const indexes = [
    ...(like?.withIndexes === true
      ? (source?.indexes ?? []).map((index) => ({ ...index, name: model.dialect === 'postgresql' ? null : index.name }))
      : []),
    ...made.indexes,
  ];
  put(
    model,
    indexes.reduce<ModelTable>((whole, index) => withIndex(whole, index, model.dialect), table),
  );
}

/** A column of a domain is of the type below it. */
function resolved({ domains }: Model, column: Column): Column {
  const domain = domains.get(column.type);
  return domain === undefined
    ? column
    : {
        ...column,
        type: domain.type,
        fractionalDigits: domain.fractionalDigits,
        notNull: column.notNull || domain.notNull,
        ...(column.default == null && domain.default !== undefined ? { default: domain.default } : {}),
      };
}

function renameTable(model: Model, { table: name, to }: Of<'rename-table'>): void {
  const table = find(model, name);
  if (table === null) model.wanted.add(name.name);
  else model.tables.delete(keyOf(model, table.name));
  if (table === null) return put(model, unknownTable(to, 'another table was given its name', []));
  const moved = { ...table, name: { schema: to.schema ?? table.name.schema, name: to.name } };
  const isElsewhere =
    keyOf(model, moved.name).split('.')[0] !== keyOf(model, table.name).split('.')[0] &&
    !keyOf(model, moved.name).startsWith('.');
  put(model, isElsewhere ? { ...moved, unknown: 'it moves to another schema' } : moved);
}

function unknownTable(name: TableName, unknown: string, columns: readonly Column[]): ModelTable {
  return { ...tableOf({ columns }), name, unknown, indexes: [], partitions: [], beside: nothingBeside };
}

function withIndex(table: ModelTable, index: Index, dialect: Dialect): ModelTable {
  const columns = index.isPrimary
    ? table.columns.map((column) =>
        dialect !== 'sqlite' && index.keys.some((key) => key.column === column.name)
          ? { ...column, notNull: true }
          : column,
      )
    : table.columns;
  return {
    ...table,
    columns,
    indexes: [...table.indexes, { isDoubtful: false, ...index, name: index.name ?? usualName(table, index, dialect) }],
  };
}

/** As the database calls an index that nobody gave a name. */
function usualName(table: ModelTable, { keys, isPrimary, isConstraint }: Index, dialect: Dialect): string {
  const columns = keys.map(({ column }) => column ?? 'expr');
  const isMysql = dialect === 'mysql' || dialect === 'mariadb';
  const base = isMysql
    ? isPrimary
      ? 'PRIMARY'
      : (columns[0] ?? '')
    : [table.name.name, ...(isPrimary ? [] : columns), isPrimary ? 'pkey' : isConstraint ? 'key' : 'idx'].join('_');
  const taken = (name: string): boolean => table.indexes.some((index) => index.name === name);
  let name = base;
  for (let count = isMysql ? 2 : 1; taken(name); count += 1) name = isMysql ? `${base}_${count}` : `${base}${count}`;
  return name;
}

function addIndex(model: Model, { table: name, index, isLenient, isConcurrent = false }: Of<'add-index'>): void {
  const table = find(model, name);
  if (table === null) return;
  // Names of indexes are the schema's; in MySQL and MariaDB, the table's.
  const isMysql = model.dialect === 'mysql' || model.dialect === 'mariadb';
  const others = isMysql ? [table] : [...model.tables.values()];
  if (
    isLenient &&
    index.name !== null &&
    others.some(({ indexes }) => indexes.some((other) => isNamed(other, index.name)))
  )
    return;
  const added = withIndex(table, { ...index, isValid: index.isValid || table.partitions.length === 0 }, model.dialect);
  const isDoubtful = isLenient && isConcurrent && index.name !== null && !model.cleared.has(index.name.toLowerCase());
  put(
    model,
    isDoubtful
      ? {
          ...added,
          indexes: added.indexes.map((other) => (isNamed(other, index.name) ? { ...other, isDoubtful } : other)),
        }
      : added,
  );
}

/** PostgreSQL cuts names to 63 characters. */
function isNamed({ name }: ModelIndex, wanted: string | null): boolean {
  return wanted !== null && name.slice(0, 63).toLowerCase() === wanted.slice(0, 63).toLowerCase();
}

function isMeant(index: ModelIndex, { name, columns, isPrimary, asked }: IndexReference): boolean {
  if (isPrimary === true) return index.isPrimary;
  if (asked !== undefined)
    return (
      !index.isPrimary &&
      index.isConstraint === asked.isConstraint &&
      asked.words.every(
        (word) => isNamed(index, word) || index.keys.some(({ column }) => column === word.toLowerCase()),
      )
    );
  return (
    isNamed(index, name) ||
    (name === null &&
      columns !== undefined &&
      columns.length === index.keys.length &&
      index.keys.every(({ column }, at) => column === columns[at]?.toLowerCase()))
  );
}

function tablesOf(model: Model, { table, name, schema = null }: IndexReference): readonly ModelTable[] {
  const found = table === null ? null : find(model, table);
  if (table !== null) return found === null ? [] : [found];
  const all = [...model.tables.values()];
  // What a table without a schema is in, the connection may say.
  const own =
    schema === null
      ? []
      : all.filter(
          (each) =>
            each.name.schema?.toLowerCase() === schema.toLowerCase() &&
            each.indexes.some((index) => isNamed(index, name)),
        );
  return own.length > 0 ? own : all;
}

function dropIndex(model: Model, reference: IndexReference): void {
  if (reference.name !== null) model.cleared.add(reference.name.toLowerCase());
  for (const table of tablesOf(model, reference)) {
    put(model, {
      ...table,
      indexes: table.indexes.filter((index) => !isMeant(index, reference)),
      beside:
        reference.name === null ? table.beside : withoutNamed(table.beside, ['checks', 'foreignKeys'], reference.name),
    });
  }
}

function changeIndex(model: Model, reference: IndexReference, change: (index: ModelIndex) => ModelIndex): void {
  for (const table of tablesOf(model, reference))
    if (table.indexes.some((index) => isMeant(index, reference)))
      put(model, {
        ...table,
        indexes: table.indexes.map((index) => (isMeant(index, reference) ? change(index) : index)),
      });
}

function changed(model: Model, table: ModelTable, change: Change): ModelTable {
  const { dialect } = model;
  switch (change.kind) {
    case 'create-partition':
      return {
        ...table,
        partitions: [
          ...table.partitions,
          {
            name: change.table.name,
            isUnlogged: change.isUnlogged,
            ...(change.bound === undefined ? {} : { bound: change.bound }),
          },
        ],
      };
    case 'set-beside':
      return { ...table, beside: withBeside(table.beside, change.beside) };
    case 'set-table':
      return { ...table, persistence: change.persistence ?? table.persistence, engine: change.engine ?? table.engine };
    case 'add-column': {
      if (table.columns.some(({ name }) => name === change.column.name)) return table;
      return change.indexes.reduce<ModelTable>((whole, index) => withIndex(whole, index, dialect), {
        ...table,
        columns: [...table.columns, resolved(model, change.column)],
      });
    }
    case 'drop-column':
      return withoutColumn(table, change.name.toLowerCase(), dialect);
    case 'rename-column':
      return withRenamed(table, change.name.toLowerCase(), change.to.toLowerCase());
    case 'change-column': {
      const old = table.columns.find(({ name }) => name === change.name.toLowerCase());
      if (
        change.isMadeAnew === true &&
        old !== undefined &&
        change.change.type !== undefined &&
        old.type !== change.change.type
      ) {
        const without = withoutColumn(table, old.name, dialect);
        return { ...without, columns: [...without.columns, { ...old, ...change.change }] };
      }
      const isIt = ({ name, type }: Column): boolean =>
        change.name === '*' ? /char|text|enum/i.test(type) : name === change.name.toLowerCase();
      return {
        ...table,
        columns: table.columns.map((column) =>
          isIt(column) ? resolved(model, { ...column, ...change.change }) : column,
        ),
      };
    }
    case 'adopt-index': {
      const { index: old, isPrimary, isDeferrable } = change;
      return {
        ...table,
        indexes: table.indexes.map((index) =>
          isNamed(index, old)
            ? { ...index, name: change.name ?? old, isConstraint: true, isUnique: true, isPrimary, isDeferrable }
            : index,
        ),
      };
    }
    default:
      return table;
  }
}

/** PostgreSQL drops what names a column with the column; MySQL and MariaDB take the column out of its indexes. */
function withoutColumn(table: ModelTable, name: string, dialect: Dialect): ModelTable {
  const columns = table.columns.filter((column) => column.name !== name);
  if (dialect === 'mysql' || dialect === 'mariadb') {
    return {
      ...table,
      columns,
      indexes: table.indexes
        .map((index) => ({ ...index, keys: index.keys.filter(({ column }) => column !== name) }))
        .filter(({ keys }) => keys.length > 0),
    };
  }
  const names = new RegExp(String.raw`\b${name.replaceAll('$', '\\$')}\b`, 'i');
  const isGone = ({ keys, included, predicate }: Index): boolean =>
    keys.some(({ column, text }) => column === name || (column === null && names.test(text))) ||
    included.includes(name) ||
    (predicate !== null && names.test(predicate));
  return { ...table, columns, indexes: table.indexes.filter((index) => !isGone(index)) };
}

function withRenamed(table: ModelTable, from: string, to: string): ModelTable {
  const names = new RegExp(String.raw`\b${from.replaceAll('$', '\\$')}\b`, 'g');
  return {
    ...table,
    columns: table.columns.map((column) => (column.name === from ? { ...column, name: to } : column)),
    indexes: table.indexes.map((index) => ({
      ...index,
      keys: index.keys.map((key) => (key.column === from ? { ...key, column: to, text: to } : key)),
      included: index.included.map((name) => (name === from ? to : name)),
      predicate: index.predicate?.replace(names, to) ?? null,
    })),
  };
}

/** Gives up what is known of a table; of all that a text names, where no table is said. */
function lose(model: Model, { table, text, why }: Of<'unknown'>): void {
  if (text === null) {
    for (const known of model.tables.values()) put(model, { ...known, unknown: why });
    return;
  }
  if (table !== null) {
    const known = find(model, table);
    return put(model, known === null ? unknownTable(table, why, mentioned(text)) : { ...known, unknown: why });
  }
  for (const known of model.tables.values())
    if ([known.name.name, ...known.indexes.map(({ name }) => name)].some((name) => isNamedIn(text, name)))
      put(model, { ...known, unknown: why });
  const [, made] =
    /\bcreate\s+(?:\w+\s+)?table\s+(?:if\s+not\s+exists\s+)?(?:[^\s(]*\.)?["`]?(\w+)["`]?/i.exec(text) ?? [];
  if (made !== undefined && find(model, { schema: null, name: made }) === null)
    put(model, unknownTable({ schema: null, name: made }, why, mentioned(text)));
}

/** Whether a text has the name; where a part is filled in, also as a part of another one: `idx_outbox_${suffix}`. */
function isNamedIn(text: string, name: string): boolean {
  const letter = text.includes('${') ? String.raw`[a-z\d]` : String.raw`[\w$]`;
  return new RegExp(`(?<!${letter})${name.replaceAll('$', '\\$')}(?!${letter})`, 'i').test(text);
}

/** Every word of a text might be a column. */
function mentioned(text: string): Column[] {
  return [...new Set(text.toLowerCase().match(/\w+/g))].map((word) => columnOf(word));
}
