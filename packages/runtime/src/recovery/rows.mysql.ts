import { lockRows } from '../mysql-locks.js';
import { run } from '../run.js';
import type { Handle } from '../run.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../send-notes.js';
import { ifTraced, SqlNames } from '../sql-names.js';
import type { BacklogRow, Claim, Closing, DueRows, Postponed, RecoveredRow } from './types.js';

const names = new SqlNames('`');

const marks = (values: readonly unknown[], mark = '?'): string => values.map(() => mark).join(', ');
const ofIds = (ids: readonly string[]): string => `id IN (${marks(ids, "UNHEX(REPLACE(?, '-', ''))")})`;
const inMs = (milliseconds: number): string =>
  `UTC_TIMESTAMP(6) + INTERVAL ${Math.round(milliseconds * 1_000)} MICROSECOND`;
/** As text, a value would be converted to the character set of the connection, which may lack some characters. */
const bytesOf = (column: string): string => `CAST(CAST(${column} AS CHAR CHARACTER SET utf8mb4) AS BINARY)`;
/** With stale statistics, MySQL would scan the table for a list of ids, and wait for each row that a producer holds. */
const byKey = (): string => `${names.outbox} FORCE INDEX (PRIMARY)`;

const isDue = ({ types, graceMs, isAll }: DueRows): string =>
  `status = 'pending' AND available_at <= ${inMs(-graceMs)}
  AND ${names.messageType} IN (${marks(types)})${isAll ? '' : ` AND last_error LIKE '${notConfirmed}%'`}`;

/** Returns the type of the oldest row that is due. */
export async function findDueType(handle: Handle, wanted: DueRows): Promise<string | null> {
  const select = `SELECT ${bytesOf(names.messageType)} AS type FROM ${names.outbox} WHERE ${isDue(wanted)} ORDER BY occurred_at LIMIT 1`;
  const [row] = (await run<{ readonly type: Uint8Array }>(handle, select, wanted.types)).rows;
  return row === undefined ? null : toText(row.type);
}

/** Locks the oldest rows that meet a condition and are free. They are found without a lock, so that no scan holds up a producer. */
async function lockOldest(
  handle: Handle,
  condition: string,
  values: readonly string[],
  limit: number,
): Promise<string[]> {
  const select = `SELECT ${bytesOf('HEX(id)')} AS hex FROM ${names.outbox} WHERE ${condition} ORDER BY occurred_at LIMIT ${limit}`;
  const ids = (await run<{ readonly hex: Uint8Array }>(handle, select, values)).rows.map(({ hex }) => toUuid(hex));
  if (ids.length === 0) return [];
  const free = new Set(await lockFree(handle, ids, condition, values));
  return ids.filter((id) => free.has(id));
}

async function lockFree(
  handle: Handle,
  ids: readonly string[],
  condition: string,
  values: readonly string[] = [],
): Promise<string[]> {
  const select = `SELECT ${bytesOf('HEX(id)')} AS hex FROM ${byKey()} WHERE ${ofIds(ids)} AND ${condition} FOR UPDATE SKIP LOCKED`;
  const rows = await lockRows(select, (text) => run<{ readonly hex: Uint8Array }>(handle, text, [...ids, ...values]));
  return rows.map(({ hex }) => toUuid(hex));
}

type StoredRow = Record<'hex' | 'type' | 'aggregateId' | 'payload', Uint8Array> &
  Record<'storedDelivery' | 'note', Uint8Array | null> &
  Pick<RecoveredRow, 'traceparent' | 'attempts' | 'ageSeconds'>;

/** Takes the oldest rows that are due and that no other process is taking, and counts an attempt. */
export async function claimRows(handle: Handle, claim: Claim): Promise<readonly RecoveredRow[]> {
  const chosen = claim.ids === undefined ? `COALESCE(last_error, '') NOT LIKE '${backlogNote}%'` : ofIds(claim.ids);
  const values = [...claim.types, ...(claim.ids ?? [])];
  const ids = await lockOldest(handle, `${isDue(claim)} AND ${chosen}`, values, claim.limit);
  if (ids.length === 0) return [];
  const select = `SELECT ${bytesOf('HEX(id)')} AS hex, ${bytesOf(names.messageType)} AS type, ${bytesOf(names.aggregateId)} AS aggregateId, ${bytesOf('payload')} AS payload,
    ${bytesOf('delivery')} AS storedDelivery, ${bytesOf('last_error')} AS note${ifTraced(', traceparent')}, attempts, TIMESTAMPDIFF(MICROSECOND, occurred_at, UTC_TIMESTAMP(6)) / 1E6 AS ageSeconds FROM ${byKey()} WHERE ${ofIds(ids)}`;
  const { rows } = await run<StoredRow>(handle, select, ids);
  const take = `UPDATE ${byKey()} SET attempts = attempts + 1, available_at = ${inMs(claim.holdMs)} WHERE ${ofIds(ids)}`;
  await run(handle, take, ids);
  return rows
    .map((row) => ({
      id: toUuid(row.hex),
      type: toText(row.type),
      aggregateId: toText(row.aggregateId),
      payload: toText(row.payload),
      storedDelivery: row.storedDelivery && toText(row.storedDelivery),
      traceparent: row.traceparent ?? null,
      note: row.note && toText(row.note),
      attempts: Number(row.attempts),
      ageSeconds: Number(row.ageSeconds),
    }))
    .sort((one, other) => ids.indexOf(one.id) - ids.indexOf(other.id));
}

