import { createHash } from 'node:crypto';
import type { Dialect } from '../../sql/tables.js';
import { visitSteps } from '../../ir/visit.js';
import type { NamedBeside } from '../beside.js';
import {
  columnOf,
  indexOf,
  keysOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type IndexReference,
  type TableName,
} from '../changes.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { typeOf } from '../sql/types.js';
import { field, flag, textField, toText, toTexts, type Closure, type Value } from '../script/values.js';
import { defaultIn, foreignKey, tableArg, type Builder, type Call } from './builder.js';

/** The name that TypeORM gives an index or key when nobody does. */
function hashedName(
  kind: 'IDX' | 'UQ' | 'PK',
  { schema, name }: TableName,
  columns: readonly string[],
  where = '',
): string {
  const key =
    [[schema, name].filter((part) => part !== null).join('_'), ...[...columns].sort()].join('_') +
    (where === '' ? '' : `_${where}`);
  return `${kind}_${createHash('sha1')
    .update(key)
    .digest('hex')
    .slice(0, kind === 'IDX' ? 26 : 27)}`;
}

/** What `new Table…(options)` is given. */
const options = (value: Value | undefined): Value | undefined => (value?.kind === 'made' ? value.args[0] : value);
const items = (value: Value | undefined): readonly Value[] => {
  if (value === undefined) return [];
  if (value.kind !== 'list') throw new NotRead();
  return value.items;
};

function columnIn(value: Value | undefined, dialect: Dialect): Column {
  const given = options(value);
  const written = textField(given, 'type') ?? 'varchar';
  const length = field(given, 'length') ?? field(given, 'precision');
  const size =
    length === undefined || written.includes('(')
      ? ''
      : length.kind === 'plain'
        ? `(${String(length.value)})`
        : `(${toText(length)})`;
  return columnOf(toText(field(given, 'name')), {
    ...typeOf(written.replace(/^(.*?)(\s+with(?:out)? .*)?$/, `$1${size}$2`), dialect),
    notNull: flag(given, 'isPrimary') === true || flag(given, 'isNullable') !== true,
    collation: textField(given, 'collation') ?? null,
    isSetOnUpdate: field(given, 'onUpdate') !== undefined,
    ...defaultSql(given),
  });
}

/** A default is SQL there: `default: "'pending'"`. */
function defaultSql(given: Value | undefined): Pick<Column, 'default'> {
  const value = field(given, 'default');
  if (flag(given, 'isGenerated') === true || field(given, 'asExpression') !== undefined)
    return { default: 'generated' };
  return value?.kind === 'text' && !value.text.includes('${') ? { default: value.text } : defaultIn(value);
}

function foreignIn(table: TableName, value: Value | undefined): Change {
  const given = options(value);
  return foreignKey(table, {
    columns: toTexts(field(given, 'columnNames')),
    references: textField(given, 'referencedTableName') ?? 'another table',
    onDelete: textField(given, 'onDelete'),
    name: textField(given, 'name'),
  });
}

function checkIn(table: TableName, value: Value | undefined): Change {
  const given = options(value);
  return {
    kind: 'set-beside',
    table,
    beside: {
      checks: [
        { name: textField(given, 'name') ?? `${table.name}_check`, expression: toText(field(given, 'expression')) },
      ],
    },
  };
}

function droppedBeside(table: TableName, value: Value | undefined, list: NamedBeside): Change[] {
  const given = options(value);
  const name = given?.kind === 'text' ? toText(given) : given?.kind === 'fields' ? textField(given, 'name') : undefined;
  return name === undefined ? [] : [{ kind: 'drop-beside', table, lists: [list], name }];
}

function indexIn(
  value: Value | undefined,
  table: TableName,
  { isUnique, isConstraint }: Pick<Index, 'isUnique' | 'isConstraint'>,
): Index {
  const given = options(value);
  const columns = toTexts(field(given, 'columnNames'));
  const where = textField(given, 'where');
  return indexOf(
    textField(given, 'name') ?? hashedName(isConstraint ? 'UQ' : 'IDX', table, columns, where),
    keysOf(columns),
    {
      isUnique: isUnique || flag(given, 'isUnique') === true,
      isConstraint,
      predicate: where === undefined ? null : predicateOf(where),
      isDeferrable: field(given, 'deferrable') !== undefined,
    },
  );
}

const UNIQUE = { isUnique: true, isConstraint: true };
const PLAIN = { isUnique: false, isConstraint: false };

