import { settings } from '../current-settings.js';
import { collectionOf } from '../database.mongodb.js';
import type { Transaction } from '../database.mongodb.js';
import { randomUUID } from '../random-uuid.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../send-notes.js';
import type { BacklogRow, Claim, Closing, DueRows, Postponed, RecoveredRow } from './types.js';

/** The driver's own types differ too much between its versions. */
interface Documents {
  aggregate(pipeline: object[], options: object): { toArray(): Promise<unknown[]> };
  updateMany(filter: object, update: object[], options?: object): Promise<unknown>;
  deleteMany(filter: object): Promise<unknown>;
}

const documentsOf = (session: Transaction): Documents => collectionOf(session, settings.outbox) as unknown as Documents;

async function read<Row>(session: Transaction, pipeline: object[]): Promise<Row[]> {
  return (await documentsOf(session).aggregate(pipeline, { readPreference: 'primary' }).toArray()) as Row[];
}

/** All times that decide about a send are the database's. */
const inMs = (milliseconds: number): object => ({ $add: ['$$NOW', milliseconds] });
const ofIds = (ids: readonly string[]): object => ({ _id: { $in: ids.map((id) => id.toLowerCase()) } });

const inBacklog = { last_error: { $regex: `^${backlogNote}` } };

const isDue = ({ types, graceMs, isAll }: DueRows): object => ({
  status: 'pending',
  message_type: { $in: types },
  ...(isAll ? {} : { last_error: { $regex: `^${notConfirmed}` } }),
  $expr: { $lte: ['$available_at', inMs(-graceMs)] },
});

function findOldest(session: Transaction, filter: object, limit: number): Promise<{ id: string; type: string }[]> {
  const fields = { id: '$_id', type: '$message_type' };
  return read(session, [{ $match: filter }, { $sort: { occurred_at: 1 } }, { $limit: limit }, { $project: fields }]);
}

/** Returns the type of the oldest row that is due. */
export async function findDueType(session: Transaction, wanted: DueRows): Promise<string | null> {
  return (await findOldest(session, isDue(wanted), 1))[0]?.type ?? null;
}

/** Takes the oldest rows that are due and that no other process is taking, and counts an attempt. */
export async function claimRows(session: Transaction, claim: Claim): Promise<readonly RecoveredRow[]> {
  const chosen = claim.ids === undefined ? { $nor: [inBacklog] } : ofIds(claim.ids);
  const found = ofIds((await findOldest(session, { ...isDue(claim), ...chosen }, claim.limit)).map(({ id }) => id));
  const lease = randomUUID();
  const taking = { lease, attempts: { $add: ['$attempts', 1] }, available_at: inMs(claim.holdMs) };
  // What a failover could take back must not be sent.
  await documentsOf(session).updateMany({ ...found, ...isDue(claim) }, [{ $set: taking }], {
    writeConcern: { w: 'majority' },
  });
  const fields = {
    id: '$_id',
    type: '$message_type',
    aggregateId: '$aggregate_id',
    payload: 1,
    storedDelivery: { $ifNull: ['$delivery', null] },
    note: '$last_error',
    attempts: { $subtract: ['$attempts', 1] },
    ageSeconds: { $divide: [{ $subtract: ['$$NOW', '$occurred_at'] }, 1_000] },
  };
  return read(session, [{ $match: { ...found, lease } }, { $sort: { occurred_at: 1 } }, { $project: fields }]);
}

/** Whether a backlog has a row that has been available for less than this. */
export async function hasBacklog(session: Transaction, note: string, withinMs: number): Promise<boolean> {
  const filter = { status: 'pending', last_error: note, $expr: { $gt: ['$available_at', inMs(-withinMs)] } };
  return (await findOldest(session, filter, 1)).length > 0;
}

export async function findBacklogNotes(session: Transaction, type: string): Promise<readonly string[]> {
  const pipeline = [
    { $match: { status: 'pending', message_type: type, ...inBacklog } },
    { $group: { _id: '$last_error' } },
  ];
  return (await read<{ readonly _id: string }>(session, pipeline)).map(({ _id: note }) => note);
}

/** Returns the oldest rows of a backlog. */
export function readBacklog(
  session: Transaction,
  note: string,
  graceMs: number,
  limit: number,
): Promise<readonly BacklogRow[]> {
  return read(session, [
    { $match: { status: 'pending', last_error: note } },
    { $sort: { occurred_at: 1, _id: 1 } },
    { $limit: limit },
    { $project: { id: '$_id', type: '$message_type', isDue: { $lte: ['$available_at', inMs(-graceMs)] } } },
  ]);
}

/** Moves `available_at` forward. */
export async function extendRows(session: Transaction, ids: readonly string[], holdMs: number): Promise<void> {
  await documentsOf(session).updateMany({ ...ofIds(ids), status: 'pending' }, [
    { $set: { available_at: inMs(holdMs) } },
  ]);
}

export async function closeRows(
  session: Transaction,
  ids: readonly string[],
  { note, clears }: Closing,
): Promise<void> {
  const closed = {
    status: 'sent',
    sent_at: '$$NOW',
    last_error: { $cond: [{ $eq: ['$last_error', unconfirmable] }, unconfirmable, note] },
    ...(clears ? { payload: '{}' } : {}),
  };
  await documentsOf(session).updateMany(ofIds(ids), [
    { $set: closed },
    { $unset: clears ? ['lease', 'delivery'] : 'lease' },
  ]);
}

export async function postponeRows(session: Transaction, rows: readonly Postponed[]): Promise<void> {
  for (const { id, status, note, attempts, delayMs } of rows)
    await documentsOf(session).updateMany({ _id: id, status: 'pending' }, [
      { $set: { status, attempts, last_error: { $literal: note }, available_at: inMs(delayMs) } },
      { $unset: 'lease' },
    ]);
}

/** Closes pending rows that must not be sent again, as their notes say. Returns their number. */
export async function closeNotedRows(
  session: Transaction,
  types: readonly string[],
  clears: boolean,
  limit: number,
): Promise<number> {
  const isNoted = { status: 'pending', message_type: { $in: types }, last_error: { $in: [sentNote, unconfirmable] } };
  const ids = (await findOldest(session, isNoted, limit)).map(({ id }) => id);
  if (ids.length > 0) await closeRows(session, ids, { note: sentNote, clears });
  return ids.length;
}

/** Deletes rows that were sent longer ago than this. Returns their number. */
export async function purgeRows(session: Transaction, ageMs: number, limit: number): Promise<number> {
  const before = { $lt: new Date(Date.now() - ageMs) };
  const old = await findOldest(session, { status: 'sent', occurred_at: before, sent_at: before }, limit);
  if (old.length > 0) await documentsOf(session).deleteMany(ofIds(old.map(({ id }) => id)));
  return old.length;
}
