// How recovery chooses its documents on MongoDB.
import { randomUUID } from '../../common/random-uuid.js';
import type { Transaction } from '../../orms/mongodb/database.js';
import { maxInlineBytes, sampleLimit } from '../shared/claimed-row.js';
import type { StoredPayload, UnsentRow } from '../shared/claimed-row.js';
import { surveyLimit } from '../shared/recovery-store.js';
import type { ListedRow, RecoveredRow, RowGroup, Search, Selection } from '../shared/recovery-store.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../shared/row-notes.js';
import type { SentMark } from '../shared/row-store.js';
import { deleteOldRecords } from './old-records.js';
import { documentsOf, inMs, isPending, ofIds, payloadSize, read } from './row-store.js';
import * as store from './row-store.js';

const since = (time: string): object => ({ $subtract: ['$$NOW', time] });
const isPrompt = { $and: [{ $eq: ['$attempts', 0] }, { $not: [store.isUnconfirmed] }] };
const isDue = (dueAfterMs: number): object => ({
  $lte: ['$available_at', { $cond: [isPrompt, '$$NOW', inMs(-dueAfterMs)] }],
});

const isSelected = ({ isAll, skipsSent, cutOverAt }: Selection): object => ({
  status: 'pending',
  occurred_at: { $gte: cutOverAt },
  ...(skipsSent === true ? { last_error: { $nin: [sentNote, unconfirmable] } } : {}),
  ...(isAll ? {} : { last_error: { $regex: `^${notConfirmed}` } }),
});

export async function surveyRows(session: Transaction, selection: Selection): Promise<readonly RowGroup[]> {
  const isInBacklog = { $eq: [{ $indexOfBytes: [{ $ifNull: ['$last_error', ''] }, backlogNote] }, 0] };
  const count = (filter: object, limit: number, isFailed: boolean): Promise<RowGroup[]> =>
    read(session, [
      { $match: filter },
      { $limit: limit },
      {
        $group: {
          _id: { type: '$message_type', backlog: isFailed ? null : { $cond: [isInBacklog, '$last_error', null] } },
          count: { $sum: 1 },
          dueCount: { $sum: isFailed ? 0 : { $cond: [isDue(selection.dueAfterMs), 1, 0] } },
          ageMs: { $max: since('$occurred_at') },
        },
      },
      { $addFields: { type: '$_id.type', backlog: '$_id.backlog', isFailed } },
      { $project: { _id: 0 } },
    ]);
  const pending = await count(isSelected(selection), surveyLimit, false);
  return [...pending, ...(await count({ status: 'failed' }, sampleLimit, true))];
}

export function listRows(session: Transaction, search: Search): Promise<readonly ListedRow[]> {
  const { backlog, claimedWithinMs, minAgeMs } = search;
  const isClaimed = claimedWithinMs === null ? [] : [{ $gt: ['$available_at', inMs(-claimedWithinMs)] }];
  const conditions = [
    isSelected(search),
    { $expr: { $gte: ['$occurred_at', inMs(-search.maxAgeMs)] } },
    ...(minAgeMs === undefined ? [] : [{ $expr: { $lte: ['$occurred_at', inMs(-minAgeMs)] } }]),
    { $expr: { $or: [isDue(search.dueAfterMs), ...isClaimed] } },
    { message_type: { $in: search.types } },
    backlog === null ? { $nor: [{ last_error: { $regex: `^${backlogNote}` } }] } : { last_error: backlog },
  ];
  const fields = {
    _id: 0,
    id: '$_id',
    type: '$message_type',
    aggregateId: '$aggregate_id',
    attempts: 1,
    ageMs: since('$occurred_at'),
    availableMs: since('$available_at'),
  };
  return read(session, [
    { $match: { $and: conditions } },
    { $sort: { occurred_at: search.isNewestFirst ? -1 : 1, ...(minAgeMs === undefined ? {} : { _id: 1 }) } },
    { $limit: search.limit },
    { $project: fields },
  ]);
}

export async function claimRows(
  session: Transaction,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<readonly RecoveredRow[]> {
  const lease = randomUUID();
  const taking = { lease, attempts: { $add: ['$attempts', 1] }, available_at: inMs(holdMs) };
  const free = { ...ofIds(ids), $expr: { $and: [isPending, isDue(dueAfterMs)] } };
  // It has the client's write concern, so that recovery works whenever the service's own writes do.
  await documentsOf(session).updateMany(free, [{ $set: taking }]);
  const fields = {
    _id: 0,
    id: '$_id',
    type: '$message_type',
    aggregateId: '$aggregate_id',
    bytes: payloadSize,
    payload: { $cond: [{ $gt: [payloadSize, maxInlineBytes] }, '', '$payload'] },
    storedDelivery: { $ifNull: ['$delivery', null] },
    lastError: '$last_error',
    attempts: { $subtract: ['$attempts', 1] },
  };
  return read(session, [{ $match: { ...ofIds(ids), lease } }, { $project: fields }]);
}

export async function extendRows(
  session: Transaction,
  ids: readonly string[],
  dueAfterMs: number,
  holdMs: number,
): Promise<void> {
  const isWaiting = { last_error: { $regex: `^${backlogNote}` }, $expr: isDue(dueAfterMs) };
  await documentsOf(session).updateMany({ ...ofIds(ids), $expr: isPending, $nor: [isWaiting] }, [
    { $set: { available_at: inMs(holdMs) } },
  ]);
}

export async function findNotedRows(session: Transaction, types: readonly string[], limit: number): Promise<string[]> {
  const isNoted = { status: 'pending', message_type: { $in: types }, last_error: { $in: [sentNote, unconfirmable] } };
  const pipeline = [{ $match: isNoted }, { $limit: limit }, { $project: { id: '$_id' } }];
  return (await read<{ readonly id: string }>(session, pipeline)).map(({ id }) => id);
}

export async function closeRows(session: Transaction, ids: readonly string[], mark: SentMark): Promise<void> {
  await store.markSent(session, ids, mark);
}

export function markUnsent(session: Transaction, rows: readonly UnsentRow[]): Promise<void> {
  return store.markUnsent(session, rows, null);
}

export function readPayloads(session: Transaction, ids: readonly string[]): Promise<readonly StoredPayload[]> {
  return store.readPayloads(session, ids);
}

export function purgeRecords(session: Transaction, days: number, limit: number): Promise<number> {
  return deleteOldRecords(session, days, limit);
}

export function purgeRows(session: Transaction, ageMs: number, limit: number): Promise<number> {
  return store.purgeSent(session, ageMs, limit);
}