function createTable({ args, dialect }: Call): Change[] {
  const given = options(args[0]);
  const table = { ...tableArg(given), schema: textField(given, 'schema') ?? tableArg(given).schema };
  const own = items(field(given, 'columns'));
  const columns = own.map((column) => columnIn(column, dialect));
  const named = (name: string): string[] =>
    own.flatMap((column, index) => (flag(options(column), name) === true ? [columns[index]?.name ?? ''] : []));
  const keys = named('isPrimary');
  return [
    {
      kind: 'create-table',
      table,
      isLenient: args[1]?.kind === 'plain' && args[1].value === true,
      like: null,
      made: tableOf({
        columns,
        engine: textField(given, 'engine') ?? null,
        indexes: [
          ...(keys.length === 0
            ? []
            : [indexOf(hashedName('PK', table, keys), keysOf(keys), { ...UNIQUE, isPrimary: true })]),
          ...named('isUnique').map((name) => indexOf(hashedName('UQ', table, [name]), keysOf([name]), UNIQUE)),
          ...items(field(given, 'uniques')).map((unique) => indexIn(unique, table, UNIQUE)),
          ...items(field(given, 'indices')).map((index) => indexIn(index, table, PLAIN)),
        ],
      }),
    },
    ...items(field(given, 'foreignKeys')).map((key) => foreignIn(table, key)),
    ...items(field(given, 'checks')).map((check) => checkIn(table, check)),
  ];
}

/** `table.indices`, `table.indices.find((index) => index.columnNames.includes('status'))`: what is looked for; null: it is something else. */
function askedFor(value: Value | undefined): IndexReference['asked'] | null {
  const links = value?.kind === 'chain' ? value.links : [];
  const at = links.findIndex(({ name, args }) => args === null && /^(?:indices|uniques)$/.test(name));
  if (at < 0) return null;
  const [callback] = links.slice(at + 1).flatMap(({ args }) => args ?? []);
  if (callback !== undefined && callback.kind !== 'closure') throw new NotRead();
  const words: string[] = [];
  if (callback?.kind === 'closure') {
    visitSteps(callback.fact.body, (e) => {
      if (e.kind === 'other' && /^!/.test(e.operator ?? '')) throw new NotRead();
      const known = e.kind === 'string' ? e.value : e.kind === 'name' ? textNamed(callback, e.name) : null;
      if (known !== null) words.push(known);
    });
    if (words.length === 0) throw new NotRead();
  }
  return { words, isConstraint: links[at]?.name === 'uniques' };
}

function textNamed({ scope }: Closure, name: string): string | null {
  for (let around: Closure['scope'] | null = scope; around !== null; around = around.parent) {
    const value = around.names.get(name);
    if (value !== undefined) return value.kind === 'text' ? value.text : null;
  }
  return null;
}

/** A name, or the thing itself with its name or columns. */
function dropped(table: TableName, value: Value | undefined): Change {
  const asked = askedFor(value);
  if (asked != null) return { kind: 'drop-index', index: { table, name: null, asked } };
  const given = options(value);
  if (given?.kind !== 'fields') return { kind: 'drop-index', index: { table, name: toText(given) } };
  const name = textField(given, 'name');
  return {
    kind: 'drop-index',
    index: name === undefined ? { table, name: null, columns: toTexts(field(given, 'columnNames')) } : { table, name },
  };
}

const nameOf = (value: Value | undefined): string =>
  value?.kind === 'text' ? toText(value) : toText(field(options(value), 'name'));

/** Another type or length makes TypeORM drop the column and add it again; so does `varchar`, which PostgreSQL spells `character varying`. */
function changed(table: TableName, old: Value | undefined, value: Value | undefined, dialect: Dialect): Change[] {
  const column = columnIn(value, dialect);
  const name = nameOf(old);
  const written = textField(options(value), 'type') ?? '';
  if (dialect === 'postgresql' && typeOf(written, dialect).type !== written)
    return [
      { kind: 'drop-column', table, name },
      { kind: 'add-column', table, column, indexes: [] },
    ];
  return [
    { kind: 'change-column', table, name, change: { ...column, name: name.toLowerCase() }, isMadeAnew: true },
    ...(column.name === name.toLowerCase() ? [] : [{ kind: 'rename-column', table, name, to: column.name } as const]),
  ];
}

const each = (value: Value | undefined, change: (item: Value) => readonly Change[]): Change[] =>
  items(value).flatMap(change);
const allDropped = (table: TableName, value: Value | undefined): Change[] =>
  value?.kind === 'chain' ? [dropped(table, value)] : each(value, (index) => [dropped(table, index)]);

