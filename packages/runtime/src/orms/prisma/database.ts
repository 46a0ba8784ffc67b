// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import type { Result } from '../../store/shared/types.js';

/** The handle of a transaction, as `$transaction(async (tx) => …)` gives it. Prisma makes its types for each project: this is what they have in common. */
export interface Transaction {
  /** Runs a statement, and returns its rows. */
  $queryRawUnsafe<T = unknown>(statement: string, ...values: unknown[]): PromiseLike<T>;
  /** Runs a statement, and returns the number of changed rows. */
  $executeRawUnsafe(statement: string, ...values: unknown[]): PromiseLike<number>;
}

/** The service's `PrismaClient`. */
export interface Database extends Transaction {
  /** Runs `work` in an interactive transaction. */
  $transaction<T>(
    work: (transaction: Transaction) => Promise<T>,
    options?: { readonly isolationLevel?: 'ReadCommitted'; readonly timeout?: number },
  ): Promise<T>;
}

/** Prisma rolls a transaction back after this time, so it must exceed the longest work of `inTransaction`. */
const longestMs = 120_000;

/** Whether the handle is a transaction. Only the client itself has `$connect`. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve((transaction as { readonly $connect?: unknown }).$connect === undefined);
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Transaction,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  if (!/^\s*SELECT\b|\bRETURNING\b/i.test(statement))
    return { rows: [], affected: await transaction.$executeRawUnsafe(statement, ...values) };
  const rows = await transaction.$queryRawUnsafe<readonly Row[]>(statement, ...values);
  return { rows, affected: rows.length };
}

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  // Accelerate rejects a timeout above its own limit, so there the client's setting applies.
  const { _engineConfig: config } = database as { readonly _engineConfig?: { readonly accelerateUrl?: string } };
  return database.$transaction(work, {
    isolationLevel: 'ReadCommitted',
    ...(config?.accelerateUrl === undefined ? { timeout: longestMs } : {}),
  });
}
