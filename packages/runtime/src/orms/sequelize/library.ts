// Plain transactions with Sequelize. `explicit/library-types` describes each method.
import type { Sequelize, TransactionOptions } from 'sequelize';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { findQueryTimeout, toDialect } from '../../explicit/library-types.js';
import type { Library } from '../../explicit/library-types.js';
import { throughOrm } from '../shared/orm-handle.js';

const used = new WeakSet<object>();

/** It takes the main object, a model or a transaction. */
const sequelize: Library<object> = {
  dialectOf: (given) =>
    hasMethod(mainOf(given), 'getQueryInterface')
      ? toDialect(propertyOf(propertyOf(mainOf(given), 'options'), 'dialect'))
      : null,
  stateOf(database) {
    const manager = mainOf(database).connectionManager;
    // `close` replaces this method with one that throws.
    if (/was closed/.test(String(propertyOf(manager, 'getConnection')))) return 'closed';
    if (propertyOf(propertyOf(manager, 'pool'), 'size') !== 0) used.add(manager);
    return used.has(manager) ? 'connected' : 'idle';
  },
  transact(database, body) {
    const main = mainOf(database);
    const namespace = propertyOf(main.constructor, '_cls') as { get(name: string): unknown } | undefined;
    const ambient = isOpen(database) ? database : namespace?.get('transaction');
    if (isOpen(ambient)) return body(ambient, false);
    // The default level of the library must not apply to a write that had no transaction.
    const options: unknown = { isolationLevel: null };
    return main.transaction(options as TransactionOptions, (each) => body(each, true));
  },
  withoutTransaction: (): undefined => undefined,
  enter(given) {
    const timeoutMs = findQueryTimeout(propertyOf(propertyOf(given, 'connection'), 'connectionParameters'));
    // After a deadlock on MySQL, Sequelize rolls back by itself.
    const findState = (): 'open' | 'gone' | null =>
      isOpen(given) ? 'open' : propertyOf(given, 'finished') === 'rollback' ? 'gone' : null;
    return isOpen(given)
      ? { handle: throughOrm(given), attempt: given, takesScripts: true, timeoutMs, findState }
      : null;
  },
  closeIdle(database) {
    const pool = propertyOf(mainOf(database).connectionManager, 'pool');
    return (pool as { destroyAllNow?(): unknown }).destroyAllNow?.();
  },
  borrow(database) {
    const main = mainOf(database);
    // By default it prints each statement, and recovery polls.
    const query = (text: string, options: object): unknown => main.query(text, { ...options, logging: false });
    return { handle: throughOrm({ query }) };
  },
};

function mainOf(given: unknown): Sequelize {
  return (propertyOf(given, 'sequelize') ?? given) as Sequelize;
}

function isOpen(given: unknown): boolean {
  return hasMethod(given, 'afterCommit') && propertyOf(given, 'finished') === undefined;
}

export const libraries = [sequelize] as readonly Library[];