/** A comparison of text would ignore the case of a destination. */
const backlog = (): string => `FROM ${names.outbox} WHERE status = 'pending' AND ${bytesOf('last_error')} = ?`;

/** Whether a backlog has a row that has been available for less than this. */
export async function hasBacklog(handle: Handle, note: string, withinMs: number): Promise<boolean> {
  const select = `SELECT 1 AS found ${backlog()} AND available_at > ${inMs(-withinMs)} LIMIT 1`;
  return (await run(handle, select, [note])).rows.length > 0;
}

export async function findBacklogNotes(handle: Handle, type: string): Promise<readonly string[]> {
  const select = `SELECT DISTINCT ${bytesOf('last_error')} AS note FROM ${names.outbox}
    WHERE status = 'pending' AND ${names.messageType} = ? AND last_error LIKE '${backlogNote}%'`;
  return (await run<{ readonly note: Uint8Array }>(handle, select, [type])).rows.map(({ note }) => toText(note));
}

/** Returns the oldest rows of a backlog. */
export async function readBacklog(
  handle: Handle,
  note: string,
  graceMs: number,
  limit: number,
): Promise<readonly BacklogRow[]> {
  const select = `SELECT ${bytesOf('HEX(id)')} AS hex, ${bytesOf(names.messageType)} AS type, available_at <= ${inMs(-graceMs)} AS due
    ${backlog()} ORDER BY occurred_at, id LIMIT ${limit}`;
  const { rows } = await run<Pick<StoredRow, 'hex' | 'type'> & { readonly due: unknown }>(handle, select, [note]);
  return rows.map(({ hex, type, due }) => ({ id: toUuid(hex), type: toText(type), isDue: Number(due) === 1 }));
}

/** Moves `available_at` forward. It skips the rows that are locked. */
export async function extendRows(handle: Handle, ids: readonly string[], holdMs: number): Promise<void> {
  const free = await lockFree(handle, ids, "status = 'pending'");
  if (free.length > 0)
    await run(handle, `UPDATE ${byKey()} SET available_at = ${inMs(holdMs)} WHERE ${ofIds(free)}`, free);
}

const closing = (clears: boolean): string =>
  `UPDATE ${byKey()} SET status = 'sent', sent_at = UTC_TIMESTAMP(6)${clears ? ", payload = '{}', delivery = NULL" : ''}`;

export async function closeRows(handle: Handle, ids: readonly string[], { note, clears }: Closing): Promise<void> {
  const close = `${closing(clears)}, last_error = IF(last_error <=> '${unconfirmable}', last_error, ?) WHERE ${ofIds(ids)}`;
  await run(handle, close, [note, ...ids]);
}

export async function postponeRows(handle: Handle, rows: readonly Postponed[]): Promise<void> {
  for (const { id, status, note, attempts, delayMs } of rows) {
    const postpone = `UPDATE ${byKey()} SET status = '${status}', attempts = ${attempts}, last_error = ?, available_at = ${inMs(delayMs)} WHERE ${ofIds([id])} AND sent_at IS NULL`;
    await run(handle, postpone, [note, id]);
  }
}

/** Closes pending rows that must not be sent again, as their notes say. Returns their number. */
export async function closeNotedRows(
  handle: Handle,
  types: readonly string[],
  clears: boolean,
  limit: number,
): Promise<number> {
  const isNoted = `status = 'pending' AND ${names.messageType} IN (${marks(types)}) AND last_error IN ('${sentNote}', '${unconfirmable}')`;
  const ids = await lockOldest(handle, isNoted, types, limit);
  if (ids.length > 0) await run(handle, `${closing(clears)} WHERE ${ofIds(ids)}`, ids);
  return ids.length;
}

/** Deletes rows that were sent longer ago than this. Returns their number. */
export async function purgeRows(handle: Handle, ageMs: number, limit: number): Promise<number> {
  const isOld = `status = 'sent' AND occurred_at < ${inMs(-ageMs)} AND sent_at < ${inMs(-ageMs)}`;
  const ids = await lockOldest(handle, isOld, [], limit);
  if (ids.length > 0) await run(handle, `DELETE ${names.outbox} FROM ${byKey()} WHERE ${ofIds(ids)}`, ids);
  return ids.length;
}

function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

function toUuid(hex: Uint8Array): string {
  return toText(hex)
    .toLowerCase()
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
