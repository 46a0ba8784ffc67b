// Gives the runtime its collections and sessions through this library. Callers reach it through
// `store/shared/database`.

import type { ClientSession, Collection, Document, MongoClient } from 'mongodb';
import { settings } from '../../common/settings.js';
import { findOlderClient } from './versions.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = MongoClient;

/** A session with an open transaction. */
export type Transaction = ClientSession;

const clients = new WeakMap<Transaction, Database>();

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.inTransaction());
}

/** A collection beside those of the service: in the database that its connection string names. */
export function collectionOf<Fields extends Document>(transaction: Transaction, name: string): Collection<Fields> {
  // From version 4 on, every session has its client; the types of the driver do not tell.
  const own = (transaction as unknown as { readonly client?: MongoClient }).client ?? clients.get(transaction);
  const client = own ?? (findOlderClient(transaction) as MongoClient | undefined);
  if (client === undefined) throw new Error('this session has no client: pass that to joinPool');
  return client.db(settings.database || undefined).collection<Fields>(name);
}

/**
 * Runs `work` in a session, without a transaction. Each of the relay's commands is atomic, and the transaction of a
 * relay that died would block the others.
 */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  // Before version 6, the driver's `withSession` drops the result.
  const session = database.startSession();
  clients.set(session, database);
  try {
    return await work(session);
  } finally {
    await session.endSession();
  }
}
