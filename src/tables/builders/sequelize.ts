import { inboxTable, isMysql, outboxTable, type Dialect } from '../../sql/tables.js';
import {
  columnOf,
  indexOf,
  keysOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type Key,
  type TableName,
} from '../changes.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { typeOf } from '../sql/types.js';
import { field, flag, isNothing, textField, toText, toTexts, type Value } from '../script/values.js';
import { defaultIn, foreignKey, tableArg, type Builder } from './builder.js';

const types: Readonly<Record<string, string>> = {
  STRING: 'varchar(255)',
  CHAR: 'char(255)',
  TEXT: 'text',
  CITEXT: 'citext',
  JSON: 'json',
  JSONB: 'jsonb',
  INTEGER: 'integer',
  SMALLINT: 'smallint',
  BIGINT: 'bigint',
  BOOLEAN: 'boolean',
  ENUM: 'text',
  BLOB: 'blob',
  FLOAT: 'real',
  DOUBLE: 'double precision',
  DECIMAL: 'numeric',
  DATEONLY: 'date',
};

/** Columns whose types matter. */
const OURS = new Set([...outboxTable.columns, ...inboxTable.columns].map(({ name }) => name));

/** `Sequelize.STRING(16)`, `DataTypes.UUID`, or SQL. */
function typeText(value: Value | undefined, dialect: Dialect): string {
  if (value?.kind === 'text') return toText(value);
  const link =
    value?.kind === 'chain'
      ? value.links.find(({ name }) => name in types || name === 'UUID' || name === 'DATE')
      : undefined;
  if (link === undefined) throw new NotRead();
  const [size] = link.args ?? [];
  if (link.name === 'UUID') return isMysql(dialect) ? 'char(36)' : 'uuid';
  const digits = size?.kind === 'plain' ? `(${String(size.value)})` : '';
  if (link.name === 'DATE') return isMysql(dialect) ? `datetime${digits}` : `timestamptz${digits}`;
  const type = types[link.name] ?? '';
  return digits === '' ? type : type.replace(/\(.*\)|$/, digits);
}

/** `Sequelize.NOW`, `DataTypes.UUIDV4` and functions are for models: the database hears nothing of them. */
function defaultBySequelize(value: Value | undefined): Pick<Column, 'default'> {
  const isOfModel =
    value?.kind === 'closure' ||
    (value?.kind === 'chain' && /^(?:NOW|UUIDV[14])$/.test(value.links.at(-1)?.name ?? ''));
  return isOfModel ? { default: null } : defaultIn(value);
}

/** `references: { model: 'orders', key: 'id' }, onDelete: 'CASCADE'`. */
function foreignIn(table: TableName, name: string, value: Value | undefined): Change[] {
  const references = value?.kind === 'fields' ? field(value, 'references') : undefined;
  if (references === undefined) return [];
  const model = references.kind === 'fields' ? field(references, 'model', 'table') : references;
  return [
    foreignKey(table, {
      columns: [name],
      references: model?.kind === 'text' ? toText(model) : 'another table',
      onDelete: textField(value, 'onDelete'),
    }),
  ];
}

/** An attribute of a table or a model: a type, or an object that has one. Without a dialect, the type is not read. */
export function attributeIn(
  name: string,
  value: Value,
  dialect: Dialect | null,
): { readonly column: Column; readonly indexes: readonly Index[] } {
  const isPlain = value.kind !== 'fields';
  const given = isPlain ? undefined : value;
  const type = isPlain ? value : field(given, 'type');
  const isKey = flag(given, 'primaryKey') === true;
  const unique = field(given, 'unique');
  const isUnique = unique !== undefined && flag(given, 'unique') === true;
  const own = textField(given, 'field') ?? name;
  const column = columnOf(own, {
    ...(dialect === null ? {} : typeOf(OURS.has(own) ? typeText(type, dialect) : '', dialect)),
    notNull: isKey || flag(given, 'allowNull') === false,
    ...(flag(given, 'autoIncrement') === true
      ? { default: 'generated' }
      : defaultBySequelize(field(given, 'defaultValue'))),
  });
  const key =
    unique?.kind === 'text' ? toText(unique) : unique?.kind === 'fields' ? (textField(unique, 'name') ?? null) : null;
  return {
    column,
    indexes: [
      ...(isKey ? [indexOf(null, keysOf([column.name]), { isUnique: true, isPrimary: true, isConstraint: true })] : []),
      ...(isUnique ? [indexOf(key, keysOf([column.name]), { isUnique: true, isConstraint: true })] : []),
    ],
  };
}

