import { indexStatement, type NewTable } from '../../../sql/create.js';
import { qualifiedFor, quoteFor } from '../../../sql/identifiers.js';
import type { LiveIndex, LiveTable } from '../../../sql/live.js';
import { nearestIndex } from '../outbox-index.js';
import { indexName, isMysql, type Dialect } from '../../../sql/tables.js';
import type { TableChange } from './step.js';

export interface IndexStep extends TableChange {
  /** The same for a table that others write to meanwhile; null where the database has no such way, or needs none. */
  readonly concurrently: TableChange | null;
}

/** The index that the relay needs, where none does its work; one that has its name goes. */
export function indexStep(live: LiveTable, { spec, options }: NewTable): IndexStep | null {
  const name = indexName(spec, options.name);
  const create = indexStatement(spec, options);
  if (name === null || create === null || nearestIndex(live)?.fault === null) return null;
  const { dialect, schema } = options;
  const own = live.indexes.find((index) => index.name.toLowerCase() === name.toLowerCase());
  const drop = isMysql(dialect)
    ? `DROP INDEX ${quoteFor(dialect, name)} ON ${qualifiedFor(dialect, schema, options.name)}`
    : `DROP INDEX ${qualifiedFor(dialect, schema, name)}`;
  const concurrent = drop.replace('INDEX', 'INDEX CONCURRENTLY IF EXISTS');
  return {
    up: [...(own === undefined ? [] : [drop]), create],
    down: [
      drop,
      ...(own === undefined ? [] : [definitionOf(own, qualifiedFor(dialect, schema, options.name), dialect)]),
    ],
    // One of that name may be left of an attempt that was broken off: it is INVALID, and IF NOT EXISTS would be content with it.
    concurrently:
      dialect !== 'postgresql' || live.kind === 'partitioned table'
        ? null
        : { up: [concurrent, indexStatement(spec, options, { concurrently: true }) ?? ''], down: [concurrent] },
  };
}

/** The statement that makes an index as it was. */
export function definitionOf(
  { name, isUnique, method, keys, included, predicate, nullsNotDistinct }: LiveIndex,
  table: string,
  dialect: Dialect,
): string {
  const columns = keys.map(({ column, text, isDescending, nullsFirst, prefix }) => {
    const nulls =
      nullsFirst === isDescending || dialect !== 'postgresql' ? '' : nullsFirst ? ' NULLS FIRST' : ' NULLS LAST';
    return `${column === null ? `(${text})` : quoteFor(dialect, column)}${prefix === null ? '' : `(${prefix})`}${isDescending ? ' DESC' : ''}${nulls}`;
  });
  const using = dialect === 'postgresql' && method !== 'btree' ? ` USING ${method}` : '';
  const include =
    included.length === 0 ? '' : ` INCLUDE (${included.map((column) => quoteFor(dialect, column)).join(', ')})`;
  return `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ${quoteFor(dialect, name)} ON ${table}${using} (${columns.join(', ')})${include}${nullsNotDistinct ? ' NULLS NOT DISTINCT' : ''}${predicate === null ? '' : ` WHERE ${predicate}`}`;
}
