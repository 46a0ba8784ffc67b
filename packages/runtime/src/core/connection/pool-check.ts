// Tries once for each pool whether its settings let the runtime's own statements work. It sends a value and reads it
// back, so it also notices a setting that the runtime does not know.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import { log } from '../../telemetry/logger.js';
import type { Pool } from './pool.js';

const checked = new WeakSet<Pool>();
const text = 'a "quoted" \\ text';

/** Logs what is wrong. Never rejects: after an error of the database, it tries again at the next call. */
export async function checkPool(pool: Pool, handle: Handle): Promise<void> {
  if (checked.has(pool)) return;
  const fault = await findFault(pool, handle).catch((): undefined => undefined);
  if (fault === undefined) return;
  checked.add(pool);
  if (fault !== null)
    log.error(`THE POOL'S SETTINGS BREAK THE OUTBOX, so events may be sent late, twice or never: ${fault}.`);
}

async function findFault({ dialect, database }: Pool, handle: Handle): Promise<string | null> {
  if (propertyOf(propertyOf(database, 'writeConcern'), 'w') === 0)
    return "writes are not acknowledged. Set 'w: 0' on single models or calls, and not on the client";
  if (!hasMethod(handle, 'runStatement')) return null;
  const isMysql = dialect === 'mysql';
  const select = isMysql
    ? 'SELECT CAST(? AS BINARY) AS sameText, 1.5E0 AS number, @@autocommit AS commits'
    : 'SELECT $1::text AS "sameText", 1.5::float8 AS number, 1 AS commits';
  const valueFault =
    "a value does not come back as it was sent. Look for a custom format of queries, rows or column names, or MySQL's NO_BACKSLASH_ESCAPES";
  try {
    const { rows } = await (handle as unknown as Runner).runStatement<Record<string, unknown>>(select, [text]);
    const { sameText, number, commits } = rows[0] ?? {};
    const returned = ArrayBuffer.isView(sameText) ? Buffer.from(sameText as Uint8Array).toString() : sameText;
    if (returned !== text) return valueFault;
    if (isMysql ? number !== 1.5 : Number(number) !== 1.5 || Number(commits) !== 1)
      return "a type parser or 'binary' changes integers or floats. Set that for your own queries, and not for the pool";
    return Number(commits) === 1
      ? null
      : "its sessions have 'autocommit' off. Turn it on, and begin transactions explicitly";
  } catch (error) {
    // A syntax error.
    if (hasCode(error, /^(?:1064|42601)$/)) return valueFault;
    throw error;
  }
}
