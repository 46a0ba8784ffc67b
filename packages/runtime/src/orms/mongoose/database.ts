import mongoose from 'mongoose';
import type { ClientSession, Connection, mongo } from 'mongoose';
import { topologyOf } from '../mongodb/versions.js';

/** What the service reaches its database by. */
export type Database = Connection;

/** The session in whose transaction the code saves the state. */
export type Transaction = ClientSession;

/** Whether what is done with this session can still be rolled back: one without a transaction commits each statement. */
export function isActive(transaction: Transaction): Promise<boolean> {
  return Promise.resolve(transaction.inTransaction());
}

/** A collection beside those of the models: in the database of the connection that began the session. */
export function collectionOf<Fields extends mongo.Document>(
  transaction: Transaction,
  name: string,
): mongo.Collection<Fields> {
  // From Mongoose 6 on, every session has its client; the types of the driver do not tell.
  const { client } = transaction as unknown as { readonly client?: unknown };
  const isOfSession = (own: unknown): boolean =>
    client === undefined ? topologyOf(own) === topologyOf(transaction) : own === client;
  const connection = mongoose.connections.find((one) => isOfSession(one.getClient()));
  if (connection?.db === undefined) throw new Error('this session is of no connection of Mongoose');
  return connection.db.collection<Fields>(name);
}

/** What the relay works in. Each of its statements is whole by itself: a transaction would keep other relays waiting when this one dies in it. */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  // Before version 6, the driver's `withSession` drops the result.
  const session = database.getClient().startSession();
  try {
    return await work(session);
  } finally {
    await session.endSession();
  }
}
