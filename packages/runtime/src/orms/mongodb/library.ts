// Plain transactions with MongoDB's driver. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Body, Library } from '../../explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { connectsLazily, findOlderClient, isVersion3, olderClients } from './versions.js';

export interface Session {
  inTransaction(): boolean;
  withTransaction(work: () => Promise<void>, options: object): Promise<unknown>;
  endSession(): unknown;
}

interface Client {
  startSession(): Session;
  db(name: string): { command(command: object): Promise<{ readonly setName?: string; readonly msg?: string }> };
}

/** A transaction cannot read from a secondary, whatever the client prefers. */
export const transactionOptions = { readPreference: 'primary' };

const commandNotFound = 59;
const standalone = new WeakMap<object, boolean>();
const known = new WeakSet<object>();

/** `findClient` returns nothing for an object that has no client yet. */
export function createLibrary(findClient: (given: unknown) => unknown): Library<object> {
  const clientOf = (given: unknown): Client | undefined => findClient(given) as Client | undefined;
  const start = (database: object): Session => {
    const client = clientOf(database);
    if (client === undefined) throw new Error('The database is not connected.');
    return client.startSession();
  };
  return {
    dialectOf: (given) => (isSession(given) || hasMethod(clientOf(given), 'startSession') ? 'mongodb' : null),
    stateOf(database) {
      if (isSession(database) || hasConnected(clientOf(database))) return 'connected';
      return connectsLazily(clientOf(database)) ? 'idle' : 'closed';
    },
    async findObstacle(database) {
      if (isSession(database)) return null;
      const client = clientOf(database);
      if (client === undefined) return 'its database is not connected yet';
      if (propertyOf(propertyOf(client, 'writeConcern'), 'w') === 0) return "its client has 'w: 0'";
      const level = String(propertyOf(propertyOf(client, 'readConcern'), 'level'));
      if (/^(?:linearizable|available)$/.test(level)) return `none can have its client's read concern '${level}'`;
      if (!standalone.has(client)) {
        const admin = client.db('admin');
        // The strict Stable API lacks the older command, and early servers the newer one.
        const { setName, msg } = await admin.command({ hello: 1 }).catch((error: unknown) => {
          if (propertyOf(error, 'code') !== commandNotFound) throw error;
          return admin.command({ isMaster: 1 });
        });
        standalone.set(client, setName === undefined && msg !== 'isdbgrid');
      }
      return standalone.get(client) === true ? 'a standalone MongoDB has none' : null;
    },
    async transact(database, body) {
      if (isSession(database)) return transact(database, body);
      const session = start(database);
      return transact(session, body).finally(() => session.endSession());
    },
    withoutTransaction: (database) => (isSession(database) ? database : undefined),
    enter(session) {
      if (!isSession(session) || !session.inTransaction()) return null;
      // The driver makes a new one for each attempt.
      const attempt = propertyOf(session, 'transaction');
      const findState = (): 'open' | 'gone' | null => {
        if (propertyOf(attempt, 'state') === 'TRANSACTION_ABORTED') return 'gone';
        return session.inTransaction() && propertyOf(session, 'transaction') === attempt ? 'open' : null;
      };
      return { handle: session as unknown as Handle, attempt, findState };
    },
    borrow(database) {
      const session = start(database);
      return { handle: session as unknown as Handle, release: (): void => void session.endSession() };
    },
  };
}

/** Version 3 has its topology while it is still connecting, and starts no session until then. */
function hasConnected(client: unknown): boolean {
  const topology = propertyOf(client, 'topology');
  return Boolean(topology) && propertyOf(propertyOf(topology, 's'), 'state') !== 'connecting';
}

export function isSession(given: unknown): given is Session {
  return hasMethod(given, 'withTransaction') && hasMethod(given, 'inTransaction');
}

async function transact(session: Session, body: Body): Promise<void> {
  if (session.inTransaction()) return body(session, false);
  await session.withTransaction(() => runBody(body, session), transactionOptions);
}

/** After any broken connection, the driver fails the operations that wait for one. It repeats those only outside a transaction. */
export function runBody(body: Body, session: Session): Promise<void> {
  return body(session, true).catch((error: unknown) => {
    if (/PoolCleared/.test(String(propertyOf(error, 'name'))) && hasMethod(error, 'addErrorLabel'))
      (error as { addErrorLabel(label: string): void }).addErrorLabel('TransientTransactionError');
    throw error;
  });
}

/** It takes a client, a database, a collection or a data source of TypeORM. */
function findClient(given: unknown): unknown {
  if (hasMethod(given, 'startSession')) return remember(given as object);
  const runner = propertyOf(propertyOf(given, 'driver'), 'queryRunner');
  const database = propertyOf(propertyOf(given, 's'), 'db') ?? given;
  const own = propertyOf(database, 'client') ?? propertyOf(propertyOf(database, 's'), 'client');
  const client = own ?? propertyOf(runner, 'databaseConnection') ?? findOlderClient(given);
  return hasMethod(client, 'startSession') ? remember(client as object) : undefined;
}

/** In version 3, a session or a collection does not lead to its client. */
function remember(client: object): object {
  if (!known.has(client) && isVersion3(client.constructor)) olderClients.push(() => client);
  known.add(client);
  return client;
}

const driver = createLibrary(findClient);

const mongodb: Library<object> = {
  ...driver,
  // A data source has no client before it is initialized.
  dialectOf: (given) =>
    propertyOf(propertyOf(given, 'options'), 'type') === 'mongodb' ? 'mongodb' : driver.dialectOf(given),
};

export const libraries = [mongodb] as readonly Library[];
