import { isMysql, type Dialect } from '../../sql/tables.js';
import {
  columnOf,
  indexOf,
  keysOf,
  tableOf,
  type Change,
  type Column,
  type Index,
  type PlacedChange,
  type TableName,
} from '../changes.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { typeOf } from '../sql/types.js';
import {
  field,
  flag,
  isNothing,
  textField,
  toText,
  toTexts,
  type Chain,
  type Link,
  type Value,
} from '../script/values.js';
import { defaultIn, foreignKey, linkOf, tableArg, type Builder, type Call } from './builder.js';

/** What differs between Knex and the builder of Laravel, which is made after the same pattern. */
interface Habits {
  /** Whether a column is NOT NULL when nothing is said. */
  readonly isStrict: boolean;
  /** Whether a time has a zone when nothing is said. */
  readonly hasZone: boolean;
}

const plainTypes: Readonly<Record<string, string>> = {
  text: 'text',
  mediumtext: 'mediumtext',
  longText: 'longtext',
  json: 'json',
  jsonb: 'jsonb',
  integer: 'integer',
  unsignedInteger: 'integer',
  bigint: 'bigint',
  bigInteger: 'bigint',
  unsignedBigInteger: 'bigint',
  smallint: 'smallint',
  tinyint: 'smallint',
  smallInteger: 'smallint',
  tinyInteger: 'smallint',
  unsignedSmallInteger: 'smallint',
  unsignedTinyInteger: 'smallint',
  boolean: 'boolean',
  increments: 'integer',
  bigincrements: 'bigint',
  bigIncrements: 'bigint',
  id: 'bigint',
  enu: 'text',
  enum: 'text',
  date: 'date',
  float: 'real',
  double: 'double precision',
  decimal: 'numeric',
  binary: 'binary',
  ulid: 'char(26)',
  foreignId: 'bigint',
  foreignUuid: 'uuid',
  foreignUlid: 'char(26)',
};

/** The type that a method of the table builder gives; null: it makes no column. */
function typeText({ name, args }: Link, dialect: Dialect, { hasZone }: Habits): string | null {
  const [, second, third] = args ?? [];
  if (name === 'specificType') return toText(second);
  if (name === 'uuid')
    return isMysql(dialect) ? (flag(second, 'useBinaryUuid') === true ? 'binary(16)' : 'char(36)') : 'uuid';
  if (name === 'string' || name === 'char')
    return `${name === 'char' ? 'char' : 'varchar'}(${second?.kind === 'plain' ? String(second.value) : '255'})`;
  if (name === 'binary' && second?.kind === 'plain')
    return isMysql(dialect) ? `binary(${String(second.value)})` : 'bytea';
  if (!/^(?:timestamp|datetime|dateTime)(?:Tz)?$/.test(name)) return plainTypes[name] ?? null;
  const options = second?.kind === 'fields' ? second : undefined;
  const precision =
    options === undefined
      ? second?.kind === 'plain' && typeof second.value === 'number'
        ? second
        : third
      : field(options, 'precision');
  const isZoned =
    options === undefined
      ? hasZone && !(second?.kind === 'plain' && second.value === true)
      : flag(options, 'useTz') !== false;
  const digits = precision?.kind === 'plain' && typeof precision.value === 'number' ? `(${precision.value})` : '';
  // Laravel gives its times no fraction.
  const usual = hasZone ? '' : '(0)';
  return isMysql(dialect)
    ? `datetime${digits}`
    : `timestamp${isZoned || name.endsWith('Tz') ? 'tz' : ''}${digits || usual}`;
}

/** The name that the tool gives an index when nobody does. */
const usualName = ({ name }: TableName, columns: readonly string[], end: string): string =>
  `${name}_${columns.join('_')}_${end}`.toLowerCase().replace(/[.-]/g, '_');

function predicateIn(value: Value | undefined): string | null {
  if (value === undefined) return null;
  const link =
    value.kind === 'chain' ? linkOf(value.links, 'where', 'whereRaw', 'whereIn', 'raw', 'whereNotNull') : undefined;
  const [first, second, third] = link?.args ?? [];
  if (link === undefined) throw new NotRead();
  if (link.name === 'whereRaw' || link.name === 'raw') return predicateOf(toText(first));
  if (link.name === 'whereNotNull') return predicateOf(`${toText(first)} IS NOT NULL`);
  if (link.name === 'whereIn')
    return predicateOf(
      `${toText(first)} IN (${toTexts(second)
        .map((text) => `'${text}'`)
        .join(', ')})`,
    );
  return third === undefined
    ? predicateOf(`${toText(first)} = '${toText(second)}'`)
    : predicateOf(`${toText(first)} ${toText(second)} '${toText(third)}'`);
}

