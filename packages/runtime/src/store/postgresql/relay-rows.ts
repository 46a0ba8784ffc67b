// The relay's queries: claiming and marking rows, leader election, metrics and purging.

import { sampleLimit, usualLeadId } from '../shared/claimed-row.js';
import type {
  ClaimedRow,
  ClaimLimits,
  Lease,
  OrderLimits,
  PlaceInOrder,
  RowInOrder,
  Sample,
  StoredPayload,
  Unrouted,
  UnsentRow,
} from '../shared/claimed-row.js';
import { run } from '../shared/database.js';
import type { Database, Transaction } from '../shared/database.js';
import { notConfirmed } from '../shared/row-notes.js';
import type { RunStatement, SentMark } from '../shared/row-store.js';
import { ifTraced, SqlNames } from '../shared/sql-names.js';
import { deleteOldRecords } from './old-records.js';
import * as store from './row-store.js';

const names = new SqlNames('"');

const delivery = ', delivery::text AS "storedDelivery"';

/** An example of the database's URL, for error messages. */
export const exampleUrl = 'postgres://user:password@host:5432/database';

/** Whether a transaction can keep rows from other relays while they are published. */
export const canLock: boolean = true;

/**
 * Forces an index scan. With statistics from an empty outbox, the planner would read and sort a whole backlog for one
 * batch. JIT is off too, because an unavoidable sort now looks costly enough to trigger a slow compilation.
 */
const followIndex = ['enable_seqscan', 'enable_bitmapscan', 'enable_sort', 'jit']
  .map((setting) => `set_config('${setting}', 'off', true)`)
  .join(', ');

/**
 * The commit need not wait for the disk: if it is lost, the rows are published again, and inboxes skip the duplicates.
 * The timeout frees the locks of a relay that hangs.
 */
const prepare = `SELECT set_config('synchronous_commit', 'off', true), set_config('idle_in_transaction_session_timeout', $1, true), ${followIndex}`;

// A claim spells out `maxInlineBytes`, because `outboxify check` reads it as text and runs it.

/**
 * Written so that the index on (status, occurred_at, available_at) serves it whole, also when a plan is made without the
 * values: the status is a literal, statement_timestamp() can be an index condition (clock_timestamp() can't), and types
 * are excluded only while there is something to exclude. Lists are one parameter of JSON: drivers differ in how they write them.
 */
const claim = (
  further: string,
): string => `SELECT id, ${names.messageType} AS type, ${names.aggregateId} AS "aggregateId", CASE WHEN octet_length(payload::text) > 32000 THEN '' ELSE payload::text END AS payload, octet_length(payload::text) AS bytes${delivery}${ifTraced(', traceparent')}, attempts, last_error AS "lastError", date_part('epoch', occurred_at) * 1000 AS "occurredAt" FROM ${names.outbox}
  WHERE status = 'pending' AND occurred_at >= $1 AND available_at <= statement_timestamp()${further}
  ORDER BY occurred_at, id LIMIT $2 FOR UPDATE SKIP LOCKED`;

/** The condition for the types in this parameter, if there is one. */
const ofTypes = (types: readonly string[] | undefined, parameter: number): string =>
  types === undefined
    ? ''
    : ` AND ${names.messageType} = ANY (ARRAY(SELECT json_array_elements_text($${parameter}::json)))`;

/** When a row is due. An unconfirmed one is first left to its service for the grace period. */
const dueAt = (graceMs: number | undefined): string =>
  graceMs === undefined
    ? 'available_at'
    : `(available_at + CASE WHEN last_error LIKE '${notConfirmed}%' THEN ${graceMs} ELSE 0 END * interval '1 millisecond')`;

/** ORDER BY forces the index. With statistics from a long backlog, the planner would otherwise scan the whole table. */
const anyDue = (own: string): string =>
  `SELECT 1 FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= $1 AND available_at <= statement_timestamp()${own} ORDER BY occurred_at LIMIT 1`;

const aggregate = (): string => `${names.aggregateType} || ' ' || ${names.aggregateId}`;

/** Includes rows that are not due, because they block the later rows of their aggregate. */
const claimInOrder = (
  own: string,
  graceMs: number | undefined,
): string => `SELECT id, ${names.messageType} AS type, ${names.aggregateId} AS "aggregateId", CASE WHEN octet_length(payload::text) > 32000 THEN '' ELSE payload::text END AS payload, octet_length(payload::text) AS bytes${delivery}${ifTraced(', traceparent')}, attempts, last_error AS "lastError", date_part('epoch', occurred_at) * 1000 AS "occurredAt", ${aggregate()} AS aggregate,
    greatest(0, extract(epoch FROM ${dueAt(graceMs)} - statement_timestamp()) * 1000)::float8 AS "waitMs" FROM ${names.outbox}
  WHERE status = 'pending' AND occurred_at >= $1 AND ${aggregate()} NOT IN (SELECT json_array_elements_text($3::json))${own}
  ORDER BY occurred_at, id LIMIT $2 FOR UPDATE SKIP LOCKED`;

