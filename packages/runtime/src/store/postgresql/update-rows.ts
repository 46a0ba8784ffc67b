// Updates or deletes outbox rows after their direct publish has succeeded or failed.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

const replace = (): string => `UPDATE ${names.outbox} SET last_error = $3 WHERE id = ANY (ARRAY(
  SELECT id FROM ${names.outbox} WHERE id = ANY (ARRAY(SELECT json_array_elements_text($1::text::json)::uuid)) AND last_error = $2 FOR UPDATE SKIP LOCKED))`;

/** Replaces `last_error` where it still equals `from`. It skips those that a relay holds. */
export async function replaceNote(
  transaction: Handle,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<void> {
  await run(transaction, replace(), [JSON.stringify(ids), from, to]);
}

/** Deletes the rows of messages that must not be delivered. */
export async function deleteRows(transaction: Handle, ids: readonly string[]): Promise<void> {
  const remove = `DELETE FROM ${names.outbox} WHERE id = ANY (ARRAY(SELECT json_array_elements_text($1::text::json)::uuid))`;
  await run(transaction, remove, [JSON.stringify(ids)]);
}

/** Whether `replaceNote` runs in its own transaction. */
export const needsTransaction: boolean = true;
