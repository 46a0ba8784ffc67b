import { run } from '../run.js';
import type { Handle } from '../run.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../send-notes.js';
import { ifTraced, SqlNames } from '../sql-names.js';
import type { BacklogRow, Claim, Closing, DueRows, Postponed, RecoveredRow } from './types.js';

const names = new SqlNames('"');

// All values are text, and lists are JSON: drivers differ in how they write other types.
const listIn = (parameter: number, cast = ''): string =>
  `ANY (ARRAY(SELECT json_array_elements_text($${parameter}::text::json)${cast}))`;
const milliseconds = (parameter: number): string => `$${parameter}::text::float8 * interval '1 millisecond'`;

/** The order keeps a statement on the index, even if the planner's statistics are stale. */
const due = ({ isAll }: DueRows, condition = ''): string => `FROM ${names.outbox}
  WHERE status = 'pending' AND available_at <= statement_timestamp() - ${milliseconds(2)}${condition}
  AND ${names.messageType} = ${listIn(1)}${isAll ? '' : ` AND last_error LIKE '${notConfirmed}%'`} ORDER BY occurred_at`;

/** Returns the type of the oldest row that is due. */
export async function findDueType(handle: Handle, wanted: DueRows): Promise<string | null> {
  const select = `SELECT ${names.messageType}::text AS type ${due(wanted)} LIMIT 1`;
  const values = [JSON.stringify(wanted.types), String(wanted.graceMs)];
  return (await run<{ readonly type: string }>(handle, select, values)).rows[0]?.type ?? null;
}

/** Takes the oldest rows that are due and that no other process is taking, and counts an attempt. */
export async function claimRows(handle: Handle, claim: Claim): Promise<readonly RecoveredRow[]> {
  const { ids } = claim;
  const chosen =
    ids === undefined ? ` AND coalesce(last_error, '') NOT LIKE '${backlogNote}%'` : ` AND id = ${listIn(4, '::uuid')}`;
  const statement = `WITH claimed AS (UPDATE ${names.outbox} SET attempts = attempts + 1, available_at = statement_timestamp() + ${milliseconds(3)}
    WHERE id = ANY (ARRAY(SELECT id ${due(claim, chosen)} LIMIT ${claim.limit} FOR UPDATE SKIP LOCKED)) RETURNING *)
    SELECT id::text AS id, ${names.messageType}::text AS type, ${names.aggregateId}::text AS "aggregateId", payload::text AS payload, delivery::text AS "storedDelivery"${ifTraced(', traceparent')},
    last_error AS note, (attempts - 1)::int AS attempts, extract(epoch FROM statement_timestamp() - occurred_at)::float8 AS "ageSeconds" FROM claimed ORDER BY occurred_at, id`;
  const values = [JSON.stringify(claim.types), String(claim.graceMs), String(claim.holdMs)];
  return (await run<RecoveredRow>(handle, statement, ids === undefined ? values : [...values, JSON.stringify(ids)]))
    .rows;
}

const backlog = (): string => `FROM ${names.outbox} WHERE status = 'pending' AND last_error = $1::text`;

/** Whether a backlog has a row that has been available for less than this. */
export async function hasBacklog(handle: Handle, note: string, withinMs: number): Promise<boolean> {
  const select = `SELECT 1 AS found ${backlog()} AND available_at > statement_timestamp() - ${milliseconds(2)} ORDER BY occurred_at LIMIT 1`;
  return (await run(handle, select, [note, String(withinMs)])).rows.length > 0;
}

export async function findBacklogNotes(handle: Handle, type: string): Promise<readonly string[]> {
  const select = `SELECT DISTINCT last_error::text AS note FROM ${names.outbox}
    WHERE status = 'pending' AND ${names.messageType} = $1::text AND last_error LIKE '${backlogNote}%'`;
  return (await run<{ readonly note: string }>(handle, select, [type])).rows.map(({ note }) => note);
}

/** Returns the oldest rows of a backlog. */
export async function readBacklog(
  handle: Handle,
  note: string,
  graceMs: number,
  limit: number,
): Promise<readonly BacklogRow[]> {
  const select = `SELECT id::text AS id, ${names.messageType}::text AS type, available_at <= statement_timestamp() - ${milliseconds(2)} AS "isDue"
    ${backlog()} ORDER BY occurred_at, id LIMIT ${limit}`;
  return (await run<BacklogRow>(handle, select, [note, String(graceMs)])).rows;
}

/** Moves `available_at` forward. It waits for no lock. */
export async function extendRows(handle: Handle, ids: readonly string[], holdMs: number): Promise<void> {
  const extend = `UPDATE ${names.outbox} SET available_at = statement_timestamp() + ${milliseconds(2)}
    WHERE id = ANY (ARRAY(SELECT id FROM ${names.outbox} WHERE id = ${listIn(1, '::uuid')} AND status = 'pending' FOR UPDATE SKIP LOCKED))`;
  await run(handle, extend, [JSON.stringify(ids), String(holdMs)]);
}

const closing = (clears: boolean): string =>
  `UPDATE ${names.outbox} SET status = 'sent', sent_at = clock_timestamp()${clears ? ", payload = '{}', delivery = NULL" : ''}`;

/** It names no status: with stale statistics, that would lead the planner away from the key. */
export async function closeRows(handle: Handle, ids: readonly string[], { note, clears }: Closing): Promise<void> {
  const close = `${closing(clears)}, last_error = CASE WHEN last_error = '${unconfirmable}' THEN last_error ELSE $2::text END WHERE id = ${listIn(1, '::uuid')}`;
  await run(handle, close, [JSON.stringify(ids), note]);
}

export async function postponeRows(handle: Handle, rows: readonly Postponed[]): Promise<void> {
  const postpone = `UPDATE ${names.outbox} SET status = 'pending', attempts = $2::text::int, last_error = $3::text, available_at = clock_timestamp() + ${milliseconds(4)} WHERE id = $1::text::uuid AND sent_at IS NULL`;
  for (const { id, status, note, attempts, delayMs } of rows)
    await run(handle, postpone.replace("'pending'", `'${status}'`), [id, String(attempts), note, String(delayMs)]);
}

/** Closes pending rows that must not be sent again, as their notes say. Returns their number. */
export async function closeNotedRows(
  handle: Handle,
  types: readonly string[],
  clears: boolean,
  limit: number,
): Promise<number> {
  const noted = `SELECT id FROM ${names.outbox} WHERE status = 'pending' AND ${names.messageType} = ${listIn(1)}
    AND last_error IN ('${sentNote}', '${unconfirmable}') ORDER BY occurred_at LIMIT ${limit} FOR UPDATE SKIP LOCKED`;
  return (await run(handle, `${closing(clears)} WHERE id = ANY (ARRAY(${noted}))`, [JSON.stringify(types)])).affected;
}

/** Deletes rows that were sent longer ago than this. Returns their number. */
export async function purgeRows(handle: Handle, ageMs: number, limit: number): Promise<number> {
  const before = `statement_timestamp() - ${milliseconds(1)}`;
  const old = `SELECT id FROM ${names.outbox} WHERE status = 'sent' AND occurred_at < ${before} AND sent_at < ${before} ORDER BY occurred_at LIMIT ${limit} FOR UPDATE SKIP LOCKED`;
  return (await run(handle, `DELETE FROM ${names.outbox} WHERE id = ANY (ARRAY(${old}))`, [String(ageMs)])).affected;
}
