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
import { typeOf } from '../sql/types.js';
import { rawText } from '../script/evaluate.js';
import { toText, toTexts, type Link, type Value } from '../script/values.js';
import { defaultIn, foreignKey, linkOf, quoted, sqlChanges, tableArg, type Builder, type Call } from './builder.js';

const UNIQUE = { isUnique: true, isConstraint: true };

const written = (value: Value | undefined): string => (value === undefined ? '' : (rawText(value) ?? toText(value)));

/** What a callback calls on the column or constraint that it is given. */
function calledIn({ collect }: Call, callback: Value | undefined): readonly Link[] {
  return callback?.kind === 'closure'
    ? collect(callback, [{ kind: 'chain', root: 'column', links: [] }])
        .filter(({ root }) => root === 'column')
        .flatMap(({ links }) => links)
    : [];
}

function columnIn(
  call: Call,
  [name, type, build]: readonly Value[],
): { readonly column: Column; readonly indexes: readonly Index[] } {
  const links = calledIn(call, build);
  const column = toText(name);
  const isKey = linkOf(links, 'primaryKey') !== undefined;
  return {
    column: columnOf(column, {
      ...typeOf(written(type), call.dialect),
      notNull: isKey || linkOf(links, 'notNull') !== undefined,
      ...defaultBy(links, written(type)),
    }),
    indexes: [
      ...(isKey ? [indexOf(null, keysOf([column]), { ...UNIQUE, isPrimary: true })] : []),
      ...(linkOf(links, 'unique') === undefined
        ? []
        : [
            indexOf(null, keysOf([column]), {
              ...UNIQUE,
              nullsNotDistinct: linkOf(links, 'nullsNotDistinct') !== undefined,
            }),
          ]),
    ],
  };
}

function defaultBy(links: readonly Link[], type: string): Pick<Column, 'default'> {
  const isMade =
    /serial/i.test(type) || links.some(({ name }) => /^(?:autoIncrement|identity|generated\w*)$/.test(name));
  return isMade ? { default: 'generated' } : defaultIn(linkOf(links, 'defaultTo')?.args?.[0]);
}

/** `references('orders.id').onDelete('cascade')`. */
function foreignIn(call: Call, table: TableName, [name, , build]: readonly Value[]): Change[] {
  const links = calledIn(call, build);
  const references = linkOf(links, 'references')?.args?.[0];
  const onDelete = linkOf(links, 'onDelete')?.args?.[0];
  return references === undefined
    ? []
    : [
        foreignKey(table, {
          columns: [toText(name)],
          references: toText(references).split('.').slice(0, -1).join('.'),
          onDelete: onDelete === undefined ? undefined : toText(onDelete),
        }),
      ];
}

/** What one call on the builder of a table does. */
function tableChange(call: Call, table: TableName, { name, args }: Link): readonly Change[] {
  const [one, two, three, , build] = args ?? [];
  const key = (isPrimary: boolean): Change => ({
    kind: 'add-index',
    table,
    isLenient: false,
    index: indexOf(toText(one), keysOf(toTexts(two)), {
      ...UNIQUE,
      isPrimary,
      isDeferrable: linkOf(calledIn(call, three), 'deferrable') !== undefined,
      nullsNotDistinct: linkOf(calledIn(call, three), 'nullsNotDistinct') !== undefined,
    }),
  });
  switch (name) {
    case 'addColumn':
      return [{ kind: 'add-column', table, ...columnIn(call, args ?? []) }, ...foreignIn(call, table, args ?? [])];
    case 'addForeignKeyConstraint': {
      const onDelete = linkOf(calledIn(call, build), 'onDelete')?.args?.[0];
      return [
        foreignKey(table, {
          name: toText(one),
          columns: toTexts(two),
          references: toText(three),
          onDelete: onDelete === undefined ? undefined : toText(onDelete),
        }),
      ];
    }
    case 'addCheckConstraint':
      return [{ kind: 'set-beside', table, beside: { checks: [{ name: toText(one), expression: written(two) }] } }];
    case 'modifyColumn':
      return [{ kind: 'change-column', table, name: toText(one), change: columnIn(call, args ?? []).column }];
    case 'addPrimaryKeyConstraint':
      return [key(true)];
    case 'addUniqueConstraint':
      return [key(false)];
    case 'dropConstraint':
    case 'dropIndex':
      return [{ kind: 'drop-index', index: { table, name: toText(one) } }];
    case 'renameConstraint':
      return [{ kind: 'rename-index', index: { table, name: toText(one) }, to: toText(two) }];
    case 'dropColumn':
      return [{ kind: 'drop-column', table, name: toText(one) }];
    case 'renameColumn':
      return [{ kind: 'rename-column', table, name: toText(one), to: toText(two) }];
    case 'renameTo':
      return [{ kind: 'rename-table', table, to: { schema: table.schema, name: tableArg(one).name } }];
    case 'setSchema':
      return [{ kind: 'rename-table', table, to: { schema: toText(one), name: table.name } }];
    case 'alterColumn':
      return calledIn(call, two).flatMap((link): Change[] => {
        const change = (found: Partial<Column>): Change[] => [
          { kind: 'change-column', table, name: toText(one), change: found },
        ];
        if (link.name === 'setNotNull' || link.name === 'dropNotNull')
          return change({ notNull: link.name === 'setNotNull' });
        if (link.name === 'setDefault' || link.name === 'dropDefault') return change(defaultIn(link.args?.[0]));
        return link.name === 'setDataType'
          ? change({ ...typeOf(written(link.args?.[0]), call.dialect), collation: null })
          : [];
      });
    default:
      return [];
  }
}

