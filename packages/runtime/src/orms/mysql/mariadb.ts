// Recognizes the objects of the driver mariadb, and runs the runtime's statements on them.
import { hasMethod, propertyOf } from '../../common/reflection.js';

interface Queryable {
  query(statement: object, values: readonly unknown[]): Promise<unknown>;
}

/** True for a pool or a connection of mariadb with promises. */
export function isOfMariadb(given: unknown): boolean {
  const isOfDriver = hasMethod(given, 'queryStream') || hasMethod(given, 'taskQueueSize');
  return isOfDriver && !/callback/i.test(String(propertyOf(propertyOf(given, 'constructor'), 'name')));
}

export function isMariadbPool(given: unknown): boolean {
  return isOfMariadb(given) && hasMethod(given, 'getConnection');
}

const plainFormats = {
  rowsAsArray: false,
  nestTables: false,
  namedPlaceholders: false,
  typeCast: (_: unknown, next: () => unknown) => next(),
};

/** Resolves to the rows or the counts as mysql2 has them, whatever formats the pool has. */
export async function queryMariadb(client: object, sql: string, values: readonly unknown[] = []): Promise<unknown> {
  const given = await (client as Queryable).query({ sql, ...plainFormats }, [...values]);
  // With `metaAsArray`, the columns come second. Version 2 cannot turn that off for one statement.
  const answer: unknown = Array.isArray(given) && Array.isArray(given[1]) ? given[0] : given;
  if (Array.isArray(answer)) return answer.map(withoutBigInts);
  return { ...withoutBigInts(answer), serverStatus: propertyOf(propertyOf(client, 'info'), 'status') };
}

function withoutBigInts(row: unknown): object {
  const entries = Object.entries<unknown>(Object(row) as Record<string, unknown>);
  return Object.fromEntries(entries.map(([name, value]) => [name, typeof value === 'bigint' ? Number(value) : value]));
}
