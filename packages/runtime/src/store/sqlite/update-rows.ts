// Updates outbox rows after their direct publish has succeeded.

import { run } from '../shared/database.js';
import type { Transaction } from '../shared/database.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

/** Replaces `last_error` where it still equals `from`. */
export async function replaceNote(
  transaction: Transaction,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<void> {
  const replace = `UPDATE ${names.outbox} SET last_error = ? WHERE last_error = ? AND id IN (${ids.map(() => '?').join(', ')})`;
  await run(transaction, replace, [to, from, ...ids.map((id) => Buffer.from(id.replace(/-/g, ''), 'hex'))]);
}

/** Requests may share the one connection, so a transaction for the note could end theirs. */
export const needsTransaction: boolean = false;
