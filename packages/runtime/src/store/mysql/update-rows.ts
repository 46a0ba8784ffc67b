// Updates or deletes outbox rows after their direct publish has succeeded or failed.

import { run } from '../run.js';
import type { Handle } from '../run.js';
import { SqlNames } from '../shared/sql-names.js';
import { lockRows } from './skip-locked.js';

const names = new SqlNames('`');

const listOf = (ids: readonly string[]): string => ids.map(() => "UNHEX(REPLACE(?, '-', ''))").join(', ');

/**
 * Replaces `last_error` where it still equals `from`. It skips those that a relay holds. A scan of a small table
 * would also lock the gaps that producers insert into, so both statements name the key.
 */
export async function replaceNote(
  transaction: Handle,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<void> {
  const select = `SELECT CONVERT(HEX(id) USING utf8mb4) AS id FROM ${names.outbox} FORCE INDEX (PRIMARY) WHERE id IN (${listOf(ids)}) AND last_error = ? FOR UPDATE SKIP LOCKED`;
  const locked = await lockRows(select, (text) => run<{ readonly id: string }>(transaction, text, [...ids, from]));
  const free = locked.map(({ id }) => id);
  if (free.length > 0)
    await run(
      transaction,
      `UPDATE ${names.outbox} FORCE INDEX (PRIMARY) SET last_error = ? WHERE id IN (${listOf(free)})`,
      [to, ...free],
    );
}

/** Deletes the rows of messages that must not be delivered. */
export async function deleteRows(transaction: Handle, ids: readonly string[]): Promise<void> {
  // For a list of ids, MySQL may scan a small table and wait for each row that another producer holds.
  for (const id of ids) await run(transaction, `DELETE FROM ${names.outbox} WHERE id = ${listOf([id])}`, [id]);
}

/** Whether `replaceNote` runs in its own transaction. */
export const needsTransaction: boolean = true;