const ids = 'ARRAY(SELECT json_array_elements_text($1::json)::uuid)';

/**
 * Runs after the claim and takes no lock, so it also sees the unsent rows of other relays. One statement gives a
 * consistent view.
 */
const order = (
  states: string,
): string => `SELECT id, ${aggregate()} AS aggregate FROM ${names.outbox} WHERE status IN (${states}) AND occurred_at >= $2 AND occurred_at <= (SELECT max(occurred_at) FROM ${names.outbox} WHERE id = ANY (${ids}))
  AND ${aggregate()} NOT IN (SELECT json_array_elements_text($3::json)) ORDER BY occurred_at, id`;

const lease =
  (): string => `UPDATE ${names.outbox} SET attempts = attempts + $3::int, available_at = statement_timestamp() + $2 * interval '1 millisecond'
  WHERE id = ANY (${ids}) RETURNING available_at::text AS until`;

/** The leader's lease is stored in a special row. Its status is `sent`, so nothing publishes it, and it is never purged. */
const makeLeadership =
  (): string => `INSERT INTO ${names.outbox} (id, ${names.aggregateType}, ${names.aggregateId}, ${names.messageType}, payload, occurred_at, available_at, status, last_error)
  VALUES ($1::uuid, 'relay', 'nobody', 'relay.leads', '{}', '1970-01-02', '1970-01-02', 'sent', 'no message: the relay that leads') ON CONFLICT DO NOTHING`;

/** A leader keeps the row locked while it publishes. If it dies, another relay takes over when the lease expires. */
const lead =
  (): string => `UPDATE ${names.outbox} SET ${names.aggregateId} = $1, available_at = statement_timestamp() + $2 * interval '1 millisecond' WHERE id =
  (SELECT id FROM ${names.outbox} WHERE id = $3::uuid AND (${names.aggregateId} = $1 OR available_at <= statement_timestamp()) FOR UPDATE SKIP LOCKED)`;

/** The order is what keeps each part on the index, however many rows there are. */
const sample = (own: string): string => `SELECT
  coalesce((SELECT extract(epoch FROM clock_timestamp() - occurred_at) FROM ${names.outbox}
    WHERE status = 'pending' AND occurred_at >= $1${own} ORDER BY occurred_at LIMIT 1), 0)::float8 AS "pendingSeconds",
  (SELECT count(*) FROM (SELECT FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= $1${own} ORDER BY occurred_at LIMIT $2) AS counted)::int AS "pendingCount",
  (SELECT count(*) FROM (SELECT FROM ${names.outbox} WHERE status = 'failed'${own} ORDER BY occurred_at LIMIT $2) AS counted)::int AS "failedCount",
  (SELECT count(*) FROM (SELECT FROM ${names.outbox} WHERE status = 'pending' AND occurred_at < $1${own} ORDER BY occurred_at LIMIT $2) AS counted)::int AS "beforeCutOver"`;

const oldestByType =
  (): string => `SELECT ${names.messageType} AS type, extract(epoch FROM clock_timestamp() - min(occurred_at))::float8 AS seconds
  FROM (SELECT ${names.messageType}, occurred_at FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= $1 ORDER BY occurred_at LIMIT $2) AS oldest GROUP BY ${names.messageType}`;

/** Runs work that locks rows. If the relay is idle for `milliseconds`, the server closes the connection, which frees the locks. */
export async function holdAtMost<T>(
  transaction: Transaction,
  milliseconds: number,
  work: () => Promise<T>,
): Promise<T> {
  await run(transaction, prepare, [String(milliseconds)]);
  return work();
}

/** Whether any row is due. This takes one statement, whereas an empty claim takes a whole transaction. */
export async function isAnyDue(database: Database, from: Date, types?: readonly string[]): Promise<boolean> {
  const { rows } = await run(database, anyDue(ofTypes(types, 2)), [from.toISOString(), ...listed(types)]);
  return rows.length > 0;
}

/** Locks the next due rows, oldest first, and skips those that another relay has locked. */
export async function claimRows(
  transaction: Transaction,
  { from, batchSize, types, exceptTypes, isFirstTry, graceMs }: ClaimLimits,
): Promise<readonly ClaimedRow[]> {
  const exclude = exceptTypes.length > 0;
  const further = `${isFirstTry ? ' AND attempts = 0' : ''}${exclude ? ` AND ${names.messageType} <> ALL (ARRAY(SELECT json_array_elements_text($3::json)))` : ''}${ofTypes(types, exclude ? 4 : 3)}`;
  const isPastGrace = graceMs === undefined ? '' : ` AND ${dueAt(graceMs)} <= statement_timestamp()`;
  const { rows } = await run<ClaimedRow>(transaction, claim(further + isPastGrace), [
    from.toISOString(),
    batchSize,
    ...(exclude ? [JSON.stringify(exceptTypes)] : []),
    ...listed(types),
  ]);
  return rows;
}