/** `table.index(columns, name, options)` and its like. */
function indexIn(table: TableName, { name, args }: Link, dialect: Dialect): Index {
  const [columns, second, third] = args ?? [];
  const keys = toTexts(columns);
  const isPrimary = name === 'primary';
  const isUnique = isPrimary || name === 'unique';
  const options = second?.kind === 'fields' ? second : third?.kind === 'fields' ? third : undefined;
  const given = second?.kind === 'text' ? toText(second) : textField(options, 'indexName', 'constraintName');
  const predicate = predicateIn(field(options, 'predicate'));
  const method = textField(options, 'storageEngineIndexType') ?? (third?.kind === 'text' ? toText(third) : undefined);
  return indexOf(
    given ??
      (isPrimary
        ? isMysql(dialect)
          ? 'PRIMARY'
          : `${table.name}_pkey`
        : usualName(table, keys, isUnique ? 'unique' : 'index')),
    keysOf(keys),
    {
      isUnique,
      isPrimary,
      predicate,
      isConstraint: isUnique && predicate === null && flag(options, 'useConstraint') !== false,
      isDeferrable: field(options, 'deferrable') !== undefined && textField(options, 'deferrable') !== 'not deferrable',
      method: isMysql(dialect) ? 'btree' : (method ?? 'btree'),
    },
  );
}

function columnIn(
  table: TableName,
  links: readonly Link[],
  type: string,
  { dialect, habits }: Context,
): { readonly column: Column; readonly indexes: readonly Index[] } {
  const [first] = links;
  const name = first?.args?.[0] === undefined ? 'id' : toText(first.args[0]);
  const isKey = /^(?:increments|bigincrements|bigIncrements|id)$/.test(first?.name ?? '');
  const own = links.filter(
    (link, index) =>
      index > 0 &&
      /^(?:primary|unique|index)$/.test(link.name) &&
      !(link.args?.[0]?.kind === 'plain' && link.args[0].value === false),
  );
  const notNull =
    isKey ||
    linkOf(links, 'primary', 'notNullable', 'notNull') !== undefined ||
    (habits.isStrict &&
      (linkOf(links, 'nullable') === undefined || linkOf(links, 'nullable')?.args?.[0]?.kind === 'plain'));
  const nameOf = (link: Link): Value[] =>
    link.args?.[0]?.kind === 'text' ? [link.args[0]] : link.args?.[0] === undefined ? [] : [link.args[0]];
  const key = (link: Link): Index =>
    indexIn(table, { ...link, args: [{ kind: 'text', text: name, line: link.line }, ...nameOf(link)] }, dialect);
  const collation = linkOf(links, 'collate', 'collation')?.args?.[0];
  return {
    column: columnOf(name, {
      ...typeOf(type, dialect),
      notNull,
      ...defaultBy(links, isKey),
      collation: collation === undefined ? null : toText(collation),
      isSetOnUpdate: linkOf(links, 'useCurrentOnUpdate') !== undefined,
    }),
    indexes: [...(isKey ? [key({ name: 'primary', args: [], line: 0, text: '' })] : []), ...own.map(key)],
  };
}

function defaultBy(links: readonly Link[], isKey: boolean): Pick<Column, 'default'> {
  if (isKey || linkOf(links, 'generatedAs', 'storedAs', 'virtualAs', 'autoIncrement') !== undefined)
    return { default: 'generated' };
  return linkOf(links, 'useCurrent') === undefined
    ? defaultIn(linkOf(links, 'defaultTo', 'default')?.args?.[0])
    : { default: 'now()' };
}

/** `table.foreign('order_id').references('id').inTable('orders').onDelete('CASCADE')`, also behind a column; `on` and `cascadeOnDelete` are Laravel's. */
function foreignIn(table: TableName, links: readonly Link[]): readonly Change[] {
  const [first] = links;
  const references = linkOf(links, 'references', 'constrained');
  if (first?.args?.[0] === undefined || references === undefined) return [];
  const target = linkOf(links, 'inTable', 'on')?.args?.[0] ?? references.args?.[0];
  const onDelete = linkOf(links, 'onDelete')?.args?.[0];
  return [
    foreignKey(table, {
      columns: toTexts(first.args[0]),
      references: target === undefined ? 'another table' : (toText(target).split('.')[0] ?? ''),
      onDelete:
        linkOf(links, 'cascadeOnDelete') !== undefined
          ? 'CASCADE'
          : linkOf(links, 'nullOnDelete') !== undefined
            ? 'SET NULL'
            : onDelete === undefined
              ? undefined
              : toText(onDelete),
    }),
  ];
}

interface Context {
  readonly dialect: Dialect;
  readonly habits: Habits;
}

