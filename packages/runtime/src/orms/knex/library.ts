// Plain transactions with Knex and Objection. `explicit/library-types` describes each method.
import type { Knex } from 'knex';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { findQueryTimeout, toDialect } from '../../explicit/library-types.js';
import type { Library } from '../../explicit/library-types.js';
import { unlessClosing } from '../shared/closing-knex.js';
import { throughOrm } from '../shared/orm-handle.js';
import { outlastTimeout } from '../shared/outlast-timeout.js';

interface Pool {
  numFree(): number;
  numUsed(): number;
  min: number;
  idleTimeoutMillis: number;
  /** Already set while `destroy` waits for statements. */
  readonly destroyed: boolean;
  /** Closes the connections beyond `min` that have been idle for that long. */
  check(): void;
}

const used = new WeakSet<object>();

const knex: Library<Knex> = {
  dialectOf: (given) =>
    hasMethod(given, 'queryBuilder') ? toDialect(propertyOf(propertyOf(given, 'client'), 'dialect')) : null,
  stateOf(database) {
    if (database.isTransaction === true) return 'connected';
    const pool = propertyOf(database.client, 'pool') as Pool | undefined;
    if (pool === undefined || pool.destroyed) return 'closed';
    if (pool.numFree() + pool.numUsed() > 0) used.add(pool);
    return used.has(pool) ? 'connected' : 'idle';
  },
  transact: (database, body) =>
    database.isTransaction === true
      ? body(database, false)
      : outlastTimeout<Knex>(
          (work) => database.transaction(work),
          (each) => body(each, true),
          (each) => each.raw('SELECT 1'),
        ),
  withoutTransaction: (database) => database,
  enter(given) {
    const timeoutMs = findQueryTimeout(propertyOf(propertyOf(given.client, 'config'), 'connection'));
    const findState = given.isTransaction === true ? watch(given as Knex.Transaction) : undefined;
    return given.isTransaction === true
      ? { handle: throughOrm(given), attempt: given, takesScripts: true, timeoutMs, findState }
      : null;
  },
  closeIdle(database) {
    const pool = propertyOf(database.client, 'pool') as Pool;
    const { min, idleTimeoutMillis } = pool;
    Object.assign(pool, { min: 0, idleTimeoutMillis: -1 }).check();
    Object.assign(pool, { min, idleTimeoutMillis });
  },
  borrow: (database) => ({ handle: unlessClosing(database, throughOrm(database)) }),
};

const failed = new WeakMap<object, boolean>();

/** A transaction that has resolved may still have been rolled back, by PostgreSQL or by the one around it. */
function watch(transaction: Partial<Knex.Transaction>): () => 'open' | 'gone' | null {
  if (!failed.has(transaction)) {
    failed.set(transaction, false);
    transaction.executionPromise?.catch(() => failed.set(transaction, true));
  }
  return () => (failed.get(transaction) === true ? 'gone' : transaction.isCompleted?.() === false ? 'open' : null);
}

export const libraries = [knex] as readonly Library[];
