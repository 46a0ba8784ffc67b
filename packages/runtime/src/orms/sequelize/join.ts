// `joinPool` for Sequelize. It patches the connection manager, so that a query inside a scope gets the scope's
// connection.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { currentTrace, findPreload, inTrace } from '../../prove/trace.js';
import type { Trace } from '../../prove/trace.js';
import { afterCommit, commitSoFar } from '../../scope/api.js';
import { ignore, isJoinable, joined, requireMember } from '../../core/connection/pool.js';
import { enableAsyncHooks } from '../../scope/join/bluebird.js';
import { settleBefore } from '../../scope/join/closing.js';
import { isWriting } from '../../scope/join/current-scope.js';
import { tryBeforeFirstScope } from '../../scope/join/join-check.js';
import { openFrame, outside } from '../../core/state/frames.js';
import { checkEarlierWrapper } from '../shared/checkout.js';
import { fromFactory } from '../shared/extra-connection.js';
import { isStandIn, releaseStandIn, SqlPool } from '../shared/sql-pool.js';
import { client } from '../sql-client.js';
import type { Raw } from '../sql-client.js';

interface Manager {
  getConnection(options?: { readonly type?: string; readonly useMaster?: boolean }): Promise<Raw>;
  releaseConnection(connection: Raw): unknown;
  destroyConnection?(connection: Raw): unknown;
}

interface Hooks {
  runHooks(name: string, ...args: unknown[]): Promise<void>;
}

interface Queries {
  query(sql: string, options: object): PromiseLike<unknown>;
}

/** Turns a native promise into the kind that Sequelize calls further methods on. */
type Adopt = <T>(promise: Promise<T>) => Promise<T>;

interface Transaction {
  afterCommit(hook: (transaction: unknown) => unknown): unknown;
}

const trialOptions: object = { transaction: null, logging: false, retry: { max: 1 } };
const ownCheckout = { useMaster: true };
/** By the options of a real checkout, which its hooks get. */
const tracedCheckouts = new WeakMap<object, Trace>();
const dialects = { postgresql: /^postgres$/, mysql: /^(?:mysql|mariadb)$/ };

/** Makes every query of a Sequelize object part of the scope that it runs in. Returns its argument. */
export function joinPool<Sequelize>(sequelize: Sequelize): Sequelize {
  const options = propertyOf(sequelize, 'options');
  const dialect = propertyOf(options, 'dialect');
  if (!isJoinable(typeof dialect === 'string' && dialects[client.dialect].test(dialect), 'Sequelize')) return sequelize;
  const manager = propertyOf(sequelize, 'connectionManager') as Manager;
  requireMember(
    hasMethod(manager, 'getConnection') && hasMethod(manager, 'releaseConnection'),
    'connectionManager.getConnection',
  );
  // Before version 6, Sequelize has a copy of Bluebird, which keeps the async context only with `asyncHooks`.
  const bluebird = propertyOf(propertyOf(sequelize, 'constructor'), 'Promise') as PromiseConstructor | undefined;
  enableAsyncHooks(bluebird);
  const adopt: Adopt = (promise) => bluebird?.resolve(promise) ?? promise;
  if (!joined.has(manager))
    joinManager(manager, sequelize as unknown as Hooks, Boolean(propertyOf(options, 'replication')), adopt);
  tryBeforeFirstScope(() => (sequelize as unknown as Queries).query('SELECT 1', trialOptions));
  const transaction = propertyOf(
    propertyOf(propertyOf(sequelize, 'constructor'), 'Transaction'),
    'prototype',
  ) as Transaction;
  if (hasMethod(transaction, 'afterCommit') && !joined.has(transaction)) deferHooks(transaction);
  return sequelize;
}

function joinManager(manager: Manager, hooks: Hooks, hasReplicas: boolean, adopt: Adopt): void {
  joined.add(manager);
  const [get, release] = [manager.getConnection.bind(manager), manager.releaseConnection.bind(manager)];
  const destroy = manager.destroyConnection?.bind(manager) ?? release;
  const runHooks = hooks.runHooks.bind(hooks);
  hooks.runHooks = (name, ...args) => {
    // The outbox's own checkouts may have no tenant. A hook must not fail them for that, as Sequelize would also leak the connection.
    if (args.includes(ownCheckout)) return runHooks(name, ...args).catch(ignore);
    const trace = name === 'afterPoolAcquire' ? tracedCheckouts.get(args[1] as object) : undefined;
    if (trace === undefined) return runHooks(name, ...args);
    return inTrace(trace, () => runHooks(name, pool.watch(args[0] as Raw), args[1]));
  };
  const withHooks = async (standIn: Raw, given: object): Promise<Raw> => {
    const options = openFrame()?.scope.isRecording === true ? ownCheckout : given;
    try {
      await hooks.runHooks('beforePoolAcquire', options);
      await hooks.runHooks('afterPoolAcquire', standIn, options);
      return standIn;
    } catch (error) {
      releaseStandIn(standIn, false);
      throw error;
    }
  };
  const pool = new SqlPool(client, {
    acquire: () => get(ownCheckout),
    findExtra() {
      const pools = propertyOf(manager, 'pool');
      const own = propertyOf(pools, 'write') ?? pools;
      const count = (name: string): number => Number(propertyOf(own, name));
      const isFull = count('available') === 0 && count('size') >= count('maxSize');
      return isFull ? fromFactory<Raw>(propertyOf(own, '_factory'), 'create', 'destroy') : null;
    },
    size: propertyOf(propertyOf(propertyOf(manager, 'config'), 'pool'), 'max'),
    hasHiddenHooks: checkEarlierWrapper(manager, 'getConnection'),
    release: (raw, isBroken): void => void Promise.resolve((isBroken ? destroy : release)(raw)).catch(ignore),
  });
  settleBefore(manager, 'close', pool);
  manager.getConnection = (options = {}) => {
    const isForReplica = hasReplicas && options?.type === 'SELECT' && options.useMaster !== true && !isWriting();
    const borrowed = isForReplica ? null : pool.borrow();
    if (borrowed !== null) return adopt(borrowed.then((standIn) => withHooks(standIn, options)));
    const trace = currentTrace();
    if (trace !== undefined) tracedCheckouts.set(options, trace);
    return outside(() => get(options)).then((raw: Raw) => pool.watch(raw));
  };
  const giveBack = (connection: Raw, isBroken: boolean): unknown => {
    if (releaseStandIn(connection, isBroken)) return adopt(Promise.resolve());
    pool.noteRelease(connection, isBroken);
    return (isBroken ? destroy : release)(connection);
  };
  manager.releaseConnection = (connection) => giveBack(connection, false);
  manager.destroyConnection = (connection) => giveBack(connection, true);
}

/** A transaction in a scope ends before the real commit, which its hooks have to wait for. */
function deferHooks(prototype: Transaction): void {
  joined.add(prototype);
  const register = propertyOf(prototype, 'afterCommit') as Transaction['afterCommit'];
  prototype.afterCommit = function (this: Transaction, hook) {
    if (typeof hook !== 'function' || !isStandIn(propertyOf(this, 'connection'))) return register.call(this, hook);
    return register.call(this, (transaction: unknown) => {
      const run = (): unknown => hook.call(this, transaction);
      return openFrame()?.scope.quiet === undefined ? afterCommit(run) : commitSoFar().then(run);
    });
  };
}

findPreload()?.joinOwnDatabases(joinPool);
