// Reads a stored row back, so that `outboxify prove` can check that it could be delivered.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { SqlNames } from '../shared/sql-names.js';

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
