import type { EntityManager } from '@mikro-orm/core';
import { hasMethod, lastStep, propertyOf, replay, unsupported, type Driver } from './driver-types.js';

const builderEnds = /^(?:execute|getResult(?:List|AndCount)?|getSingleResult|getCount)$/;
const factories = /^(?:persist|remove|getRepository|repo|getEntityManager)$/;

/** MikroORM: entity managers and repositories. Every query counts as a write, because `find` flushes pending changes. */
export const driver: Driver<EntityManager> = {
  isRoot: (target) => managerOf(target) !== null,
  ownerOf({ target, steps }) {
    const manager = managerOf(target);
    if (manager === null || manager.isInTransaction()) return null;
    const refused = steps.find(({ name }) => /^(?:begin|commit|rollback|fork|getConnection|getKnex|getKysely|getDriver)$/.test(name));
    if (refused !== undefined) throw unsupported(`MikroORM's ${refused.name}()`, "Use the entity manager's queries, or transactional().");
    if (propertyOf(manager, 'global') === true)
      throw unsupported('The global entity manager', "Other requests would run in this request's transaction. Use a RequestContext or em.fork().");
    return manager;
  },
  isSameDatabase: (one, other) => (one as EntityManager).getDriver() === (other as EntityManager).getDriver(),
  isEager(query) {
    const { name } = lastStep(query);
    return query.steps.some((step) => /^(?:createQueryBuilder|qb)$/.test(step.name)) ? builderEnds.test(name) : !factories.test(name);
  },
  kindOf: (query) => (lastStep(query).name === 'transactional' ? 'transaction' : 'write'),
  // An empty fork holds the transaction, so that its commit flushes nothing that the work did not flush.
  transaction: (owner, work) => (owner as EntityManager).fork({ clear: true }).transactional(work),
  async execute({ target, steps }, transaction) {
    // The caller's manager knows the entities and their changes, so it borrows the transaction for one query.
    const manager = managerOf(target) as EntityManager;
    manager.setTransactionContext(contextOf(transaction));
    try {
      return await replay(target, steps);
    } finally {
      manager.resetTransactionContext();
    }
  },
  control: (transaction, statement) => transaction.getConnection().execute(statement, [], 'run', contextOf(transaction)),
};

/** Returns the manager that does the work: that of the current request, if there is a RequestContext. */
function managerOf(target: object): EntityManager | null {
  const manager = hasMethod(target, 'getEntityManager') ? (target as { getEntityManager(): unknown }).getEntityManager() : target;
  return hasMethod(manager, 'setTransactionContext') ? (manager as EntityManager).getContext(false) : null;
}

/** Read from the field, because `getTransactionContext` answers for the nested transaction that is running, if any. */
function contextOf(transaction: EntityManager): unknown {
  return propertyOf(transaction, 'transactionContext');
}
