// Plain transactions with Postgres.js. `scope/explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { toHandle } from '../../scope/explicit/library-types.js';
import type { Library } from '../../scope/explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';

interface Sql {
  unsafe(text: string, values: unknown[]): PromiseLike<unknown[] & { count?: number }>;
  /** Only the pool has it. */
  begin?(work: (sql: Sql) => Promise<void>): Promise<unknown>;
  /** Only the argument of `begin` has it. */
  savepoint?: (work: (sql: Sql) => Promise<void>) => Promise<unknown>;
}

export const postgresJs: Library<Sql> = {
  dialectOf: (given) => (typeof given === 'function' && hasMethod(given, 'unsafe') ? 'postgresql' : null),
  // It does not tell.
  stateOf: () => 'connected',
  transact: (sql, body) =>
    sql.begin === undefined
      ? body(sql, false)
      : stopIfLost(
          (work) => sql.begin?.(work),
          (each) => body(each, true),
        ),
  withoutTransaction: (sql) => sql,
  enter(sql) {
    if (hasMethod(sql, 'begin')) return null;
    const { savepoint } = sql;
    const inSavepoint = savepoint && ((work: Work) => runInSavepoint(savepoint, work));
    return { handle: handleOf(sql), attempt: sql, inSavepoint };
  },
  borrow: (sql) => ({ handle: handleOf(sql) }),
};

type Work = (handle: Handle) => Promise<void>;

async function runInSavepoint(savepoint: NonNullable<Sql['savepoint']>, work: Work): Promise<void> {
  let failure: unknown;
  const run = (sql: Sql): Promise<void> =>
    work(handleOf(sql)).catch((error: Error) => Promise.reject((failure = error)));
  await stopIfLost(savepoint, run).catch((error: unknown) => {
    if (error !== failure || isLost(error)) throw error;
  });
}

function handleOf(sql: Sql): Handle {
  return toHandle(async (statement, values) => {
    const rows = await sql.unsafe(statement, values.slice());
    return { rows: Array.from(rows), affected: rows.count ?? 0 };
  });
}

/**
 * Runs `work` through `begin`. A rollback on a closed connection of Postgres.js ends the process, so after such an error
 * `begin` is never told. The pool has taken that connection back by itself.
 */
export function stopIfLost<Handed>(
  begin: (work: (handed: Handed) => Promise<void>) => PromiseLike<unknown> | undefined,
  work: (handed: Handed) => Promise<void>,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const stop = (error: Error): Promise<never> =>
      isLost(error) ? new Promise(() => reject(error)) : Promise.reject(error);
    begin((handed) => work(handed).catch(stop))?.then(resolve, reject);
  });
}

/** Postgres.js gives the error of a query these fields, and Drizzle wraps it. */
function isLost(error: unknown): boolean {
  const isOfQuery = [error, propertyOf(error, 'cause')].some((each) =>
    ['args', 'types'].every((name) => name in Object(each)),
  );
  return isOfQuery && hasCode(error, /^(?:CONNECTION_\w+|57P0\d|ECONNRESET|EPIPE|ETIMEDOUT)$/);
}
