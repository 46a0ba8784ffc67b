// Plain transactions with mysql2, mysql and mariadb. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { beyondSize, toHandle } from '../../explicit/library-types.js';
import type { Body, Library } from '../../explicit/library-types.js';
import type { Handle } from '../../store/run.js';
import { hasCode } from '../../store/shared/database-errors.js';
import { isOfMariadb, queryMariadb } from './mariadb.js';

type Client = Record<string, (...args: unknown[]) => unknown>;

const statusInTransaction = 1; // SERVER_STATUS_IN_TRANS of the protocol
const readOnlyCodes = /^(?:1290|1792|1836)$/;
const plainRows = { rowsAsArray: false, nestTables: false, typeCast: (_: unknown, next: () => unknown) => next() };
const used = new WeakSet<object>();

/** The connections that `transact` has taken from a pool. Nothing tells when the code releases one of its own. */
const borrowed = new WeakSet<object>();

export const mysql: Library<Client> = {
  dialectOf: (given) =>
    isOfMariadb(given) ||
    (hasMethod(given, 'query') && propertyOf(coreOf(given), 'config') !== undefined && hasMethod(given, 'escapeId'))
      ? 'mysql'
      : null,
  stateOf(database) {
    const core = coreOf(database);
    if ((propertyOf(core, '_closed') ?? propertyOf(core, 'closed')) === true) return 'closed';
    const count = database['totalConnections']?.() ?? propertyOf(propertyOf(core, '_allConnections'), 'length');
    if (count !== 0) used.add(database);
    return used.has(database) ? 'connected' : 'idle';
  },
  findObstacle: (database) =>
    isPool(database) || hasMethod(coreOf(database), 'release') ? null : 'other requests share its single connection',
  async transact(database, body) {
    if (!isPool(database)) {
      // START TRANSACTION would commit one that is open.
      const isOpen = (Number(propertyOf(await query(database, 'DO 0'), 'serverStatus')) & statusInTransaction) !== 0;
      return isOpen ? body(database, false) : transact(database, body);
    }
    const connection = (await call(database, 'getConnection')) as Client;
    let end = 'release';
    borrowed.add(connection);
    try {
      await transact(connection, body);
    } catch (error) {
      // After a failover, a pool of mysql2 gets to the new primary by closing such connections.
      if (hasCode(error, readOnlyCodes)) end = 'destroy';
      throw error;
    } finally {
      borrowed.delete(connection);
      connection[end]?.();
    }
  },
  withoutTransaction: (database) => database,
  enter(connection) {
    const isOwn = !borrowed.has(connection);
    return isPool(connection) ? null : { handle: handleOf(connection), attempt: connection, isHeld: () => isOwn };
  },
  borrow: (database) => ({ handle: handleOf(database) }),
  async closeIdle(database) {
    const pool = coreOf(database) as Client;
    const countFree = (): number => Number(propertyOf(propertyOf(pool, '_freeConnections'), 'length'));
    for (let left = countFree(); left > 0 && countFree() > 0; left -= 1)
      ((await call(pool, 'getConnection')) as Client)['destroy']?.();
  },
  openExtra(database) {
    const pool = coreOf(database) as Client;
    if (!isFullMysqlPool(pool)) return null;
    const config = propertyOf(pool, 'config') as object;
    const opening = beyondSize(config, 'connectionLimit', () => call(pool, 'getConnection'));
    return opening.then((client) => ({
      client,
      library: mysql,
      close: (): void => void (client as Client)['destroy']?.(),
    }));
  },
};

function isPool(client: Client): boolean {
  return hasMethod(client, 'getConnection');
}

export function isFullMysqlPool(pool: unknown): boolean {
  const count = (list: string): number => Number(propertyOf(propertyOf(pool, list), 'length'));
  const limit = Number(propertyOf(propertyOf(pool, 'config'), 'connectionLimit'));
  return limit > 0 && count('_freeConnections') === 0 && count('_allConnections') >= limit;
}

/** Returns the object with callbacks below one with promises. */
function coreOf(given: unknown): unknown {
  return hasMethod(given, 'Promise') ? (propertyOf(given, 'pool') ?? propertyOf(given, 'connection')) : given;
}

/** Resolves to the first result. */
function call(client: Client, method: string, ...args: unknown[]): Promise<unknown> {
  if (hasMethod(client, 'Promise') || isOfMariadb(client))
    return Promise.resolve(client[method]?.(...args)).then((all): unknown => (Array.isArray(all) ? all[0] : all));
  return new Promise((resolve, reject) => {
    client[method]?.(...args, (error: Error | null, result: unknown) => (error ? reject(error) : resolve(result)));
  });
}

/** The pool's own formats for values and rows do not apply. */
function query(client: Client, statement: string, values: readonly unknown[] = []): Promise<unknown> {
  if (isOfMariadb(client)) return queryMariadb(client, statement, values);
  let next = 0;
  const escape = (): string => String(client['escape']?.(values[next++]));
  return call(client, 'query', {
    sql: values.length === 0 ? statement : statement.replace(/\?/g, escape),
    ...plainRows,
  });
}

function handleOf(client: Client): Handle {
  return toHandle(async (statement, values) => {
    const answer = await query(client, statement, values);
    if (Array.isArray(answer)) return { rows: answer as unknown[], affected: answer.length };
    return { rows: [], affected: Number(propertyOf(answer, 'affectedRows') ?? 0) };
  });
}

async function transact(connection: Client, body: Body): Promise<void> {
  try {
    await query(connection, 'START TRANSACTION');
    await body(connection, true);
    await query(connection, 'COMMIT');
  } catch (error) {
    await query(connection, 'ROLLBACK').catch(() => connection['destroy']?.());
    throw error;
  }
}

export const libraries = [mysql] as readonly Library[];
