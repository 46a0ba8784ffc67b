import type { ClientSession, Collection, Document, MongoClient } from 'mongodb';
import { settings } from '../../common/settings.js';
import { findOlderClient } from './versions.js';

/** What the service reaches its database by. */
export type Database = MongoClient;

/** The session in whose transaction the code saves the state. */
export type Transaction = ClientSession;

const clients = new WeakMap<Transaction, Database>();

/** Whether what is done with this session can still be rolled back: one without a transaction commits each statement. */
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

/** What the relay works in. Each of its statements is whole by itself: a transaction would keep other relays waiting when this one dies in it. */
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
