// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { Connection, Pool, PoolConnection } from 'mysql2/promise';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { commandOf, lastStep, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Session } from '../../scope/orm-transaction/driver-types.js';
import { isOfMariadb } from './mariadb.js';
import { isOfMysql, withPromises } from './promises.js';

/** A pool of mysql2, mysql or mariadb. Every statement counts as a write, because a SELECT can call a function that writes. */
export const driver: Driver<Connection> = {
  isRoot: (target) => isPool(target) || isSingleConnection(target),
  ownerOf({ target }) {
    if (!isPool(target))
      throw unsupported(
        'A single mysql2 connection',
        "Other requests would run in this request's transaction. Use createPool().",
      );
    return corePoolOf(target);
  },
  isEager: (query) => lastStep(query).name !== 'promise',
  kindOf: () => 'write',
  transaction: (owner, work, isReadCommitted) => inTransaction(promisePoolOf(owner), work, isReadCommitted === true),
  execute: ({ steps }, connection) => replay(connection, steps.slice(-1)),
  executeOutside: ({ target, steps }) => replay(promisePoolOf(target), steps.slice(-1)),
  callbackValues: (result) => result as readonly unknown[],
  isMysql: () => true,
  control: (connection, statement) => connection.query(statement),
  sessionFor: (query) =>
    lastStep(query).name === 'getConnection'
      ? (session) => Promise.resolve(connect(promisePoolOf(query.target), session))
      : null,
};

/** The pool with callbacks, which each `pool.promise()` wraps anew. */
function corePoolOf(pool: object): object {
  return (propertyOf(pool, 'pool') as object | undefined) ?? pool;
}

function promisePoolOf(pool: object): Pool {
  if (isOfMysql(pool) || isOfMariadb(pool)) return withPromises(pool as Pool);
  return (corePoolOf(pool) as { promise(): Pool }).promise();
}

function isPool(value: object): boolean {
  return hasMethod(value, 'getConnection') && isOfDriver(corePoolOf(value));
}

function isSingleConnection(value: object): boolean {
  const core = (propertyOf(value, 'connection') ?? value) as object;
  return hasMethod(core, 'beginTransaction') && isOfDriver(core) && !hasMethod(core, 'release');
}

function isOfDriver(core: object): boolean {
  return hasMethod(core, 'promise') || isOfMysql(core) || isOfMariadb(core);
}

async function inTransaction(
  pool: Pool,
  work: (connection: Connection) => Promise<void>,
  isReadCommitted: boolean,
): Promise<void> {
  const connection = await pool.getConnection();
  let isUsable = true;
  try {
    if (isReadCommitted) await connection.query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED');
    await connection.beginTransaction();
    await work(connection);
    await connection.commit();
  } catch (error) {
    await connection.rollback().catch(() => (isUsable = false));
    throw error;
  } finally {
    if (isUsable) connection.release();
    else connection.destroy();
  }
}

/** Returns a connection whose statements run in the scope's transaction. After the scope it takes a connection of its own. */
function connect(pool: Pool, session: Session<Connection>): unknown {
  let own: Promise<PoolConnection> | undefined;
  const sender =
    (name: string) =>
    async (...args: unknown[]): Promise<unknown> => {
      const send = async (connection: Connection): Promise<unknown> => await replay(connection, [{ name, args }]);
      if (!session.isOpen() && !session.isInTransaction()) return send(await (own ??= pool.getConnection()));
      const command = commandOf(args[0]);
      if (command === null) return session.run(send);
      await session[command]();
      return [{ affectedRows: 0 }, undefined];
    };
  const query = sender('query');
  const ender = (name: 'release' | 'destroy') => (): void =>
    void own?.then(
      (connection) => connection[name](),
      (): undefined => undefined,
    );
  return {
    query,
    execute: sender('execute'),
    beginTransaction: () => query('START TRANSACTION'),
    commit: () => query('COMMIT'),
    rollback: () => query('ROLLBACK'),
    ping: () => query('DO 0'),
    release: ender('release'),
    destroy: ender('destroy'),
    escape: pool.escape.bind(pool),
    escapeId: pool.escapeId.bind(pool),
    ...(isOfMariadb(pool) ? { batch: sender('batch') } : { format: pool.format.bind(pool) }),
  };
}
