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
import { lockRows } from './skip-locked.js';

const names = new SqlNames('`');

const delivery = ', CAST(CAST(delivery AS CHAR CHARACTER SET utf8mb4) AS BINARY) AS storedDelivery';

/** An example of the database's URL, for error messages. */
export const exampleUrl = 'mysql://user:password@host:3306/database';

/** Whether a transaction can keep rows from other relays while they are published. */
export const canLock: boolean = true;

/** The id is stored as 16 bytes; its text is that of a UUID. */
const idText = `LOWER(CONCAT_WS('-', SUBSTR(HEX(id), 1, 8), SUBSTR(HEX(id), 9, 4), SUBSTR(HEX(id), 13, 4), SUBSTR(HEX(id), 17, 4), SUBSTR(HEX(id), 21)))`;
/** Converts milliseconds since 1970 to UTC, which the table uses because sessions may have different time zones. */
const moment = "(TIMESTAMP('1970-01-01') + INTERVAL ? * 1000 MICROSECOND)";
const idBytes = `UNHEX(REPLACE(?, '-', ''))`;
/** As text it would be converted to the character set of the connection, and utf8mb3 turns an emoji into a question mark. */
const payloadBytes = 'CAST(CAST(payload AS CHAR CHARACTER SET utf8mb4) AS BINARY)';
// A claim spells out `maxInlineBytes`, because `outboxify check` reads it as text and runs it.
// It returns the size as a DOUBLE, because drivers may return a BIGINT as text.

/** The condition for these types, if there are any. */
const ofTypes = (types: readonly string[]): string =>
  types.length === 0 ? '' : ` AND ${names.messageType} IN (${marks(types.length)})`;

/** When a row is due. An unconfirmed one is first left to its service for the grace period. */
const dueAt = (graceMs: number | undefined): string =>
  graceMs === undefined
    ? 'available_at'
    : `(available_at + INTERVAL IF(last_error LIKE '${notConfirmed}%', ${graceMs * 1_000}, 0) MICROSECOND)`;

type WithBytes<Row> = Omit<Row, 'payload'> & { readonly payload: Uint8Array };

/**
 * The index on (status, occurred_at, available_at) serves it whole, and ends with the id: rows of one time come in the order
 * of their ids without being sorted by them. To sort, the database would read and lock the whole backlog. Under READ COMMITTED just the rows that are taken are
 * locked, so that producers go on; REPEATABLE READ would lock the gaps between them, too.
 * Without the hint, MySQL sorts a table that its statistics call small, and a large payload overflows the sort buffer.
 */
const claim = (
  excluded: number,
  isFirstTry: boolean,
  batchSize: number,
  own: string,
): string => `SELECT /*+ INDEX(claimed) */ ${idText} AS id, ${names.messageType} AS type, ${names.aggregateId} AS aggregateId, IF(LENGTH(payload) > 32000, '', ${payloadBytes}) AS payload, LENGTH(payload) + 0E0 AS bytes${delivery}${ifTraced(', traceparent')}, attempts, last_error AS lastError, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', occurred_at) / 1000E0 AS occurredAt FROM ${names.outbox} AS claimed
  WHERE status = 'pending' AND occurred_at >= ${moment} AND available_at <= UTC_TIMESTAMP(6)${isFirstTry ? ' AND attempts = 0' : ''}${excluded > 0 ? ` AND ${names.messageType} NOT IN (${marks(excluded)})` : ''}${own}
  ORDER BY occurred_at ${limit(batchSize)} FOR UPDATE SKIP LOCKED`;

const anyDue = (own: string): string =>
  `SELECT 1 FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= ${moment} AND available_at <= UTC_TIMESTAMP(6)${own} ORDER BY occurred_at LIMIT 1`;

const aggregate = (): string => `CONCAT(${names.aggregateType}, ' ', ${names.aggregateId})`;

/** Includes rows that are not due, because they block the later rows of their aggregate. */
const claimInOrder = (
  excluded: number,
  batchSize: number,
  own: string,
  graceMs: number | undefined,
): string => `SELECT /*+ INDEX(claimed) */ ${idText} AS id, ${names.messageType} AS type, ${names.aggregateId} AS aggregateId, IF(LENGTH(payload) > 32000, '', ${payloadBytes}) AS payload, LENGTH(payload) + 0E0 AS bytes${delivery}${ifTraced(', traceparent')}, attempts, last_error AS lastError, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', occurred_at) / 1000E0 AS occurredAt, ${aggregate()} AS aggregate,
    GREATEST(0, TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(6), ${dueAt(graceMs)})) / 1000 AS waitMs FROM ${names.outbox} AS claimed
  WHERE status = 'pending' AND occurred_at >= ${moment}${excluded > 0 ? ` AND ${aggregate()} NOT IN (${marks(excluded)})` : ''}${own}
  ORDER BY occurred_at ${limit(batchSize)} FOR UPDATE SKIP LOCKED`;

