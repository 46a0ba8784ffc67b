import { columnOf, keysOf, type Column, type Index, type TableName } from '../changes.js';

/** What a schema file or an entity says of a table. Columns are those of the database. */
export interface Declared {
  readonly table: TableName;
  readonly orm: string;
  readonly file: string;
  readonly line: number;
  readonly columns: readonly Column[];
  readonly indexes: readonly Index[];
  /** The ORM is told to leave indexes alone that it does not know. */
  readonly isPartial?: boolean;
}

/** The name of a column that a property gets where nobody gives it one. */
export const snake = (name: string): string => name.replace(/([a-z\d])([A-Z])/g, '$1_$2').toLowerCase();

/** Columns by their properties: indexes may name either. */
export type Properties = ReadonlyMap<string, string>;

export function keysBy(properties: Properties, names: readonly string[]): Index['keys'] {
  return keysOf(names.map((name) => properties.get(name) ?? snake(name)));
}

export function columnsBy(properties: Properties): Column[] {
  return [...new Set(properties.values())].map((name) => columnOf(name, { notNull: true }));
}
