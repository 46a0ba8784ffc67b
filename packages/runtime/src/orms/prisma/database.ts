import type { Result } from '../../store/shared/types.js';

/** The handle of a transaction, as `$transaction(async (tx) => …)` gives it. Prisma makes its types for each project: this is what they have in common. */
export interface Transaction {
  $queryRawUnsafe<T = unknown>(statement: string, ...values: unknown[]): PromiseLike<T>;
  $executeRawUnsafe(statement: string, ...values: unknown[]): PromiseLike<number>;
}

/** What the service reaches its database by: its `PrismaClient`. */
export interface Database extends Transaction {
  $transaction<T>(
    work: (transaction: Transaction) => Promise<T>,
    options?: { readonly isolationLevel?: 'ReadCommitted'; readonly timeout?: number },
  ): Promise<T>;
}

/** Longer than anything that is done in a transaction of its own: after this time Prisma rolls it back. */
const longestMs = 120_000;

/** Whether what is done with this handle can still be rolled back: the client itself commits each statement, and it alone can connect. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve((transaction as { readonly $connect?: unknown }).$connect === undefined);
}

/** Runs one statement in the transaction, or by itself on the database. `Row` is what the statement gives back: its author knows. */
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

/** A transaction of its own: commits when `work` resolves, rolls back when it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  // Accelerate rejects a timeout above its own limit, so there the client's setting applies.
  const { _engineConfig: config } = database as { readonly _engineConfig?: { readonly accelerateUrl?: string } };
  return database.$transaction(work, {
    isolationLevel: 'ReadCommitted',
    ...(config?.accelerateUrl === undefined ? { timeout: longestMs } : {}),
  });
}
