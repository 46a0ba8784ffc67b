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
import { rawText } from '../script/evaluate.js';
import { field, flag, isNothing, textField, toText, toTexts, type Value } from '../script/values.js';
import { defaultIn, foreignKey, quoted, sqlChanges, tableArg, type Builder, type Call } from './builder.js';

const UNIQUE = { isUnique: true, isConstraint: true };

function columnIn(name: string, value: Value): { readonly column: Column; readonly indexes: readonly Index[] } {
  const isPlain = value.kind === 'text';
  const written = isPlain ? toText(value) : toText(field(value, 'type'));
  const isRowId = written === 'id';
  const isKey = isRowId || (!isPlain && flag(value, 'primaryKey') === true);
  return {
    column: columnOf(name, {
      ...typeOf(isRowId ? 'serial' : written, 'postgresql'),
      notNull: isKey || (!isPlain && flag(value, 'notNull') === true),
      collation: isPlain ? null : (textField(value, 'collation') ?? null),
      ...(isRowId ||
      /serial/i.test(written) ||
      (!isPlain && field(value, 'sequenceGenerated', 'expressionGenerated') !== undefined)
        ? { default: 'generated' }
        : isPlain
          ? { default: null }
          : defaultIn(field(value, 'default'))),
    }),
    indexes: [
      ...(isKey ? [indexOf(null, keysOf([name]), { ...UNIQUE, isPrimary: true })] : []),
      ...(!isPlain && flag(value, 'unique') === true ? [indexOf(null, keysOf([name]), UNIQUE)] : []),
    ],
  };
}

function columnsIn(value: Value | undefined): ReturnType<typeof columnIn>[] {
  if (value?.kind !== 'fields' || value.isOpen) throw new NotRead();
  return [...value.fields].map(([name, column]) => columnIn(name, column));
}

/** What a column says besides: `references: 'orders', onDelete: 'CASCADE'`, `check: '…'`. */
function besideColumns(table: TableName, columns: Value | undefined): Change[] {
  return columns?.kind !== 'fields'
    ? []
    : [...columns.fields].flatMap(([name, value]): Change[] => {
        const references = value.kind === 'fields' ? field(value, 'references') : undefined;
        const check = value.kind === 'fields' ? textField(value, 'check') : undefined;
        return [
          ...(references === undefined
            ? []
            : [
                foreignKey(table, {
                  columns: [name],
                  references: tableArg(references).name,
                  onDelete: textField(value, 'onDelete'),
                }),
              ]),
          ...(check === undefined
            ? []
            : [
                {
                  kind: 'set-beside',
                  table,
                  beside: { checks: [{ name: `${table.name}_${name}_check`, expression: check }] },
                } as const,
              ]),
        ];
      });
}

/** Constraints of a table: `{ primaryKey, unique, check, foreignKeys }`, or SQL. */
function constraintsIn(table: TableName, name: string | null, value: Value | undefined): readonly Change[] {
  if (value === undefined) return [];
  if (value.kind === 'text')
    return sqlChanges(
      `ALTER TABLE ${quoted(table)} ADD ${name === null ? '' : `CONSTRAINT "${name}" `}${toText(value)}`,
      'postgresql',
    );
  const add = (columns: readonly string[], isPrimary: boolean): Change => ({
    kind: 'add-index',
    table,
    isLenient: false,
    index: indexOf(
      name ?? (isPrimary ? `${table.name}_pkey` : `${table.name}_uniq_${columns.join('_')}`),
      keysOf(columns),
      { ...UNIQUE, isPrimary, isDeferrable: flag(value, 'deferrable') === true },
    ),
  });
  const primary = field(value, 'primaryKey');
  const foreign = field(value, 'foreignKeys');
  const check = field(value, 'check');
  const unique = field(value, 'unique');
  const sets =
    unique === undefined
      ? []
      : unique.kind === 'list' && unique.items.some(({ kind }) => kind === 'list')
        ? unique.items.map(toTexts)
        : [toTexts(unique)];
  return [
    ...(primary === undefined ? [] : [add(toTexts(primary), true)]),
    ...sets.map((columns) => add(columns, false)),
    ...(foreign?.kind === 'list' ? foreign.items : foreign === undefined ? [] : [foreign]).map((key) =>
      foreignKey(table, {
        columns: toTexts(field(key, 'columns')),
        references: toText(field(key, 'references')).split('(')[0]?.trim() ?? '',
        onDelete: textField(key, 'onDelete'),
        name: name ?? undefined,
      }),
    ),
    ...(check === undefined
      ? []
      : toTexts(check).map((expression, index): Change => ({
          kind: 'set-beside',
          table,
          beside: { checks: [{ name: name ?? `${table.name}_chck_${index}`, expression }] },
        }))),
  ];
}

