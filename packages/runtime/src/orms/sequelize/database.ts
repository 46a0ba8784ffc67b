import { Transaction as SequelizeTransaction } from 'sequelize';
import type { Sequelize } from 'sequelize';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by. */
export type Database = Sequelize;

/** The handle of a transaction, as the code that saves the state has it. */
export type Transaction = SequelizeTransaction;

/** What every transaction of Sequelize has, and its types leave out. */
type Inside = { readonly sequelize: Sequelize; readonly finished?: string };

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(
    transaction instanceof SequelizeTransaction && (transaction as unknown as Inside).finished === undefined,
  );
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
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
  const [answer, metadata]: [unknown, unknown] = await sequelize.query(numbered, { bind: [...values], transaction });
  // The driver 'mariadb' has the count in its answer.
  const { rowCount, affectedRows } = (metadata ?? answer ?? {}) as {
    readonly rowCount?: number;
    readonly affectedRows?: number;
  };
  const rows = Array.isArray(answer) ? (answer as Row[]) : [];
  return { rows, affected: rowCount ?? affectedRows ?? (typeof metadata === 'number' ? metadata : rows.length) };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction({ isolationLevel: SequelizeTransaction.ISOLATION_LEVELS.READ_COMMITTED }, work);
}
