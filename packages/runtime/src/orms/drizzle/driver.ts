// Tells `enlist` and `withInbox` how to begin a transaction with this library, and how to run a recorded query in it.
// `scope/orm-transaction/driver-types` describes each method.

import { EventEmitter } from 'events';
import { sql } from 'drizzle-orm';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { lastStep, replay, unsupported } from '../../scope/orm-transaction/driver-types.js';
import type { Driver } from '../../scope/orm-transaction/driver-types.js';
import type { Database, Transaction } from './database.js';

/** Drizzle: the database object. */
export const driver: Driver<Transaction> = {
  isRoot: (target) =>
    hasMethod(target, 'transaction') && propertyOf(target, 'session') !== undefined && !hasMethod(target, 'rollback'),
  ownerOf({ target }) {
    const client = clientOf(target);
    const isOneConnection =
      propertyOf(client, 'connectionParameters') !== undefined || hasMethod(client, 'beginTransaction');
    if (isOneConnection)
      throw unsupported(
        'A single connection',
        "Other requests would run in this request's transaction. Give Drizzle a pool.",
      );
    return target;
  },
  isSameDatabase: (one, other) => clientOf(one) === clientOf(other),
  // `db.execute(sql)` waits to be awaited; the `execute()` of a builder does not.
  isEager: (query) =>
    lastStep(query).name === 'transaction' || (lastStep(query).name === 'execute' && query.steps.length > 1),
  kindOf({ steps }) {
    const name = steps[0]?.name ?? '';
    if (name === 'transaction') return 'transaction';
    return /^(?:select(?:Distinct(?:On)?)?|query|\$count)$/.test(name) ? 'read' : 'write';
  },
  transaction: (owner, work, isReadCommitted) => inTransaction(owner as Database, work, isReadCommitted === true),
  execute(query, transaction) {
    const {
      name,
      args: [work],
    } = lastStep(query);
    return name === 'transaction'
      ? (work as (transaction: Transaction) => unknown)(transaction)
      : replay(transaction, query.steps);
  },
  isMysql: (transaction) => replay(transaction, [{ name: 'dialect' }, { name: 'escapeName', args: ['a'] }]) === '`a`',
  control: (transaction, statement) => transaction.execute(sql.raw(statement)),
};

function clientOf(database: object): unknown {
  return propertyOf(propertyOf(database, 'session'), 'client') ?? database;
}

/** Drizzle does not listen to a pg client, so a connection that is lost between two statements would end the process. */
async function inTransaction(
  database: Database,
  work: (transaction: Transaction) => Promise<void>,
  isReadCommitted: boolean,
): Promise<void> {
  const ignore = (): void => undefined;
  const clients: EventEmitter[] = [];
  try {
    await database.transaction(
      (transaction) => {
        const client = clientOf(transaction);
        if (client instanceof EventEmitter) clients.push(client.on('error', ignore));
        return work(transaction);
      },
      isReadCommitted ? { isolationLevel: 'read committed' } : undefined,
    );
  } finally {
    for (const client of clients) client.off('error', ignore);
  }
}
