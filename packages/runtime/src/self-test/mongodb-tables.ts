// Creates, reads and drops the self-test's temporary collections on MongoDB.

import { collectionOf, inTransaction } from '../orms/mongodb/database.js';
import type { Database, Transaction } from '../orms/mongodb/database.js';

type Filter = Readonly<Record<string, string>>;

function open(database: Database, table: string): Promise<ReturnType<typeof collectionOf>> {
  return inTransaction(database, (session) => Promise.resolve(collectionOf(session, table.replace(/"/g, ''))));
}

/** The first write creates a collection, so no check has to be skipped. */
export const isMissing: (context: object, table: string) => Promise<boolean> = () => Promise.resolve(false);

export const listLimits: (context: object) => Promise<readonly string[]> = () => Promise.resolve([]);

/** An index creates its collection. */
export async function createTable(database: Database, table: string): Promise<unknown> {
  return (await open(database, table)).createIndex({ amount: 1 });
}

/** Creates an empty collection with the indexes of another, which may not exist yet. */
export async function createTableLike(
  { database }: { database: Database },
  table: string,
  model: string,
): Promise<unknown> {
  await createTable(database, table);
  // Older versions of the driver have no type for an index.
  const listed: unknown = await (await open(database, model)).indexes().catch((): never[] => []);
  const indexes = listed as readonly { readonly key: Record<string, 1 | -1>; readonly name?: string }[];
  const copy = await open(database, table);
  const own = indexes.filter(({ name }) => name !== '_id_');
  return Promise.all(own.map(({ key, name = '' }) => copy.createIndex(key, { name })));
}

export async function dropTable({ database }: { url: string; database: Database }, table: string): Promise<unknown> {
  return (await open(database, table)).drop();
}

export async function insert(database: Database, table: string, session?: Transaction): Promise<unknown> {
  return (await open(database, table)).insertOne({ amount: 1 }, session === undefined ? {} : { session });
}

export async function count({ database }: { database: Database }, table: string, filter: Filter = {}): Promise<number> {
  return (await open(database, table)).countDocuments(filter);
}

export async function remove({ database }: { database: Database }, table: string, filter: Filter): Promise<unknown> {
  return (await open(database, table)).deleteMany(filter);
}
