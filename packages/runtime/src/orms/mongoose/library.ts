// Plain transactions with Mongoose. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Body, Library } from '../../explicit/library-types.js';
import { repeat } from '../../store/shared/database-errors.js';
import { createLibrary, isSession, runBody, transactionOptions } from '../mongodb/library.js';
import type { Session } from '../mongodb/library.js';

interface Connection {
  /** Missing until it has connected. */
  readonly db?: unknown;
  getClient(): unknown;
  transaction(work: (session: Session) => Promise<void>, options: object): Promise<unknown>;
}

const driver = createLibrary((given) => connectionOf(given)?.getClient() ?? undefined);

/** It takes Mongoose itself, a connection, a model or a document. */
const mongoose: Library<object> = {
  ...driver,
  dialectOf: (given) => (isSession(given) || connectionOf(given) !== undefined ? 'mongodb' : null),
  // Its `readyState` is no guide: after one broken connection, that says 'disconnected' until the driver's next heartbeat.
  stateOf: (database) =>
    isSession(database) || connectionOf(database)?.db !== undefined ? driver.stateOf(database) : 'closed',
  findObstacle(database) {
    if (mongoose.stateOf(database) === 'closed') return 'its database is not connected';
    const isTooOld = !isSession(database) && !hasMethod(connectionOf(database), 'transaction');
    return isTooOld ? 'this version of Mongoose cannot repeat one' : (driver.findObstacle?.(database) ?? null);
  },
  transact(database, body) {
    const connection = connectionOf(database);
    return connection === undefined ? driver.transact(database, body) : transact(connection, body);
  },
};

function connectionOf(given: unknown): Connection | undefined {
  const candidates = [given, propertyOf(given, 'db'), propertyOf(given, 'connection')];
  const isConnection = (each: unknown): each is Connection =>
    hasMethod(each, 'getClient') && typeof propertyOf(propertyOf(each, 'base'), 'version') === 'string';
  return candidates.find(isConnection);
}

/**
 * A document that was saved in an aborted attempt counts as saved. Older versions reset it only when `transaction` fails, and
 * not when the driver tries again. So each attempt gets a call of its own.
 */
async function transact(connection: Connection, body: Body): Promise<void> {
  const again = new Error('The transaction kept failing with transient errors.');
  const attempt = async (): Promise<void> => {
    const sessions: Session[] = [];
    const once = (session: Session): Promise<void> =>
      sessions.push(session) > 1 ? Promise.reject(again) : runBody(body, session);
    await connection.transaction(once, transactionOptions).finally(() => sessions[0] && end(sessions[0]));
  };
  await repeat(attempt, (error) => error === again);
}

/** A document keeps its session, whose client is circular. A copy such as `{ ...document }` must still give JSON. */
function end(session: Session): unknown {
  Object.defineProperty(session, 'toJSON', { value: (): undefined => undefined, configurable: true });
  return session.endSession();
}

export const libraries = [mongoose] as readonly Library[];