/** Columns that name the same key, by a text, have one together; two that are primary are one key. */
export function attributesIn(
  value: Value | undefined,
  dialect: Dialect | null,
): { readonly columns: readonly Column[]; readonly indexes: readonly Index[] } {
  if (value?.kind !== 'fields' || value.isOpen) throw new NotRead();
  const all = [...value.fields].map(([name, attribute]) => attributeIn(name, attribute, dialect));
  const joined = new Map<string, Index>();
  for (const index of all.flatMap(({ indexes }) => indexes)) {
    const key = index.isPrimary ? 'primary' : (index.name ?? index.keys.map(({ text }) => text).join());
    const known = joined.get(key);
    joined.set(key, known === undefined ? index : { ...known, keys: [...known.keys, ...index.keys] });
  }
  return { columns: all.map(({ column }) => column), indexes: [...joined.values()] };
}

function keyIn(value: Value): Key {
  if (value.kind === 'text') return keysOf([toText(value)])[0] as Key;
  const isDescending = /desc/i.test(textField(value, 'order') ?? '');
  return {
    ...(keysOf([textField(value, 'name', 'attribute', 'value') ?? ''])[0] as Key),
    isDescending,
    nullsFirst: isDescending,
    collation: textField(value, 'collate') ?? null,
  };
}

/** `{ status: 'pending', deletedAt: null }`; more than that is not read, and matters only where the keys are those of the relay. */
function whereIn(value: Value | undefined, keys: readonly Key[]): string | null {
  if (value === undefined) return null;
  const terms =
    value.kind !== 'fields' || value.isOpen
      ? []
      : [...value.fields].map(([name, is]) =>
          is.kind === 'text' ? `${name} = '${is.text}'` : isNothing(is) ? `${name} IS NULL` : null,
        );
  if (terms.length > 0 && terms.every((term) => term !== null)) return predicateOf(terms.join(' AND '));
  if (keys.some(({ column }) => column !== null && OURS.has(column))) throw new NotRead();
  return '(computed)';
}

/** An index as `addIndex` and models have it. */
export function indexIn(
  table: TableName,
  value: Value | undefined,
  fields: Value | undefined,
  dialect: Dialect,
): Index {
  const list = fields ?? field(value, 'fields');
  if (list?.kind !== 'list') throw new NotRead();
  const keys = list.items.map(keyIn);
  // Before version 5, the type is `indicesType`.
  const type = value?.kind === 'fields' ? (value.fields.get('type') ?? value.fields.get('indicesType')) : undefined;
  const isUnique = flag(value, 'unique') === true || (type?.kind === 'text' && /unique/i.test(toText(type)));
  const name = `${table.name}_${keys.map(({ text }) => text).join('_')}`
    .replace(/([a-z\d])([A-Z])/g, '$1_$2')
    .toLowerCase();
  return indexOf(textField(value, 'name', 'indexName') ?? name, keys, {
    isUnique,
    isConstraint: isUnique && isMysql(dialect),
    predicate: whereIn(field(value, 'where'), keys),
    method: isMysql(dialect) ? 'btree' : (textField(value, 'using', 'method') ?? 'btree').toLowerCase(),
  });
}

function constraintIn(table: TableName, options: Value | undefined, fields: Value | undefined): Change[] {
  const type = toText(field(options, 'type')).toLowerCase();
  if (type === 'foreign key') {
    const references = field(options, 'references');
    return [
      foreignKey(table, {
        columns: toTexts(fields ?? field(options, 'fields')),
        references: textField(references, 'table') ?? 'another table',
        onDelete: textField(options, 'onDelete'),
        name: textField(options, 'name'),
      }),
    ];
  }
  if (type !== 'unique' && type !== 'primary key') return [];
  const columns = toTexts(fields ?? field(options, 'fields'));
  const isPrimary = type !== 'unique';
  return [
    {
      kind: 'add-index',
      table,
      isLenient: false,
      index: indexOf(
        textField(options, 'name') ?? `${table.name}_${columns.join('_')}_${isPrimary ? 'pk' : 'uk'}`,
        keysOf(columns),
        { isUnique: true, isPrimary, isConstraint: true, isDeferrable: field(options, 'deferrable') !== undefined },
      ),
    },
  ];
}

