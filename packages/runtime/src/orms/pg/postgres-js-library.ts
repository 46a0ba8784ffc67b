// Plain transactions with Postgres.js. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { toHandle } from '../../explicit/library-types.js';
import type { Library } from '../../explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';

interface Sql {
  unsafe(text: string, values: unknown[]): PromiseLike<unknown[] & { count?: number }>;
  begin(work: (sql: Sql) => Promise<void>): Promise<unknown>;
}

export const postgresJs: Library<Sql> = {
  dialectOf: (given) => (typeof given === 'function' && hasMethod(given, 'unsafe') ? 'postgresql' : null),
  // The server's parameters arrive with the first connection.
  stateOf: (sql) =>
    isPool(sql) && Object.keys(Object(propertyOf(sql, 'parameters')) as object).length === 0 ? 'idle' : 'connected',
  transact: (sql, body) =>
    isPool(sql)
      ? stopIfLost(
          (work) => sql.begin(work),
          (each: Sql) => body(each, true),
        )
      : body(sql, false),
  withoutTransaction: (sql) => sql,
  enter: (sql) => (isPool(sql) ? null : { handle: handleOf(sql), attempt: sql }),
  borrow: (sql) => ({ handle: handleOf(sql) }),
};

/** From version 4 on, a transaction has a `begin` too. */
function isPool(sql: Sql): boolean {
  return hasMethod(sql, 'end');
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
export function isLost(error: unknown): boolean {
  const isOfQuery = [error, propertyOf(error, 'cause')].some((each) =>
    ['args', 'types'].every((name) => name in Object(each)),
  );
  return isOfQuery && hasCode(error, /^(?:CONNECTION_\w+|57P0\d|ECONNRESET|EPIPE|ETIMEDOUT)$/);
}