/** `createTrigger(table, name, { when, operation, level, function }, code)`. */
function createTrigger({ args: [on, name, options, code] }: Call): readonly Change[] {
  const own = toText(name);
  const calls = textField(options, 'function', 'functionName') ?? own;
  const when = (textField(options, 'when') ?? 'BEFORE').toLowerCase();
  const timing =
    when === 'instead of'
      ? when
      : when === 'before' && textField(options, 'level')?.toUpperCase() === 'ROW'
        ? when
        : 'after';
  const condition = textField(options, 'condition');
  return [
    ...(code === undefined || isNothing(code)
      ? []
      : [{ kind: 'define', what: 'function', name: calls, text: toText(code) } as const]),
    {
      kind: 'set-beside',
      table: tableArg(on),
      beside: {
        triggers: [
          {
            name: own,
            timing,
            events: toTexts(field(options, 'operation')).map((event) => event.toLowerCase()),
            calls,
            args: '',
            isOn: true,
            body: condition === undefined ? '' : `IF ${condition} THEN`,
          },
        ],
      },
    },
  ];
}

function createTable({ args: [name, columns, options] }: Call): readonly Change[] {
  const table = tableArg(name);
  const read = columnsIn(columns);
  const primary = read
    .filter(({ indexes }) => indexes.some(({ isPrimary }) => isPrimary))
    .map(({ column }) => column.name);
  const unique = read.flatMap(({ indexes }) => indexes.filter(({ isPrimary }) => !isPrimary));
  const keys = primary.length === 0 ? [] : [indexOf(null, keysOf(primary), { ...UNIQUE, isPrimary: true })];
  const persistence =
    flag(options, 'unlogged') === true ? 'unlogged' : flag(options, 'temporary') === true ? 'temporary' : 'permanent';
  return [
    {
      kind: 'create-table',
      table,
      isLenient: flag(options, 'ifNotExists') === true,
      like: null,
      made: tableOf({ persistence, columns: read.map(({ column }) => column), indexes: [...keys, ...unique] }),
    },
    ...besideColumns(table, columns),
    ...constraintsIn(table, null, field(options, 'constraints')),
  ];
}

/** The columns of an index, each a name, an expression, or an object with its order. */
function keyTexts(value: Value | undefined): string[] {
  const items = value?.kind === 'list' ? value.items : value === undefined ? [] : [value];
  return items.map((item) =>
    item.kind === 'fields'
      ? [toText(field(item, 'name')), textField(item, 'opclass'), textField(item, 'sort')]
          .filter((part) => part !== undefined)
          .join(' ')
      : (rawText(item) ?? toText(item)),
  );
}

const usualName = (table: TableName, columns: readonly string[], isUnique: boolean): string =>
  `${table.name}_${columns.map((column) => column.split(' ')[0]).join('_')}${isUnique ? '_unique' : ''}_index`;

function createIndex({ args: [name, columns, options] }: Call): readonly Change[] {
  const table = tableArg(name);
  const keys = keyTexts(columns);
  const isUnique = flag(options, 'unique') === true;
  const where = textField(options, 'where');
  const method = textField(options, 'method');
  return sqlChanges(
    [
      'CREATE',
      isUnique ? 'UNIQUE' : '',
      'INDEX',
      flag(options, 'concurrently') === true ? 'CONCURRENTLY' : '',
      flag(options, 'ifNotExists') === true ? 'IF NOT EXISTS' : '',
      `"${textField(options, 'name') ?? usualName(table, keys, isUnique)}" ON ${quoted(table)}`,
      method === undefined ? '' : `USING ${method}`,
      `(${keys.join(', ')})`,
      field(options, 'include') === undefined ? '' : `INCLUDE (${toTexts(field(options, 'include')).join(', ')})`,
      where === undefined ? '' : `WHERE ${predicateOf(where)}`,
    ].join(' '),
    'postgresql',
  );
}

