// How recovery chooses its rows on MySQL and MariaDB. It locks by key only, so that no scan holds up a producer.
import { run } from '../run.js';
import type { Handle } from '../run.js';
import { maxInlineBytes, sampleLimit } from '../shared/claimed-row.js';
import type { StoredPayload, UnsentRow } from '../shared/claimed-row.js';
import { surveyLimit } from '../shared/recovery-store.js';
import type { ListedRow, RecoveredRow, RowGroup, Search, Selection } from '../shared/recovery-store.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../shared/row-notes.js';
import type { RunStatement, SentMark } from '../shared/row-store.js';
import { ifTraced, SqlNames } from '../shared/sql-names.js';
import { deleteOldRecords } from './old-records.js';
import { byKey, bytesOf, hexId, inMs, marks, ofIds, toText, toUuid } from './row-store.js';
import * as store from './row-store.js';
import { lockRows } from './skip-locked.js';

const names = new SqlNames('`');

const since = (time: string): string => `TIMESTAMPDIFF(MICROSECOND, ${time}, UTC_TIMESTAMP(6)) / 1E3`;

const isUnconfirmed = `COALESCE(last_error, '') LIKE '${notConfirmed}%'`;
const isSent = `COALESCE(last_error, '') IN ('${sentNote}', '${unconfirmable}')`;

function isSelected({ isAll, skipsSent, cutOverAt }: Selection): string {
  const from = cutOverAt.toISOString().replace('T', ' ').replace('Z', '');
  const isCurrent = `status = 'pending' AND occurred_at >= '${from}'`;
  if (!isAll) return `${isCurrent} AND last_error LIKE '${notConfirmed}%'`;
  return skipsSent === true ? `${isCurrent} AND NOT (${isSent})` : isCurrent;
}

const isDue = (dueAfterMs: number): string =>
  `(available_at <= ${inMs(-dueAfterMs)} OR (attempts = 0 AND NOT (${isUnconfirmed}) AND available_at <= ${inMs(0)}))`;

function on(handle: Handle): RunStatement {
  return (statement, values) => run(handle, statement, values);
}

/** Text comes as bytes, and drivers may return a number as a string. */
type Stored<Text extends string, Numbers extends string> = Record<Text, Uint8Array> & Record<Numbers, unknown>;

export async function surveyRows(handle: Handle, selection: Selection): Promise<readonly RowGroup[]> {
  const type = `${bytesOf(names.messageType)} AS type`;
  // A temporary table with a BLOB would be on disk.
  const backlog = `IF(last_error LIKE '${backlogNote}%', ${bytesOf('LEFT(last_error, 250)')}, '')`;
  const pending = `SELECT ${type}, ${backlog} AS backlog, 0 AS failed, occurred_at, ${isDue(selection.dueAfterMs)} AS due
    FROM ${names.outbox} WHERE ${isSelected(selection)} ORDER BY occurred_at LIMIT ${surveyLimit}`;
  const failed = `SELECT ${type}, '', 1, occurred_at, 0 FROM ${names.outbox} WHERE status = 'failed' ORDER BY occurred_at LIMIT ${sampleLimit}`;
  const select = `SELECT type, backlog, failed, COUNT(*) AS count, SUM(due) AS dueCount, ${since('MIN(occurred_at)')} AS ageMs
    FROM ((${pending}) UNION ALL (${failed})) AS found GROUP BY type, backlog, failed`;
  const { rows } = await run<Stored<'type' | 'backlog', 'failed' | 'count' | 'dueCount' | 'ageMs'>>(handle, select);
  return rows.map((row) => ({
    type: toText(row.type),
    backlog: toText(row.backlog) || null,
    isFailed: Number(row.failed) === 1,
    count: Number(row.count),
    dueCount: Number(row.dueCount),
    ageMs: Number(row.ageMs),
  }));
}

export async function listRows(handle: Handle, search: Search): Promise<readonly ListedRow[]> {
  const { types, backlog, claimedWithinMs, minAgeMs } = search;
  const isClaimed = claimedWithinMs === null ? '' : ` OR available_at > ${inMs(-claimedWithinMs)}`;
  const conditions = [
    isSelected(search),
    `occurred_at >= ${inMs(-search.maxAgeMs)}`,
    ...(minAgeMs === undefined ? [] : [`occurred_at <= ${inMs(-minAgeMs)}`]),
    `(${isDue(search.dueAfterMs)}${isClaimed})`,
    `${names.messageType} IN (${marks(types)})`,
    // A comparison of text would ignore the case of a destination.
    backlog === null ? `COALESCE(last_error, '') NOT LIKE '${backlogNote}%'` : `${bytesOf('last_error')} = ?`,
  ];
  const order = `occurred_at${search.isNewestFirst ? ' DESC' : ''}${minAgeMs === undefined ? '' : ', id'}`;
  const select = `SELECT ${hexId}, ${bytesOf(names.messageType)} AS type, ${bytesOf(names.aggregateId)} AS aggregateId, attempts,
    ${since('occurred_at')} AS ageMs, ${since('available_at')} AS availableMs
    FROM ${names.outbox} WHERE ${conditions.join(' AND ')} ORDER BY ${order} LIMIT ${search.limit}`;
  type Row = Stored<'hex' | 'type' | 'aggregateId', 'attempts' | 'ageMs' | 'availableMs'>;
  const { rows } = await run<Row>(handle, select, backlog === null ? types : [...types, backlog]);
  return rows.map((row) => ({
    id: toUuid(row.hex),
    type: toText(row.type),
    aggregateId: toText(row.aggregateId),
    attempts: Number(row.attempts),
    ageMs: Number(row.ageMs),
    availableMs: Number(row.availableMs),
  }));
}

