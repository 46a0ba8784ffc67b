import type { FunctionFact } from '../../ir/facts.js';
import { indexOf, type Index, type Key } from '../changes.js';
import { attributesIn, indexIn } from '../builders/sequelize.js';
import { linkOf } from '../builders/builder.js';
import { NotRead } from '../sql/cursor.js';
import { predicateOf } from '../sql/definitions.js';
import { rawText } from '../script/evaluate.js';
import { call, type Module, type Runner } from '../script/run.js';
import {
  chainOf,
  field,
  flag,
  textField,
  toText,
  toTexts,
  type Chain,
  type Made,
  type Value,
} from '../script/values.js';
import { isLeftAlone } from './classes.js';
import { columnsBy, isGenerated, keysBy, snake, type Declared, type Properties } from './declared.js';

type Found = Omit<Declared, 'file' | 'line'>;

/** Tables that a script declares by calls: Drizzle, Sequelize, entity schemas of TypeORM and MikroORM. */
export function declaredByCalls(runner: Runner, module: Module, chains: readonly Chain[]): Declared[] {
  const { file } = module.facts;
  const made = [...module.scope.names.values()].filter(
    (value): value is Made => value.kind === 'made' && value.name === 'EntitySchema',
  );
  return [
    ...chains.flatMap((chain) =>
      tried(() => drizzleTable(runner, chain) ?? sequelizeModel(chain) ?? definedEntity(runner, chain)).map(
        (found) => ({ ...found, file, line: chain.links.at(0)?.line ?? 1 }),
      ),
    ),
    ...made.flatMap((value) =>
      tried(() => entitySchema(value.args[0])).map((found) => ({ ...found, file, line: value.line })),
    ),
  ];
}

/** What is computed declares nothing that could be told. */
function tried(read: () => Found | null): Found[] {
  try {
    const found = read();
    return found === null ? [] : [found];
  } catch (error) {
    if (error instanceof NotRead) return [];
    throw error;
  }
}

const textOrNull = (value: Value | undefined): string | null => (value?.kind === 'text' ? value.text : null);

/** `pgTable('outbox', { … }, (t) => [index('relay').on(t.status, t.occurredAt)])`, also by a creator or a schema. */
function drizzleTable(runner: Runner, { links }: Chain): Found | null {
  const link = links.findLast(
    ({ name, args }) =>
      args !== null &&
      (/^(?:(?:pg|mysql|sqlite|singlestore)?Table(?:Creator)?|table)$/.test(name) || args.length > 1) &&
      args[0]?.kind === 'text',
  );
  const maker = links[0];
  if (link?.args == null || !/^(?:pg|mysql|sqlite|singlestore)(?:Table|Schema)/.test(maker?.name ?? '')) return null;
  const [name, columns, more] = link.args;
  const creator =
    maker !== link && maker?.args?.[0]?.kind === 'closure' ? call(runner, maker.args[0], [name as Value]) : name;
  const own = columns?.kind === 'closure' ? call(runner, columns, [chainOf('column')]) : columns;
  if (own?.kind !== 'fields') throw new NotRead();
  const properties: Properties = new Map(
    [...own.fields].map(([key, column]) => [key, nameOfColumn(column) ?? snake(key)]),
  );
  const single = [...own.fields].flatMap(([key, column]): Index[] => {
    const calls = column.kind === 'chain' ? column.links : [];
    const isPrimary = linkOf(calls, 'primaryKey') !== undefined;
    return isPrimary || linkOf(calls, 'unique') !== undefined
      ? [indexOf(null, keysBy(properties, [key]), { isUnique: true, isPrimary })]
      : [];
  });
  const handed: Value = {
    kind: 'fields',
    isOpen: false,
    fields: new Map([...properties].map(([key, column]) => [key, chainOf(`column ${column}`)])),
  };
  const extra = more?.kind === 'closure' ? call(runner, more, [handed]) : undefined;
  const listed = extra?.kind === 'list' ? extra.items : extra?.kind === 'fields' ? [...extra.fields.values()] : [];
  const schema = maker?.name.endsWith('Schema') === true ? textOrNull(maker.args?.[0]) : null;
  return {
    table: { schema, name: toText(creator) },
    hasGeneratedKey: [...own.fields.values()].some(
      (column) => column.kind === 'chain' && linkOf(column.links, 'primaryKey') !== undefined && isGenerated(column),
    ),
    orm: 'Drizzle',
    properties,
    columns: columnsBy(properties),
    indexes: [...single, ...listed.flatMap(drizzleIndex)],
  };
}

