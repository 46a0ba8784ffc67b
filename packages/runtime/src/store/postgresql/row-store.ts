// The queries that the relay and recovery share: marking rows as sent or unsent, reading large payloads, and purging.

import type { StoredPayload, UnsentRow } from '../shared/claimed-row.js';
import { sentNote, unconfirmable } from '../shared/row-notes.js';
import type { RunStatement, SentMark } from '../shared/row-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

// Values are text, and lists are JSON: drivers differ in how they write other types.
const ids = 'ANY (ARRAY(SELECT json_array_elements_text($1::text::json)::uuid))';

const onlyCommitNote = `nullif(jsonb_build_object('commitNote', delivery::jsonb -> 'commitNote'), '{"commitNote": null}')`;

/** Returns how many were marked. Without a lease it names no status: with stale statistics, that would lead the planner away from the key. */
export async function markSent(
  run: RunStatement,
  rowIds: readonly string[],
  { note, clears = false, lease = null }: SentMark,
): Promise<number> {
  if (rowIds.length === 0) return 0;
  const kept = `CASE WHEN last_error = '${unconfirmable}' THEN last_error ELSE $2::text END`;
  const changes = [
    `last_error = ${note === sentNote ? kept : '$2::text'}`,
    ...(clears ? ["payload = '{}'"] : []),
    ...(clears ? [`delivery = ${onlyCommitNote}`] : []),
    ...(lease === null ? [] : ['attempts = greatest(attempts - 1, 0)']),
  ];
  const mark = `UPDATE ${names.outbox} SET status = 'sent', sent_at = clock_timestamp(), ${changes.join(', ')}
    WHERE id = ${ids}${lease === null ? '' : " AND status = 'pending' AND available_at = $3"}`;
  return (await run(mark, [JSON.stringify(rowIds), note, ...(lease === null ? [] : [lease])])).affected;
}

export async function markUnsent(run: RunStatement, rows: readonly UnsentRow[], lease: string | null): Promise<void> {
  if (rows.length === 0) return;
  const isOwn = lease === null ? 'outbox.sent_at IS NULL' : "outbox.status = 'pending' AND outbox.available_at = $2";
  // The planner expects 100 rows of the function, and for the join alone it would read all of a small table, in each request.
  const byKey = 'outbox.id = ANY (ARRAY(SELECT id FROM json_to_recordset($1::text::json) AS given (id uuid)))';
  const mark = `UPDATE ${names.outbox} AS outbox SET attempts = row.attempts, last_error = coalesce(row.reason, outbox.last_error),
    status = CASE WHEN row."retryInMs" IS NULL THEN 'failed' ELSE outbox.status END,
    available_at = clock_timestamp() + coalesce(row."retryInMs", 0) * interval '1 millisecond'
    FROM json_to_recordset($1::text::json) AS row (id uuid, reason text, "retryInMs" float8, attempts int) WHERE outbox.id = row.id AND ${byKey} AND ${isOwn}`;
  await run(mark, [JSON.stringify(rows), ...(lease === null ? [] : [lease])]);
}

/** Reads the payloads that a claim has left out. */
export async function readPayloads(run: RunStatement, rowIds: readonly string[]): Promise<readonly StoredPayload[]> {
  const select = `SELECT id::text AS id, payload::text AS payload FROM ${names.outbox} WHERE id = ${ids}`;
  return (await run<StoredPayload>(select, [JSON.stringify(rowIds)])).rows;
}

/** Deletes up to `limit` rows that were sent longer ago than this. Returns their number. */
export async function purgeSent(run: RunStatement, ageMs: number, limit: number): Promise<number> {
  const before = "statement_timestamp() - $1::text::float8 * interval '1 millisecond'";
  const old = `SELECT id FROM ${names.outbox} WHERE status = 'sent' AND occurred_at < ${before} AND sent_at < ${before}
    ORDER BY occurred_at LIMIT ${limit} FOR UPDATE SKIP LOCKED`;
  return (await run(`DELETE FROM ${names.outbox} WHERE id = ANY (ARRAY(${old}))`, [String(ageMs)])).affected;
}
