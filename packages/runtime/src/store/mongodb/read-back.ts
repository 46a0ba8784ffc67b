// Reads a stored row back, so that `outboxify prove` can check that it could be delivered.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import type { OutboxDocument } from './rows.js';

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Transaction, id: string): Promise<readonly string[]> {
  const found = await collectionOf<OutboxDocument>(handle, settings.outbox).findOne({ _id: id.toLowerCase() });
  return found ? [found.message_type, found.status, found.payload, found.delivery ?? 'null'] : [];
}