/**
 * Runs after the claim and takes no lock, so it also sees the unsent rows of other relays. One statement gives a
 * consistent view.
 */
const order = (
  states: string,
  count: number,
  excluded: number,
): string => `SELECT ${idText} AS id, ${aggregate()} AS aggregate FROM ${names.outbox}
  WHERE status IN (${states}) AND occurred_at >= ${moment} AND occurred_at <= (SELECT MAX(occurred_at) FROM ${names.outbox} WHERE id IN (${marks(count, idBytes)}))${excluded > 0 ? ` AND ${aggregate()} NOT IN (${marks(excluded)})` : ''}
  ORDER BY occurred_at, ${names.outbox}.id`;

/** Whole seconds, which every kind of time column keeps as they are. */
const leaseEnd = 'SELECT CAST(CAST(UTC_TIMESTAMP() + INTERVAL ? SECOND AS DATETIME) AS CHAR) AS until';
const lease = (count: number): string =>
  `UPDATE ${names.outbox} SET attempts = attempts + ?, available_at = ? WHERE id IN (${marks(count, idBytes)})`;

/** The leader's lease is stored in a special row. Its status is `sent`, so nothing publishes it, and it is never purged. */
const leadership = (): string => `SELECT HEX(id) AS hex FROM ${names.outbox} WHERE id = ${idBytes}`;
const makeLeadership =
  (): string => `INSERT IGNORE INTO ${names.outbox} (id, ${names.aggregateType}, ${names.aggregateId}, ${names.messageType}, payload, occurred_at, available_at, status, last_error)
  VALUES (${idBytes}, 'relay', 'nobody', 'relay.leads', '{}', '1970-01-02', '1970-01-02', 'sent', 'no message: the relay that leads')`;

/** A leader keeps the row locked while it publishes. If it dies, another relay takes over when the lease expires. */
const mayLead = (): string =>
  `${leadership()} AND (${names.aggregateId} = ? OR available_at <= UTC_TIMESTAMP(6)) FOR UPDATE SKIP LOCKED`;
const lead = (): string =>
  `UPDATE ${names.outbox} SET ${names.aggregateId} = ?, available_at = UTC_TIMESTAMP(6) + INTERVAL ? MICROSECOND WHERE id = ${idBytes}`;

const counted = (condition: string): string =>
  `(SELECT COUNT(*) FROM (SELECT 1 FROM ${names.outbox} WHERE ${condition} ORDER BY occurred_at LIMIT ${sampleLimit}) AS counted)`;

/** The order is what keeps each part on the index, however many rows there are. */
const sample = (own: string): string => `SELECT
  COALESCE((SELECT TIMESTAMPDIFF(MICROSECOND, occurred_at, UTC_TIMESTAMP(6)) FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= ${moment}${own} ORDER BY occurred_at LIMIT 1), 0) / 1000000 AS pendingSeconds,
  ${counted(`status = 'pending' AND occurred_at >= ${moment}${own}`)} AS pendingCount,
  ${counted(`status = 'failed'${own}`)} AS failedCount,
  ${counted(`status = 'pending' AND occurred_at < ${moment}${own}`)} AS beforeCutOver`;

const oldestByType =
  (): string => `SELECT ${names.messageType} AS type, TIMESTAMPDIFF(MICROSECOND, MIN(occurred_at), UTC_TIMESTAMP(6)) / 1000000 AS seconds
  FROM (SELECT ${names.messageType}, occurred_at FROM ${names.outbox} WHERE status = 'pending' AND occurred_at >= ${moment} ORDER BY occurred_at LIMIT ${sampleLimit}) AS oldest GROUP BY ${names.messageType}`;

/** Runs work that locks rows. If the relay is idle for `milliseconds`, the server closes the connection, which frees the locks. */
export async function holdAtMost<T>(
  transaction: Transaction,
  milliseconds: number,
  work: () => Promise<T>,
): Promise<T> {
  await run(transaction, `SET SESSION wait_timeout = ${Math.ceil(milliseconds / 1_000)}`);
  try {
    return await work();
  } finally {
    await run(transaction, 'SET SESSION wait_timeout = DEFAULT').catch((): undefined => undefined); // a lost connection needs no reset
  }
}

/** Whether any row is due. This takes one statement, whereas an empty claim takes a whole transaction. */
export async function isAnyDue(database: Database, from: Date, types: readonly string[] = []): Promise<boolean> {
  const { rows } = await run(database, anyDue(ofTypes(types)), [from.getTime(), ...types]);
  return rows.length > 0;
}

