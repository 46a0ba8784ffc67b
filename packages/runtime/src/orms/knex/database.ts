// Runs the runtime's own SQL and transactions through this library. Callers reach it through `store/shared/database`.

import type { Knex } from 'knex';
import type { Result } from '../../store/shared/types.js';
import { carriesMessages, runBelowKnex } from '../shared/below-orm.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = Knex;

/** The database library's handle for an open transaction, such as an entity manager, a connection or a session. */
export type Transaction = Knex.Transaction;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.isTransaction === true && !transaction.isCompleted());
}

/** Runs one statement, in a transaction or directly on the database. `Row` is the unchecked type of the result rows. */
export async function run<Row>(
  transaction: Transaction | Database,
  statement: string,
  values: readonly unknown[] = [],
): Promise<Result<Row>> {
  const below = carriesMessages(statement, values) && (await runBelowKnex<Row>(transaction, statement, values));
  if (below) return below;
  // Knex has '?' where PostgreSQL has numbers.
  const inOrder = [...statement.matchAll(/\$(\d+)/g)].map(([, number]) => values[Number(number) - 1]);
  const query = transaction.raw(
    statement.replace(/\$\d+/g, '?'),
    (inOrder.length > 0 ? inOrder : [...values]) as Knex.RawBinding[],
  );
  // The service's `postProcessResponse` must not rename or reshape these results.
  const { client } = query as { client?: { config?: { postProcessResponse?: unknown } } };
  if (client?.config?.postProcessResponse !== undefined)
    Object.assign(query, {
      client: Object.create(client, { postProcessResponse: { value: (raw: unknown) => raw } }) as object,
    });
  return toResult<Row>(await query);
}

/** PostgreSQL returns an object, MySQL returns `[rows or header, fields]`, and SQLite returns the rows. */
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

/** Runs `work` in a new READ COMMITTED transaction, which commits if `work` resolves and rolls back if it rejects. */
export function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  return database.transaction(work, { isolationLevel: 'read committed' });
}
