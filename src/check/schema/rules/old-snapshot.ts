import { literal } from '../../../sql/identifiers.js';
import type { Snapshot } from '../../../sql/live.js';
import type { DatabaseRule } from '../rule.js';

export const oldSnapshot: DatabaseRule = {
  id: 'old-snapshot',
  title: 'A long-running transaction keeps vacuum from removing dead rows',
  severity: 'warning',
  role: 'outbox',
  find(database) {
    return database.snapshots.map((snapshot) => ({
      message: `The ${snapshot.kind} '${snapshot.id}' ${snapshot.seconds === null ? 'is far behind' : `has been open for ${Math.max(1, Math.round(snapshot.seconds / 60))} minutes`}: rows that were sent or deleted since can't be removed, and every poll reads past them.`,
      help: [database.dialect === 'postgresql' ? ends[snapshot.kind](snapshot.id) : `KILL ${snapshot.id}`],
      object: `${snapshot.kind} ${snapshot.id}`,
    }));
  },
};

const ends: Readonly<Record<Snapshot['kind'], (id: string) => string>> = {
  session: (id) => `SELECT pg_terminate_backend(${id})`,
  'prepared transaction': (id) => `ROLLBACK PREPARED ${literal(id)}`,
  'replication slot': (id) => `SELECT pg_drop_replication_slot(${literal(id)})`,
};
