import type { Binding } from '../check/schema/connection.js';
import { changeRows, type BatchOptions } from './batches.js';
import { isEmptied } from './emptied-rows.js';
import { isUnconfirmed, sendNotePrefix, sendNotes } from './figures.js';
import { readMessageName, selectDelivery, type MessageName } from './message-name.js';
import { fromUuid, placeholders, queryOne, toIso, toUuid, type OperatedTable } from './table.js';

/** A message that the relay has given up. */
export interface FailedMessage extends MessageName {
  readonly id: string;
  readonly type: string;
  readonly aggregateType: string;
  readonly aggregateId: string;
  /** ISO time. */
  readonly occurredAt: string;
  readonly attempts: number;
  readonly lastError: string | null;
}

export interface FailedSelection {
  readonly type: string | null;
  readonly limit: number;
}

/** The failed messages, oldest first; one more than `limit` is not read, so `hasMore` says whether there are others. */
export async function listFailed(
  table: OperatedTable,
  { type, limit }: FailedSelection,
): Promise<{ readonly messages: readonly FailedMessage[]; readonly hasMore: boolean }> {
  const { connection, name, words } = table;
  const rows = await connection.query<
    Omit<FailedMessage, 'id' | 'occurredAt'> & {
      readonly id: unknown;
      readonly occurredAt: number;
      readonly delivery: unknown;
    }
  >(
    `SELECT id, message_type AS type, aggregate_type AS "aggregateType", aggregate_id AS "aggregateId", ${words.milliseconds('occurred_at')} AS "occurredAt", attempts, last_error AS "lastError", ${selectDelivery(table)}
      FROM ${name} WHERE status = 'failed'${type === null ? '' : ' AND message_type = ?'} ORDER BY occurred_at, id LIMIT ?`,
    [...(type === null ? [] : [type]), limit + 1],
  );
  const messages = rows.slice(0, limit).map(({ delivery, ...row }) => ({
    ...row,
    ...readMessageName(delivery),
    id: toUuid(row.id),
    occurredAt: toIso(row.occurredAt),
  }));
  return { messages, hasMore: rows.length > limit };
}

export interface RetrySelection {
  /** Null: not by id. */
  readonly ids: readonly string[] | null;
  readonly type: string | null;
  /** Hands the messages to recovery, together with the pending ones that only a relay would send. */
  readonly toRecovery?: boolean;
}

export interface Retryable {
  readonly count: number;
  /** Those of the selection that lost their message when they were first sent. They are not counted, and not retried. */
  readonly emptied: number;
  /** The ids of the selection that cannot be retried. */
  readonly unknownIds: readonly string[];
}

export async function countRetryable(table: OperatedTable, selection: RetrySelection): Promise<Retryable> {
  const countRows = async ({ where, bindings }: Condition): Promise<number> => {
    const select = `SELECT COUNT(*) AS count FROM ${table.name} WHERE ${where}`;
    return Number((await queryOne<{ readonly count: number | string }>(table, select, bindings)).count);
  };
  const { where, bindings } = retryable(table, selection);
  const emptied = await countRows(selectRows(table, selection, isEmptied(table)));
  if (selection.ids === null) return { count: await countRows({ where, bindings }), emptied, unknownIds: [] };
  const rows = await table.connection.query<{ readonly id: unknown }>(
    `SELECT id FROM ${table.name} WHERE ${where}`,
    bindings,
  );
  const found = new Set(rows.map(({ id }) => toUuid(id)));
  return { count: found.size, emptied, unknownIds: selection.ids.filter((id) => !found.has(id.toLowerCase())) };
}

/** Makes failed messages pending again, with all their attempts. Answers how many. */
export async function retryFailed(
  table: OperatedTable,
  selection: RetrySelection,
  options: BatchOptions,
): Promise<number> {
  // Recovery finds its rows by the start of this note, and sends them whatever their age.
  const note =
    selection.toRecovery === true
      ? `'${sendNotes.retried}'`
      : `CASE WHEN ${isUnconfirmed} THEN '${sendNotes.retried}' ELSE '${sendNotes.retriedForRelay}' END`;
  const statement = `UPDATE ${table.name} SET status = 'pending', attempts = 0, last_error = ${note}, available_at = ${table.words.now}`;
  return changeRows(table, { statement, ...retryable(table, selection) }, options);
}

interface Condition {
  readonly where: string;
  readonly bindings: readonly Binding[];
}

function retryable(table: OperatedTable, selection: RetrySelection): Condition {
  return selectRows(table, selection, `NOT (${isEmptied(table)})`);
}

function selectRows(
  table: OperatedTable,
  { ids, type, toRecovery = false }: RetrySelection,
  condition: string,
): Condition {
  const waitsForRelay = `status = 'pending' AND (last_error IS NULL OR last_error NOT LIKE '${sendNotePrefix}%')`;
  const status = toRecovery ? `(status = 'failed' OR (${waitsForRelay}))` : "status = 'failed'";
  return {
    where: `${status} AND ${condition}${ids === null ? '' : ` AND id IN (${placeholders(ids)})`}${type === null ? '' : ' AND message_type = ?'}`,
    bindings: [...(ids ?? []).map((id) => fromUuid(table, id)), ...(type === null ? [] : [type])],
  };
}
