// Reads a stored row back, so that `outboxify prove` can check that it could be delivered.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Handle, id: string): Promise<readonly string[]> {
  const select = `SELECT ${names.messageType}, status::text, payload::text, delivery::text FROM ${names.outbox} WHERE id = $1::text::uuid`;
  const { rows } = await run<Record<string, string>>(handle, select, [id]);
  return rows.flatMap((row) => Object.values(row));
}
