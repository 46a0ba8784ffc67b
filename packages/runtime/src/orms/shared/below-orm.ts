// An ORM logs the values of a statement that fails, and its errors carry them. So a statement with messages among its
// values runs on the connection below the ORM.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Result } from '../../store/shared/types.js';

interface DriverConnection {
  query(statement: string, values: unknown[], callback: (error: Error | null, answer: unknown) => void): unknown;
}

interface KyselyConnection {
  executeQuery(query: object): Promise<{ readonly rows: unknown[] }>;
}

/** Where drivers and ORMs keep a statement's values, or the row that the server has refused. */
const fieldsWithValues = ['sql', 'parameters', 'params', 'bindings', 'detail', 'where'];

/** True for the insert of outbox rows, and for the statement that passes them to a block of PostgreSQL. */
export function carriesMessages(statement: string, values: readonly unknown[]): boolean {
  return values.length > 0 && /\bINSERT\b[^]*\bpayload\b|set_config\('outbox\.insert/.test(statement);
}

/** Throws the error of such a statement, without its values. */
export function throwWithoutValues(error: unknown): never {
  for (const each of [error, ...['cause', 'parent', 'original'].map((name) => propertyOf(error, name))])
    for (const field of fieldsWithValues) Reflect.deleteProperty(Object(each) as object, field);
  throw error;
}

/** Returns null unless it is a connection of pg, mysql2 or mysql. */
export function runOnDriver<Row>(
  connection: unknown,
  statement: string,
  values: readonly unknown[],
): Promise<Result<Row>> | null {
  const isMysql = hasMethod(connection, 'escapeId') && propertyOf(connection, 'config') !== undefined;
  if (!isMysql && !hasMethod(connection, 'escapeIdentifier')) return null;
  return new Promise<Result<Row>>((resolve, reject) => {
    (connection as DriverConnection).query(statement, values.slice(), (error, answer) =>
      error ? reject(error) : resolve({ rows: (propertyOf(answer, 'rows') ?? []) as Row[], affected: 0 }),
    );
  }).catch(throwWithoutValues);
}

/** Resolves to null unless it is an open transaction of Knex on one of those drivers. */
export async function runBelowKnex<Row>(
  transaction: unknown,
  statement: string,
  values: readonly unknown[],
): Promise<Result<Row> | null> {
  const client = propertyOf(transaction, 'client') as { acquireConnection(): Promise<unknown> };
  if (propertyOf(client, 'transacting') !== true || !hasMethod(client, 'acquireConnection')) return null;
  // The client of a transaction has only that connection, which needs no release.
  return runOnDriver<Row>(await client.acquireConnection(), statement, values);
}

/** Returns null unless it is an open transaction of Kysely, which logs by overriding the method on each connection. */
export function runBelowKysely<Row>(
  transaction: unknown,
  query: { readonly sql: string; readonly parameters: readonly unknown[] },
): Promise<Result<Row>> | null {
  const hasEnded = ['isCommitted', 'isRolledBack'].some((name) => propertyOf(transaction, name) === true);
  if (!hasMethod(transaction, 'getExecutor') || hasEnded) return null;
  const run = async (connection: KyselyConnection): Promise<Result<Row>> => {
    const prototype: unknown = Object.getPrototypeOf(connection);
    const unlogged = hasMethod(prototype, 'executeQuery') ? (prototype as KyselyConnection) : connection;
    const { rows } = await unlogged.executeQuery.call(connection, query).catch(throwWithoutValues);
    return { rows: rows as Row[], affected: 0 };
  };
  const owner = transaction as { getExecutor(): { provideConnection(work: typeof run): Promise<Result<Row>> } };
  return owner.getExecutor().provideConnection(run);
}
