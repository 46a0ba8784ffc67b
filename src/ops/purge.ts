import type { Binding } from '../check/schema/connection.js';
import { changeRows, inBatches, type BatchOptions } from './batches.js';
import { dropPartition, findOldPartitions } from './partitions.js';
import { databaseNow, placeholders, queryOne, type OperatedTable } from './table.js';

/** What was deleted, or would be. */
export interface Purged {
  readonly rows: number;
  /** Whether there are more than were counted. */
  readonly isCapped: boolean;
  /** Partitions that went as a whole, with their rows. */
  readonly partitions: readonly string[];
}

const day = 24 * 60 * 60 * 1000;
/** To see what a purge would do, no more are counted: each row has to be read for it. */
export const countLimit = 100_000;

/** What a purge of the outbox would delete. */
export async function countSentOutbox(table: OperatedTable, days: number): Promise<Purged> {
  const before = (await databaseNow(table)) - days * day;
  const partitions = (await findOldPartitions(table, before)).map(({ name }) => name);
  return { ...(await countRows(table, sentBefore(table, before))), partitions };
}

/** Deletes sent rows; pending and failed ones never. */
export async function purgeOutbox(table: OperatedTable, days: number, options: BatchOptions): Promise<Purged> {
  const before = (await databaseNow(table)) - days * day;
  const partitions: string[] = [];
  let dropped = 0;
  for (const partition of await findOldPartitions(table, before)) {
    // One that can't be had has its rows deleted below; the next run drops it.
    if (options.signal?.aborted === true || !(await dropPartition(table, partition))) break;
    partitions.push(partition.name);
    dropped += partition.rows;
    options.onBatch?.(dropped);
  }
  const rows = await changeRows(
    table,
    {
      statement: `DELETE FROM ${table.name}`,
      ...sentBefore(table, before),
      along: hasSentRows(table) ? 'occurred_at' : 'id',
    },
    { ...options, onBatch: (count) => options.onBatch?.(dropped + count) },
  );
  return { rows: dropped + rows, isCapped: false, partitions };
}

/** Whether the index has them: a partial one leaves out what was sent. */
function hasSentRows({ live }: OperatedTable): boolean {
  return live.indexes.some(
    ({ predicate, keys }) => predicate === null && keys[0]?.column === 'status' && keys[1]?.column === 'occurred_at',
  );
}

interface Condition {
  readonly where: string;
  readonly bindings: readonly Binding[];
}

/** Also by when they were sent: after a long outage, an old row may have gone out yesterday. */
function sentBefore({ words }: OperatedTable, before: number): Condition {
  return {
    where: `status = 'sent' AND occurred_at < ${words.moment} AND sent_at < ${words.moment}`,
    bindings: [before, before],
  };
}

/** A row whose copies still come is kept. */
function lastSeenBefore({ words }: OperatedTable, before: number): Condition {
  return { where: `COALESCE(last_duplicate_at, processed_at) < ${words.moment}`, bindings: [before] };
}

async function countRows(table: OperatedTable, { where, bindings }: Condition): Promise<Omit<Purged, 'partitions'>> {
  const { count } = await queryOne<{ readonly count: number | string }>(
    table,
    `SELECT COUNT(*) AS count FROM (SELECT 1 AS found FROM ${table.name} WHERE ${where} LIMIT ${countLimit + 1}) AS counted`,
    bindings,
  );
  return { rows: Math.min(Number(count), countLimit), isCapped: Number(count) > countLimit };
}

/** What a purge of the inbox would delete. */
export async function countOldInbox(table: OperatedTable, days: number): Promise<Purged> {
  return {
    ...(await countRows(table, lastSeenBefore(table, (await databaseNow(table)) - days * day))),
    partitions: [],
  };
}

interface InboxKey {
  readonly id: Binding;
  readonly consumer: string | Buffer;
}

/** Deletes old inbox rows, walking once along the key: no index has their age. */
export async function purgeInbox(table: OperatedTable, days: number, options: BatchOptions): Promise<Purged> {
  const { connection, name } = table;
  const old = lastSeenBefore(table, (await databaseNow(table)) - days * day);
  let last: InboxKey | undefined;
  const rows = await inBatches(table, options, async () => {
    const page: readonly (InboxKey & { readonly isOld: number })[] = await connection.query(
      `SELECT event_id AS id, consumer, CASE WHEN ${old.where} THEN 1 ELSE 0 END AS "isOld" FROM ${name}
        ${last === undefined ? '' : 'WHERE event_id >= ? AND (event_id > ? OR consumer > ?)'} ORDER BY event_id, consumer LIMIT ?`,
      [...old.bindings, ...(last === undefined ? [] : [last.id, last.id, last.consumer]), options.batch],
    );
    last = page.at(-1);
    if (last === undefined) return null;
    return deleteOld(
      table,
      page.filter(({ isOld }) => Number(isOld) === 1),
      old,
    );
  });
  return { rows, isCapped: false, partitions: [] };
}

/** By consumer, so that a row that a subscriber holds is passed over, and not the others of its event. */
async function deleteOld(
  { connection, name, words }: OperatedTable,
  keys: readonly InboxKey[],
  { where, bindings }: Condition,
): Promise<number> {
  let deleted = 0;
  for (const consumer of new Set(keys.map((key) => String(key.consumer)))) {
    const ids = keys.filter((key) => String(key.consumer) === consumer).map(({ id }) => id);
    const free = await connection.query<{ readonly id: Binding }>(
      `SELECT event_id AS id FROM ${name} WHERE consumer = ? AND event_id IN (${placeholders(ids)}) AND ${where} ${words.lock}`,
      [consumer, ...ids, ...bindings],
    );
    if (free.length > 0)
      deleted += await connection.execute(
        `DELETE FROM ${name} WHERE consumer = ? AND event_id IN (${placeholders(free)})`,
        [consumer, ...free.map(({ id }) => id)],
      );
  }
  return deleted;
}
