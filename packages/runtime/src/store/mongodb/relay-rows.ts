// The relay's queries: claiming and marking rows, leader election, metrics and purging.

import { randomUUID } from '../../common/random-uuid.js';
import { settings } from '../../common/settings.js';
import { collectionOf, inTransaction } from '../../orms/mongodb/database.js';
import type { Database, Transaction } from '../../orms/mongodb/database.js';
import { maxInlineBytes, sampleLimit, usualLeadId } from '../shared/claimed-row.js';
import type {
  ClaimedRow,
  ClaimLimits,
  Lease,
  OrderLimits,
  PlaceInOrder,
  RowInOrder,
  Sample,
  StoredPayload,
  Unrouted,
  UnsentRow,
} from '../shared/claimed-row.js';
import type { SentMark } from '../shared/row-store.js';
import { deleteOldRecords } from './old-records.js';
import * as store from './row-store.js';
import type { OutboxDocument } from './rows.js';

const majority: object = { writeConcern: { w: 'majority' } }; // the typings of version 3 do not list this option

/** An example of the database's URL, for error messages. */
export const exampleUrl = 'mongodb://user:password@host:27017/database';

/** Whether a transaction can keep documents from other relays while they are published. MongoDB has no such locks: here, a relay writes its lease into them. */
export const canLock: boolean = false;

/** All times are the database's. */
const isDue = { $expr: { $lte: ['$available_at', '$$NOW'] } };
/** When a row is due. An unconfirmed one is first left to its service for the grace period. */
const dueAt = (graceMs: number | undefined): unknown =>
  graceMs === undefined ? '$available_at' : { $add: ['$available_at', { $cond: [store.isUnconfirmed, graceMs, 0] }] };
const fields = {
  _id: 0,
  id: '$_id',
  type: '$message_type',
  aggregateId: '$aggregate_id',
  payload: { $cond: [{ $gt: [store.payloadSize, maxInlineBytes] }, '', '$payload'] },
  bytes: store.payloadSize,
  storedDelivery: '$delivery',
  attempts: 1,
  lastError: '$last_error',
  occurredAt: { $subtract: ['$occurred_at', new Date(0)] },
};
const aggregate = { $concat: ['$aggregate_type', ' ', '$aggregate_id'] };
const ofTypes = (types: readonly string[] | undefined, exceptTypes: readonly string[] = []): object => ({
  message_type: { ...(types === undefined ? {} : { $in: types }), $nin: exceptTypes },
});
const except = (aggregates: readonly string[]): object =>
  aggregates.length === 0 ? {} : { $expr: { $not: [{ $in: [aggregate, { $literal: aggregates }] }] } };

/** MongoDB has no row locks to time out. Leases expire by themselves. */
export function holdAtMost<T>(_transaction: Transaction, _milliseconds: number, work: () => Promise<T>): Promise<T> {
  return work();
}

/** Whether there is a document to claim. */
export async function isAnyDue(database: Database, from: Date, types?: readonly string[]): Promise<boolean> {
  const wanted = { status: 'pending', occurred_at: { $gte: from }, ...isDue, ...ofTypes(types) };
  return (
    (
      await inTransaction(database, (transaction) =>
        read(transaction, [{ $match: wanted }, { $limit: 1 }, { $project: { _id: 1 } }]),
      )
    ).length > 0
  );
}

/** Reads the next documents, oldest first, that no relay has. The index gives those of one time in the order in which they were stored. */
export async function claimRows(
  transaction: Transaction,
  { from, batchSize, types, exceptTypes, isFirstTry, graceMs }: ClaimLimits,
): Promise<readonly ClaimedRow[]> {
  const wanted = {
    status: 'pending',
    occurred_at: { $gte: from },
    $expr: { $lte: [dueAt(graceMs), '$$NOW'] },
    ...(isFirstTry ? { attempts: 0 } : {}),
    ...ofTypes(types, exceptTypes),
  };
  return read<ClaimedRow>(transaction, [
    { $match: wanted },
    { $sort: { occurred_at: 1 } },
    { $limit: batchSize },
    { $project: fields },
  ]);
}