/** Locks the next due rows, oldest first, and skips those that another relay has locked. */
export async function claimRows(
  transaction: Transaction,
  { from, batchSize, types = [], exceptTypes, isFirstTry, graceMs }: ClaimLimits,
): Promise<readonly ClaimedRow[]> {
  const isPastGrace = graceMs === undefined ? '' : ` AND ${dueAt(graceMs)} <= UTC_TIMESTAMP(6)`;
  const rows = await lockRows(claim(exceptTypes.length, isFirstTry, batchSize, ofTypes(types) + isPastGrace), (text) =>
    run<WithBytes<ClaimedRow>>(transaction, text, [from.getTime(), ...exceptTypes, ...types]),
  );
  return rows.map((row) => ({ ...row, payload: Buffer.from(row.payload).toString() }));
}

/** Locks the oldest pending rows, due or not. It skips `exceptAggregates`, and rows that another relay has locked. */
export async function claimRowsInOrder(
  transaction: Transaction,
  { from, batchSize, types = [], graceMs }: ClaimLimits,
  exceptAggregates: readonly string[],
): Promise<readonly RowInOrder[]> {
  const rows = await lockRows(claimInOrder(exceptAggregates.length, batchSize, ofTypes(types), graceMs), (text) =>
    run<WithBytes<RowInOrder>>(transaction, text, [from.getTime(), ...exceptAggregates, ...types]),
  );
  return rows.map((row) => ({ ...row, payload: Buffer.from(row.payload).toString(), waitMs: Number(row.waitMs) })); // drivers give decimal numbers as text
}

/** Returns, in order, the unsent rows up to the last of `rowIds`, including those that another relay has claimed. */
export async function readOrder(
  transaction: Transaction,
  rowIds: readonly string[],
  { cutOverAt, exceptAggregates, afterFailed }: OrderLimits,
): Promise<readonly PlaceInOrder[]> {
  const states = afterFailed === 'block' ? "'pending', 'failed'" : "'pending'";
  const { rows } = await run<PlaceInOrder>(transaction, order(states, rowIds.length, exceptAggregates.length), [
    cutOverAt.getTime(),
    ...rowIds,
    ...exceptAggregates,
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
  } = await run<{ readonly until: string }>(transaction, leaseEnd, [Math.ceil(milliseconds / 1_000)]);
  if (row === undefined) throw new Error('the database did not return the current time');
  await run(transaction, lease(rows.length), [attempt, row.until, ...rows.map(({ id }) => id)]);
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
  const { rows } = await run(transaction, leadership(), [leadId]);
  if (rows.length === 0) await run(transaction, makeLeadership(), [leadId]); // if the row existed, the insert would wait for the leader's lock
}

/** Acquires or renews the leadership for `milliseconds`, and locks its row. Returns false if another relay has it. */
export async function takeLead(
  transaction: Transaction,
  name: string,
  milliseconds: number,
  leadId = usualLeadId,
): Promise<boolean> {
  const rows = await lockRows(mayLead(), (text) => run<object>(transaction, text, [leadId, name]));
  if (rows.length > 0) await run(transaction, lead(), [name, milliseconds * 1_000, leadId]);
  return rows.length > 0;
}

export async function sampleRows(
  transaction: Transaction,
  cutOverAt: Date,
  types: readonly string[] = [],
): Promise<Sample> {
  const time = cutOverAt.getTime();
  const {
    rows: [row],
  } = await run<Readonly<Record<keyof Sample, unknown>>>(transaction, sample(ofTypes(types)), [
    time,
    ...types,
    time,
    ...types,
    ...types,
    time,
    ...types,
  ]);
  if (row === undefined) throw new Error('the sample of the outbox has no row');
  // Drivers give large and decimal numbers as text.
  return {
    pendingSeconds: Number(row.pendingSeconds),
    pendingCount: Number(row.pendingCount),
    failedCount: Number(row.failedCount),
    beforeCutOver: Number(row.beforeCutOver),
  };
}

/** Returns the other types among the oldest pending rows. */
export async function findUnrouted(
  transaction: Transaction,
  cutOverAt: Date,
  types: readonly string[],
): Promise<readonly Unrouted[]> {
  const { rows } = await run<{ readonly type: string; readonly seconds: unknown }>(transaction, oldestByType(), [
    cutOverAt.getTime(),
  ]);
  return rows
    .filter(({ type }) => !types.includes(type))
    .map(({ type, seconds }) => ({ type, seconds: Number(seconds) }));
}

/** Deletes up to `count` sent rows, or inbox records, that are older than `days`. Returns their number. */
export async function deleteOldRows(
  transaction: Transaction,
  table: 'outbox' | 'inbox',
  days: number,
  count: number,
): Promise<number> {
  if (table === 'outbox') return store.purgeSent(on(transaction), days * 86_400_000, count);
  return deleteOldRecords(on(transaction), days, count);
}

function on(transaction: Transaction): RunStatement {
  return (statement, values) => run(transaction, statement, values);
}

/** Not a parameter: some versions of mysql2 bind every number as a DOUBLE, which MySQL refuses here. */
function limit(count: number): string {
  return `LIMIT ${Math.trunc(count)}`;
}

function marks(count: number, mark = '?'): string {
  return Array.from({ length: count }, () => mark).join(', ');
}
