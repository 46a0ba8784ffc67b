// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import { IsolationLevel } from '@mikro-orm/core';
import type { EntityManager } from '@mikro-orm/core';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, runBelowKnex, runBelowKysely } from '../shared/below-orm.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = EntityManager;

/** The entity manager of an open transaction. */
export type Transaction = EntityManager;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isInTransaction());
}

/** Runs one statement without a flush. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Transaction,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  if (carriesMessages(statement, values)) {
    // That is Knex's before version 7, and Kysely's from then on.
    const context: unknown = transaction.getTransactionContext();
    const below = await (runBelowKysely<Row>(context, { sql: statement, parameters: values }) ??
      runBelowKnex<Row>(context, statement, values));
    if (below !== null) return below;
  }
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

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.fork().transactional(work, { isolationLevel: IsolationLevel.READ_COMMITTED });
}
