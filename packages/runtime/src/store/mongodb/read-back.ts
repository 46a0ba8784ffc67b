// Reads a stored row back, to learn whether it has committed, or for `outboxify prove` whether it could be delivered.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import type { RowState, StoredRow } from '../shared/row-state.js';
import type { OutboxDocument } from './rows.js';

const fromPrimary = { projection: { _id: 1 }, readPreference: 'primary', readConcern: { level: 'local' } } as const;

/** Returns the type, status, payload and delivery of a row as text, or nothing if it is missing. */
export async function readBack(handle: Transaction, id: string): Promise<readonly string[]> {
  const found = await collectionOf<OutboxDocument>(handle, settings.outbox).findOne({ _id: id.toLowerCase() });
  return found ? [found.message_type, found.status, found.payload, found.delivery ?? 'null'] : [];
}

/** Returns those of the ids whose rows have committed. */
export async function findVisible(handle: Transaction, ids: readonly string[]): Promise<readonly string[]> {
  const filter = { _id: { $in: ids.map((id) => id.toLowerCase()) } };
  const found = await collectionOf<OutboxDocument>(handle, settings.outbox).find(filter, fromPrimary).toArray();
  return found.map(({ _id }: OutboxDocument) => _id);
}

/** Only its session can tell that a transaction is open, so ask that first. */
export async function findRowState(handle: Transaction, { id }: StoredRow): Promise<RowState> {
  return (await findVisible(handle, [id])).length > 0 ? 'committed' : 'gone';
}