/** `varchar('status', { length: 16 })`: a column may say its name. */
function nameOfColumn(column: Value): string | null {
  const first = column.kind === 'chain' ? column.links.find(({ args }) => args !== null)?.args?.[0] : undefined;
  return textOrNull(first);
}

function drizzleIndex(value: Value): Index[] {
  const links = value.kind === 'chain' ? value.links : [];
  const [first] = links;
  if (first?.args == null) return [];
  if (first.name === 'primaryKey') {
    const [options] = first.args;
    const columns = options?.kind === 'fields' ? field(options, 'columns') : undefined;
    return [
      indexOf(null, (columns?.kind === 'list' ? columns.items : first.args).map(drizzleKey), {
        isUnique: true,
        isPrimary: true,
      }),
    ];
  }
  if (!/^(?:index|uniqueIndex|unique)$/.test(first.name)) return [];
  const using = linkOf(links, 'using');
  const keys = linkOf(links, 'on', 'onOnly')?.args ?? using?.args?.slice(1) ?? [];
  const where = linkOf(links, 'where')?.args?.[0];
  return [
    indexOf(textOrNull(first.args[0]), keys.map(drizzleKey), {
      isUnique: first.name !== 'index',
      method: textOrNull(using?.args?.[0]) ?? 'btree',
      predicate: where === undefined ? null : predicateOf(rawText(where) ?? '(computed)'),
    }),
  ];
}

/** A column as it was handed to the callback, with its order. */
function drizzleKey(value: Value): Key {
  const column = value.kind === 'chain' && value.root.startsWith('column ') ? value.root.slice(7) : null;
  const links = value.kind === 'chain' ? value.links : [];
  const isDescending = linkOf(links, 'desc') !== undefined;
  const nulls = linkOf(links, 'nullsFirst', 'nullsLast')?.name;
  return {
    column,
    text: column ?? '(expression)',
    isDescending,
    nullsFirst: nulls === undefined ? isDescending : nulls === 'nullsFirst',
    collation: null,
    prefix: null,
  };
}

/** `sequelize.define('Outbox', { … }, { tableName, indexes })`, `Outbox.init({ … }, { … })`. */
function sequelizeModel({ root, links }: Chain): Found | null {
  const link = linkOf(links, 'define', 'init');
  if (link?.args == null) return null;
  const [attributes, given] = link.name === 'define' ? link.args.slice(1) : link.args;
  if (attributes?.kind !== 'fields') return null;
  const options = given?.kind === 'fields' ? given.fields : new Map<string, Value>();
  const model = textOrNull(link.name === 'define' ? link.args[0] : options.get('modelName'));
  const name = textOrNull(options.get('tableName')) ?? (link.name === 'define' ? model : null);
  const { columns, indexes } = attributesIn({ ...attributes, isOpen: false }, null);
  const properties: Properties = new Map(
    [...attributes.fields.keys()].map((key, at) => [
      key,
      snake(columns[at]?.name === key.toLowerCase() ? key : (columns[at]?.name ?? key)),
    ]),
  );
  const listed = options.get('indexes');
  const table = { schema: textOrNull(options.get('schema')), name: name ?? model ?? root };
  // The key of a single attribute has its name in lower case.
  const inLowerCase = new Map([...properties].map(([property, column]) => [property.toLowerCase(), column]));
  const byColumn = ({ keys, ...index }: Index): Index => ({
    ...index,
    keys: keys.map((key) => ({ ...key, column: inLowerCase.get(key.text.toLowerCase()) ?? snake(key.text) })),
  });
  return {
    table,
    model: model ?? root,
    hasGeneratedKey: [...attributes.fields.values()].some(
      (each) => each.kind === 'fields' && each.fields.has('primaryKey') && isGenerated(each),
    ),
    isPartial: name === null || given?.kind !== 'fields' || attributes.isOpen,
    orm: 'Sequelize',
    properties,
    columns: columnsBy(properties),
    indexes: [
      ...indexes,
      ...(listed?.kind === 'list' ? listed.items.map((each) => indexIn(table, each, undefined, 'postgresql')) : []),
    ].map(byColumn),
  };
}

