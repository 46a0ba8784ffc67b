import { setTimeout as pause } from 'node:timers/promises';
import type { Binding } from '../check/schema/connection.js';
import { placeholders, type OperatedTable } from './table.js';

/** How rows are changed: in short transactions, so that nobody waits for long. */
export interface BatchOptions {
  /** Rows in one transaction. */
  readonly batch: number;
  /** Stops between two batches. */
  readonly signal?: AbortSignal;
  /** Called with the rows changed so far. */
  readonly onBatch?: (changed: number) => void;
}

/** Rows of the outbox, and what is done with them. */
export interface RowChange {
  /** `DELETE FROM …` or `UPDATE … SET …`, up to WHERE. */
  readonly statement: string;
  readonly values?: readonly Binding[];
  /** Condition that no changed row meets any more. */
  readonly where: string;
  readonly bindings: readonly Binding[];
  /** Along which column: one that an index has for these rows. */
  readonly along?: 'occurred_at' | 'id';
}

/**
 * Changes rows of the outbox, and answers how many. Each batch is a transaction of its own that takes ids, past the
 * rows that another session holds, and then changes these: there is no DELETE … LIMIT everywhere. It can be stopped at any point and run again.
 */
export async function changeRows(
  table: OperatedTable,
  { statement, values = [], where, bindings, along = 'occurred_at' }: RowChange,
  options: BatchOptions,
): Promise<number> {
  const { connection, name, words, live } = table;
  const [value, bound] = along === 'id' ? ['id', '?'] : [words.milliseconds(along), words.moment];
  // Without SKIP LOCKED, a locking scan would wait for each row that a producer has not committed.
  const locksLater = connection.isOldMysql === true;
  let from: Binding = null;
  return inBatches(table, options, async () => {
    // From where the last batch ended: what was deleted stays in the index for a while, and would be passed again by each one.
    const found: readonly { readonly id: Binding; readonly place: Binding }[] = await connection.query(
      `SELECT id, ${value} AS place FROM ${name} WHERE ${where}${from === null ? '' : ` AND ${along} >= ${bound}`} ORDER BY ${along} LIMIT ? ${locksLater ? '' : words.lock}`,
      [...bindings, ...(from === null ? [] : [from]), options.batch],
    );
    const last = found.at(-1);
    if (last === undefined) return null;
    from = along === 'id' ? last.place : Number(last.place);
    const rows = locksLater
      ? await connection.query<{ readonly id: Binding }>(
          `SELECT id FROM ${name} FORCE INDEX (PRIMARY) WHERE id IN (${placeholders(found)}) AND ${where} ${words.lock}`,
          [...found.map(({ id }) => id), ...bindings],
        )
      : found;
    if (rows.length === 0) return 0;
    // The condition again on a partitioned table alone, where an id is not unique: MySQL may look by it instead of the id, and then waits for rows of others.
    const [again, more] = live.partitionKey.length === 0 ? ['', []] : [` AND ${where}`, bindings];
    return connection.execute(`${statement} WHERE id IN (${placeholders(rows)})${again}`, [
      ...values,
      ...rows.map(({ id }) => id),
      ...more,
    ]);
  });
}

/** Repeats a step, each time in a transaction, until it answers null; the sum of what it answered. */
export async function inBatches(
  table: OperatedTable,
  { signal, onBatch }: BatchOptions,
  step: () => Promise<number | null>,
): Promise<number> {
  let total = 0;
  while (signal?.aborted !== true) {
    const startedAt = performance.now();
    const changed = await inTransaction(table, step);
    if (changed === null) break;
    total += changed;
    if (changed > 0) onBatch?.(total);
    // SQLite has one lock for all, and who waits for it only looks now and then: it is left free for as long as it was held.
    if (table.connection.dialect === 'sqlite') await pause(performance.now() - startedAt);
  }
  return total;
}

async function inTransaction<T>({ connection, words }: OperatedTable, work: () => Promise<T>): Promise<T> {
  for (const statement of words.begin) await connection.execute(statement);
  try {
    const result = await work();
    await connection.execute('COMMIT');
    return result;
  } catch (error) {
    await connection.execute('ROLLBACK').catch(() => undefined);
    throw error;
  }
}
