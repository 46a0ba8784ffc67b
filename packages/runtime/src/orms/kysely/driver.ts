// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import { CompiledQuery } from 'kysely';
import type { Kysely } from 'kysely';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { lastStep, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver, Query } from '../../scope/orm-transaction/driver-types.js';
import type { Transaction } from './database.js';

/** Kysely: the database object, and a raw query as in enlist(sql`…`).execute(db). */
export const driver: Driver<Transaction> = {
  isRoot: (target) => isDatabase(target) || isRaw(target),
  ownerOf(query) {
    if (calls(query, 'startTransaction') || calls(query, 'connection'))
      throw unsupported("Kysely's startTransaction() or connection()", 'Use transaction().execute(callback).');
    const database = isRaw(query.target) ? lastStep(query).args[0] : query.target;
    return isDatabase(database) ? database : null;
  },
  isEager: (query) => lastStep(query).name.startsWith('execute'),
  kindOf(query) {
    if (calls(query, 'transaction')) return 'transaction';
    return query.steps[0]?.name === 'selectFrom' ? 'read' : 'write';
  },
  transaction(owner, work, isReadCommitted) {
    const builder = (owner as Kysely<unknown>).transaction();
    return (isReadCommitted === true ? builder.setIsolationLevel('read committed') : builder).execute(work);
  },
  execute(query, transaction) {
    const { target, steps } = query;
    const {
      name,
      args: [work],
    } = lastStep(query);
    if (isRaw(target)) return replay(target, [...steps.slice(0, -1), { name, args: [transaction] }]);
    const at = steps.findIndex((step) => step.name === 'transaction');
    return at === -1
      ? replay(transaction, steps)
      : (work as (transaction: unknown) => unknown)(replay(transaction, steps.slice(0, at)));
  },
  isMysql: (transaction) =>
    propertyOf(
      replay(transaction, [{ name: 'getExecutor', args: [] }, { name: 'adapter' }]),
      'supportsTransactionalDdl',
    ) === false,
  control: (transaction, statement) => transaction.executeQuery(CompiledQuery.raw(statement)),
};

function isDatabase(value: unknown): value is object {
  return hasMethod(value, 'selectFrom') && propertyOf(value, 'isTransaction') === false;
}

function isRaw(value: object): boolean {
  return propertyOf(value, 'isRawBuilder') === true;
}

function calls({ steps }: Query, method: string): boolean {
  return steps.some(({ name }) => name === method);
}