/** `defineEntity({ tableName, properties, indexes })` of MikroORM. */
function definedEntity(runner: Runner, { links }: Chain): Found | null {
  const link = linkOf(links, 'defineEntity');
  const [options] = link?.args ?? [];
  const properties = options?.kind === 'fields' ? options.fields.get('properties') : undefined;
  if (options?.kind !== 'fields' || properties === undefined) return null;
  const own = properties.kind === 'closure' ? call(runner, properties, [chainOf('p')]) : properties;
  return entitySchema({ ...options, fields: new Map([...options.fields, ['properties', own]]) });
}

/** The options of `new EntitySchema(…)`: TypeORM has `columns`, `indices` and `uniques`, MikroORM `properties`, `indexes` and `uniques`. */
function entitySchema(options: Value | undefined): Found | null {
  const own = field(options, 'columns', 'properties');
  const name = textField(options, 'tableName') ?? textField(options, 'name');
  if (own?.kind !== 'fields' || name === undefined) return null;
  const says = (column: Value, ...names: readonly string[]): boolean =>
    column.kind === 'fields'
      ? names.some((each) => column.fields.has(each) && flag(column, each) === true)
      : column.kind === 'chain' && linkOf(column.links, ...names) !== undefined;
  const nameOf = (key: string, column: Value): string =>
    (column.kind === 'fields'
      ? textOrNull(column.fields.get('name') ?? column.fields.get('fieldName'))
      : column.kind === 'chain'
        ? textOrNull(linkOf(column.links, 'fieldName', 'name')?.args?.[0])
        : null) ?? snake(key);
  const properties: Properties = new Map([...own.fields].map(([key, column]) => [key, nameOf(key, column)]));
  const primary = [...own.fields].filter(([, column]) => says(column, 'primary')).map(([key]) => key);
  const unique = [...own.fields]
    .filter(([, column]) => says(column, 'unique'))
    .map(([key]) => indexOf(null, keysBy(properties, [key]), { isUnique: true }));
  const listed = (list: Value | undefined, isUnique: boolean): Index[] =>
    list?.kind !== 'list'
      ? []
      : list.items.map((each) => {
          const where = textOrNull(field(each, 'where'));
          return indexOf(
            textOrNull(field(each, 'name')),
            keysBy(properties, toTexts(field(each, 'columns', 'properties'))),
            {
              isUnique: isUnique || flag(each, 'unique') === true,
              predicate: where === null ? null : predicateOf(where),
            },
          );
        });
  return {
    table: { schema: textOrNull(field(options, 'schema')), name },
    model: textOrNull(field(options, 'name')) ?? name,
    hasGeneratedKey: primary.some((key) => isGenerated(own.fields.get(key))),
    orm: field(options, 'columns') === undefined ? 'MikroORM' : 'TypeORM',
    properties,
    columns: columnsBy(properties),
    isPartial: options !== undefined && isLeftAlone([options]),
    indexes: [
      ...(primary.length === 0
        ? []
        : [indexOf(null, keysBy(properties, primary), { isUnique: true, isPrimary: true })]),
      ...unique,
      ...listed(field(options, 'indices', 'indexes'), false),
      ...listed(field(options, 'uniques'), true),
    ],
  };
}

/** Functions that a script may declare its models in: `module.exports = (sequelize) => sequelize.define(…)`. */
export const outermost = ({ parent, hasBody }: FunctionFact): boolean => parent === null && hasBody;
