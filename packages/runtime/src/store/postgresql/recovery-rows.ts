// How recovery chooses its rows on PostgreSQL.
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
import * as store from './row-store.js';

const names = new SqlNames('"');

// All values are text, and lists are JSON: drivers differ in how they write other types.
const listIn = (parameter: number, cast = ''): string =>
  `ANY (ARRAY(SELECT json_array_elements_text($${parameter}::text::json)${cast}))`;
const ago = (milliseconds: number): string =>
  `statement_timestamp() - ${Math.round(milliseconds)} * interval '1 millisecond'`;
const since = (time: string): string => `(extract(epoch FROM statement_timestamp() - ${time}) * 1000)::float8`;

const isUnconfirmed = `coalesce(last_error, '') LIKE '${notConfirmed}%'`;
const isSent = `coalesce(last_error, '') IN ('${sentNote}', '${unconfirmable}')`;

function isSelected({ isAll, skipsSent, cutOverAt }: Selection): string {
  const isCurrent = `status = 'pending' AND occurred_at >= '${cutOverAt.toISOString()}'`;
  if (!isAll) return `${isCurrent} AND last_error LIKE '${notConfirmed}%'`;
  return skipsSent === true ? `${isCurrent} AND NOT (${isSent})` : isCurrent;
}

const isDue = (dueAfterMs: number): string =>
  `(available_at <= ${ago(dueAfterMs)} OR (attempts = 0 AND NOT (${isUnconfirmed}) AND available_at <= ${ago(0)}))`;

function on(handle: Handle): RunStatement {
  return (statement, values) => run(handle, statement, values);
}

/** A pool may have type parsers of its own, which return numbers and booleans as text. */
function withNumbers<Row extends object>(rows: readonly Row[], ...columns: readonly (keyof Row)[]): Row[] {
  return rows.map((row) =>
    columns.reduce((copy, name) => Object.assign(copy, { [name]: Number(row[name]) }), { ...row }),
  );
}

/** The order keeps each part on the index, even if the planner's statistics are stale. */
export async function surveyRows(handle: Handle, selection: Selection): Promise<readonly RowGroup[]> {
  const type = `${names.messageType}::text AS type`;
  const pending = `SELECT ${type}, CASE WHEN last_error LIKE '${backlogNote}%' THEN last_error::text END AS backlog, false AS "isFailed", occurred_at,
    ${isDue(selection.dueAfterMs)} AS due FROM ${names.outbox} WHERE ${isSelected(selection)} ORDER BY occurred_at LIMIT ${surveyLimit}`;
  const failed = `SELECT ${type}, NULL::text, true, occurred_at, false FROM ${names.outbox} WHERE status = 'failed' ORDER BY occurred_at LIMIT ${sampleLimit}`;
  const select = `SELECT type, backlog, "isFailed", count(*)::int AS count, sum(due::int)::int AS "dueCount", ${since('min(occurred_at)')} AS "ageMs"
    FROM ((${pending}) UNION ALL (${failed})) AS found GROUP BY 1, 2, 3`;
  const groups = withNumbers((await run<RowGroup>(handle, select)).rows, 'count', 'dueCount', 'ageMs');
  return groups.map((group) => ({ ...group, isFailed: String(group.isFailed).startsWith('t') }));
}

export async function listRows(handle: Handle, search: Search): Promise<readonly ListedRow[]> {
  const { backlog, claimedWithinMs, minAgeMs } = search;
  const isClaimed = claimedWithinMs === null ? '' : ` OR available_at > ${ago(claimedWithinMs)}`;
  const range = `occurred_at >= ${ago(search.maxAgeMs)}${minAgeMs === undefined ? '' : ` AND occurred_at <= ${ago(minAgeMs)}`}`;
  const byTime = `occurred_at${search.isNewestFirst ? ' DESC' : ''}`;
  // The statistics do not know a new backlog, so the planner would read and sort all of it. A limit that it cannot see makes it
  // follow the index instead, and the outer limit ends that early.
  const pending = `SELECT * FROM ${names.outbox} WHERE status = 'pending' AND ${range} ORDER BY ${byTime} LIMIT (SELECT NULL::bigint)`;
  const conditions = [
    isSelected(search),
    `(${isDue(search.dueAfterMs)}${isClaimed})`,
    `${names.messageType} = ${listIn(1)}`,
    backlog === null ? `coalesce(last_error, '') NOT LIKE '${backlogNote}%'` : 'last_error = $2::text',
  ];
  const order = `${byTime}${minAgeMs === undefined ? '' : ', listed.id'}`;
  const select = `SELECT id::text AS id, ${names.messageType}::text AS type, ${names.aggregateId}::text AS "aggregateId", attempts::int AS attempts,
    ${since('occurred_at')} AS "ageMs", ${since('available_at')} AS "availableMs"
    FROM (${pending}) AS listed WHERE ${conditions.join(' AND ')} ORDER BY ${order} LIMIT ${search.limit}`;
  const values = [JSON.stringify(search.types), ...(backlog === null ? [] : [backlog])];
  return withNumbers((await run<ListedRow>(handle, select, values)).rows, 'attempts', 'ageMs', 'availableMs');
}

/** Like `markSent`, it finds a row by its key alone. The status is compared as an expression, which no index serves. */
const isPending = "status::text || '' = 'pending'";

export async function claimRows(
  handle: Handle,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<readonly RecoveredRow[]> {
  const free = `SELECT id FROM ${names.outbox} WHERE id = ${listIn(1, '::uuid')} AND ${isPending} AND ${isDue(dueAfterMs)} FOR UPDATE SKIP LOCKED`;
  const size = 'octet_length(payload::text)';
  const claim = `UPDATE ${names.outbox} SET attempts = attempts + 1, available_at = ${ago(-holdMs)} WHERE id = ANY (ARRAY(${free}))
    RETURNING id::text AS id, ${names.messageType}::text AS type, ${names.aggregateId}::text AS "aggregateId", ${size} AS bytes,
    CASE WHEN ${size} > ${maxInlineBytes} THEN '' ELSE payload::text END AS payload, delivery::text AS "storedDelivery"${ifTraced(', traceparent')},
    last_error AS "lastError", (attempts - 1)::int AS attempts`;
  return withNumbers((await run<RecoveredRow>(handle, claim, [JSON.stringify(ids)])).rows, 'bytes', 'attempts');
}

export async function extendRows(
  handle: Handle,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<void> {
  const isWaiting = `coalesce(last_error, '') LIKE '${backlogNote}%' AND available_at <= ${ago(dueAfterMs)}`;
  const extend = `UPDATE ${names.outbox} SET available_at = ${ago(-holdMs)}
    WHERE id = ANY (ARRAY(SELECT id FROM ${names.outbox} WHERE id = ${listIn(1, '::uuid')} AND ${isPending} AND NOT (${isWaiting}) FOR UPDATE SKIP LOCKED))`;
  await run(handle, extend, [JSON.stringify(ids)]);
}

export async function findNotedRows(handle: Handle, types: readonly string[], limit: number): Promise<string[]> {
  const select = `SELECT id::text AS id FROM ${names.outbox} WHERE status = 'pending' AND ${names.messageType} = ${listIn(1)}
    AND last_error IN ('${sentNote}', '${unconfirmable}') ORDER BY occurred_at LIMIT ${limit}`;
  return (await run<{ readonly id: string }>(handle, select, [JSON.stringify(types)])).rows.map(({ id }) => id);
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
