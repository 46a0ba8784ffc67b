// What recovery does about once an hour.
import { runAlone } from '../pool/alone.js';
import type { Pool } from '../pool/pool.js';
import type { Handle } from '../run.js';
import type { Settings } from './options.js';
import { recoveredRoutes } from './routes.js';
import { closeNotedRows, purgeRows } from './rows.js';

/** Each batch commits by itself, so that no lock is held for long. */
const batchSize = 1_000;

/** Closes the rows that were only noted, and purges old ones. It stops after one batch of each, and returns true if more are left. */
export async function keepUp(pool: Pool, settings: Settings): Promise<boolean> {
  const count = async (work: (handle: Handle) => Promise<number>): Promise<number> => {
    let rows = 0;
    await runAlone(pool, async (handle) => void (rows = await work(handle)));
    return rows;
  };
  const types = Array.from(recoveredRoutes.keys());
  const closed = settings.closes
    ? await count((handle) => closeNotedRows(handle, types, settings.clears, batchSize))
    : 0;
  const purged = await count((handle) => purgeRows(handle, settings.retentionMs, batchSize));
  return Math.max(closed, purged) >= batchSize;
}
