// The statements of an inbox's claims.

import { run } from '../run.js';
import type { ClaimStore } from '../shared/claim-store.js';
import { SqlNames } from '../shared/sql-names.js';

const names = new SqlNames('"');

const hasKey = 'event_id = $1::uuid AND consumer = $2';
const isHeld = `${hasKey} AND message_type = $3 AND duplicates < 0`;
const hasAnyKey = 'event_id = ANY (ARRAY(SELECT json_array_elements_text($1::text::json)::uuid)) AND consumer = $2';
/** The setting ends with the statement. */
const limitsWait = "(SELECT set_config('lock_timeout', '100', true)) IS NOT NULL";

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
  many: {
    insert(handle, claims) {
      // In the order of their keys, so that two replicas do not wait for each other.
      const insert = `INSERT INTO ${names.inbox} (event_id, consumer, message_type, processed_at, duplicates)
        SELECT id, $2, note, clock_timestamp(), -1 FROM json_to_recordset($1::text::json) AS claim (id uuid, note text, place int)
        WHERE ${limitsWait} ORDER BY id, place ON CONFLICT (event_id, consumer) DO NOTHING`;
      const rows = claims.map(({ id, note }, place) => ({ id, note, place }));
      return run(handle, insert, [JSON.stringify(rows), claims[0]?.consumer]);
    },
    async findNotes(handle, consumer, ids) {
      const select = `SELECT event_id::text AS id, COALESCE(message_type, '') AS note FROM ${names.inbox} WHERE ${hasAnyKey}`;
      const { rows } = await run<Record<'id' | 'note', string>>(handle, select, [JSON.stringify(ids), consumer]);
      return new Map(rows.map(({ id, note }) => [id, note]));
    },
    async finish(handle, claims) {
      const byId = new Map(claims.map((each) => [each.claim.id, each]));
      const notes: Record<string, readonly string[]> = {};
      byId.forEach(({ claim, note }, id) => (notes[id] = [claim.note, note]));
      // A lookup in place of a join leaves the planner no choice but the key.
      const notesOfRow = '(SELECT $3::text::jsonb) -> event_id::text';
      const update = `UPDATE ${names.inbox} SET duplicates = 0, message_type = ${notesOfRow} ->> 1, processed_at = clock_timestamp()
        WHERE ${hasAnyKey} AND message_type = ${notesOfRow} ->> 0 AND duplicates < 0 AND ${limitsWait} RETURNING event_id::text AS id`;
      const values = [JSON.stringify(Object.keys(notes)), claims[0]?.claim.consumer, JSON.stringify(notes)];
      const ids = new Set((await run<{ id: string }>(handle, update, values)).rows.map(({ id }) => id));
      return new Set(Array.from(byId.values()).filter(({ claim }) => ids.has(claim.id)));
    },
  },
};
