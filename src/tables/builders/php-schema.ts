import type { Dialect } from '../../sql/tables.js';
import {
  columnOf,
  indexOf,
  keysOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type TableName,
} from '../changes.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { typeOf } from '../sql/types.js';
import { field, flag, isNothing, textField, toText, toTexts, type Value } from '../script/values.js';
import { defaultIn, foreignKey, linkOf, tableArg, type Builder, type Call } from './builder.js';

/** Types of Doctrine and Phinx, on PostgreSQL and elsewhere. Doctrine's times have no fraction. */
const types: Readonly<Record<string, readonly [postgresql: string, others: string]>> = {
  uuid: ['uuid', 'binary(16)'],
  guid: ['uuid', 'char(36)'],
  string: ['varchar(255)', 'varchar(255)'],
  text: ['text', 'longtext'],
  json: ['json', 'json'],
  jsonb: ['jsonb', 'json'],
  integer: ['integer', 'int'],
  biginteger: ['bigint', 'bigint'],
  bigint: ['bigint', 'bigint'],
  smallint: ['smallint', 'smallint'],
  boolean: ['boolean', 'tinyint(1)'],
  binary: ['bytea', 'binary(16)'],
  blob: ['bytea', 'longblob'],
  timestamp: ['timestamp(6)', 'timestamp'],
  datetime: ['timestamp(0)', 'datetime'],
  datetime_immutable: ['timestamp(0)', 'datetime'],
  datetimetz: ['timestamptz(0)', 'datetime'],
  datetimetz_immutable: ['timestamptz(0)', 'datetime'],
};

const UNIQUE = { isUnique: true, isConstraint: true };

/** The table that a call is for: `$schema->getTable('outbox')`, `$this->table('outbox')`. */
function tableBefore({ before }: Call): TableName {
  const link = linkOf(before, 'createTable', 'getTable', 'table');
  if (link === undefined) throw new NotRead();
  return tableArg(link.args?.[0]);
}

/** Doctrine's columns are NOT NULL unless `notnull` says no, those of Phinx since its version 0.13 may be NULL unless `null` says no. */
function columnIn([name, type, options]: readonly Value[], dialect: Dialect): Column {
  const word = type?.kind === 'text' ? toText(type) : '';
  const size = field(options, 'length', 'limit');
  const written = types[word]?.[dialect === 'postgresql' ? 0 : 1] ?? word;
  const isPhinx = options?.kind === 'fields' && (options.fields.has('null') || options.fields.has('limit'));
  return columnOf(toText(name), {
    ...typeOf(
      size?.kind === 'plain' && /^(?:varchar|binary)/.test(written)
        ? written.replace(/\(.*\)|$/, `(${String(size.value)})`)
        : written,
      dialect,
    ),
    notNull: isPhinx ? flag(options, 'null') === false : flag(options, 'notnull') !== false,
    ...(flag(options, 'autoincrement', 'identity') === true
      ? { default: 'generated' }
      : defaultIn(field(options, 'default'))),
  });
}

/** `addForeignKeyConstraint('orders', ['order_id'], ['id'], ['onDelete' => 'CASCADE'])` of Doctrine, `addForeignKey('order_id', 'orders', 'id', ['delete' => 'CASCADE'])` of Phinx. */
const addForeignKey =
  (isPhinx: boolean) =>
  (call: Call): readonly Change[] => {
    const [one, two, , options] = call.args;
    const [columns, target] = isPhinx ? [one, two] : [two, one];
    const onDelete = textField(options, 'onDelete', 'delete');
    return [
      foreignKey(tableBefore(call), {
        columns: toTexts(columns),
        references: target?.kind === 'text' ? toText(target) : 'another table',
        onDelete: onDelete?.replace('_', ' '),
      }),
    ];
  };

function indexIn(table: TableName, [columns, second, third, fourth]: readonly Value[], more: Partial<Index>): Index {
  const keys = toTexts(columns);
  const options =
    second?.kind === 'fields'
      ? second
      : fourth?.kind === 'fields'
        ? fourth
        : third?.kind === 'fields'
          ? third
          : undefined;
  const name = second?.kind === 'text' ? toText(second) : textField(options, 'name');
  const where = textField(options, 'where');
  const isUnique = more.isUnique === true || flag(options, 'unique') === true;
  return indexOf(name ?? `${table.name}_${keys.join('_')}`, keysOf(keys), {
    ...more,
    isUnique,
    predicate: where === undefined ? null : predicateOf(where),
  });
}

