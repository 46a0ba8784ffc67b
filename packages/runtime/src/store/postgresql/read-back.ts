// Reads a stored row back, to learn whether it has committed, or for `outboxify prove` whether it could be delivered.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { SqlNames } from '../shared/sql-names.js';
import type { RowState, StoredRow } from '../shared/row-state.js';

const names = new SqlNames('"');

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Handle, id: string): Promise<readonly string[]> {
  const select = `SELECT ${names.messageType}, status::text, payload::text, delivery::text FROM ${names.outbox} WHERE id = $1::text::uuid`;
  const { rows } = await run<Record<string, string>>(handle, select, [id]);
  return rows.flatMap((row) => Object.values(row));
}

/** Returns those of the ids whose rows have committed. */
export async function findVisible(handle: Handle, ids: readonly string[]): Promise<readonly string[]> {
  const find = `SELECT id::text AS id FROM ${names.outbox} WHERE id = ANY (string_to_array($1::text, ',')::uuid[])`;
  return (await run<{ readonly id: string }>(handle, find, [ids.join()])).rows.map(({ id }) => id);
}

/** `transactionId` is that of the insert, which a savepoint may have undone. With an empty `id`, its status alone counts. */
export async function findRowState(handle: Handle, { id, transactionId }: StoredRow): Promise<RowState> {
  const find = `SELECT 1 AS found FROM ${names.outbox} WHERE id = $1::text::uuid`;
  const isVisible = async (): Promise<boolean> => (await run(handle, find, [id])).rows.length > 0;
  if (id !== '' && (await isVisible())) return 'committed';
  const ask = 'SELECT txid_status($1::text::bigint) AS status';
  const status = (await run<{ readonly status: string }>(handle, ask, [transactionId])).rows[0]?.status;
  if (status === 'in progress') return 'open';
  return status === 'committed' && (id === '' || (await isVisible())) ? 'committed' : 'gone';
}
