import { settings } from '../../common/settings.js';
import { collectionOf, inTransaction } from '../../orms/mongodb/database.js';
import type { Database } from '../../orms/mongodb/database.js';
import { decryptColumn } from '../shared/payload-cipher.js';
import type { OutboxDocument } from './rows.js';

/** An event in the outbox, whether or not the relay has published it. */
export interface StoredEvent {
  /** The message type of the event's route. */
  readonly type: string;
  /** The kind of thing that the event is about. For a captured message, it comes from the destination or the type. */
  readonly aggregateType: string;
  /** The id of that thing. For a captured message, it is the key, or else the event id. */
  readonly aggregateId: string;
  /** The message as it is sent. */
  readonly payload: unknown;
}

/** For tests: returns the stored events, oldest first, of one type or of all. It reads the whole outbox. */
export async function storedEvents(database: Database, type?: string): Promise<StoredEvent[]> {
  const wanted = { message_type: type ?? { $ne: 'relay.leads' } };
  const documents = await inTransaction(database, (session) =>
    collectionOf<OutboxDocument>(session, settings.outbox).find(wanted, { session }).sort({ occurred_at: 1 }).toArray(),
  );
  return documents.map((each) => ({
    type: each.message_type,
    aggregateType: each.aggregate_type,
    aggregateId: each.aggregate_id,
    payload: JSON.parse(decryptColumn(each.payload)) as unknown,
  }));
}
