import { CompiledQuery } from 'kysely';
import type { Transaction as KyselyTransaction } from 'kysely';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by: a Kysely, whatever its tables. */
export interface Database extends Pick<Transaction, 'executeQuery'> {
  transaction(): {
    setIsolationLevel(level: 'read committed'): {
      execute<T>(work: (transaction: Transaction) => Promise<T>): Promise<T>;
    };
  };
}

/** The handle of a transaction, as the code that saves the state has it, whatever its tables. */
export type Transaction = Pick<KyselyTransaction<unknown>, 'isTransaction' | 'executeQuery'>;

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isTransaction);
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Pick<Transaction, 'executeQuery'>,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const { rows, numAffectedRows } = await transaction.executeQuery<Row>(CompiledQuery.raw(statement, [...values]));
  return { rows, affected: Number(numAffectedRows ?? 0) };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction().setIsolationLevel('read committed').execute(work);
}