function createIndex(call: Call): readonly Change[] {
  const { rest, args, dialect } = call;
  const table = tableArg(linkOf(rest, 'on')?.args?.[0]);
  const keys = rest.flatMap(({ name, args: own }) =>
    name === 'column' || name === 'expression'
      ? [written(own?.[0])]
      : name === 'columns'
        ? own?.[0]?.kind === 'list'
          ? own[0].items.map(written)
          : []
        : [],
  );
  if (keys.length === 0) throw new NotRead();
  const using = linkOf(rest, 'using')?.args?.[0];
  const [first, operator, value] = linkOf(rest, 'where')?.args ?? [];
  const where =
    first === undefined
      ? ''
      : operator === undefined
        ? `WHERE ${written(first)}`
        : `WHERE ${toText(first)} ${toText(operator)} ${value?.kind === 'plain' ? String(value.value) : `'${toText(value)}'`}`;
  const has = (name: string, text: string): string => (linkOf(rest, name) === undefined ? '' : text);
  return sqlChanges(
    [
      'CREATE',
      has('unique', 'UNIQUE'),
      'INDEX',
      has('ifNotExists', 'IF NOT EXISTS'),
      `"${toText(args[0])}" ON ${quoted(table)}`,
      using === undefined ? '' : `USING ${written(using)}`,
      `(${keys.join(', ')})`,
      has('nullsNotDistinct', 'NULLS NOT DISTINCT'),
      where,
    ].join(' '),
    dialect,
  );
}

/** `db.schema` of Kysely: what a call means is said by those behind it. */
export const kyselyBuilder: Builder = {
  createTable: (call) => {
    const table = tableArg(call.args[0]);
    if (linkOf(call.rest, 'as') !== undefined) throw new NotRead();
    return [
      {
        kind: 'create-table',
        table,
        isLenient: linkOf(call.rest, 'ifNotExists') !== undefined,
        like: null,
        made: tableOf({ persistence: linkOf(call.rest, 'temporary') === undefined ? 'permanent' : 'temporary' }),
      },
      ...call.rest.flatMap((link) => tableChange(call, table, link)),
    ];
  },
  alterTable: (call) => {
    const added = linkOf(call.rest, 'addIndex');
    const on = { name: 'on', args: call.args.slice(0, 1), line: 0, text: '' };
    return [
      ...call.rest.flatMap((link) => tableChange(call, tableArg(call.args[0]), link)),
      ...(added === undefined ? [] : createIndex({ ...call, args: added.args ?? [], rest: [...call.rest, on] })),
    ];
  },
  dropTable: ({ args }) => [{ kind: 'drop-table', table: tableArg(args[0]) }],
  createIndex,
  dropIndex: ({ args, rest }) => [
    {
      kind: 'drop-index',
      index: {
        name: toText(args[0]),
        table: linkOf(rest, 'on') === undefined ? null : tableArg(linkOf(rest, 'on')?.args?.[0]),
      },
    },
  ],
  dropSchema: ({ args }) => [{ kind: 'drop-schema', schema: toText(args[0]) }],
};
