// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import type { Connection, Pool, ResultSetHeader } from 'mysql2/promise';
import type { Result } from '../../store/shared/types.js';
import { isOfMariadb, queryMariadb } from './mariadb.js';
import { withPromises } from './promises.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = Pool;

/** A connection with an open transaction. */
export type Transaction = Connection;

const statusInTransaction = 1; // SERVER_STATUS_IN_TRANS of the protocol

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export async function isActive(transaction: Transaction): Promise<boolean> {
  const { serverStatus } = (await query(transaction, 'DO 0', [])) as { readonly serverStatus: number };
  return (serverStatus & statusInTransaction) !== 0;
}

async function query(handle: Transaction | Database, statement: string, values: readonly unknown[]): Promise<unknown> {
  if (isOfMariadb(handle)) return queryMariadb(handle, statement, values);
  return (await withPromises(handle).query(statement, [...values]))[0];
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const answer = await query(transaction, statement, values);
  return Array.isArray(answer)
    ? { rows: answer as Row[], affected: answer.length }
    : { rows: [], affected: (answer as ResultSetHeader).affectedRows };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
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
