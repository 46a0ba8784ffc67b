import { IsolationLevel } from '@mikro-orm/core';
import type { EntityManager } from '@mikro-orm/core';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by. */
export type Database = EntityManager;

/** The entity manager of a transaction, as the code that saves the state has it. */
export type Transaction = EntityManager;

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isInTransaction());
}

/** Runs one statement in the transaction, or by itself on the database, without a flush. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Transaction,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  // MikroORM has '?' where PostgreSQL has numbers.
  const inOrder = [...statement.matchAll(/\$(\d+)/g)].map(([, number]) => values[Number(number) - 1]);
  const answer: unknown = await transaction
    .getConnection()
    .execute(
      statement.replace(/\$\d+/g, '?'),
      inOrder.length > 0 ? inOrder : [...values],
      'run',
      transaction.getTransactionContext(),
    );
  if (Array.isArray(answer)) return { rows: answer as Row[], affected: answer.length };
  const { rows = [], affectedRows } = answer as { readonly rows?: Row[]; readonly affectedRows: number };
  return { rows, affected: affectedRows };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.fork().transactional(work, { isolationLevel: IsolationLevel.READ_COMMITTED });
}
