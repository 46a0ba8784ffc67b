// Reads a stored row back, to learn whether it has committed, or for `outboxify prove` whether it could be delivered.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import type { RowState, StoredRow } from '../shared/row-state.js';
import type { OutboxDocument } from './rows.js';

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Transaction, id: string): Promise<readonly string[]> {
  const found = await collectionOf<OutboxDocument>(handle, settings.outbox).findOne({ _id: id.toLowerCase() });
  return found ? [found.message_type, found.status, found.payload, found.delivery ?? 'null'] : [];
}

/** Only its session can tell that a transaction is open, so ask that first. */
export async function findRowState(handle: Transaction, { id }: StoredRow): Promise<RowState> {
  const outbox = collectionOf<OutboxDocument>(handle, settings.outbox);
  const options = { projection: { _id: 1 }, readPreference: 'primary', readConcern: { level: 'local' } } as const;
  return (await outbox.findOne({ _id: id.toLowerCase() }, options)) ? 'committed' : 'gone';
}
