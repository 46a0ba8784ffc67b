// On MySQL and MariaDB, a failed statement leaves the transaction as it was, unless it has lost a deadlock.
import { isTestRun } from '../../common/mocks.js';
import { now } from '../../common/real-timers.js';
import { hasRolledBack } from '../../core/connection/mysql-lock-limit.js';
import { isTraceOn } from '../../prove/trace.js';
import { run } from '../../store/run.js';
import type { Handle, Runner } from '../../store/run.js';
import { isConflict } from '../../store/shared/database-errors.js';
import type { Guard } from '../guard-types.js';

/** The source text of each callback of `transaction` that was last seen to write, or to store without a write. */
const seenWriting = new Set<string>();
const seenEmpty = new Set<string>();
const maxSeen = 10_000;

export const guard: Guard = {
  async insert({ handle }, insert, { limit }) {
    const beganAt = now();
    try {
      await insert(limit.addTo(handle));
      return { kind: 'stored' };
    } catch (error) {
      const runner: Runner = { runStatement: (statement, values) => run(handle, statement, values) };
      if (isConflict(error) || (await hasRolledBack(runner, error, now() - beganAt).catch(() => true))) throw error;
      return { kind: 'failed', error };
    }
  },

  // An ordinary user is told only how many writes a session has sent. Comparing that costs two round trips, so outside
  // `prove` it ends once a callback has written.
  async watchWrites({ handle }, work) {
    const key = String(work);
    if (!isTraceOn() && (isTestRun || seenWriting.has(key) || seenWriting.size >= maxSeen)) return undefined;
    const before = await countWrites(handle);
    // So a callback that stores nothing is not watched again either.
    if (!seenEmpty.has(key)) seenWriting.add(key);
    return async () => {
      const after = before === null ? null : await countWrites(handle);
      if (after === null) return 'unknown';
      const [own, other] = after === before ? [seenEmpty, seenWriting] : [seenWriting, seenEmpty];
      own.add(key);
      other.delete(key);
      return after === before ? 'empty' : 'written';
    };
  },
};

async function countWrites(handle: Handle): Promise<number | null> {
  const show = "SHOW SESSION STATUS WHERE Variable_name REGEXP '^Com_(insert|update|delete|replace|load|call)'";
  try {
    const { rows } = await run<{ readonly Value: unknown }>(handle, show);
    const total = rows.reduce((sum, { Value }) => sum + Number(Value), 0);
    return rows.length === 0 || Number.isNaN(total) ? null : total;
  } catch {
    return null;
  }
}
