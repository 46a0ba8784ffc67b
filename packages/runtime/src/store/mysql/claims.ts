// The statements of an inbox's claims.

import { run } from '../run.js';
import type { ClaimStore } from '../shared/claim-store.js';
import { hasCode } from '../shared/database-errors.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('`');

const bytes = "UNHEX(REPLACE(?, '-', ''))";
const hasKey = `event_id = ${bytes} AND consumer = ?`;
const hasNote = `${hasKey} AND message_type = ?`;

export const claimStore: ClaimStore = {
  // `recordDelivery` takes any row with its key for a record.
  sharesKey: false,
  async insert(handle, { id, consumer, note }) {
    // An update that changes nothing counts 1, as an insert does. One that changes the row counts 2.
    const insert = `INSERT INTO ${names.inbox} (event_id, consumer, message_type, processed_at, duplicates)
      VALUES (${bytes}, ?, ?, UTC_TIMESTAMP(6), -1) ON DUPLICATE KEY UPDATE duplicates = duplicates - 1`;
    return (await run(handle, insert, [id, consumer, note])).affected === 1;
  },
  async find(handle, { id, consumer }) {
    // Some clients return text of a binary collation as bytes. The lock makes a proxy ask the primary.
    const select = `SELECT duplicates, HEX(COALESCE(message_type, '')) AS note,
      TIMESTAMPDIFF(MICROSECOND, processed_at, UTC_TIMESTAMP(6)) AS age FROM ${names.inbox} WHERE ${hasKey} FOR UPDATE`;
    const [row] = (await run<Record<'duplicates' | 'note' | 'age', unknown>>(handle, select, [id, consumer])).rows;
    if (row === undefined) return null;
    const note = Buffer.from(String(row.note), 'hex').toString();
    return { isClaim: Number(row.duplicates) < 0, note, ageMs: Number(row.age) / 1000 };
  },
  renew(handle, { id, consumer, note }) {
    const update = `UPDATE ${names.inbox} SET processed_at = UTC_TIMESTAMP(6) WHERE ${hasNote}`;
    return run(handle, update, [id, consumer, note]);
  },
  async finish(handle, claim, id, note) {
    const update = `UPDATE ${names.inbox}
      SET event_id = ${bytes}, duplicates = 0, message_type = ?, processed_at = UTC_TIMESTAMP(6) WHERE ${hasNote}`;
    try {
      return (await run(handle, update, [id, note, claim.id, claim.consumer, claim.note])).affected === 1;
    } catch (error) {
      // `withInbox` has made the record meanwhile. With IGNORE, mysql2 would count the row as changed.
      if (hasCode(error, /^(?:ER_DUP_ENTRY|1062)$/)) return false;
      throw error;
    }
  },
  remove(handle, { id, consumer, note }) {
    return run(handle, `DELETE FROM ${names.inbox} WHERE ${hasNote}`, [id, consumer, note]);
  },
  countDuplicate(handle, { id, consumer }) {
    const update = `UPDATE ${names.inbox} SET duplicates = duplicates + 1, last_duplicate_at = UTC_TIMESTAMP(6) WHERE ${hasKey}`;
    return run(handle, update, [id, consumer]);
  },
};
