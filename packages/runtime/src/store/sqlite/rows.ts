// Inserts outbox rows and inbox records, in the transaction of a handler or a subscriber.

import { run } from '../shared/database.js';
import type { Transaction } from '../shared/database.js';
import { toBatches } from '../shared/row-batches.js';
import { traceValues } from '../shared/row-trace.js';
import { ifTraced, SqlNames } from '../shared/sql-names.js';
import type { OutboxRow } from '../shared/types.js';

const names = new SqlNames('"');

const now = "strftime('%Y-%m-%d %H:%M:%f', 'now')";
/** The id is stored as 16 bytes. */
const row = (): string => `?, ?, ?, ?, ?, ?, ${now}, ${now}, 'pending'${ifTraced(', ?')}`;

function toBytes(uuid: string): Buffer {
  return Buffer.from(uuid.replace(/-/g, ''), 'hex');
}

/** Inserts the rows in their order. */
export async function insertRows(transaction: Transaction, rows: readonly OutboxRow[]): Promise<void> {
  for (const batch of toBatches(rows)) await insertBatch(transaction, batch);
}

/** Inserts the rows in one statement. They have one time; the ids, which count up, keep their order. */
async function insertBatch(transaction: Transaction, rows: readonly OutboxRow[]): Promise<void> {
  // An older table has no column `delivery`, so it is named only if a row needs it.
  const hasDelivery = rows.some(({ delivery }) => delivery !== undefined);
  const insert = `INSERT INTO ${names.outbox} (${hasDelivery ? 'delivery, ' : ''}last_error, id, ${names.aggregateType}, ${names.aggregateId}, ${names.messageType}, payload, occurred_at, available_at, status${ifTraced(', traceparent')}) VALUES ${rows.map(() => (hasDelivery ? `(?, ${row()})` : `(${row()})`)).join(', ')}`;
  await run(
    transaction,
    insert,
    rows.flatMap((each) => [
      ...(hasDelivery ? [each.delivery ?? null] : []),
      each.note ?? null,
      toBytes(each.id),
      each.aggregateType,
      each.aggregateId,
      each.type,
      each.payload,
      ...traceValues(each),
    ]),
  );
}

/** SQLite has one writer at a time: the second of two deliveries waits for the first, and the UNIQUE key tells it apart. */
const deliver =
  (): string => `INSERT INTO ${names.inbox} AS inbox (event_id, consumer, message_type, processed_at) VALUES (?, ?, ?, ${now})
  ON CONFLICT (event_id, consumer) DO UPDATE SET duplicates = inbox.duplicates + 1, last_duplicate_at = ${now}
  RETURNING inbox.duplicates = 0 AS first`;

/** Records a delivery; returns whether it is the consumer's first of this event. */
export async function recordDelivery(
  transaction: Transaction,
  eventId: string,
  consumer: string,
  messageType: string | null = null,
): Promise<boolean> {
  const { rows } = await run<{ readonly first: number }>(transaction, deliver(), [
    toBytes(eventId),
    consumer,
    messageType,
  ]);
  return rows[0]?.first === 1;
}

export async function hasDelivery(transaction: Transaction, eventId: string, consumer: string): Promise<boolean> {
  const find = `SELECT 1 AS found FROM ${names.inbox} WHERE event_id = ? AND consumer = ?`;
  return (await run(transaction, find, [toBytes(eventId), consumer])).rows.length > 0;
}

export async function forgetDelivery(transaction: Transaction, eventId: string, consumer: string): Promise<void> {
  await run(transaction, `DELETE FROM ${names.inbox} WHERE event_id = ? AND consumer = ?`, [
    toBytes(eventId),
    consumer,
  ]);
}

/** Returns the `message_type` of a record, or an empty string. */
export async function readDeliveryNote(transaction: Transaction, eventId: string, consumer: string): Promise<string> {
  const find = `SELECT message_type AS note FROM ${names.inbox} WHERE event_id = ? AND consumer = ?`;
  const { rows } = await run<{ readonly note: string | null }>(transaction, find, [toBytes(eventId), consumer]);
  return rows[0]?.note ?? '';
}
