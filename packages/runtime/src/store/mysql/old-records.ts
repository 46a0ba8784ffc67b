// Deletes the inbox's old records, for the relay's purge and for recovery.
import type { RunStatement } from '../shared/row-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('`');

/** No index has a record's age, so a plain DELETE would wait at the record of each running subscriber. A read takes no lock. */
export async function deleteOldRecords(run: RunStatement, days: number, limit: number): Promise<number> {
  const isOld = `COALESCE(last_duplicate_at, processed_at) < UTC_TIMESTAMP(6) - INTERVAL ${Math.ceil(days * 24)} HOUR`;
  const select = `SELECT HEX(event_id) AS id, consumer FROM ${names.inbox} WHERE ${isOld} LIMIT ${limit}`;
  const { rows } = await run<{ readonly id: string; readonly consumer: string }>(select, []);
  let deleted = 0;
  for (const consumer of Array.from(new Set(rows.map((row) => String(row.consumer))))) {
    const ids = rows.filter((row) => String(row.consumer) === consumer).map(({ id }) => id);
    const remove = `DELETE ${names.inbox} FROM ${names.inbox} FORCE INDEX (PRIMARY) WHERE consumer = ? AND event_id IN (${ids.map(() => 'UNHEX(?)').join(', ')}) AND ${isOld}`;
    deleted += (await run(remove, [consumer, ...ids])).affected;
  }
  return deleted;
}
