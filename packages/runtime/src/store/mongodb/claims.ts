// The commands of an inbox's claims. None runs in a transaction.

import { propertyOf } from '../../common/reflection.js';
import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import type { ClaimStore, InboxEntry, NotedKey } from '../shared/claim-store.js';
import { readOptions } from './row-store.js';
import type { InboxDocument } from './rows.js';

const inboxOf = (handle: unknown) => collectionOf<InboxDocument>(handle as Transaction, settings.inbox);
const byNote = ({ id, consumer, note }: NotedKey) => ({ event_id: id, consumer, message_type: note });
const touch = { processed_at: true } as const;

/** Resolves to false if the unique index refuses the write. */
function unlessTaken(write: Promise<boolean>): Promise<boolean> {
  return write.catch((error: unknown) => {
    if (propertyOf(error, 'code') !== 11000) throw error;
    return false;
  });
}

export const claimStore: ClaimStore = {
  // `recordDelivery` takes any document with its key for a record.
  sharesKey: false,
  insert(handle, claim) {
    // Only an update can use the database's clock.
    const update = { $setOnInsert: { duplicates: -1, last_duplicate_at: null as Date | null }, $currentDate: touch };
    const written = inboxOf(handle).updateOne(byNote(claim), update, { upsert: true });
    return unlessTaken(written.then(() => true));
  },
  async find(handle, { id, consumer }) {
    const fields = {
      isClaim: { $lt: ['$duplicates', 0] },
      note: { $ifNull: ['$message_type', ''] },
      ageMs: { $toDouble: { $subtract: ['$$NOW', '$processed_at'] } },
    };
    const pipeline = [{ $match: { event_id: id, consumer } }, { $project: fields }];
    const [entry] = await inboxOf(handle).aggregate<InboxEntry>(pipeline, readOptions).toArray();
    return entry ?? null;
  },
  renew(handle, claim) {
    return inboxOf(handle).updateOne(byNote(claim), { $currentDate: touch });
  },
  finish(handle, claim, id, note) {
    const update = { $set: { event_id: id, duplicates: 0, message_type: note }, $currentDate: touch };
    const written = inboxOf(handle).updateOne(byNote(claim), update);
    return unlessTaken(written.then(({ matchedCount }) => matchedCount === 1));
  },
  remove(handle, row) {
    return inboxOf(handle).deleteOne(byNote(row));
  },
  countDuplicate(handle, { id, consumer }) {
    const update = [{ $set: { duplicates: { $add: ['$duplicates', 1] }, last_duplicate_at: '$$NOW' } }];
    return inboxOf(handle).updateOne({ event_id: id, consumer }, update);
  },
};
