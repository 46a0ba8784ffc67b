// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import type { ClientBase, Pool } from 'pg';
import type { Result } from '../../store/shared/types.js';
import { asRuntimeValues } from './reset-errors.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = Pool;

/** A connection with an open transaction. */
export type Transaction = ClientBase;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export async function isActive(transaction: Transaction): Promise<boolean> {
  const { getTransactionStatus } = transaction as { readonly getTransactionStatus?: () => string | null };
  if (getTransactionStatus !== undefined) return getTransactionStatus.call(transaction) === 'T';
  // Older clients do not report it, but SAVEPOINT succeeds only inside a transaction.
  return transaction.query('SAVEPOINT outbox').then(
    () => true,
    () => false,
  );
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const { rows, rowCount } = await transaction.query(statement, asRuntimeValues(values));
  return { rows: rows as Row[], affected: rowCount ?? 0 };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  const client = await database.connect();
  let fault: Error | undefined;
  try {
    await client.query('BEGIN ISOLATION LEVEL READ COMMITTED');
    const result = await work(client);
    await client.query('COMMIT');
    return result;
  } catch (error) {
    // Discard a connection that cannot roll back.
    await client.query('ROLLBACK').catch((reason: unknown) => {
      fault = reason instanceof Error ? reason : new Error(String(reason));
    });
    throw error;
  } finally {
    client.release(fault);
  }
}
