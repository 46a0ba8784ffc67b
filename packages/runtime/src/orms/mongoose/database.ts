// Gives the runtime its collections and sessions through this library. Callers reach it through
// `store/shared/database`.

import mongoose from 'mongoose';
import type { ClientSession, Connection, mongo } from 'mongoose';
import { topologyOf } from '../mongodb/versions.js';

/** The object through which the service reaches its database: a pool, client or data source, depending on the library. */
export type Database = Connection;

/** A session with an open transaction. */
export type Transaction = ClientSession;

/** Whether the handle has an open transaction. Without one, each statement would commit by itself. */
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
  if (connection?.db === undefined) throw new Error('this session does not belong to a Mongoose connection');
  return connection.db.collection<Fields>(name);
}

/**
 * Runs `work` in a session, without a transaction. Each of the relay's commands is atomic, and the transaction of a
 * relay that died would block the others.
 */
export async function inTransaction<T>(database: Database, work: (transaction: Transaction) => Promise<T>): Promise<T> {
  // Before version 6, the driver's `withSession` drops the result.
  const session = database.getClient().startSession();
  try {
    return await work(session);
  } finally {
    await session.endSession();
  }
}