/** Reads the oldest pending documents, except those of `exceptAggregates`. It includes those that are not due or are leased. */
export async function claimRowsInOrder(
  transaction: Transaction,
  { from, batchSize, types, graceMs }: ClaimLimits,
  exceptAggregates: readonly string[],
): Promise<readonly RowInOrder[]> {
  const wanted = { status: 'pending', occurred_at: { $gte: from }, ...except(exceptAggregates), ...ofTypes(types) };
  const waitMs = { $max: [0, { $subtract: [dueAt(graceMs), '$$NOW'] }] };
  return read<RowInOrder>(transaction, [
    { $match: wanted },
    { $sort: { occurred_at: 1 } },
    { $limit: batchSize },
    { $project: { ...fields, aggregate, waitMs } },
  ]);
}

/** Returns, in order, the unsent rows up to the last of `rowIds`, including those that another relay has claimed. */
export async function readOrder(
  transaction: Transaction,
  rowIds: readonly string[],
  { cutOverAt, exceptAggregates, afterFailed }: OrderLimits,
): Promise<readonly PlaceInOrder[]> {
  const [last] = await read<{ readonly at: Date }>(transaction, [
    { $match: { _id: { $in: rowIds } } },
    { $group: { _id: null, at: { $max: '$occurred_at' } } },
  ]);
  if (last === undefined) return [];
  const wanted = {
    status: { $in: afterFailed === 'block' ? ['pending', 'failed'] : ['pending'] },
    occurred_at: { $gte: cutOverAt, $lte: last.at },
    ...except(exceptAggregates),
  };
  return read<PlaceInOrder>(transaction, [
    { $match: wanted },
    { $sort: { occurred_at: 1 } },
    { $project: { _id: 0, id: '$_id', aggregate } },
  ]);
}

/**
 * Leases documents, and adds `attempt` to their attempts. It leaves out those that another relay has taken since they
 * were read and, with ordering, the rest of their aggregate. It waits for a majority, so that nothing is published that
 * a failover could undo.
 */
export async function leaseRows(
  transaction: Transaction,
  rows: readonly ClaimedRow[],
  milliseconds: number,
  attempt: 0 | 1 = 1,
  graceMs?: number,
): Promise<Lease> {
  const until = randomUUID();
  const ids = rows.map(({ id }) => id);
  const taking = [
    {
      $set: {
        lease: until,
        attempts: { $add: ['$attempts', attempt] },
        available_at: { $add: ['$$NOW', milliseconds] },
      },
    },
  ];
  const { matchedCount } = await documentsOf(transaction).updateMany(
    { _id: { $in: ids }, $expr: { $and: [store.isPending, { $lte: [dueAt(graceMs), '$$NOW'] }] } },
    taking,
    { session: transaction, ...majority },
  );
  if (matchedCount === rows.length) return { rows, until };
  const taken = new Set(
    (
      await read<{ readonly id: string }>(transaction, [
        { $match: { _id: { $in: ids }, lease: until } },
        { $project: { _id: 0, id: '$_id' } },
      ])
    ).map(({ id }) => id),
  );
  const aggregateOf = (row: ClaimedRow): unknown => (row as { readonly aggregate?: unknown }).aggregate;
  const lost = new Set(rows.filter((row) => !taken.has(row.id) && 'aggregate' in row).map(aggregateOf));
  const isOwn = (row: ClaimedRow): boolean => taken.has(row.id) && !lost.has(aggregateOf(row));
  const spare = rows
    .filter((row) => taken.has(row.id) && !isOwn(row))
    .map(({ id, attempts: before }): Parameters<typeof markRowsUnsent>[1][number] => ({
      id,
      attempts: before,
      reason: null,
      retryInMs: 0,
    }));
  await markRowsUnsent(transaction, spare, until);
  return { rows: rows.filter(isOwn), until };
}

/** Returns how many rows were marked. A row whose lease has passed to another relay is not. */
export function markRowsSent(transaction: Transaction, rowIds: readonly string[], mark: SentMark): Promise<number> {
  return store.markSent(transaction, rowIds, mark);
}

/** Reads the payloads that a claim has left out. */
export async function readPayloads(
  transaction: Transaction,
  rowIds: readonly string[],
): Promise<readonly StoredPayload[]> {
  return store.readPayloads(transaction, rowIds);
}

