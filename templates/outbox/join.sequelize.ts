import { hasMethod, propertyOf } from './driver-types.js';
import { client, type Raw } from './pool/client.js';
import { isWriting } from './pool/joined-scope.js';
import { ignore, isJoinable, requireMember } from './pool/pool.js';
import { isStandIn, releaseStandIn, SqlPool } from './pool/sql-pool.js';
import { afterCommit, outside } from './scope.js';

interface Manager {
  getConnection(options?: { readonly type?: string; readonly useMaster?: boolean }): Promise<Raw>;
  releaseConnection(connection: Raw): unknown;
  destroyConnection?(connection: Raw): unknown;
}

interface Transaction {
  afterCommit(hook: (transaction: unknown) => unknown): unknown;
}

const joined = new WeakSet<object>();
const dialects = { postgresql: /^postgres$/, mysql: /^(?:mysql|mariadb)$/ };

/** Makes every query of a Sequelize object part of the `withOutbox` or `withInbox` that it runs in. Returns its argument. */
export function joinPool<Sequelize>(sequelize: Sequelize): Sequelize {
  const options = propertyOf(sequelize, 'options');
  const dialect = propertyOf(options, 'dialect');
  if (!isJoinable(typeof dialect === 'string' && dialects[client.dialect].test(dialect), 'Sequelize')) return sequelize;
  const manager = propertyOf(sequelize, 'connectionManager') as Manager;
  requireMember(
    hasMethod(manager, 'getConnection') && hasMethod(manager, 'releaseConnection'),
    'connectionManager.getConnection',
  );
  if (!joined.has(manager)) joinManager(manager, Boolean(propertyOf(options, 'replication')));
  const transaction = propertyOf(
    propertyOf(propertyOf(sequelize, 'constructor'), 'Transaction'),
    'prototype',
  ) as Transaction;
  if (hasMethod(transaction, 'afterCommit') && !joined.has(transaction)) deferHooks(transaction);
  return sequelize;
}

function joinManager(manager: Manager, hasReplicas: boolean): void {
  joined.add(manager);
  const [get, release] = [manager.getConnection.bind(manager), manager.releaseConnection.bind(manager)];
  const destroy = manager.destroyConnection?.bind(manager) ?? release;
  const pool = new SqlPool(client, {
    acquire: () => get({ useMaster: true }),
    release: (raw, isBroken) => void Promise.resolve((isBroken ? destroy : release)(raw)).catch(ignore),
  });
  manager.getConnection = (options) => {
    const isForReplica = hasReplicas && options?.type === 'SELECT' && options.useMaster !== true && !isWriting();
    return (isForReplica ? null : pool.borrow()) ?? outside(() => get(options)).then((raw) => pool.watch(raw));
  };
  manager.releaseConnection = (connection) =>
    releaseStandIn(connection, false) ? Promise.resolve() : release(connection);
  manager.destroyConnection = (connection) =>
    releaseStandIn(connection, true) ? Promise.resolve() : destroy(connection);
}

/** A transaction in a scope ends before the real commit, which its hooks have to wait for. */
function deferHooks(prototype: Transaction): void {
  joined.add(prototype);
  const register = propertyOf(prototype, 'afterCommit') as Transaction['afterCommit'];
  prototype.afterCommit = function (this: Transaction, hook) {
    if (typeof hook !== 'function' || !isStandIn(propertyOf(this, 'connection'))) return register.call(this, hook);
    return register.call(this, (transaction) => afterCommit(() => hook.call(this, transaction)));
  };
}
