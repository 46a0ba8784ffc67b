// Deletes the inbox's old records, for the relay's purge and for recovery.
import type { RunStatement } from '../shared/row-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

export async function deleteOldRecords(run: RunStatement, days: number, limit: number): Promise<number> {
  const isOld = "coalesce(last_duplicate_at, processed_at) < now() - $1::text::float8 * interval '1 day'";
  const old = `SELECT event_id, consumer FROM ${names.inbox} WHERE ${isOld} LIMIT ${limit} FOR UPDATE SKIP LOCKED`;
  return (await run(`DELETE FROM ${names.inbox} WHERE (event_id, consumer) IN (${old})`, [String(days)])).affected;
}
