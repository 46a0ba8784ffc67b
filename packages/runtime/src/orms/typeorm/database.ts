import type { DataSource, EntityManager } from 'typeorm';
import type { Result } from '../../store/shared/types.js';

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
  const runner: { query(statement: string, values: unknown[], isStructured: true): Promise<unknown> } =
    transaction.queryRunner;
  return toResult<Row>(await runner.query(statement, [...values], true));
}

/** Before 0.2.36, a query runner returns no structured result: it returns rows, or MySQL's header, or PostgreSQL's rows and count. */
function toResult<Row>(answer: unknown): Result<Row> {
  if (!Array.isArray(answer)) {
    const result = Object(answer) as { records?: Row[]; affected?: number; affectedRows?: number };
    return { rows: result.records ?? [], affected: result.affected ?? result.affectedRows ?? 0 };
  }
  const [rows, count] = answer as unknown[];
  return Array.isArray(rows)
    ? { rows: rows as Row[], affected: Number(count) }
    : { rows: answer as Row[], affected: answer.length };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction('READ COMMITTED', work);
}
