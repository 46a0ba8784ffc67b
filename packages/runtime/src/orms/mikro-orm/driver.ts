// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { EntityManager, IsolationLevel } from '@mikro-orm/core';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { lastStep, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query } from '../../scope/orm-transaction/driver-types.js';

const builderEnds = /^(?:execute|getResult(?:List|AndCount)?|getSingleResult|getCount)$/;
const factories = /^(?:persist|remove|getRepository|repo|getEntityManager)$/;

/** MikroORM: entity managers and repositories. Every query counts as a write, because `find` flushes pending changes. */
export const driver: Driver<EntityManager> = {
  isRoot: (target) => managerOf(target) !== null,
  ownerOf({ target, steps }) {
    const manager = managerOf(target);
    if (manager === null || manager.isInTransaction()) return null;
    const refused = steps.find(({ name }) =>
      /^(?:begin|commit|rollback|fork|getConnection|getKnex|getKysely|getDriver)$/.test(name),
    );
    if (refused !== undefined)
      throw unsupported(`MikroORM's ${refused.name}()`, "Use the entity manager's queries, or transactional().");
    if (propertyOf(manager, 'global') === true)
      throw unsupported(
        'The global entity manager',
        "Other requests would run in this request's transaction. Use a RequestContext or em.fork().",
      );
    return manager;
  },
  poolOf: (target) => managerOf(target) ?? managerOf((propertyOf(target, 'em') as object | undefined) ?? {}),
  isSameDatabase: (one, other) => (one as EntityManager).getDriver() === (other as EntityManager).getDriver(),
  isEager(query) {
    const { name } = lastStep(query);
    return query.steps.some((step) => /^(?:createQueryBuilder|qb)$/.test(step.name))
      ? builderEnds.test(name)
      : !factories.test(name);
  },
  kindOf: (query) => (lastStep(query).name === 'transactional' ? 'transaction' : 'write'),
  // An empty fork holds the transaction, so that its commit flushes nothing that the work did not flush.
  transaction: (owner, work, isReadCommitted) =>
    (owner as EntityManager)
      .fork({ clear: true })
      .transactional(work, isReadCommitted === true ? { isolationLevel: 'read committed' as IsolationLevel } : {}),
  execute,
  isMysql: (manager) => manager.getPlatform().quoteIdentifier('a') === '`a`',
  control: (transaction, statement) =>
    transaction.getConnection().execute(statement, [], 'run', transaction.getTransactionContext()),
};

/** Returns the manager that does the work: that of the current request, if there is a RequestContext. */
function managerOf(target: object): EntityManager | null {
  const manager = hasMethod(target, 'getEntityManager')
    ? (target as { getEntityManager(): unknown }).getEntityManager()
    : target;
  return hasMethod(manager, 'setTransactionContext') ? (manager as EntityManager).getContext(false) : null;
}

/** The nested transaction that is running. On Knex a savepoint waits for its open sibling, so a new one is set inside it. */
const innermost = new WeakMap<EntityManager, unknown>();

/** The caller's manager knows the entities and their changes, so it borrows the transaction for one query. */
async function execute(query: Query, transaction: EntityManager): Promise<unknown> {
  const {
    name,
    args: [work, ...rest],
  } = lastStep(query);
  const manager = managerOf(query.target) as EntityManager;
  const context: unknown = innermost.get(transaction) ?? transaction.getTransactionContext();
  const nest = (nested: EntityManager): unknown => {
    innermost.set(transaction, nested.getTransactionContext());
    return (work as (manager: EntityManager) => unknown)(nested);
  };
  manager.setTransactionContext(context);
  try {
    return await replay(
      query.target,
      name === 'transactional' ? [...query.steps.slice(0, -1), { name, args: [nest, ...rest] }] : query.steps,
    );
  } finally {
    manager.resetTransactionContext();
    innermost.set(transaction, context);
  }
}