/** Locks the oldest pending rows, due or not. It skips `exceptAggregates`, and rows that another relay has locked. */
export async function claimRowsInOrder(
  transaction: Transaction,
  { from, batchSize, types, graceMs }: ClaimLimits,
  exceptAggregates: readonly string[],
): Promise<readonly RowInOrder[]> {
  const { rows } = await run<RowInOrder>(transaction, claimInOrder(ofTypes(types, 4), graceMs), [
    from.toISOString(),
    batchSize,
    JSON.stringify(exceptAggregates),
    ...listed(types),
  ]);
  return rows;
}

/** Returns, in order, the unsent rows up to the last of `rowIds`, including those that another relay has claimed. */
export async function readOrder(
  transaction: Transaction,
  rowIds: readonly string[],
  { cutOverAt, exceptAggregates, afterFailed }: OrderLimits,
): Promise<readonly PlaceInOrder[]> {
  const states = afterFailed === 'block' ? "'pending', 'failed'" : "'pending'";
  const { rows } = await run<PlaceInOrder>(transaction, order(states), [
    JSON.stringify(rowIds),
    cutOverAt.toISOString(),
    JSON.stringify(exceptAggregates),
  ]);
  return rows;
}

/** Leases locked rows for `milliseconds`, and adds `attempt` to their attempts. */
export async function leaseRows(
  transaction: Transaction,
  rows: readonly ClaimedRow[],
  milliseconds: number,
  // Only MongoDB's variant needs the grace period, as it holds no lock.
  ...[attempt = 1]: [attempt?: 0 | 1, graceMs?: number | undefined]
): Promise<Lease> {
  const {
    rows: [row],
  } = await run<{ readonly until: string }>(transaction, lease(), [
    JSON.stringify(rows.map(({ id }) => id)),
    milliseconds,
    attempt,
  ]);
  if (row === undefined) throw new Error('no row was leased');
  return { rows, until: row.until };
}

/** Returns how many rows were marked. A row whose lease has passed to another relay is not. */
export function markRowsSent(transaction: Transaction, rowIds: readonly string[], mark: SentMark): Promise<number> {
  return store.markSent(on(transaction), rowIds, mark);
}

/** Reads the payloads that a claim has left out. */
export async function readPayloads(
  transaction: Transaction,
  rowIds: readonly string[],
): Promise<readonly StoredPayload[]> {
  return store.readPayloads(on(transaction), rowIds);
}

export async function markRowsUnsent(
  transaction: Transaction,
  rows: readonly UnsentRow[],
  leasedUntil: string | null,
): Promise<void> {
  await store.markUnsent(on(transaction), rows, leasedUntil);
}

/** Makes the row by which relays agree on who leads, if it is not there. */
export async function prepareLeadership(transaction: Transaction, leadId = usualLeadId): Promise<void> {
  await run(transaction, makeLeadership(), [leadId]);
}

/** Acquires or renews the leadership for `milliseconds`, and locks its row. Returns false if another relay has it. */
export async function takeLead(
  transaction: Transaction,
  name: string,
  milliseconds: number,
  leadId = usualLeadId,
): Promise<boolean> {
  const { affected } = await run(transaction, lead(), [name, milliseconds, leadId]);
  return affected > 0;
}

export async function sampleRows(
  transaction: Transaction,
  cutOverAt: Date,
  types?: readonly string[],
): Promise<Sample> {
  await run(transaction, `SELECT ${followIndex}`);
  const {
    rows: [row],
  } = await run<Sample>(transaction, sample(ofTypes(types, 3)), [
    cutOverAt.toISOString(),
    sampleLimit,
    ...listed(types),
  ]);
  if (row === undefined) throw new Error('the sample of the outbox has no row');
  return row;
}

/** Returns the other types among the oldest pending rows. */
export async function findUnrouted(
  transaction: Transaction,
  cutOverAt: Date,
  types: readonly string[],
): Promise<readonly Unrouted[]> {
  const { rows } = await run<Unrouted>(transaction, oldestByType(), [cutOverAt.toISOString(), sampleLimit]);
  return rows.filter(({ type }) => !types.includes(type));
}

/** Deletes up to `limit` sent rows, or inbox records, that are older than `days`. Returns their number. */
export async function deleteOldRows(
  transaction: Transaction,
  table: 'outbox' | 'inbox',
  days: number,
  limit: number,
): Promise<number> {
  if (table === 'outbox') return store.purgeSent(on(transaction), days * 86_400_000, limit);
  return deleteOldRecords(on(transaction), days, limit);
}

function listed(types: readonly string[] | undefined): string[] {
  return types === undefined ? [] : [JSON.stringify(types)];
}

function on(transaction: Transaction): RunStatement {
  return (statement, values) => run(transaction, statement, values);
}
