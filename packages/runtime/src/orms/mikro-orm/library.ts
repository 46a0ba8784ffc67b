// Plain transactions with MikroORM. `explicit/library-types` describes each method.
import { AsyncLocalStorage } from 'async_hooks';
import { TransactionEventBroadcaster } from '@mikro-orm/core';
import type { EntityManager } from '@mikro-orm/core';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore, resolved } from '../../core/connection/pool.js';
import { findQueryTimeout, toDialect } from '../../explicit/library-types.js';
import type { Body, Library } from '../../explicit/library-types.js';
import { unlessClosing } from '../shared/closing-knex.js';
import { throughOrm } from '../shared/orm-handle.js';
import { provideRequestContext } from './request-context.js';

const used = new WeakSet<object>();
/** An entity manager has one transaction at a time, so parallel calls take turns. A call inside the callback joins. */
const turns = new WeakMap<object, Promise<unknown>>();
const inside = new AsyncLocalStorage<object>();

/** It takes the main object, an entity manager or a repository. */
const mikroOrm: Library<object> = {
  dialectOf(given) {
    const manager = propertyOf(given, 'em') ?? given;
    if (!hasMethod(manager, 'getTransactionContext') || !hasMethod(manager, 'getPlatform')) return null;
    // Version 7 has moved this method to the platform.
    const owners: unknown[] = [
      (manager as EntityManager).getPlatform(),
      (manager as EntityManager).getConnection('write'),
    ];
    const owner = owners.find((each) => hasMethod(each, 'getDefaultClientUrl'));
    return toDialect((owner as { getDefaultClientUrl(): string } | undefined)?.getDefaultClientUrl());
  },
  prepare: (database) => provideRequestContext(managerOf(database)),
  stateOf(database) {
    const connection = managerOf(database).getConnection('write');
    if (propertyOf(connection, 'connected') === false) return used.has(connection) ? 'closed' : 'idle';
    used.add(connection);
    return 'connected';
  },
  findObstacle: (database) =>
    propertyOf(managerOf(database), 'global') === true ? 'other requests share its global entity manager' : null,
  isolate(database) {
    const manager = managerOf(database);
    return manager.isInTransaction() ? manager : manager.fork();
  },
  transact(database, body) {
    const manager = managerOf(database);
    if (inside.getStore() === manager && manager.isInTransaction()) return body(manager, false);
    const running = (turns.get(manager) ?? resolved).then(() => inside.run(manager, () => transact(manager, body)));
    turns.set(manager, running.catch(ignore));
    return running;
  },
  withoutTransaction: (database) => propertyOf(database, 'em') ?? database,
  enter(given) {
    const manager = managerOf(given);
    const options: unknown = manager.config.get('driverOptions');
    const timeoutMs = findQueryTimeout(options, propertyOf(options, 'connection'));
    return manager.isInTransaction()
      ? { handle: throughOrm(manager), attempt: manager.getTransactionContext<object>(), timeoutMs }
      : null;
  },
  borrow(database) {
    const connection = managerOf(database).getConnection('write');
    const handle = throughOrm({ getConnection: () => connection, getTransactionContext: ignore });
    // Before version 7, that is Knex.
    return { handle: unlessClosing(propertyOf(connection, 'client'), handle) };
  },
};

/** `transactional` would work on a fork, and both it and `commit` would flush what the code has not. */
async function transact(manager: EntityManager, body: Body): Promise<void> {
  if (manager.isInTransaction()) return body(manager, false);
  await manager.begin();
  // With `disableTransactions`, that has done nothing.
  if (!manager.isInTransaction()) return body(manager, false);
  try {
    await body(manager, true);
    const broadcaster = new TransactionEventBroadcaster(manager);
    await manager.getConnection('write').commit(manager.getTransactionContext(), broadcaster);
  } catch (error) {
    await manager.rollback().catch(ignore);
    throw error;
  } finally {
    manager.resetTransactionContext();
  }
}

/** Returns the entity manager of the current request. */
function managerOf(given: object): EntityManager {
  return ((propertyOf(given, 'em') ?? given) as EntityManager).getContext(false);
}

export const libraries = [mikroOrm] as readonly Library[];
