// The statements of an inbox's claims.

import { run } from '../run.js';
import type { ClaimStore } from '../shared/claim-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

const hasKey = 'event_id = $1::uuid AND consumer = $2';
const isHeld = `${hasKey} AND message_type = $3 AND duplicates < 0`;

export const claimStore: ClaimStore = {
  // `recordDelivery` adds 1 to `duplicates`, and takes 0 for a first delivery.
  sharesKey: true,
  async insert(handle, { id, consumer, note }) {
    const insert = `INSERT INTO ${names.inbox} (event_id, consumer, message_type, processed_at, duplicates)
      VALUES ($1::uuid, $2, $3, clock_timestamp(), -1) ON CONFLICT (event_id, consumer) DO NOTHING`;
    return (await run(handle, insert, [id, consumer, note])).affected === 1;
  },
  async find(handle, { id, consumer }) {
    const select = `SELECT duplicates::text AS duplicates, COALESCE(message_type, '') AS note,
      (extract(epoch FROM clock_timestamp() - processed_at) * 1000)::text AS age FROM ${names.inbox} WHERE ${hasKey}`;
    const [row] = (await run<Record<'duplicates' | 'note' | 'age', string>>(handle, select, [id, consumer])).rows;
    return row === undefined ? null : { isClaim: Number(row.duplicates) < 0, note: row.note, ageMs: Number(row.age) };
  },
  renew(handle, { id, consumer, note }) {
    const update = `UPDATE ${names.inbox} SET processed_at = clock_timestamp() WHERE ${isHeld}`;
    return run(handle, update, [id, consumer, note]);
  },
  async finish(handle, claim, _id, note) {
    const update = `UPDATE ${names.inbox} SET duplicates = 0, message_type = $4, processed_at = clock_timestamp() WHERE ${isHeld}`;
    return (await run(handle, update, [claim.id, claim.consumer, claim.note, note])).affected === 1;
  },
  remove(handle, { id, consumer, note }, isClaim) {
    const remove = `DELETE FROM ${names.inbox} WHERE ${hasKey} AND message_type = $3 AND duplicates ${isClaim ? '<' : '>='} 0`;
    return run(handle, remove, [id, consumer, note]);
  },
  countDuplicate(handle, { id, consumer }) {
    const update = `UPDATE ${names.inbox} SET duplicates = duplicates + 1, last_duplicate_at = clock_timestamp()
      WHERE ${hasKey} AND duplicates >= 0`;
    return run(handle, update, [id, consumer]);
  },
};
