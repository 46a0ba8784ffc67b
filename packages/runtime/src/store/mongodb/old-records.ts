// Deletes the inbox's old records, for the relay's purge and for recovery.
import { settings } from '../../common/settings.js';
import { collectionOf } from '../../orms/mongodb/database.js';
import type { Transaction } from '../../orms/mongodb/database.js';

/** The driver's own types differ too much between its versions. */
interface Records {
  aggregate(pipeline: object[]): { toArray(): Promise<{ readonly _id: unknown }[]> };
  deleteMany(filter: object): Promise<{ readonly deletedCount?: number }>;
}

/** The session only identifies the client. A document without a time is not a record, and stays. */
export async function deleteOldRecords(session: Transaction, days: number, limit: number): Promise<number> {
  const time = { $ifNull: ['$last_duplicate_at', { $ifNull: ['$processed_at', '$$NOW'] }] };
  const isOld = { $expr: { $lt: [time, { $subtract: ['$$NOW', days * 86_400_000] }] } };
  const records = collectionOf(session, settings.inbox) as unknown as Records;
  const old = await records.aggregate([{ $match: isOld }, { $limit: limit }, { $project: { _id: 1 } }]).toArray();
  return (await records.deleteMany({ _id: { $in: old.map(({ _id }) => _id) }, ...isOld })).deletedCount ?? 0;
}