const add =
  (more: Partial<Index>) =>
  (call: Call): readonly Change[] => [
    {
      kind: 'add-index',
      table: tableBefore(call),
      isLenient: false,
      index: indexIn(tableBefore(call), call.args, more),
    },
  ];
const dropNamed = (call: Call): readonly Change[] => [
  { kind: 'drop-index', index: { table: tableBefore(call), name: toText(call.args[0]) } },
];
const dropColumn = (call: Call): readonly Change[] => [
  { kind: 'drop-column', table: tableBefore(call), name: toText(call.args[0]) },
];

function changeColumn(call: Call): readonly Change[] {
  const { args, dialect } = call;
  const options = args[1]?.kind === 'fields' ? args[1] : undefined;
  if (options === undefined)
    return [
      { kind: 'change-column', table: tableBefore(call), name: toText(args[0]), change: columnIn(args, dialect) },
    ];
  const notNull = flag(options, 'notnull');
  return [
    {
      kind: 'change-column',
      table: tableBefore(call),
      name: toText(args[0]),
      change: notNull === undefined ? {} : { notNull },
    },
  ];
}

const primaryKey = (table: TableName, columns: readonly string[]): Change => ({
  kind: 'add-index',
  table,
  isLenient: false,
  index: indexOf(null, keysOf(columns), { ...UNIQUE, isPrimary: true }),
});

/** The schema of Doctrine's migrations, and the tables of Phinx. */
export const phpSchemaBuilder: Builder = {
  createTable: ({ args }) => [
    { kind: 'create-table', table: tableArg(args[0]), isLenient: false, made: tableOf(), like: null },
  ],
  // Phinx says at the end of the chain whether the table is new.
  table: ({ args: [name, options] }) => {
    const keys = options === undefined ? undefined : field(options, 'primary_key');
    return [
      {
        kind: 'create-table',
        table: tableArg(name),
        isLenient: true,
        like: null,
        made: tableOf({
          indexes: keys === undefined ? [] : [indexOf(null, keysOf(toTexts(keys)), { ...UNIQUE, isPrimary: true })],
        }),
      },
    ];
  },
  dropTable: ({ args }) => [{ kind: 'drop-table', table: tableArg(args[0]) }],
  renameTable: ({ args }) => [{ kind: 'rename-table', table: tableArg(args[0]), to: tableArg(args[1]) }],
  rename: (call) => [{ kind: 'rename-table', table: tableBefore(call), to: tableArg(call.args[0]) }],
  addColumn: (call) => [
    { kind: 'add-column', table: tableBefore(call), column: columnIn(call.args, call.dialect), indexes: [] },
  ],
  changeColumn,
  modifyColumn: changeColumn,
  dropColumn,
  removeColumn: dropColumn,
  renameColumn: (call) => [
    { kind: 'rename-column', table: tableBefore(call), name: toText(call.args[0]), to: toText(call.args[1]) },
  ],
  addIndex: add({}),
  addUniqueIndex: add({ isUnique: true }),
  addUniqueConstraint: add(UNIQUE),
  setPrimaryKey: (call) => [primaryKey(tableBefore(call), toTexts(call.args[0]))],
  changePrimaryKey: (call) => {
    const drop: Change = { kind: 'drop-index', index: { table: tableBefore(call), name: null, isPrimary: true } };
    return isNothing(call.args[0]) ? [drop] : [drop, primaryKey(tableBefore(call), toTexts(call.args[0]))];
  },
  addForeignKeyConstraint: addForeignKey(false),
  addForeignKey: addForeignKey(true),
  removeForeignKey: (call) => [
    { kind: 'drop-beside', table: tableBefore(call), lists: ['foreignKeys'], name: toText(call.args[0]) },
  ],
  dropForeignKey: (call) => [
    {
      kind: 'drop-beside',
      table: tableBefore(call),
      lists: ['foreignKeys'],
      name: [tableBefore(call).name, ...toTexts(call.args[0]), 'fkey'].join('_'),
    },
  ],
  dropIndex: dropNamed,
  removeIndexByName: dropNamed,
  removeUniqueConstraint: dropNamed,
  dropUniqueConstraint: dropNamed,
  dropPrimaryKey: (call) => [{ kind: 'drop-index', index: { table: tableBefore(call), name: null, isPrimary: true } }],
  removeIndex: (call) => [
    { kind: 'drop-index', index: { table: tableBefore(call), name: null, columns: toTexts(call.args[0]) } },
  ],
  renameIndex: (call) => [
    { kind: 'rename-index', index: { table: tableBefore(call), name: toText(call.args[0]) }, to: toText(call.args[1]) },
  ],
};
