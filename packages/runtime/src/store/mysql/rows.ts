// Inserts outbox rows and inbox records, in the transaction of a handler or a subscriber.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { toBatches } from '../shared/row-batches.js';
import { traceValues } from '../shared/row-trace.js';
import { ifTraced, SqlNames } from '../shared/sql-names.js';
import type { OutboxRow } from '../shared/types.js';

const names = new SqlNames('`');

/** Text is sent as hexadecimal UTF-8, because a connection with the character set utf8mb3 cannot carry an emoji. */
const utf8 = 'CONVERT(UNHEX(?) USING utf8mb4)';

/** The id is stored as 16 bytes. Both times are the database's, in UTC: the clocks of several services do not agree, nor the time zones of their sessions. */
const row = (): string =>
  `?, UNHEX(REPLACE(?, '-', '')), ?, ${utf8}, ?, ${utf8}, UTC_TIMESTAMP(6), UTC_TIMESTAMP(6), 'pending'${ifTraced(', ?')}`;

/** Inserts the rows in their order. */
export async function insertRows(transaction: Handle, rows: readonly OutboxRow[]): Promise<void> {
  for (const batch of toBatches(rows)) await insertBatch(transaction, batch);
}

/** Inserts the rows in one statement. They have one time; the ids, which count up, keep their order. */
async function insertBatch(transaction: Handle, given: readonly OutboxRow[]): Promise<void> {
  const rows = given.map((each) => ({
    ...each,
    aggregateId: toHex(each.aggregateId),
    payload: toHex(toValidJson(each.payload)),
  }));
  // An older table has no column `delivery`, so it is named only if a row needs it.
  const hasDelivery = rows.some(({ delivery }) => delivery !== undefined);
  const insert = `INSERT INTO ${names.outbox} (${hasDelivery ? 'delivery, ' : ''}last_error, id, ${names.aggregateType}, ${names.aggregateId}, ${names.messageType}, payload, occurred_at, available_at, status${ifTraced(', traceparent')}) VALUES ${rows.map(() => (hasDelivery ? `(${utf8}, ${row()})` : `(${row()})`)).join(', ')}`;
  const deliveryOf = (json: string | undefined): (string | null)[] =>
    hasDelivery ? [json === undefined ? null : toHex(toValidJson(json))] : [];
  const values = rows.flatMap((each) => [
    ...deliveryOf(each.delivery),
    each.note ?? null,
    each.id,
    each.aggregateType,
    each.aggregateId,
    each.type,
    each.payload,
    ...traceValues(each),
  ]);
  await checkSize(
    transaction,
    values.reduce((sum: number, value) => sum + String(value).length + 4, insert.length),
  );
  // This needs the right to update, even if no key is taken.
  const ifMarkable = rows.some(({ mustBeMarkable }) => mustBeMarkable === true)
    ? ' ON DUPLICATE KEY UPDATE status = status'
    : '';
  await run(transaction, insert + ifMarkable, values);
}

/** The server answers a statement that is too large by closing the connection, which would undo the application's write. */
async function checkSize(transaction: Handle, bytes: number): Promise<void> {
  if (bytes < 1_000_000) return;
  const { rows } = await run<{ readonly most: unknown }>(transaction, 'SELECT @@max_allowed_packet AS most');
  const most = Number(rows[0]?.most);
  if (bytes + 1_000 > most)
    throw new Error(`Its row takes ${bytes} bytes, and the server's max_allowed_packet is ${most}.`);
}

function toHex(text: string): string {
  return Buffer.from(text).toString('hex');
}

/** A JSON column cannot hold half of a surrogate pair, which JSON.stringify escapes. It becomes U+FFFD. */
function toValidJson(json: string): string {
  return json.replace(/\\(?:\\|ud[89a-f][0-9a-f]{2})/g, (escape) => (escape === '\\\\' ? escape : '\ufffd'));
}

/**
 * One statement, so that the UNIQUE key decides a race: of two deliveries at once the second waits here until the first
 * has committed (then it is the duplicate) or rolled back (then it is the first).
 */
const deliver =
  (): string => `INSERT INTO ${names.inbox} (event_id, consumer, message_type, processed_at) VALUES (UNHEX(REPLACE(?, '-', '')), ?, ?, UTC_TIMESTAMP(6))
  ON DUPLICATE KEY UPDATE duplicates = duplicates + 1, last_duplicate_at = UTC_TIMESTAMP(6)`;

/** Records a delivery; returns whether it is the consumer's first of this event: an insert counts 1, an update 2. */
export async function recordDelivery(
  transaction: Handle,
  eventId: string,
  consumer: string,
  messageType: string | null = null,
): Promise<boolean> {
  const { affected } = await run(transaction, deliver(), [eventId, consumer, messageType]);
  return affected === 1;
}

/** Deletes an inbox record, before a commit that includes only part of the subscriber's work. */
export async function forgetDelivery(transaction: Handle, eventId: string, consumer: string): Promise<void> {
  await run(transaction, `DELETE FROM ${names.inbox} WHERE event_id = UNHEX(REPLACE(?, '-', '')) AND consumer = ?`, [
    eventId,
    consumer,
  ]);
}

export async function hasDelivery(transaction: Handle, eventId: string, consumer: string): Promise<boolean> {
  const find = `SELECT 1 AS found FROM ${names.inbox} WHERE event_id = UNHEX(REPLACE(?, '-', '')) AND consumer = ?`;
  return (await run(transaction, find, [eventId, consumer])).rows.length > 0;
}

/** Returns the `message_type` of a record, or an empty string. */
export async function readDeliveryNote(transaction: Handle, eventId: string, consumer: string): Promise<string> {
  const find = `SELECT HEX(message_type) AS note FROM ${names.inbox} WHERE event_id = UNHEX(REPLACE(?, '-', '')) AND consumer = ?`;
  const { rows } = await run<{ readonly note: string | null }>(transaction, find, [eventId, consumer]);
  return Buffer.from(String(rows[0]?.note ?? ''), 'hex').toString();
}
