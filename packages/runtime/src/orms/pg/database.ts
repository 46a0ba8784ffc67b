import type { ClientBase, Pool } from 'pg';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by. */
export type Database = Pool;

/** The client on which the code that saves the state has begun its transaction. */
export type Transaction = ClientBase;

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export async function isActive(transaction: Transaction): Promise<boolean> {
  const { getTransactionStatus } = transaction as { readonly getTransactionStatus?: () => string | null };
  if (getTransactionStatus !== undefined) return getTransactionStatus.call(transaction) === 'T';
  // Older clients do not tell, but the server does: it has savepoints in transactions only.
  return transaction.query('SAVEPOINT outbox').then(
    () => true,
    () => false,
  );
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const { rows, rowCount } = await transaction.query(statement, [...values]);
  return { rows: rows as Row[], affected: rowCount ?? 0 };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  const client = await database.connect();
  let fault: Error | undefined;
  try {
    await client.query('BEGIN ISOLATION LEVEL READ COMMITTED');
    const result = await work(client);
    await client.query('COMMIT');
    return result;
  } catch (error) {
    // A connection that can't even roll back is of no use to anybody.
    await client.query('ROLLBACK').catch((reason: unknown) => {
      fault = reason instanceof Error ? reason : new Error(String(reason));
    });
    throw error;
  } finally {
    client.release(fault);
  }
}
