import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import { toBatches } from '../shared/row-batches.js';
import type { OutboxRow } from '../shared/types.js';

/** An event as it is stored. While a relay has it, it has the mark of that relay's lease, too. */
export interface OutboxDocument {
  readonly _id: string;
  readonly aggregate_type: string;
  readonly aggregate_id: string;
  readonly message_type: string;
  /** The text that is published: a document would not give every name and number back as it was. */
  readonly payload: string;
  /** JSON text of a `Delivery`. Only captured messages have it. */
  readonly delivery?: string;
  readonly occurred_at: Date;
  readonly available_at: Date;
  readonly status: 'pending' | 'sent' | 'failed';
  readonly attempts: number;
  readonly last_error: string | null;
  readonly sent_at: Date | null;
  readonly lease?: string;
}

interface InboxDocument {
  readonly event_id: string;
  readonly consumer: string;
  readonly message_type: string | null;
  readonly processed_at: Date;
  /** Copies that were turned away. */
  readonly duplicates: number;
  readonly last_duplicate_at: Date | null;
}

/** Inserts the rows in their order. */
export async function insertRows(transaction: Transaction, rows: readonly OutboxRow[]): Promise<void> {
  for (const batch of toBatches(rows)) await insertBatch(transaction, batch);
}

/**
 * Inserts the documents by one command, in their order. They are written as updates, since only these have the times of the
 * database: the clocks of several services do not agree. No document meets the condition, so that an event which is there
 * already is a duplicate key.
 */
async function insertBatch(transaction: Transaction, rows: readonly OutboxRow[]): Promise<void> {
  const inserts = rows.map(({ id, aggregateType, aggregateId, type, payload, delivery, note = null }) => {
    const fields = {
      aggregate_type: aggregateType,
      aggregate_id: aggregateId,
      message_type: type,
      payload,
      ...(delivery === undefined ? {} : { delivery }),
      status: 'pending' as const,
      attempts: 0,
      last_error: note,
      sent_at: null as Date | null,
    };
    return {
      updateOne: {
        filter: { _id: id.toLowerCase(), status: { $exists: false } },
        update: { $setOnInsert: fields, $currentDate: { occurred_at: true, available_at: true } as const },
        upsert: true,
      },
    };
  });
  await collectionOf<OutboxDocument>(transaction, settings.outbox).bulkWrite(inserts, { session: transaction });
}

const isFirst = { $eq: [{ $type: '$processed_at' }, 'missing'] };

/** One statement, so that the unique index decides a race. */
const deliver = (messageType: string | null) => [
  {
    $set: {
      message_type: { $ifNull: ['$message_type', { $literal: messageType }] },
      processed_at: { $ifNull: ['$processed_at', '$$NOW'] },
      duplicates: { $cond: [isFirst, 0, { $add: ['$duplicates', 1] }] },
      last_duplicate_at: { $cond: [isFirst, null, '$$NOW'] },
    },
  },
];

/**
 * Records a delivery; answers whether it is the consumer's first of this event. Of two deliveries at once, the second is
 * told that its transaction has to begin again, and does so in `withTransaction` until the first is over.
 */
export async function recordDelivery(
  transaction: Transaction,
  eventId: string,
  consumer: string,
  messageType: string | null = null,
): Promise<boolean> {
  const delivery = { event_id: eventId.toLowerCase(), consumer };
  try {
    const { upsertedCount } = await collectionOf<InboxDocument>(transaction, settings.inbox).updateOne(
      delivery,
      deliver(messageType),
      { upsert: true, session: transaction },
    );
    return upsertedCount === 1;
  } catch (error) {
    if (isCopy(error)) error.addErrorLabel('TransientTransactionError');
    throw error;
  }
}

/** The first delivery was committed after this transaction began, which does not see it: the database calls that a duplicate key, and does not say that trying again helps. */
function isCopy(error: unknown): error is Error & { addErrorLabel(label: string): void } {
  const { code, keyPattern } = error as { readonly code?: unknown; readonly keyPattern?: object };
  return code === 11000 && keyPattern !== undefined && 'event_id' in keyPattern && 'consumer' in keyPattern;
}

/** Takes the record of a delivery out again, before a commit that the rest of its work is not part of. */
export async function forgetDelivery(transaction: Transaction, eventId: string, consumer: string): Promise<void> {
  await collectionOf<InboxDocument>(transaction, settings.inbox).deleteOne(
    { event_id: eventId.toLowerCase(), consumer },
    { session: transaction },
  );
}

export async function hasDelivery(transaction: Transaction, eventId: string, consumer: string): Promise<boolean> {
  const delivery = { event_id: eventId.toLowerCase(), consumer };
  const inbox = collectionOf<InboxDocument>(transaction, settings.inbox);
  return (await inbox.findOne(delivery, { session: transaction })) !== null;
}