/** What one chain of calls on the table builder does. */
function tableChange(table: TableName, { links }: Chain, context: Context): readonly Change[] {
  const [first] = links;
  if (first?.args == null) return [];
  const { name, args } = first;
  const [one, two] = args;
  // Knex is given columns, and perhaps a name; Laravel a list of columns, or a name.
  const dropNamed = (end: string): Change => {
    const given =
      two !== undefined && !isNothing(two) ? two : context.habits.isStrict && one?.kind === 'text' ? one : undefined;
    return {
      kind: 'drop-index',
      index: { table, name: given === undefined ? usualName(table, toTexts(one), end) : toText(given) },
    };
  };
  switch (name) {
    case 'index':
    case 'unique':
    case 'primary':
      return [{ kind: 'add-index', table, index: indexIn(table, first, context.dialect), isLenient: false }];
    case 'dropIndex':
      return [dropNamed('index')];
    case 'dropUnique':
      return [dropNamed('unique')];
    case 'dropPrimary':
      return [{ kind: 'drop-index', index: { table, name: null, isPrimary: true } }];
    case 'renameIndex':
      return [{ kind: 'rename-index', index: { table, name: toText(one) }, to: toText(two) }];
    case 'renameColumn':
      return [{ kind: 'rename-column', table, name: toText(one), to: toText(two) }];
    case 'dropColumn':
    case 'dropColumns':
      return args.flatMap(toTexts).map((column) => ({ kind: 'drop-column', table, name: column }));
    case 'dropNullable':
    case 'setNullable':
      return [{ kind: 'change-column', table, name: toText(one), change: { notNull: name === 'dropNullable' } }];
    case 'engine':
      return [{ kind: 'set-table', table, engine: toText(one) }];
    case 'foreign':
      return foreignIn(table, links);
    case 'dropForeign':
      return [
        {
          kind: 'drop-beside',
          table,
          lists: ['foreignKeys'],
          name:
            two?.kind === 'text'
              ? toText(two)
              : one?.kind === 'text' && context.habits.isStrict
                ? toText(one)
                : [table.name, ...toTexts(one), 'fkey'].join('_'),
        },
      ];
    case 'check':
    case 'checkIn':
      return name === 'check'
        ? [
            {
              kind: 'set-beside',
              table,
              beside: { checks: [{ name: `${table.name}_check`, expression: toText(one) }] },
            },
          ]
        : [];
    case 'timestamps':
      return ['created_at', 'updated_at'].map((column) => ({
        kind: 'add-column',
        table,
        column: columnOf(column),
        indexes: [],
      }));
    default: {
      const type = typeText(first, context.dialect, context.habits);
      if (type === null) return [];
      const { column, indexes } = columnIn(table, links, type, context);
      if (linkOf(links, 'alter', 'change') === undefined)
        return [{ kind: 'add-column', table, column, indexes }, ...foreignIn(table, links)];
      return [
        { kind: 'change-column', table, name: column.name, change: column },
        ...foreignIn(table, links),
        ...indexes.map((index): Change => ({ kind: 'add-index', table, index, isLenient: true })),
      ];
    }
  }
}

/** The builder of tables that Knex and Laravel have: `createTable(name, (table) => { … })`. */
export function callbackBuilder(habits: Habits): Builder {
  const named = ({ args, before }: Call): TableName => {
    const table = tableArg(args[0]);
    const schema = linkOf(before, 'withSchema')?.args?.[0];
    return schema === undefined ? table : { ...table, schema: toText(schema) };
  };
  const within = (call: Call, table: TableName): readonly PlacedChange[] => {
    const callback = call.args.find((arg) => arg.kind === 'closure');
    if (callback?.kind !== 'closure') throw new NotRead();
    return call
      .collect(callback, [{ kind: 'chain', root: 'table', links: [] }])
      .filter(({ root }) => root === 'table')
      .flatMap((chain) =>
        tableChange(table, chain, { dialect: call.dialect, habits }).map((change) => ({
          ...change,
          line: chain.links[0]?.line ?? 0,
        })),
      );
  };
  const create =
    (isLenient: boolean) =>
    (call: Call): readonly Change[] => {
      const table = named(call);
      return [
        { kind: 'create-table', table, isLenient, made: tableOf(), like: null },
        ...within(call, table).map(({ line: _, ...change }) => change as Change),
      ];
    };
  // A name alone begins a query: `DB::table('outbox')->update(…)`.
  const alter = (call: Call): readonly PlacedChange[] => (call.args.length === 1 ? [] : within(call, named(call)));
  const drop = (call: Call): readonly Change[] => [{ kind: 'drop-table', table: named(call) }];
  const rename = (call: Call): readonly Change[] => [
    { kind: 'rename-table', table: named(call), to: { schema: null, name: toText(call.args[1]) } },
  ];
  return {
    createTable: create(false),
    createTableIfNotExists: create(true),
    create: create(false),
    alterTable: alter,
    table: alter,
    dropTable: drop,
    dropTableIfExists: drop,
    drop,
    dropIfExists: drop,
    renameTable: rename,
    rename,
    createTableLike: (call) => [
      {
        kind: 'create-table',
        table: named(call),
        isLenient: false,
        made: tableOf(),
        like: { table: tableArg(call.args[1]), withIndexes: true, withNotNull: true },
      },
    ],
    dropSchema: ({ args }) => [{ kind: 'drop-schema', schema: toText(args[0]) }],
    dropSchemaIfExists: ({ args }) => [{ kind: 'drop-schema', schema: toText(args[0]) }],
  };
}

export const knexBuilder = callbackBuilder({ isStrict: false, hasZone: true });
export const laravelBuilder = callbackBuilder({ isStrict: true, hasZone: false });
