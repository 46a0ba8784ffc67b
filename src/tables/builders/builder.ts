import type { Dialect } from '../../sql/tables.js';
import type { Change, Column, PlacedChange, TableName } from '../changes.js';
import { readSql } from '../sql/read.js';
import { rawText } from '../script/evaluate.js';
import { field, isNothing, toText, type Chain, type Closure, type Link, type Value } from '../script/values.js';

/** One call on the builder of a migration tool. */
export interface Call {
  readonly args: readonly Value[];
  /** What is called on its result, in the same breath. */
  readonly rest: readonly Link[];
  /** What it is called on. */
  readonly before: readonly Link[];
  readonly dialect: Dialect;
  /** Runs a callback, and gives what it calls on what it was handed. */
  readonly collect: (callback: Closure, args: readonly Value[]) => readonly Chain[];
}

/** What the calls of a migration tool do, by their names. They throw where an argument is computed. */
export type Builder = Readonly<Record<string, (call: Call) => readonly PlacedChange[]>>;

/** `'outbox'`, `'messaging.outbox'`, `{ schema, tableName }`. */
export function tableArg(value: Value | undefined): TableName {
  if (value?.kind === 'fields')
    return { schema: textOrNull(field(value, 'schema')), name: toText(field(value, 'tableName', 'name')) };
  if (value?.kind === 'made') return tableArg(value.args[0]);
  // The table as it was asked for: `await queryRunner.getTable('outbox')`.
  if (value?.kind === 'chain' && value.links.at(-1)?.name === 'getTable')
    return tableArg(value.links.at(-1)?.args?.[0]);
  const [first = '', second] = toText(value).split('.');
  return second === undefined ? { schema: null, name: first } : { schema: first, name: second };
}

const textOrNull = (value: Value | undefined): string | null => (value === undefined ? null : toText(value));

/** The default of a column as SQL. Nothing is said of one that is not known. */
export function defaultIn(value: Value | undefined): Pick<Column, 'default'> {
  if (value === undefined || isNothing(value)) return { default: null };
  if (value.kind === 'text') return value.text.includes('${') ? {} : { default: `'${value.text}'` };
  if (value.kind === 'plain') return { default: String(value.value) };
  const raw = rawText(value);
  // `knex.fn.now()`.
  return raw !== null
    ? { default: raw }
    : value.kind === 'chain' && value.links.at(-1)?.name === 'now'
      ? { default: 'now()' }
      : {};
}

/** A foreign key, by what becomes of a row when the one that it refers to is deleted. */
export function foreignKey(
  table: TableName,
  {
    columns,
    references,
    onDelete = 'NO ACTION',
    name,
  }: {
    readonly columns: readonly string[];
    readonly references: string;
    readonly onDelete?: string | undefined;
    readonly name?: string | undefined;
  },
): Change {
  return {
    kind: 'set-beside',
    table,
    beside: {
      foreignKeys: [
        {
          name: name ?? [table.name, ...columns, 'fkey'].join('_'),
          columns: columns.map((column) => column.toLowerCase()),
          references,
          onDelete: onDelete.toUpperCase(),
        },
      ],
    },
  };
}

/** What SQL says that a builder has been given in words: conditions, kinds of keys, constraints. */
export function sqlChanges(text: string, dialect: Dialect): readonly Change[] {
  return readSql(text, 1, dialect).flatMap(({ changes }) => changes);
}

export function quoted({ schema, name }: TableName): string {
  return [schema, name].flatMap((part) => (part === null ? [] : [`"${part}"`])).join('.');
}

/** The last call of that name in a chain; undefined: there is none. */
export function linkOf(links: readonly Link[], ...names: readonly string[]): Link | undefined {
  return links.findLast(({ name, args }) => args !== null && names.includes(name));
}
