// The queries that the relay and recovery share: marking rows as sent or unsent, reading large payloads, and purging.

import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import type { StoredPayload, UnsentRow } from '../shared/claimed-row.js';
import { notConfirmed, sentNote, unconfirmable } from '../shared/row-notes.js';
import type { SentMark } from '../shared/row-store.js';

/** The driver's own types differ too much between its versions. */
interface Documents {
  aggregate(pipeline: object[], options: object): { toArray(): Promise<unknown[]> };
  updateMany(filter: object, update: object[], options?: object): Promise<{ readonly matchedCount: number }>;
  bulkWrite(updates: object[]): Promise<unknown>;
  deleteMany(filter: object): Promise<{ readonly deletedCount?: number }>;
}

/** Each command is atomic and runs outside the session, which only identifies the client. */
export const documentsOf = (session: Transaction): Documents =>
  collectionOf(session, settings.outbox) as unknown as Documents;

/** Whatever the client's settings are, a read sees the last write, and gets plain numbers. */
export const readOptions: object = {
  readPreference: 'primary',
  readConcern: { level: 'local' },
  promoteLongs: true,
  promoteValues: true,
  useBigInt64: false,
  raw: false,
};

export async function read<Row>(session: Transaction, pipeline: object[]): Promise<Row[]> {
  return (await documentsOf(session).aggregate(pipeline, readOptions).toArray()) as Row[];
}

/** All times that decide about a send are the database's. */
export const inMs = (milliseconds: number): object => ({ $add: ['$$NOW', milliseconds] });
export const ofIds = (ids: readonly string[]): object => ({ _id: { $in: ids.map((id) => id.toLowerCase()) } });

/** An expression that no index serves. Beside a list of ids, a plain filter makes the planner read every pending document. */
export const isPending = { $in: ['$status', ['pending']] };

/** A payload that is no string must fail by itself, and not fail the claim. */
export const payloadSize = { $strLenBytes: { $convert: { input: '$payload', to: 'string', onError: '', onNull: '' } } };

/** `delivery` is JSON text, and the note is its last field. */
const onlyCommitNote = {
  $let: {
    vars: { parts: { $split: [{ $ifNull: ['$delivery', ''] }, ',"commitNote":'] } },
    in: {
      $cond: [
        { $gt: [{ $size: '$$parts' }, 1] },
        { $concat: ['{"commitNote":', { $arrayElemAt: ['$$parts', -1] }] },
        '$$REMOVE',
      ],
    },
  },
};

/** Returns how many were marked. */
export async function markSent(
  session: Transaction,
  ids: readonly string[],
  { note, clears = false, lease = null }: SentMark,
): Promise<number> {
  if (ids.length === 0) return 0;
  const sent = {
    status: 'sent',
    sent_at: '$$NOW',
    last_error: note === sentNote ? { $cond: [{ $eq: ['$last_error', unconfirmable] }, unconfirmable, note] } : note,
    ...(clears ? { payload: '{}', delivery: onlyCommitNote } : {}),
    ...(lease === null ? {} : { attempts: { $max: [0, { $subtract: ['$attempts', 1] }] } }),
  };
  const filter = { ...ofIds(ids), ...(lease === null ? {} : { $expr: isPending, lease }) };
  const update = [{ $set: sent }, { $unset: 'lease' }];
  return (await documentsOf(session).updateMany(filter, update)).matchedCount;
}

export async function markUnsent(
  session: Transaction,
  rows: readonly UnsentRow[],
  lease: string | null,
): Promise<void> {
  if (rows.length === 0) return;
  const updates = rows.map(({ id, reason, retryInMs, attempts }) => {
    const unsent = {
      attempts,
      status: retryInMs === null ? 'failed' : 'pending',
      available_at: inMs(retryInMs ?? 0),
      ...(reason === null ? {} : { last_error: { $literal: reason } }),
    };
    const filter = { _id: id, $expr: isPending, ...(lease === null ? {} : { lease }) };
    return { updateOne: { filter, update: [{ $set: unsent }, { $unset: 'lease' }] } };
  });
  await documentsOf(session).bulkWrite(updates);
}

/** Reads the payloads that a claim has left out. */
export function readPayloads(session: Transaction, ids: readonly string[]): Promise<readonly StoredPayload[]> {
  return read(session, [{ $match: ofIds(ids) }, { $project: { _id: 0, id: '$_id', payload: 1 } }]);
}

/** Deletes up to `limit` documents that were sent longer ago than this. Returns their number. */
export async function purgeSent(session: Transaction, ageMs: number, limit: number): Promise<number> {
  const before = new Date(Date.now() - ageMs);
  // The condition on `occurred_at` lets the search use the index.
  const isOld = { status: 'sent', occurred_at: { $not: { $gte: before } }, sent_at: { $lt: before } };
  const pipeline = [{ $match: isOld }, { $limit: limit }, { $project: { id: '$_id' } }];
  const ids = (await read<{ readonly id: unknown }>(session, pipeline)).map(({ id }) => id);
  if (ids.length === 0) return 0;
  return (await documentsOf(session).deleteMany({ _id: { $in: ids }, sent_at: isOld.sent_at })).deletedCount ?? 0;
}

/** An expression: whether nothing shows that the direct publish has sent the document. */
export const isUnconfirmed = { $eq: [{ $indexOfBytes: [{ $ifNull: ['$last_error', ''] }, notConfirmed] }, 0] };
