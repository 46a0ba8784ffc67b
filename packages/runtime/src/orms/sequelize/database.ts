// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import { Transaction as SequelizeTransaction } from 'sequelize';
import type { Sequelize } from 'sequelize';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, throwWithoutValues } from '../shared/below-orm.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = Sequelize;

/** The database library's handle for an open transaction, such as an entity manager, a connection or a session. */
export type Transaction = SequelizeTransaction;

/** What every transaction of Sequelize has, and its types leave out. */
type Inside = { readonly sequelize: Sequelize; readonly finished?: string };

/** The service's own defaults for queries must neither change the shape of a result, nor add a statement. */
const plainResult: object = { type: 'RAW', nest: false, plain: false, supportsSearchPath: false };

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(
    transaction instanceof SequelizeTransaction && (transaction as unknown as Inside).finished === undefined,
  );
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  handle: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const [sequelize, transaction] =
    handle instanceof SequelizeTransaction ? [(handle as unknown as Inside).sequelize, handle] : [handle, null];
  let count = 0;
  // Sequelize numbers its parameters for every database.
  const numbered = statement.includes('$1') ? statement : statement.replace(/\?/g, () => `$${(count += 1)}`);
  const options = { ...plainResult, bind: [...values], transaction };
  const running: PromiseLike<[unknown, unknown]> = sequelize.query(numbered, options);
  const [answer, metadata] = await (carriesMessages(statement, values)
    ? running.then(null, throwWithoutValues)
    : running);
  // The driver 'mariadb' has the count in its answer.
  const { rowCount, affectedRows } = (metadata ?? answer ?? {}) as {
    readonly rowCount?: number;
    readonly affectedRows?: number;
  };
  const rows = Array.isArray(answer) ? (answer as Row[]) : [];
  return { rows, affected: rowCount ?? affectedRows ?? (typeof metadata === 'number' ? metadata : rows.length) };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction({ isolationLevel: SequelizeTransaction.ISOLATION_LEVELS.READ_COMMITTED }, work);
}
