import type { Knex } from 'knex';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by. */
export type Database = Knex;

/** The handle of a transaction, as the code that saves the state has it. */
export type Transaction = Knex.Transaction;

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isTransaction === true && !transaction.isCompleted());
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  // Knex has '?' where PostgreSQL has numbers.
  const inOrder = [...statement.matchAll(/\$(\d+)/g)].map(([, number]) => values[Number(number) - 1]);
  const raw: unknown = await transaction.raw(
    statement.replace(/\$\d+/g, '?'),
    (inOrder.length > 0 ? inOrder : [...values]) as Knex.RawBinding[],
  );
  return toResult<Row>(raw);
}

/** PostgreSQL answers an object; MySQL a pair of rows or header, and fields; SQLite the rows. */
function toResult<Row>(raw: unknown): Result<Row> {
  const answer: unknown =
    (Array.isArray(raw) && Array.isArray(raw[1])) || (Array.isArray(raw) && raw.length === 2 && raw[1] === undefined)
      ? raw[0]
      : raw;
  if (Array.isArray(answer)) return { rows: answer as Row[], affected: answer.length };
  const {
    rows = [],
    rowCount,
    affectedRows,
  } = answer as { readonly rows?: Row[]; readonly rowCount?: number; readonly affectedRows?: number };
  return { rows, affected: rowCount ?? affectedRows ?? 0 };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction(work, { isolationLevel: 'read committed' });
}
