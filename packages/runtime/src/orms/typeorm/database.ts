// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import { QueryFailedError } from 'typeorm';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';
import { propertyOf } from '../../common/reflection.js';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, runOnDriver } from '../shared/below-orm.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = DataSource;

/** The database library's handle for an open transaction, such as an entity manager, a connection or a session. */
export type Transaction = EntityManager;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.queryRunner?.isTransactionActive === true);
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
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
  const below = carriesMessages(statement, values) && (await runBelow<Row>(transaction.queryRunner, statement, values));
  if (below) return below;
  const runner: { query(statement: string, values: unknown[], isStructured: true): Promise<unknown> } =
    transaction.queryRunner;
  return toResult<Row>(await runner.query(statement, [...values], true));
}

/** On CockroachDB, TypeORM has to see each statement, since it repeats them after a conflict. */
async function runBelow<Row>(
  runner: QueryRunner,
  statement: string,
  values: readonly unknown[],
): Promise<Result<Row> | null> {
  const type = propertyOf(propertyOf(propertyOf(runner, 'driver'), 'options'), 'type');
  if (runner.isReleased || !/^(?:postgres|mysql|mariadb)$/.test(String(type))) return null;
  const running = runOnDriver<Row>(await runner.connect(), statement, values);
  if (running !== null) tellOfInsert(runner);
  return running && running.catch((error: Error) => Promise.reject(new QueryFailedError(statement, [], error)));
}

/** `wakeOnCommit` gets no event from TypeORM for a statement below it. */
function tellOfInsert(queryRunner: QueryRunner): void {
  const source = propertyOf(queryRunner, 'dataSource') ?? propertyOf(queryRunner, 'connection');
  const subscribers = (propertyOf(source, 'subscribers') ?? []) as { afterOutboxInsert?(runner: object): void }[];
  for (const subscriber of subscribers) subscriber.afterOutboxInsert?.(queryRunner);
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

/**
 * Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects.
 * The variants for MongoDB only open a session, without a transaction.
 */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction('READ COMMITTED', work);
}
