// Updates or deletes outbox rows after their direct publish has succeeded or failed.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';

/**
 * Replaces `last_error` where it still equals `from`. It runs outside the transaction, which would conflict with a
 * relay's write.
 */
export async function replaceNote(
  transaction: Transaction,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<void> {
  const collection = collectionOf<{ readonly _id: string; readonly last_error: string | null }>(
    transaction,
    settings.outbox,
  );
  await collection.updateMany(
    { _id: { $in: ids.map((id) => id.toLowerCase()) }, last_error: from },
    { $set: { last_error: to } },
  );
}

/** Deletes the rows of messages that must not be delivered. */
export async function deleteRows(transaction: Transaction, ids: readonly string[]): Promise<void> {
  const collection = collectionOf<{ readonly _id: string }>(transaction, settings.outbox);
  await collection.deleteMany({ _id: { $in: ids.map((id) => id.toLowerCase()) } });
}

/** Whether `replaceNote` runs in its own transaction. */
export const needsTransaction: boolean = true;