/** Locks the pending rows that meet a condition and are free, and returns these columns of them. */
function lockFree<Row extends { readonly hex: Uint8Array }>(
  handle: Handle,
  ids: readonly string[],
  condition: string,
  columns = '',
): Promise<readonly Row[]> {
  const select = `SELECT ${hexId}${columns} FROM ${byKey()} WHERE ${ofIds(ids)} AND status = 'pending'${condition} FOR UPDATE SKIP LOCKED`;
  return lockRows(select, (text) => run<Row>(handle, text, ids));
}

type StoredRow = Stored<'hex' | 'type' | 'aggregateId' | 'payload', 'bytes' | 'attempts'> &
  Record<'storedDelivery' | 'note', Uint8Array | null> &
  Pick<RecoveredRow, 'traceparent'>;

export async function claimRows(
  handle: Handle,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<readonly RecoveredRow[]> {
  const columns = `, ${bytesOf(names.messageType)} AS type, ${bytesOf(names.aggregateId)} AS aggregateId, LENGTH(payload) AS bytes,
    IF(LENGTH(payload) > ${maxInlineBytes}, '', ${bytesOf('payload')}) AS payload, ${bytesOf('delivery')} AS storedDelivery,
    ${bytesOf('last_error')} AS note${ifTraced(', traceparent')}, attempts`;
  const rows = await lockFree<StoredRow>(handle, ids, ` AND ${isDue(dueAfterMs)}`, columns);
  const free = rows.map(({ hex }) => toUuid(hex));
  if (free.length === 0) return [];
  const take = `UPDATE ${byKey()} SET attempts = attempts + 1, available_at = ${inMs(holdMs)} WHERE ${ofIds(free)}`;
  await run(handle, take, free);
  return rows.map((row) => ({
    id: toUuid(row.hex),
    type: toText(row.type),
    aggregateId: toText(row.aggregateId),
    bytes: Number(row.bytes),
    payload: toText(row.payload),
    storedDelivery: row.storedDelivery && toText(row.storedDelivery),
    traceparent: row.traceparent ?? null,
    lastError: row.note && toText(row.note),
    attempts: Number(row.attempts),
  }));
}

export async function extendRows(
  handle: Handle,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<void> {
  const isWaiting = `COALESCE(last_error, '') LIKE '${backlogNote}%' AND available_at <= ${inMs(-dueAfterMs)}`;
  const free = (await lockFree(handle, ids, ` AND NOT (${isWaiting})`)).map(({ hex }) => toUuid(hex));
  if (free.length > 0)
    await run(handle, `UPDATE ${byKey()} SET available_at = ${inMs(holdMs)} WHERE ${ofIds(free)}`, free);
}

export async function findNotedRows(handle: Handle, types: readonly string[], limit: number): Promise<string[]> {
  const select = `SELECT ${hexId} FROM ${names.outbox} WHERE status = 'pending' AND ${names.messageType} IN (${marks(types)})
    AND last_error IN ('${sentNote}', '${unconfirmable}') ORDER BY occurred_at LIMIT ${limit}`;
  return (await run<{ readonly hex: Uint8Array }>(handle, select, types)).rows.map(({ hex }) => toUuid(hex));
}

export async function closeRows(handle: Handle, ids: readonly string[], mark: SentMark): Promise<void> {
  await store.markSent(on(handle), ids, mark);
}

export function markUnsent(handle: Handle, rows: readonly UnsentRow[]): Promise<void> {
  return store.markUnsent(on(handle), rows, null);
}

export function readPayloads(handle: Handle, ids: readonly string[]): Promise<readonly StoredPayload[]> {
  return store.readPayloads(on(handle), ids);
}

export function purgeRecords(handle: Handle, days: number, limit: number): Promise<number> {
  return deleteOldRecords(on(handle), days, limit);
}

export function purgeRows(handle: Handle, ageMs: number, limit: number): Promise<number> {
  return store.purgeSent(on(handle), ageMs, limit);
}
