// Limits how long an insert waits on MySQL and MariaDB. Both have one setting for locked tables, and one for locked rows.

import { now } from '../../common/real-timers.js';
import { hasMethod } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import { ignore, limits } from './pool.js';
import type { Pool } from './pool.js';

interface Server {
  readonly isMariadb: boolean;
  /** Whether the timeout of a row lock ends the whole transaction. That of a table lock never does. */
  readonly rollsBack: boolean;
  /** The session's own limit for a row lock. */
  readonly rowSeconds: number;
}

const known = new WeakMap<Pool, { readonly server: Server; readonly readAt: number }>();

/** Some libraries return a number as a BigInt or as text. */
const question = `SELECT CONCAT(VERSION() LIKE '%MariaDB%', ' ', @@innodb_rollback_on_timeout + 0, ' ',
  @@innodb_lock_wait_timeout) AS traits`;

async function readServer(runner: Runner): Promise<Server> {
  const { rows } = await runner.runStatement<{ readonly traits: unknown }>(question, []);
  const [isMariadb, rollsBack, rowSeconds] = String(rows[0]?.traits).split(' ');
  return { isMariadb: isMariadb === '1', rollsBack: rollsBack === '1', rowSeconds: Number(rowSeconds) };
}

async function findServer(pool: Pool, runner: Runner): Promise<Server> {
  const entry = known.get(pool);
  if (entry !== undefined && now() - entry.readAt < limits.traitsMs) return entry.server;
  // A server that only speaks MySQL's protocol may lack these variables. A lost connection fails the next statement.
  const server = await readServer(runner).catch(() => ({ isMariadb: false, rollsBack: false, rowSeconds: 0 }));
  known.set(pool, { server, readAt: now() });
  return server;
}

/** Returns a handle whose inserts wait for about this long. MySQL's shortest wait is a second. */
export function withMysqlLimit(pool: Pool, handle: Handle, ms: number): Handle {
  if (!hasMethod(handle, 'runStatement')) return handle;
  const runner = handle as unknown as Runner;
  const runStatement = async (statement: string, values: readonly unknown[]): Promise<unknown> => {
    if (!statement.startsWith('INSERT')) return runner.runStatement(statement, values);
    const { isMariadb, rollsBack, rowSeconds } = await findServer(pool, runner);
    // `hasRolledBack` tells the two waits apart by their length.
    const seconds = Math.min(Math.floor(ms / 1_000), rollsBack ? rowSeconds - 1 : Infinity);
    const atLeastOne = Math.max(1, seconds);
    // Where a timeout rolls the transaction back, waiting for a row is the lesser harm.
    const limitsRows = !rollsBack && rowSeconds > limits.patienceMs / 1_000;
    if (isMariadb) {
      const ofRows = limitsRows ? `, innodb_lock_wait_timeout = ${atLeastOne}` : '';
      return runner.runStatement(
        `/*M! SET STATEMENT lock_wait_timeout = ${seconds}${ofRows} FOR */ ${statement}`,
        values,
      );
    }
    const hinted = statement.replace('INSERT', `INSERT /*+ SET_VAR(lock_wait_timeout = ${atLeastOne}) */`);
    const insert = (): Promise<unknown> => runner.runStatement(hinted, values);
    return limitsRows ? withSessionLimit(runner, atLeastOne, insert) : insert();
  };
  return { runStatement } as unknown as Handle;
}

/**
 * MySQL limits row locks only for a whole session, and rejects an expression that is not an integer. Inserts of parallel
 * branches may overlap on one connection, so only the first keeps the session's value.
 */
async function withSessionLimit(runner: Runner, seconds: number, insert: () => Promise<unknown>): Promise<unknown> {
  const own = 'CAST(COALESCE(@outbox_lock_wait, @@innodb_lock_wait_timeout) AS UNSIGNED)';
  const set = `SET @outbox_lock_wait = ${own}, innodb_lock_wait_timeout = ${seconds}`;
  const restore = `SET innodb_lock_wait_timeout = ${own}, @outbox_lock_wait = NULL`;
  const isSet = await runner.runStatement(set, []).then(Boolean, () => false);
  return isSet ? insert().finally(() => runner.runStatement(restore, []).catch(ignore)) : insert();
}

/** Whether a statement's timeout has ended its transaction. Rejects if the connection is lost. */
export async function hasRolledBack(runner: Runner, error: unknown, waitedMs: number): Promise<boolean> {
  const { rollsBack, rowSeconds } = await readServer(runner);
  // Both kinds of lock give the same error, but no wait for a row ends before its limit.
  return rollsBack && hasCode(error, /^1205$/) && waitedMs > rowSeconds * 1_000 - 500;
}
