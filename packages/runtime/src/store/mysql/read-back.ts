// Reads a stored row back, to learn whether it has committed, or for `outboxify prove` whether it could be delivered.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { hasCode } from '../shared/database-errors.js';
import { SqlNames } from '../shared/sql-names.js';
import type { RowState, StoredRow } from '../shared/row-state.js';

const names = new SqlNames('`');

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Handle, id: string): Promise<readonly string[]> {
  const columns = [names.messageType, 'status', 'payload', 'delivery'].map(
    (name) => `CAST(CAST(${name} AS CHAR CHARACTER SET utf8mb4) AS BINARY) AS ${name}`,
  );
  const select = `SELECT ${columns.join(', ')} FROM ${names.outbox} WHERE id = UNHEX(REPLACE(?, '-', ''))`;
  const { rows } = await run<Record<string, Uint8Array>>(handle, select, [id]);
  return rows.flatMap((row) => Object.values(row).map((bytes) => Buffer.from(bytes).toString()));
}

/** Returns those of the ids whose rows have committed. */
export async function findVisible(handle: Handle, ids: readonly string[]): Promise<readonly string[]> {
  const toHex = (id: string): string => id.replace(/-/g, '').toUpperCase();
  const find = `SELECT HEX(id) AS id FROM ${names.outbox} WHERE id IN (${ids.map(() => 'UNHEX(?)').join()})`;
  const found = new Set(
    (await run<{ readonly id: unknown }>(handle, find, ids.map(toHex))).rows.map(({ id }) => String(id)),
  );
  return ids.filter((id) => found.has(toHex(id)));
}

/** An uncommitted row is locked. MySQL 5.7 lacks NOWAIT, so there this rejects unless the row has committed. */
export async function findRowState(handle: Handle, { id }: StoredRow): Promise<RowState> {
  const find = `SELECT 1 AS found FROM ${names.outbox} WHERE id = UNHEX(REPLACE(?, '-', ''))`;
  if ((await run(handle, find, [id])).rows.length > 0) return 'committed';
  try {
    return (await run(handle, `${find} FOR UPDATE NOWAIT`, [id])).rows.length > 0 ? 'committed' : 'gone';
  } catch (error) {
    if (hasCode(error, /^(?:1205|3572)$/)) return 'open';
    throw error;
  }
}
