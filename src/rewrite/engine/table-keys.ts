/**
 * Reads the primary, unique and foreign keys of a service's tables from its migrations and models. The rules about
 * deadlocks need them in both languages, because inserts wait for each other only through such keys.
 */
import type { ServiceConfig } from '../../core/config.js';
import { oncePerText } from '../../core/memo.js';
import { builtBy } from '../../frontends/typescript/built.js';
import { readDefinitions, type Definition } from '../../tables/definitions.js';
import type { Workspace } from '../../workspace/workspace.js';
import { toTableKey } from './shared-transaction.js';

/** All that any definition gives a table, even if a later migration takes it away. */
export interface TableKeys {
  /** Whether a migration shows the whole table. */
  readonly isKnown: boolean;
  readonly columns: NonNullable<Definition['columns']>;
  /** The columns of the primary key, by each definition that has one. */
  readonly primaryKeys: readonly (readonly string[])[];
  readonly hasGeneratedKey: boolean;
  /** Whether it has a unique key besides the primary one. */
  readonly hasUniqueKey: boolean;
  readonly hasForeignKey: boolean;
}

/**
 * Like `toTableKey`, but also drops a qualifier and the ending `Model` or `Entity`: `shop.OrderEntity` gives `order`.
 */
export function toModelKey(name: string): string {
  return toTableKey(name.replace(/^.*\./, '').replace(/(?<=.)(?:Model|Entity)$/, ''));
}

/** Returns a look-up of tables by `toModelKey`. It parses only the files that mention a table that is asked for. */
export function tableKeysIn(
  { workspace, service: { database } }: { readonly workspace: Workspace; readonly service: ServiceConfig },
  files: readonly string[],
): (table: string) => TableKeys {
  const dialect = database === null || database === 'mongodb' ? 'postgresql' : database;
  const wordsIn = oncePerText((file) => (workspace.read(file) ?? '').toLowerCase().replaceAll('_', ''));
  const definitionsIn = oncePerText((file) => readDefinitions(workspace, file, dialect));
  const written = files.filter((file) => builtBy(file, workspace.read(file) ?? '') === null);
  const definitionsOf = (table: string): readonly Definition[] =>
    written
      .filter((file) => wordsIn(file).includes(table))
      .flatMap(definitionsIn)
      .filter(({ names }) => names.some((name) => toModelKey(name) === table || toTableKey(name) === table));
  return oncePerText((table) => {
    // A model can name a table differently, so the definitions under each of its names count.
    const aliases = new Set(definitionsOf(table).flatMap(({ names }) => names.map(toModelKey)));
    return merge([...aliases].flatMap(definitionsOf));
  });
}

/** Defaults and types of a column whose values no two inserts share. */
const GENERATED = /generated|identity|nextval|rowid|uuid/i;

function merge(definitions: readonly Definition[]): TableKeys {
  const columns = definitions.flatMap((each) => each.columns ?? []);
  const keys = definitions.flatMap(({ indexes = [] }) => indexes).filter(({ isUnique }) => isUnique);
  const primaryKeys = keys
    .filter(({ isPrimary }) => isPrimary)
    .map((key) => key.keys.map(({ column }) => column ?? ''));
  const unread = definitions.flatMap((each) => each.unread ?? []);
  return {
    isKnown: definitions.some(({ isCreated }) => isCreated) && unread.length === 0,
    columns,
    primaryKeys,
    hasGeneratedKey:
      definitions.some(({ hasGeneratedKey }) => hasGeneratedKey) ||
      columns.some((each) => primaryKeys.flat().includes(each.name) && GENERATED.test(`${each.type} ${each.default}`)),
    // A definition that could not be parsed counts if it mentions 'unique'.
    hasUniqueKey: keys.some(({ isPrimary }) => !isPrimary) || unread.some((text) => /unique/i.test(text)),
    hasForeignKey: definitions.some(({ hasForeignKey }) => hasForeignKey),
  };
}
