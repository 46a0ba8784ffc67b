import { qualified, quote } from '../../sql/identifiers.js';
import type { LiveIndex, LiveTable } from '../../sql/live.js';
import { sqlName } from './rule.js';
import { inboxTable, keyName } from '../../sql/tables.js';

/** The name that a row gets which has none for its consumer: it still says that the event was there. */
export const unknownConsumer = 'unknown';

/** Why a unique key does not decide who is first, nearest first. */
export const uniqueFaults = ['deferrable', 'collation', 'prefix', 'partial', 'unusable', 'keys'] as const;
export type UniqueFault = (typeof uniqueFaults)[number];

export interface JudgedUnique {
  readonly index: LiveIndex;
  /** Null: it decides. */
  readonly fault: UniqueFault | null;
}

/** The unique key that decides, or else the one that comes nearest; null when no index has one of the two columns. */
export function nearestUnique(table: LiveTable): JudgedUnique | null {
  const judged = table.indexes
    .filter(({ keys }) => keys.some(({ column }) => column === 'event_id' || column === 'consumer'))
    .map((index) => ({ index, fault: judge(index) }));
  const rank = ({ fault }: JudgedUnique): number => (fault === null ? -1 : uniqueFaults.indexOf(fault));
  return judged.sort((a, b) => rank(a) - rank(b))[0] ?? null;
}

function judge(index: LiveIndex): UniqueFault | null {
  if (!index.isUnique || !hasExactKeys(index)) return 'keys';
  if (!index.isValid || !index.isReady || !index.isLive) return 'unusable';
  if (index.predicate !== null) return 'partial';
  if (index.keys.some(({ prefix }) => prefix !== null)) return 'prefix';
  // Another type of event_id than uuid has a rule of its own.
  if (index.keys.some(({ column, isDeterministic }) => column === 'consumer' && !isDeterministic)) return 'collation';
  return index.isDeferrable ? 'deferrable' : null;
}

/** A unique key, or an EXCLUDE of PostgreSQL: of the indexes that are not unique, only that is a constraint. */
export function refusesSecond({ isUnique, constraint }: LiveIndex): boolean {
  return isUnique || constraint !== null;
}

/** Exactly the two, in either order; INCLUDE columns do not count, a further key does. */
export function hasExactKeys({ keys }: LiveIndex): boolean {
  const names = keys.map(({ column }) => column);
  return names.length === 2 && names.includes('event_id') && names.includes('consumer');
}

/**
 * Unique keys that refuse a second consumer or a second event: one that lacks either column, or one that compares less of them than the key
 * that decides. A column of somebody's own may well be unique.
 */
export function tooStrict(table: LiveTable): readonly LiveIndex[] {
  const decides = nearestUnique(table);
  const known = inboxTable.columns.map(({ name }) => name);
  return table.indexes.filter((index) => {
    if (!refusesSecond(index) || !index.isLive) return false;
    const names = index.keys.map(({ column }) => column);
    const hasBoth = names.includes('event_id') && names.includes('consumer');
    if (!hasBoth)
      return names.every((name) =>
        name === null ? index.keys.some(({ text }) => /event_id|consumer/.test(text)) : known.includes(name),
      );
    return (
      decides?.fault === null &&
      decides.index !== index &&
      hasExactKeys(index) &&
      index.keys.some(({ prefix, isDeterministic }) => prefix !== null || !isDeterministic)
    );
  });
}

/** Statements that put a plain unique constraint in the place of `faulty`; copies of a row go first, the older one stays. */
export function replaceUnique(table: LiveTable, faulty: LiveIndex | null): string[] {
  const name = sqlName(table);
  const wanted = faulty?.isPrimary === true ? 'PRIMARY KEY' : 'UNIQUE';
  const add = `ADD CONSTRAINT ${quote(constraintName(table, faulty))} ${wanted} (${inboxTable.primaryKey.columns.map(quote).join(', ')})`;
  const ownedBy = faulty?.constraint ?? null;
  return [
    `DELETE FROM ${name} AS later USING ${name} AS earlier WHERE later.event_id = earlier.event_id AND later.consumer = earlier.consumer AND later.ctid > earlier.ctid`,
    ...(faulty !== null && ownedBy === null ? [`DROP INDEX ${qualified(faulty.schema, faulty.name)}`] : []),
    `ALTER TABLE ${name} ${ownedBy === null ? '' : `DROP CONSTRAINT ${quote(ownedBy)}, `}${add}`,
  ];
}

/** The usual name, when it is free once `faulty` is gone. */
function constraintName(table: LiveTable, faulty: LiveIndex | null): string {
  const taken = new Set(table.takenNames.map(({ name }) => name).filter((name) => name !== faulty?.name));
  const wanted = keyName(inboxTable, table.name);
  let name = wanted;
  for (let count = 2; taken.has(name); count += 1) name = `${wanted}_${count}`;
  return name;
}

/** The two columns, as far as they may be NULL, and whether the unique key lets NULLs count as equal. */
export function nullableKeys(table: LiveTable): {
  readonly columns: readonly string[];
  readonly nullsNotDistinct: boolean;
} {
  const names = inboxTable.primaryKey.columns;
  return {
    columns: names.filter((name) => table.columns.some((column) => column.name === name && !column.notNull)),
    nullsNotDistinct: nearestUnique(table)?.index.nullsNotDistinct ?? false,
  };
}
