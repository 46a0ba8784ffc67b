// A handler does not wait long for the insert of its rows. If that commits after all, recovery must neither repeat the
// send nor follow its error, so the rows are then marked or deleted like any others.
import type { OutboxRow } from '../../store/shared/types.js';
import { deleteRows } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import type { Pool } from '../connection/pool.js';
import { findLateWork, notesIn, runAlone } from '../connection/separate-connection.js';
import { releaseRows } from '../sends/recovery-link.js';
import { outside } from '../state/frames.js';
import { findPools } from '../state/join-link.js';
import type { Stored } from './ordered-sends.js';

/** Returns null if the insert that has failed with `error` cannot commit any more. */
export function findLateRows(pool: Pool, rows: readonly OutboxRow[], error: unknown): Stored | null {
  const inserting = findLateWork(error);
  if (inserting === undefined) return null;
  const release = (): void => releaseRows(rows);
  // A query would connect some clients again that the service has closed.
  const afterInsert = (act: () => unknown): void =>
    void inserting.then(() => (findPools().includes(pool) ? outside(act) : release()), release);
  const remove = (ids: readonly string[]): Promise<void> =>
    runAlone(pool, (handle) => deleteRows(handle, ids), true)
      .catch((cause: unknown) => log.error(`the late rows ${ids.join(', ')} stay, so they may be sent.`, cause))
      .then(() => releaseRows(ids.map((id) => ({ id }))));
  return {
    isLate: true,
    note: (ids) => afterInsert(() => notesIn(pool)(ids)),
    remove: (ids) => Promise.resolve(afterInsert(() => remove(ids))),
  };
}
