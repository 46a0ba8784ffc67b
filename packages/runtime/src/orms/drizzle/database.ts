import { sql } from 'drizzle-orm';
import type { SQL } from 'drizzle-orm';
import type { Result } from '../../store/shared/types.js';

/** What the service reaches its database by. */
export interface Database extends Pick<Transaction, 'execute'> {
  transaction<T>(
    work: (transaction: Transaction) => Promise<T>,
    config?: { isolationLevel?: 'read committed' },
  ): Promise<T>;
}

/** The handle of a transaction, as the code that saves the state has it, whatever its schema. */
export interface Transaction {
  execute(query: SQL): PromiseLike<unknown>;
  rollback(): never;
}

/** Whether what is done with this handle can still be rolled back: a handle without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve('rollback' in transaction);
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
export async function run<Row>(
  transaction: Pick<Transaction, 'execute'>,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const numbers = [...statement.matchAll(/\$(\d+)/g)].map(([, number]) => Number(number) - 1);
  const chunks = statement
    .split(/\$\d+|\?/)
    .flatMap((text, index) =>
      index === 0 ? [sql.raw(text)] : [sql`${sql.param(values[numbers[index - 1] ?? index - 1])}`, sql.raw(text)],
    );
  return toResult<Row>(await transaction.execute(sql.join(chunks)));
}

/** node-postgres answers an object, Postgres.js the rows, mysql2 a pair of rows or header, and fields. */
function toResult<Row>(raw: unknown): Result<Row> {
  const answer: unknown =
    Array.isArray(raw) && raw.length === 2 && (Array.isArray(raw[1]) || raw[1] === undefined) ? raw[0] : raw;
  const { rows, rowCount, affectedRows, count } = answer as {
    readonly rows?: Row[];
    readonly rowCount?: number;
    readonly affectedRows?: number;
    readonly count?: number;
  };
  return {
    rows: Array.isArray(answer) ? (answer as Row[]) : (rows ?? []),
    affected: rowCount ?? affectedRows ?? count ?? 0,
  };
}

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction(work, { isolationLevel: 'read committed' });
}
