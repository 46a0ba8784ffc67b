// Inserts outbox rows and inbox records, in the transaction of a handler or a subscriber.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import { toBatches } from '../shared/row-batches.js';
import type { OutboxRow } from '../shared/types.js';

/** An outbox row on MongoDB. `lease` is set while the relay or recovery has claimed it. */
export interface OutboxDocument {
  readonly _id: string;
  readonly aggregate_type: string;
  readonly aggregate_id: string;
  readonly message_type: string;
  /** JSON text, because BSON would not preserve every field name and number. */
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

export interface InboxDocument {
  readonly event_id: string;
  readonly consumer: string;
  readonly message_type: string | null;
  readonly processed_at: Date;
  /** How many duplicates were skipped. */
  readonly duplicates: number;
  readonly last_duplicate_at: Date | null;
}

/** Inserts the rows in their order. */
export async function insertRows(transaction: Transaction, rows: readonly OutboxRow[]): Promise<void> {
  for (const batch of toBatches(rows)) await insertBatch(transaction, batch);
}

/**
 * Inserts the documents in order, in one command. It uses upserts, because only updates can use the database's clock.
 * The filter never matches, so an existing event causes a duplicate key error.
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
 * Records a delivery, and returns whether it is the consumer's first of this event. The second of two concurrent
 * deliveries gets a transient error, so `withTransaction` retries it until the first has ended.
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

/**
 * Whether another delivery was committed after this transaction began. MongoDB reports a duplicate key, and does not
 * label it as retryable.
 */
function isCopy(error: unknown): error is Error & { addErrorLabel(label: string): void } {
  const { code, keyPattern } = error as { readonly code?: unknown; readonly keyPattern?: object };
  return code === 11000 && keyPattern !== undefined && 'event_id' in keyPattern && 'consumer' in keyPattern;
}

/** Deletes an inbox record, before a commit that includes only part of the subscriber's work. */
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

/** Returns the `message_type` of a record, or an empty string. */
export async function readDeliveryNote(transaction: Transaction, eventId: string, consumer: string): Promise<string> {
  const delivery = { event_id: eventId.toLowerCase(), consumer };
  const inbox = collectionOf<InboxDocument>(transaction, settings.inbox);
  return (await inbox.findOne(delivery, { session: transaction }))?.message_type ?? '';
}
