import type { Connection, Pool, ResultSetHeader } from 'mysql2/promise';
import type { Result } from '../../store/shared/types.js';
import { withPromises } from './promises.js';

/** What the service reaches its database by. */
export type Database = Pool;

/** The connection on which the code that saves the state has begun its transaction. */
export type Transaction = Connection;

const statusInTransaction = 1; // SERVER_STATUS_IN_TRANS of the protocol

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export async function isActive(transaction: Transaction): Promise<boolean> {
  const [{ serverStatus }] = await withPromises(transaction).query<ResultSetHeader & { readonly serverStatus: number }>(
    'DO 0',
  );
  return (serverStatus & statusInTransaction) !== 0;
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const [answer] = await withPromises(transaction).query(statement, [...values]);
  return Array.isArray(answer)
    ? { rows: answer as Row[], affected: answer.length }
    : { rows: [], affected: answer.affectedRows };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  const connection = await withPromises(database).getConnection();
  let isUsable = true;
  try {
    await connection.query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    await connection.beginTransaction();
    const result = await work(connection);
    await connection.commit();
    return result;
  } catch (error) {
    await connection.rollback().catch(() => {
      isUsable = false;
    });
    throw error;
  } finally {
    if (isUsable) connection.release();
    else connection.destroy();
  }
}