export async function markRowsUnsent(
  transaction: Transaction,
  rows: readonly UnsentRow[],
  leasedUntil: string | null,
): Promise<void> {
  await store.markUnsent(transaction, rows, leasedUntil);
}

/** Makes the document by which relays agree on who leads, if it is not there. It looks like a message that was sent long ago, and is never removed. */
export async function prepareLeadership(transaction: Transaction, leadId = usualLeadId): Promise<void> {
  const long = new Date(0);
  const document = {
    aggregate_type: 'relay',
    aggregate_id: 'nobody',
    message_type: 'relay.leads',
    payload: '{}',
    occurred_at: long,
    available_at: long,
    status: 'sent' as const,
    attempts: 0,
    last_error: 'no message: the relay that leads',
    sent_at: null as Date | null,
  };
  await documentsOf(transaction).updateOne(
    { _id: leadId },
    { $setOnInsert: document },
    { upsert: true, session: transaction },
  );
}

/** Acquires or renews the leadership for `milliseconds`. Returns false if another relay has it. */
export async function takeLead(
  transaction: Transaction,
  name: string,
  milliseconds: number,
  leadId = usualLeadId,
): Promise<boolean> {
  const taking = [{ $set: { aggregate_id: name, available_at: { $add: ['$$NOW', milliseconds] } } }];
  const { matchedCount } = await documentsOf(transaction).updateOne(
    { _id: leadId, $or: [{ aggregate_id: name }, isDue] },
    taking,
    { session: transaction, ...majority },
  );
  return matchedCount > 0;
}

export async function sampleRows(
  transaction: Transaction,
  cutOverAt: Date,
  types?: readonly string[],
): Promise<Sample> {
  const pending = { status: 'pending', occurred_at: { $gte: cutOverAt }, ...ofTypes(types) };
  const [oldest] = await read<{ readonly age: number }>(transaction, [
    { $match: pending },
    { $sort: { occurred_at: 1 } },
    { $limit: 1 },
    { $project: { _id: 0, age: { $subtract: ['$$NOW', '$occurred_at'] } } },
  ]);
  const count = async (wanted: object): Promise<number> =>
    (
      await read<{ readonly count: number }>(transaction, [
        { $match: { ...wanted, ...ofTypes(types) } },
        { $limit: sampleLimit },
        { $count: 'count' },
      ])
    )[0]?.count ?? 0;
  return {
    pendingSeconds: (oldest?.age ?? 0) / 1000,
    pendingCount: await count(pending),
    failedCount: await count({ status: 'failed' }),
    beforeCutOver: await count({ status: 'pending', occurred_at: { $lt: cutOverAt } }),
  };
}

/** Returns the other types among the oldest pending rows. */
export async function findUnrouted(
  transaction: Transaction,
  cutOverAt: Date,
  types: readonly string[],
): Promise<readonly Unrouted[]> {
  const oldest = [
    { $match: { status: 'pending', occurred_at: { $gte: cutOverAt } } },
    { $sort: { occurred_at: 1 } },
    { $limit: sampleLimit },
  ];
  const seconds = { $divide: [{ $subtract: ['$$NOW', '$at'] }, 1000] };
  return read<Unrouted>(transaction, [
    ...oldest,
    { $match: ofTypes(undefined, types) },
    { $group: { _id: '$message_type', at: { $min: '$occurred_at' } } },
    { $project: { _id: 0, type: '$_id', seconds } },
  ]);
}

/** Deletes up to `limit` sent documents, or inbox records, that are older than `days`. Returns their number. */
export async function deleteOldRows(
  transaction: Transaction,
  table: 'outbox' | 'inbox',
  days: number,
  limit: number,
): Promise<number> {
  if (table === 'outbox') return store.purgeSent(transaction, days * 86_400_000, limit);
  return deleteOldRecords(transaction, days, limit);
}

function documentsOf(transaction: Transaction) {
  return collectionOf<OutboxDocument>(transaction, settings.outbox);
}

/** `Answer` is the unchecked type of the pipeline's results. */
function read<Answer extends object>(transaction: Transaction, pipeline: object[]): Promise<Answer[]> {
  return documentsOf(transaction).aggregate<Answer>(pipeline, { session: transaction }).toArray();
}