/** The queryInterface of Sequelize. db-migrate has the same methods, and names an index before its columns. */
export const sequelizeBuilder: Builder = {
  createTable: ({ args: [name, attributes, options], dialect }) => {
    const { columns, indexes } = attributesIn(
      attributes?.kind === 'fields' && attributes.fields.get('columns')?.kind === 'fields'
        ? attributes.fields.get('columns')
        : attributes,
      dialect,
    );
    const keys = options?.kind === 'fields' ? field(options, 'uniqueKeys') : undefined;
    const unique =
      keys?.kind === 'fields'
        ? [...keys.fields].map(([key, value]) =>
            indexOf(key, keysOf(toTexts(field(value, 'fields'))), { isUnique: true, isConstraint: true }),
          )
        : [];
    // Sequelize asks whether the table is there.
    return [
      {
        kind: 'create-table',
        table: tableArg(name),
        isLenient: true,
        like: null,
        made: tableOf({
          columns,
          indexes: [...indexes, ...unique],
          engine: options?.kind === 'fields' ? (textField(options, 'engine') ?? null) : null,
        }),
      },
      ...(attributes?.kind === 'fields'
        ? [...attributes.fields].flatMap(([column, value]) => foreignIn(tableArg(name), column, value))
        : []),
    ];
  },
  dropTable: ({ args: [name] }) => [{ kind: 'drop-table', table: tableArg(name) }],
  renameTable: ({ args: [name, to] }) => [{ kind: 'rename-table', table: tableArg(name), to: tableArg(to) }],
  addColumn: ({ args: [name, column, attribute], dialect }) => [
    {
      kind: 'add-column',
      table: tableArg(name),
      ...attributeIn(toText(column), attribute ?? { kind: 'unknown', text: '' }, dialect),
    },
    ...foreignIn(tableArg(name), toText(column), attribute),
  ],
  removeColumn: ({ args: [name, column] }) => [{ kind: 'drop-column', table: tableArg(name), name: toText(column) }],
  renameColumn: ({ args: [name, column, to] }) => [
    { kind: 'rename-column', table: tableArg(name), name: toText(column), to: toText(to) },
  ],
  changeColumn: ({ args: [name, column, attribute], dialect }) => {
    const table = tableArg(name);
    const given = attribute?.kind === 'fields' && !attribute.fields.has('type') ? undefined : attribute;
    // Without a type, PostgreSQL keeps the one that it has.
    if (given === undefined)
      return [
        {
          kind: 'change-column',
          table,
          name: toText(column),
          change: { notNull: flag(attribute, 'allowNull') === false || flag(attribute, 'notNull') === true },
        },
      ];
    const read = attributeIn(toText(column), given, dialect);
    return [
      { kind: 'change-column', table, name: toText(column), change: read.column },
      ...read.indexes.map((index): Change => ({ kind: 'add-index', table, index, isLenient: true })),
    ];
  },
  addIndex: ({ args: [name, second, third, fourth], dialect }) => {
    const table = tableArg(name);
    const isNamed = second?.kind === 'text';
    const index = isNamed
      ? indexOf(toText(second), keysOf(toTexts(third)), { isUnique: fourth?.kind === 'plain' && fourth.value === true })
      : second?.kind === 'list'
        ? indexIn(table, third, second, dialect)
        : indexIn(table, second, undefined, dialect);
    const options = second?.kind === 'list' ? third : second;
    return [
      {
        kind: 'add-index',
        table,
        index,
        isLenient: false,
        isConcurrent: options?.kind === 'fields' && flag(options, 'concurrently') === true,
      },
    ];
  },
  removeIndex: ({ args: [name, second], dialect }) => {
    const table = tableArg(name);
    if (second === undefined) return [{ kind: 'drop-index', index: { table: null, name: toText(name) } }];
    return [
      {
        kind: 'drop-index',
        index: {
          table,
          name: second.kind === 'text' ? toText(second) : indexIn(table, undefined, second, dialect).name,
        },
      },
    ];
  },
  addConstraint: ({ args: [name, second, third] }) =>
    second?.kind === 'list'
      ? constraintIn(tableArg(name), third, second)
      : constraintIn(tableArg(name), second, undefined),
  removeConstraint: ({ args: [name, constraint] }) => [
    { kind: 'drop-index', index: { table: tableArg(name), name: toText(constraint) } },
  ],
  dropSchema: ({ args: [name] }) => [{ kind: 'drop-schema', schema: toText(name) }],
};
