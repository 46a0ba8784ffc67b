// Inserts outbox rows and inbox records, in the transaction of a handler or a subscriber.

import { performance } from 'perf_hooks';
import { run } from '../run.js';
import type { Handle } from '../run.js';
import { toBatches } from '../shared/row-batches.js';
import { traceValues } from '../shared/row-trace.js';
import { ifTraced, SqlNames } from '../shared/sql-names.js';
import type { OutboxRow } from '../shared/types.js';

const names = new SqlNames('"');

/** Both times are the database's: the clocks of several services do not agree, and now() is the start of the transaction. */
const insert =
  (): string => `INSERT INTO ${names.outbox} (id, ${names.aggregateType}, ${names.aggregateId}, last_error, ${names.messageType}, payload, occurred_at, available_at, status${ifTraced(', traceparent')})
  VALUES ($1::uuid, $2, $3, $4, $5, $6::text::jsonb, clock_timestamp(), clock_timestamp(), 'pending'${ifTraced(', $7')})`;

/** The rows are one parameter of JSON: drivers differ in how they write lists, and Postgres.js would encode a `json` one again. For one row this takes twice as long to plan. */
const insertMany =
  (): string => `INSERT INTO ${names.outbox} (id, ${names.aggregateType}, ${names.aggregateId}, last_error, ${names.messageType}, payload, occurred_at, available_at, status${ifTraced(', traceparent')})
  SELECT id, "aggregateType", "aggregateId", note, type, payload::jsonb, clock_timestamp(), clock_timestamp(), 'pending'${ifTraced(', traceparent')}
  FROM json_to_recordset($1::text::json) AS event (id uuid, "aggregateType" text, "aggregateId" text, note text, type text, payload text, traceparent text)`;

/** Only this statement names the column `delivery`, which an older table does not have. */
const insertCaptured =
  (): string => `INSERT INTO ${names.outbox} (id, ${names.aggregateType}, ${names.aggregateId}, last_error, ${names.messageType}, delivery, payload, occurred_at, available_at, status${ifTraced(', traceparent')})
  SELECT id, "aggregateType", "aggregateId", note, type, delivery::jsonb, payload::jsonb, clock_timestamp(), clock_timestamp(), 'pending'${ifTraced(', traceparent')}
  FROM json_to_recordset($1::text::json) AS event (id uuid, "aggregateType" text, "aggregateId" text, note text, type text, delivery text, payload text, traceparent text)`;

/** Always true. A locking read needs the right to update, even if it reads nothing. */
const ifMarkable = (): string => ` WHERE NOT EXISTS (SELECT 1 FROM ${names.outbox} WHERE false FOR UPDATE)`;

/** Inserts the rows in their order. */
export async function insertRows(transaction: Handle, rows: readonly OutboxRow[]): Promise<void> {
  for (const batch of toBatches(rows)) await insertBatch(transaction, batch);
}

/** Inserts the rows in their order, in one statement. */
async function insertBatch(transaction: Handle, given: readonly OutboxRow[]): Promise<void> {
  const rows = given.map((each) =>
    Object.assign({}, each, {
      traceparent: traceValues(each)[0] ?? null,
      payload: toJsonb(each.payload),
      delivery: each.delivery && toJsonb(each.delivery),
    }),
  );
  const [row] = rows;
  if (rows.some(({ delivery }) => delivery !== undefined)) {
    const condition = rows.some(({ mustBeMarkable }) => mustBeMarkable === true) ? ifMarkable() : '';
    await run(transaction, insertCaptured() + condition, [JSON.stringify(rows)]);
  } else if (rows.length > 1 || row === undefined) {
    await run(transaction, insertMany(), [JSON.stringify(rows)]);
  } else {
    const { id, aggregateType, aggregateId, note = null, type, payload } = row;
    await run(transaction, insert(), [id, aggregateType, aggregateId, note, type, payload, ...traceValues(row)]);
  }
  if (process.env['OUTBOX_NOTIFY'] === 'on') await notify(transaction);
}

/** jsonb cannot hold NUL or half of a surrogate pair, both of which JSON.stringify escapes. They become U+FFFD. */
function toJsonb(json: string): string {
  return json.replace(/\\(?:\\|u0000|ud[89a-f][0-9a-f]{2})/g, (escape) => (escape === '\\\\' ? escape : '\ufffd'));
}

let notifiedAt = -Infinity;

/**
 * Wakes a listening relay when this transaction commits. It is throttled, because a commit with NOTIFY blocks other
 * commits, and a relay keeps polling for a while after it wakes.
 */
async function notify(transaction: Handle): Promise<void> {
  if (performance.now() - notifiedAt < 50) return;
  notifiedAt = performance.now();
  await run(transaction, 'NOTIFY outbox'); // pg_notify() returns a column of type void, which Prisma cannot read
}

/**
 * One statement, so that the UNIQUE key decides a race: of two deliveries at once the second waits here until the first
 * has committed (then it is the duplicate) or rolled back (then it is the first).
 */
const deliver = (): string => `INSERT INTO ${names.inbox} AS inbox (event_id, consumer, message_type, processed_at)
  VALUES ($1::uuid, $2, $3, clock_timestamp())
  ON CONFLICT (event_id, consumer) DO UPDATE SET duplicates = inbox.duplicates + 1, last_duplicate_at = clock_timestamp()
  RETURNING inbox.duplicates = 0 AS first`;

/** Records a delivery; returns whether it is the consumer's first of this event. */
export async function recordDelivery(
  transaction: Handle,
  eventId: string,
  consumer: string,
  messageType: string | null = null,
): Promise<boolean> {
  const { rows } = await run<{ readonly first: boolean }>(transaction, deliver(), [eventId, consumer, messageType]);
  // A pool's own type parser may return 't'.
  return String(rows[0]?.first).startsWith('t');
}

/** Deletes an inbox record, before a commit that includes only part of the subscriber's work. */
export async function forgetDelivery(transaction: Handle, eventId: string, consumer: string): Promise<void> {
  await run(transaction, `DELETE FROM ${names.inbox} WHERE event_id = $1::uuid AND consumer = $2`, [eventId, consumer]);
}

export async function hasDelivery(transaction: Handle, eventId: string, consumer: string): Promise<boolean> {
  const find = `SELECT 1 AS found FROM ${names.inbox} WHERE event_id = $1::uuid AND consumer = $2 AND duplicates >= 0`;
  return (await run(transaction, find, [eventId, consumer])).rows.length > 0;
}

/** Returns the `message_type` of a record, or an empty string. */
export async function readDeliveryNote(transaction: Handle, eventId: string, consumer: string): Promise<string> {
  const find = `SELECT message_type AS note FROM ${names.inbox} WHERE event_id = $1::uuid AND consumer = $2`;
  return (await run<{ readonly note: string | null }>(transaction, find, [eventId, consumer])).rows[0]?.note ?? '';
}
