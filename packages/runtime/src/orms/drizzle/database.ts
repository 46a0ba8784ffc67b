// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import { sql } from 'drizzle-orm';
import type { SQL } from 'drizzle-orm';
import { propertyOf } from '../../common/reflection.js';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, throwWithoutValues } from '../shared/below-orm.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export interface Database extends Pick<Transaction, 'execute'> {
  /** Opens a transaction. */
  transaction<T>(
    work: (transaction: Transaction) => Promise<T>,
    config?: { isolationLevel?: 'read committed' },
  ): Promise<T>;
}

/** The handle of an open transaction, for any schema. */
export interface Transaction {
  /** Runs one statement. */
  execute(query: SQL): PromiseLike<unknown>;
  /** Only a transaction has this method, which is how `isActive` recognizes one. */
  rollback(): never;
}

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve('rollback' in transaction);
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Pick<Transaction, 'execute'>,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const numbers = [...statement.matchAll(/\$(\d+)/g)].map(([, number]) => Number(number) - 1);
  const chunks = statement
    .split(/\$\d+|\?/)
    .flatMap((text, index) =>
      index === 0 ? [sql.raw(text)] : [sql`${sql.param(values[numbers[index - 1] ?? index - 1])}`, sql.raw(text)],
    );
  const running = transaction.execute(sql.join(chunks));
  // The message of Drizzle's error has the values. The driver's error is its cause.
  const throwCause = (error: unknown): never => throwWithoutValues(propertyOf(error, 'cause') ?? error);
  return toResult<Row>(await (carriesMessages(statement, values) ? running.then(null, throwCause) : running));
}

/** node-postgres returns an object, Postgres.js returns the rows, and mysql2 returns `[rows or header, fields]`. */
function toResult<Row>(raw: unknown): Result<Row> {
  const answer: unknown =
    Array.isArray(raw) && raw.length === 2 && (Array.isArray(raw[1]) || raw[1] === undefined) ? raw[0] : raw;
  const { rows, rowCount, affectedRows, count } = answer as {
    readonly rows?: Row[];
    readonly rowCount?: number;
    readonly affectedRows?: number;
    readonly count?: number;
  };
  return {
    rows: Array.isArray(answer) ? (answer as Row[]) : (rows ?? []),
    affected: rowCount ?? affectedRows ?? count ?? 0,
  };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction(work, { isolationLevel: 'read committed' });
}
