// Tells `outboxify prove` whether an event is stored beside a write. No hook sees the application's statements, so it asks the database.
import { propertyOf } from '../../common/reflection.js';
import type { TracedStore } from '../../prove/trace.js';
import type { Runner } from '../../store/run.js';
import type { Pool } from '../connection/pool.js';
import type { Entered } from './library-types.js';

/** Call it before the event's row is inserted. */
export async function findWriteState({ dialect }: Pool, { handle, attempt }: Entered): Promise<TracedStore> {
  if (dialect === 'mongodb') return propertyOf(attempt, 'state') === 'STARTING_TRANSACTION' ? 'empty' : 'unknown';
  if (dialect !== 'postgresql') return 'unknown';
  // A transaction gets its id with its first write.
  const statement = 'SELECT txid_current_if_assigned()::text AS id';
  const { rows } = await (handle as unknown as Runner).runStatement<{ readonly id: string | null }>(statement, []);
  return typeof rows[0]?.id === 'string' ? 'written' : 'empty';
}
