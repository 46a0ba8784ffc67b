import type { DataSource, EntityManager } from 'typeorm';
import type { Result } from './types.js';

/** What the service reaches its database by. */
export type Database = DataSource;

/** The handle of a transaction, as the code that saves the state has it. */
export type Transaction = EntityManager;

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.queryRunner?.isTransactionActive === true);
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  if ('manager' in transaction) {
    const rows: Row[] = await transaction.query(statement, [...values]);
    return { rows, affected: rows.length };
  }
  if (transaction.queryRunner === undefined) throw new Error('this handle has no transaction');
  const { records, affected } = await transaction.queryRunner.query(statement, [...values], true);
  return { rows: records as Row[], affected: affected ?? 0 };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction('READ COMMITTED', work);
}
