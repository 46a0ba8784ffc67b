// A locked outbox must not hold a handler up, so the insert of its rows waits only briefly.

import { hasMethod } from '../../common/reflection.js';
import type { Handle, Runner } from '../../store/run.js';
import { limits } from '../connection/pool.js';

/** For PostgreSQL. No statement of the code follows in this transaction. */
export function lockTimeout(): string {
  return `SET LOCAL lock_timeout = ${limits.patienceMs}`;
}

/** For MariaDB, which reads the first comment, and MySQL 8, which reads the second. Neither changes the session. */
export function withLockTimeout(handle: Handle): Handle {
  if (!hasMethod(handle, 'runStatement')) return handle;
  const setting = `lock_wait_timeout = ${Math.ceil(limits.patienceMs / 1_000)}`;
  const insert = `/*M! SET STATEMENT ${setting} FOR */ INSERT /*+ SET_VAR(${setting}) */`;
  const runner: unknown = {
    runStatement: (statement: string, values: readonly unknown[]): Promise<unknown> =>
      (handle as unknown as Runner).runStatement(statement.replace(/^INSERT/, insert), values),
  };
  return runner as Handle;
}