/** The QueryRunner of TypeORM. */
export const typeormBuilder: Builder = {
  createTable,
  dropTable: ({ args }) => [{ kind: 'drop-table', table: tableArg(args[0]) }],
  renameTable: ({ args }) => [
    {
      kind: 'rename-table',
      table: tableArg(args[0]),
      to: { schema: tableArg(args[0]).schema, name: tableArg(args[1]).name },
    },
  ],
  addColumn: ({ args, dialect }) => [
    { kind: 'add-column', table: tableArg(args[0]), column: columnIn(args[1], dialect), indexes: [] },
  ],
  addColumns: ({ args, dialect }) =>
    each(args[1], (column) => [
      { kind: 'add-column', table: tableArg(args[0]), column: columnIn(column, dialect), indexes: [] },
    ]),
  renameColumn: ({ args }) => [
    { kind: 'rename-column', table: tableArg(args[0]), name: nameOf(args[1]), to: nameOf(args[2]) },
  ],
  changeColumn: ({ args, dialect }) => changed(tableArg(args[0]), args[1], args[2], dialect),
  changeColumns: ({ args, dialect }) =>
    each(args[1], (pair) => changed(tableArg(args[0]), field(pair, 'oldColumn'), field(pair, 'newColumn'), dialect)),
  dropColumn: ({ args }) => [{ kind: 'drop-column', table: tableArg(args[0]), name: nameOf(args[1]) }],
  dropColumns: ({ args }) =>
    each(args[1], (column) => [{ kind: 'drop-column', table: tableArg(args[0]), name: nameOf(column) }]),
  createPrimaryKey: ({ args }) => [
    {
      kind: 'add-index',
      table: tableArg(args[0]),
      isLenient: false,
      index: indexOf(hashedName('PK', tableArg(args[0]), toTexts(args[1])), keysOf(toTexts(args[1])), {
        ...UNIQUE,
        isPrimary: true,
      }),
    },
  ],
  updatePrimaryKeys: ({ args }) => {
    const table = tableArg(args[0]);
    const names = items(args[1]).map(nameOf);
    return [
      { kind: 'drop-index', index: { table, name: null, isPrimary: true } },
      {
        kind: 'add-index',
        table,
        isLenient: false,
        index: indexOf(hashedName('PK', table, names), keysOf(names), { ...UNIQUE, isPrimary: true }),
      },
    ];
  },
  dropPrimaryKey: ({ args }) => [
    { kind: 'drop-index', index: { table: tableArg(args[0]), name: null, isPrimary: true } },
  ],
  createIndex: ({ args }) => [
    {
      kind: 'add-index',
      table: tableArg(args[0]),
      index: indexIn(args[1], tableArg(args[0]), PLAIN),
      isLenient: false,
    },
  ],
  createIndices: ({ args }) =>
    each(args[1], (index) => [
      {
        kind: 'add-index',
        table: tableArg(args[0]),
        index: indexIn(index, tableArg(args[0]), PLAIN),
        isLenient: false,
      },
    ]),
  dropIndex: ({ args }) => [dropped(tableArg(args[0]), args[1])],
  dropIndices: ({ args }) => allDropped(tableArg(args[0]), args[1]),
  createUniqueConstraint: ({ args }) => [
    {
      kind: 'add-index',
      table: tableArg(args[0]),
      index: indexIn(args[1], tableArg(args[0]), UNIQUE),
      isLenient: false,
    },
  ],
  createUniqueConstraints: ({ args }) =>
    each(args[1], (unique) => [
      {
        kind: 'add-index',
        table: tableArg(args[0]),
        index: indexIn(unique, tableArg(args[0]), UNIQUE),
        isLenient: false,
      },
    ]),
  dropUniqueConstraint: ({ args }) => [dropped(tableArg(args[0]), args[1])],
  dropUniqueConstraints: ({ args }) => allDropped(tableArg(args[0]), args[1]),
  createForeignKey: ({ args }) => [foreignIn(tableArg(args[0]), args[1])],
  createForeignKeys: ({ args }) => each(args[1], (key) => [foreignIn(tableArg(args[0]), key)]),
  dropForeignKey: ({ args }) => droppedBeside(tableArg(args[0]), args[1], 'foreignKeys'),
  dropForeignKeys: ({ args }) =>
    args[1]?.kind === 'list' ? each(args[1], (key) => droppedBeside(tableArg(args[0]), key, 'foreignKeys')) : [],
  createCheckConstraint: ({ args }) => [checkIn(tableArg(args[0]), args[1])],
  dropCheckConstraint: ({ args }) => droppedBeside(tableArg(args[0]), args[1], 'checks'),
  dropSchema: ({ args }) => [{ kind: 'drop-schema', schema: toText(args[0]) }],
};
