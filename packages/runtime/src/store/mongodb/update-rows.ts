import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';

/** Changes `last_error` of the documents that still have one text there. It runs outside the transaction, which a relay's write would fail. */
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

/** Whether a note gets a transaction of its own. */
export const needsTransaction: boolean = true;
