import { columnOf, keysOf, type Column, type Index, type TableName } from '../changes.js';
import type { Value } from '../script/values.js';

/** What a schema file or an entity says of a table. Columns are those of the database. */
export interface Declared {
  readonly table: TableName;
  readonly orm: string;
  readonly file: string;
  readonly line: number;
  readonly columns: readonly Column[];
  readonly indexes: readonly Index[];
  readonly properties: Properties;
  /** True for an entity class with decorators. */
  readonly isClass?: boolean;
  /** The class or model, if the code calls it something else than the table. */
  readonly model?: string;
  /** Whether the ORM or the database gives each row its primary key. */
  readonly hasGeneratedKey?: boolean;
  readonly hasForeignKey?: boolean;
  /** The ORM is told to leave indexes alone that it does not know, or the model is not known in full. */
  readonly isPartial?: boolean;
}

/** The name of a column that a property gets where nobody gives it one. */
export const snake = (name: string): string => name.replace(/([a-z\d])([A-Z])/g, '$1_$2').toLowerCase();

const GENERATED = /serial|increment|generated|identity|default|uuid/i;

/** Whether a column gets its value by itself: `serial('id')`, `{ autoIncrement: true }`, `@PrimaryGeneratedColumn()`. */
export function isGenerated(column: Value | string | undefined): boolean {
  if (typeof column === 'string') return GENERATED.test(column);
  if (column?.kind === 'chain') return column.links.some(({ name }) => isGenerated(name));
  if (column?.kind !== 'fields') return column?.kind === 'text' && isGenerated(column.text);
  return [...column.fields.keys(), column.fields.get('type')].some(isGenerated);
}

/** Columns by their properties: indexes may name either. */
export type Properties = ReadonlyMap<string, string>;

export function keysBy(properties: Properties, names: readonly string[]): Index['keys'] {
  return keysOf(names.map((name) => properties.get(name) ?? snake(name)));
}

export function columnsBy(properties: Properties): Column[] {
  return [...new Set(properties.values())].map((name) => columnOf(name, { notNull: true }));
}
