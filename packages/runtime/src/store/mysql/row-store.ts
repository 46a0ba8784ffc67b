// The queries that the relay and recovery share: marking rows as sent or unsent, reading large payloads, and purging.

import type { StoredPayload, UnsentRow } from '../shared/claimed-row.js';
import { sentNote, unconfirmable } from '../shared/row-notes.js';
import type { RunStatement, SentMark } from '../shared/row-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('`');

export const marks = (values: readonly unknown[], mark = '?'): string => values.map(() => mark).join(', ');
export const ofIds = (ids: readonly string[]): string => `id IN (${marks(ids, "UNHEX(REPLACE(?, '-', ''))")})`;
export const inMs = (milliseconds: number): string =>
  `UTC_TIMESTAMP(6) + INTERVAL ${Math.round(milliseconds * 1_000)} MICROSECOND`;
/** As text, a value would be converted to the character set of the connection, which may lack some characters. */
export const bytesOf = (column: string): string => `CAST(CAST(${column} AS CHAR CHARACTER SET utf8mb4) AS BINARY)`;
/** With stale statistics, MySQL would scan the table for a list of ids, and wait for each row that a producer holds. */
export const byKey = (): string => `${names.outbox} FORCE INDEX (PRIMARY)`;
/** Selects the id as `hex`, for `toUuid`. */
export const hexId = `${bytesOf('HEX(id)')} AS hex`;

export function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

export function toUuid(hex: Uint8Array): string {
  return toText(hex)
    .toLowerCase()
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** The lease is compared before it is changed: MySQL sets the columns after it has chosen the rows. */
const hasLease = " AND status = 'pending' AND available_at = ?";

/** Null if there is none. */
const onlyCommitNote = `CONCAT('{"commitNote":', JSON_EXTRACT(delivery, '$.commitNote'), '}')`;

/** Returns how many were marked. It locks in the order of the key, so two processes cannot wait for each other. */
export async function markSent(
  run: RunStatement,
  ids: readonly string[],
  { note, clears = false, lease = null }: SentMark,
): Promise<number> {
  if (ids.length === 0) return 0;
  const changes = [
    `last_error = ${note === sentNote ? `IF(last_error <=> '${unconfirmable}', last_error, ?)` : '?'}`,
    ...(clears ? ["payload = '{}'"] : []),
    ...(clears ? [`delivery = ${onlyCommitNote}`] : []),
    ...(lease === null ? [] : ['attempts = GREATEST(attempts - 1, 0)']),
  ];
  const mark = `UPDATE ${byKey()} SET status = 'sent', sent_at = UTC_TIMESTAMP(6), ${changes.join(', ')}
    WHERE ${ofIds(ids)}${lease === null ? '' : hasLease}`;
  return (await run(mark, [note, ...ids, ...(lease === null ? [] : [lease])])).affected;
}

/** Rows that get the same values share a statement. */
export async function markUnsent(run: RunStatement, rows: readonly UnsentRow[], lease: string | null): Promise<void> {
  const groups = new Map<string, UnsentRow & { readonly ids: string[] }>();
  for (const row of rows) {
    const values = JSON.stringify([row.attempts, row.reason, row.retryInMs]);
    const group = groups.get(values) ?? { ...row, ids: [] as string[] };
    groups.set(values, group);
    group.ids.push(row.id);
  }
  for (const { ids, attempts, reason, retryInMs } of Array.from(groups.values())) {
    const mark = `UPDATE ${byKey()} SET attempts = ${attempts}, last_error = COALESCE(?, last_error), available_at = ${inMs(retryInMs ?? 0)}${retryInMs === null ? ", status = 'failed'" : ''}
      WHERE ${ofIds(ids)}${lease === null ? ' AND sent_at IS NULL' : hasLease}`;
    await run(mark, [reason, ...ids, ...(lease === null ? [] : [lease])]);
  }
}

/** Reads the payloads that a claim has left out. */
export async function readPayloads(run: RunStatement, ids: readonly string[]): Promise<readonly StoredPayload[]> {
  const select = `SELECT ${hexId}, ${bytesOf('payload')} AS payload FROM ${byKey()} WHERE ${ofIds(ids)}`;
  const { rows } = await run<Record<'hex' | 'payload', Uint8Array>>(select, ids);
  return rows.map(({ hex, payload }) => ({ id: toUuid(hex), payload: toText(payload) }));
}

/** Deletes up to `limit` rows that were sent longer ago than this, and returns their number. They are found without a lock. */
export async function purgeSent(run: RunStatement, ageMs: number, limit: number): Promise<number> {
  const isOld = `status = 'sent' AND occurred_at < ${inMs(-ageMs)} AND sent_at < ${inMs(-ageMs)}`;
  const select = `SELECT ${hexId} FROM ${names.outbox} WHERE ${isOld} ORDER BY occurred_at LIMIT ${limit}`;
  const ids = (await run<{ readonly hex: Uint8Array }>(select, [])).rows.map(({ hex }) => toUuid(hex));
  if (ids.length === 0) return 0;
  return (await run(`DELETE ${names.outbox} FROM ${byKey()} WHERE ${ofIds(ids)} AND ${isOld}`, ids)).affected;
}
