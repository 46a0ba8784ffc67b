// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import { CompiledQuery } from 'kysely';
import type { Transaction as KyselyTransaction } from 'kysely';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, runBelowKysely } from '../shared/below-orm.js';

/** The service's Kysely instance, for any schema. */
export interface Database extends Pick<Transaction, 'executeQuery'> {
  /** Opens a transaction. */
  transaction(): {
    setIsolationLevel(level: 'read committed'): {
      execute<T>(work: (transaction: Transaction) => Promise<T>): Promise<T>;
    };
  };
}

/** The handle of an open transaction, for any schema. */
export type Transaction = Pick<KyselyTransaction<unknown>, 'isTransaction' | 'executeQuery'>;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isTransaction);
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Pick<Transaction, 'executeQuery'>,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const query = CompiledQuery.raw(statement, [...values]);
  const below = carriesMessages(statement, values) && runBelowKysely<Row>(transaction, query);
  if (below) return below;
  const { rows, numAffectedRows } = await transaction.executeQuery<Row>(query);
  return { rows, affected: Number(numAffectedRows ?? 0) };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction().setIsolationLevel('read committed').execute(work);
}
