import { settings } from './current-settings.js';
import { collectionOf } from './database.mongodb.js';
import type { Transaction } from './database.mongodb.js';
import type { OutboxDocument } from './rows.mongodb.js';

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Transaction, id: string): Promise<readonly string[]> {
  const found = await collectionOf<OutboxDocument>(handle, settings.outbox).findOne({ _id: id.toLowerCase() });
  return found ? [found.message_type, found.status, found.payload, found.delivery ?? 'null'] : [];
}
