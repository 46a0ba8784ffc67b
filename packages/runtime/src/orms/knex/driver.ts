// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import type { Knex } from 'knex';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { allArguments, lastStep, replay } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query, Session } from '../../scope/orm-transaction/driver-types.js';

/** The builder methods that cannot turn a SELECT into a write. */
const reads = new RegExp(
  '^(?:|\\$?query|\\$?relatedQuery|\\$?fetchGraph|for|select|columns?|distinct(?:On)?|from|table|withSchema|as|first|pluck|findOne|findByIds?|limit|offset|page|range' +
    '|(?:and|or)?(?:where|having)\\w*|\\w*join(?:Raw|Related)?|(?:order|group)By(?:Raw)?|(?:count|sum|avg)(?:Distinct)?|min|max|withGraph(?:Fetched|Joined)|throwIfNotFound|resultSize|execute|clone|timeout|transacting)$',
  'i',
);

/** Knex and Objection: the Knex object, query builders, raw queries, models and their instances. */
export const driver: Driver<Knex.Transaction> = {
  isRoot: (target) => modelOf(target) !== null || isObjectionBuilder(target) || isPool(clientOf(target)),
  ownerOf(query) {
    const given = allArguments(query)
      .flatMap((each) => [each, propertyOf(each, 'transaction')])
      .filter(isKnex)
      .pop();
    const client = clientOf(given ?? query.target);
    return isPool(client) ? client : null;
  },
  isSameDatabase: (one, other) => propertyOf(one, 'pool') === propertyOf(other, 'pool'),
  isEager: (query) => isTransaction(query) || /^(?:execute|resultSize)$/.test(lastStep(query).name),
  kindOf(query) {
    if (isTransaction(query)) return 'transaction';
    return startsAsSelect(query.target) && query.steps.every(({ name }) => reads.test(name)) ? 'read' : 'write';
  },
  transaction(owner, work, isReadCommitted) {
    const config = {
      userParams: propertyOf(propertyOf(owner, 'config'), 'userParams'),
      ...(isReadCommitted === true ? { isolationLevel: 'read committed' } : {}),
    };
    return (owner as Knex.Client).transaction(work, config, null) as unknown as PromiseLike<unknown>;
  },
  execute,
  isMysql: (transaction) => propertyOf(propertyOf(transaction, 'client'), 'dialect') === 'mysql',
  control: (transaction, statement) => transaction.raw(statement),
  sessionFor(query) {
    const isUnmanaged =
      lastStep(query).name === 'startTransaction' || (isTransaction(query) && callbackOf(query) === undefined);
    return isUnmanaged ? beginUnmanaged : null;
  },
};

interface ObjectionBuilder {
  unsafeKnex(): unknown;
  isFind(): boolean;
  transacting(transaction: unknown): unknown;
}

function isKnex(value: unknown): boolean {
  return typeof value === 'function' && hasMethod(value, 'queryBuilder') && hasMethod(value, 'transaction');
}

function isObjectionBuilder(value: unknown): value is ObjectionBuilder {
  return hasMethod(value, 'unsafeKnex');
}

function modelOf(value: unknown): { knex(): unknown } | null {
  const model = [value, propertyOf(value, 'constructor')].find(
    (each) => propertyOf(each, 'isObjectionModelClass') === true,
  );
  return (model as { knex(): unknown } | undefined) ?? null;
}

function clientOf(value: unknown): unknown {
  return propertyOf(isObjectionBuilder(value) ? value.unsafeKnex() : (modelOf(value)?.knex() ?? value), 'client');
}

function isPool(client: unknown): client is Knex.Client {
  return hasMethod(client, 'acquireConnection') && propertyOf(client, 'transacting') !== true;
}

function isTransaction(query: Query): boolean {
  return /^\$?transaction$/.test(lastStep(query).name);
}

function callbackOf(query: Query): ((transaction: Knex.Transaction) => unknown) | undefined {
  return lastStep(query).args.find((each): each is () => unknown => typeof each === 'function' && !isKnex(each));
}

function startsAsSelect(target: object): boolean {
  if (isObjectionBuilder(target)) return target.isFind();
  return (
    isKnex(target) || modelOf(target) !== null || /^(?:select|first|pluck)$/.test(String(propertyOf(target, '_method')))
  );
}

async function execute(query: Query, transaction: Knex.Transaction): Promise<unknown> {
  const callback = isTransaction(query) ? callbackOf(query) : undefined;
  if (callback !== undefined) return nest(transaction, callback);
  const { target, steps } = query;
  const restore = restorerOf(target);
  try {
    return await replay(target, steps, (value) => bind(value, transaction));
  } finally {
    restore();
  }
}

function bind(value: unknown, transaction: Knex.Transaction): unknown {
  if (isKnex(value)) return transaction;
  // The result of batchInsert() also has `transacting`, but it comes from the transaction already.
  const isBuilder = isObjectionBuilder(value) || (hasMethod(value, 'transacting') && hasMethod(value, 'toSQL'));
  return isBuilder ? (value as ObjectionBuilder).transacting(transaction) : value;
}

/** A builder in a variable can run again after the scope. */
function restorerOf(target: object): () => unknown {
  if (isObjectionBuilder(target)) {
    const knex = target.unsafeKnex();
    return () => target.transacting(knex);
  }
  const client = propertyOf(target, 'client');
  return () => hasMethod(target, 'toSQL') && Object.assign(target, { client });
}

const children = new WeakMap<Knex.Transaction, Knex.Transaction>();

/** Knex makes a savepoint wait for its open sibling, so a new one is set inside the innermost. */
function innermost(transaction: Knex.Transaction): Knex.Transaction {
  const child = children.get(transaction);
  return child === undefined || child.isCompleted() ? transaction : innermost(child);
}

function nest(transaction: Knex.Transaction, work: (nested: Knex.Transaction) => unknown): Promise<unknown> {
  const parent = innermost(transaction);
  return parent.transaction((nested) => {
    children.set(parent, nested);
    return work(nested) as Promise<unknown>;
  });
}

async function beginUnmanaged(session: Session<Knex.Transaction>): Promise<Knex.Transaction> {
  await session.begin();
  const nested = await session.run(async (transaction) => {
    const parent = innermost(transaction);
    const child = await parent.transaction();
    children.set(parent, child);
    return child;
  });
  const [commit, rollback] = [nested.commit.bind(nested), nested.rollback.bind(nested)];
  return Object.assign(nested, {
    commit: (value?: unknown) => commit(value).then(() => session.commit()),
    rollback: (error?: unknown) => rollback(error).then(() => session.rollBack()),
  });
}
