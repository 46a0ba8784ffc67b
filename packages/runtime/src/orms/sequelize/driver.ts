// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { Sequelize, Transaction } from 'sequelize';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { lastStep, replay, withOptions } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query, Session } from '../../scope/orm-transaction/driver-types.js';
import { inTransaction } from './database.js';

type Indexes = Readonly<Record<string, number>>;

/** The position of the options argument of each method. */
const ofSequelize: Indexes = { query: 1, transaction: 0 };
const ofModel: Indexes = {
  findAll: 0,
  findOne: 0,
  findByPk: 1,
  findAndCountAll: 0,
  count: 0,
  aggregate: 2,
  max: 1,
  min: 1,
  sum: 1,
  findOrBuild: 0,
  findOrCreate: 0,
  findCreateFind: 0,
  create: 1,
  bulkCreate: 1,
  upsert: 1,
  update: 1,
  increment: 1,
  decrement: 1,
  destroy: 0,
  restore: 0,
  truncate: 0,
};
const ofInstance: Indexes = { save: 0, reload: 0, update: 1, increment: 1, decrement: 1, destroy: 0, restore: 0 };
/** The methods of sequelize-typescript, which take the association's name first. */
const ofAssociation: Indexes = { $get: 1, $count: 1, $has: 2, $set: 2, $add: 2, $remove: 2, $create: 2 };

const reads =
  /^(?:findAll|findOne|findByPk|findAndCountAll|findOrBuild|count|aggregate|max|min|sum|reload|\$get|\$count|\$has)$/;
const factories = /^(?:scope|unscoped|schema|model|getRepository|build|set)$/;

/** Sequelize: the Sequelize object, models and their instances. */
export const driver: Driver<Transaction> = {
  isRoot: (target) => sequelizeOf(target) !== null,
  ownerOf(query) {
    const sequelize = sequelizeOf(query.target);
    const hasOwn = lastStep(query).args.some((each) => hasMethod(propertyOf(each, 'transaction'), 'commit'));
    return hasOwn || hasAmbientTransaction(sequelize) ? null : sequelize;
  },
  isEager: (query) => !factories.test(lastStep(query).name),
  kindOf(query) {
    const { name } = lastStep(query);
    if (name === 'transaction') return 'transaction';
    return reads.test(name) || /^(?:get|count|has)/.test(accessorOf(query.target, name) ?? '') ? 'read' : 'write';
  },
  transaction: (owner, work, isReadCommitted) =>
    isReadCommitted === true ? inTransaction(owner as Sequelize, work) : (owner as Sequelize).transaction(work),
  execute,
  isMysql: (transaction) =>
    /mysql|mariadb/.test(String(propertyOf(propertyOf(sequelizeOfTransaction(transaction), 'options'), 'dialect'))),
  control: (transaction, statement) => sequelizeOfTransaction(transaction).query(statement, { transaction }),
  sessionFor(query) {
    const { name, args } = lastStep(query);
    return name === 'transaction' && !args.some((each) => typeof each === 'function') ? beginUnmanaged : null;
  },
};

function sequelizeOf(target: object): Sequelize | null {
  // An instance that is not a model's, such as a transaction, also has `sequelize`.
  if (hasMethod(target, 'commit')) return null;
  const found = [target, propertyOf(target, 'sequelize')].find(
    (each) => propertyOf(each, 'connectionManager') !== undefined,
  );
  return (found as Sequelize | undefined) ?? null;
}

function sequelizeOfTransaction(transaction: Transaction): Sequelize {
  return propertyOf(transaction, 'sequelize') as Sequelize;
}

/** With `Sequelize.useCLS`, queries in the callback of a transaction belong to it. */
function hasAmbientTransaction(sequelize: Sequelize | null): boolean {
  const namespace = propertyOf(sequelize?.constructor, '_cls') as { get(key: string): unknown } | undefined;
  return hasMethod(namespace?.get('transaction'), 'commit');
}

/** Returns what a method of an association does, such as 'addMultiple' for `addItems`. */
function accessorOf(instance: object, method: string): string | undefined {
  const associations = (propertyOf(instance.constructor, 'associations') ?? {}) as Record<
    string,
    { readonly accessors: object }
  >;
  return Object.values(associations)
    .flatMap(({ accessors }) => Object.entries(accessors))
    .find(([, name]) => name === method)?.[0];
}

function optionsIndexOf(receiver: object, method: string): number | undefined {
  if (typeof receiver === 'function') return ofModel[method];
  if (sequelizeOf(receiver) === receiver) return ofSequelize[method];
  const accessor = accessorOf(receiver, method);
  if (accessor === undefined) return ofInstance[method] ?? ofAssociation[method];
  return accessor === 'get' || accessor === 'count' ? 0 : 1;
}

function execute(query: Query, transaction: Transaction): unknown {
  const { name, args } = lastStep(query);
  if (name === 'transaction') return runManaged(transaction, args[args.length - 1] as (nested: Transaction) => unknown);
  const receiver = replay(query.target, query.steps.slice(0, -1)) as object;
  const index = optionsIndexOf(receiver, name);
  // A method that the model adds has no known options. The queries inside it are enlisted one by one.
  if (index === undefined) return replay(receiver, [{ name, args }]);
  // `instance.update(values, ['name'])` is short for `{ fields: ['name'] }`.
  const spelledOut = args.map((each, at) => (at === index && Array.isArray(each) ? { fields: each } : each));
  return replay(receiver, [{ name, args: withOptions(spelledOut, index, { transaction }) }]);
}

function runManaged(transaction: Transaction, work: (nested: Transaction) => unknown): Promise<unknown> {
  return sequelizeOfTransaction(transaction).transaction(
    { transaction },
    async (nested) => await work(postponeHooks(nested, transaction)),
  );
}

async function beginUnmanaged(session: Session<Transaction>): Promise<Transaction> {
  await session.begin();
  const nested = await session.run(async (transaction) =>
    postponeHooks(await sequelizeOfTransaction(transaction).transaction({ transaction }), transaction),
  );
  const [commit, rollback] = [nested.commit.bind(nested), nested.rollback.bind(nested)];
  return Object.assign(nested, {
    commit: () => commit().then(() => session.commit()),
    rollback: () => rollback().finally(() => session.rollBack()),
  });
}

/** Sequelize runs the `afterCommit` hooks of a savepoint when the savepoint ends. They have to wait for the real commit. */
function postponeHooks(nested: Transaction, outer: Transaction): Transaction {
  const afterCommit = nested.afterCommit.bind(nested);
  nested.afterCommit = (hook) => afterCommit(() => outer.afterCommit(hook));
  return nested;
}