function alterColumn({ args: [name, column, options] }: Call): readonly Change[] {
  const type = textField(options, 'type');
  const notNull = flag(options, 'notNull') ?? (flag(options, 'allowNull') === true ? false : undefined);
  return [
    {
      kind: 'change-column',
      table: tableArg(name),
      name: toText(column),
      change: {
        ...(type === undefined
          ? {}
          : { ...typeOf(type, 'postgresql'), collation: textField(options, 'collation') ?? null }),
        ...(notNull === undefined ? {} : { notNull }),
        ...(options?.kind === 'fields' && options.fields.has('default')
          ? defaultIn(options.fields.get('default'))
          : {}),
      },
    },
  ];
}

const addColumns = ({ args: [name, columns] }: Call): readonly Change[] => [
  ...columnsIn(columns).map((read) => ({ kind: 'add-column', table: tableArg(name), ...read }) as const),
  ...besideColumns(tableArg(name), columns),
];
const dropColumns = ({ args: [name, columns] }: Call): readonly Change[] =>
  (columns?.kind === 'fields' ? [...columns.fields.keys()] : toTexts(columns)).map((column) => ({
    kind: 'drop-column',
    table: tableArg(name),
    name: column,
  }));
const addConstraint = ({ args: [name, constraint, expression] }: Call): readonly Change[] =>
  constraintsIn(tableArg(name), isNothing(constraint) ? null : toText(constraint), expression);

/** `pgm` of node-pg-migrate. */
export const nodePgMigrateBuilder: Builder = {
  createTable,
  addColumns,
  addColumn: addColumns,
  dropColumns,
  dropColumn: dropColumns,
  alterColumn,
  createIndex,
  addIndex: createIndex,
  addConstraint,
  createConstraint: addConstraint,
  dropTable: ({ args: [name] }) => [{ kind: 'drop-table', table: tableArg(name) }],
  renameTable: ({ args: [name, to] }) => [{ kind: 'rename-table', table: tableArg(name), to: tableArg(to) }],
  renameColumn: ({ args: [name, column, to] }) => [
    { kind: 'rename-column', table: tableArg(name), name: toText(column), to: toText(to) },
  ],
  renameConstraint: ({ args: [name, constraint, to] }) => [
    { kind: 'rename-index', index: { table: tableArg(name), name: toText(constraint) }, to: toText(to) },
  ],
  dropConstraint: ({ args: [name, constraint] }) => [
    { kind: 'drop-index', index: { table: tableArg(name), name: toText(constraint) } },
  ],
  dropIndex: ({ args: [name, columns, options] }) => [
    {
      kind: 'drop-index',
      index: {
        table: tableArg(name),
        name:
          textField(options, 'name') ?? usualName(tableArg(name), keyTexts(columns), flag(options, 'unique') === true),
      },
    },
  ],
  createTrigger,
  dropTrigger: ({ args: [name, trigger] }) => [
    { kind: 'drop-beside', table: tableArg(name), lists: ['triggers'], name: toText(trigger) },
  ],
  createFunction: ({ args: [name, , , code] }) => [
    { kind: 'define', what: 'function', name: tableArg(name).name, text: toText(code) },
  ],
  createType: ({ args: [name, values] }) =>
    values?.kind === 'list'
      ? [{ kind: 'define', what: 'enum', name: tableArg(name).name, labels: toTexts(values) }]
      : [],
  addTypeValue: ({ args: [name, value] }) => [
    { kind: 'define', what: 'enum', name: tableArg(name).name, labels: [toText(value)], isMore: true },
  ],
  alterTable: ({ args: [name, options] }) => {
    const security = textField(options, 'levelSecurity')?.toUpperCase();
    return security === 'ENABLE' || security === 'DISABLE'
      ? [{ kind: 'set-beside', table: tableArg(name), beside: { hasRowSecurity: security === 'ENABLE' } }]
      : [];
  },
  createPolicy: ({ args: [name, policy, options] }) => {
    const isOpen =
      /^(?:ALL)?$/i.test(textField(options, 'command') ?? '') &&
      (field(options, 'role') === undefined || /^public$/i.test(toTexts(field(options, 'role')).join())) &&
      textField(options, 'using') === 'true';
    return [{ kind: 'set-beside', table: tableArg(name), beside: { policies: [{ name: toText(policy), isOpen }] } }];
  },
  dropSchema: ({ args: [name] }) => [{ kind: 'drop-schema', schema: toText(name) }],
};
