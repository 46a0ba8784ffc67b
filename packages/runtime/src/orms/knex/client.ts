// Patches Knex's pool, so that a query inside a scope gets the scope's connection. `joinPool` calls it for Knex and
// MikroORM.

import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore, isJoinable, joined, requireMember } from '../../core/connection/pool.js';
import type { Pool } from '../../core/connection/pool.js';
import { enableAsyncHooks } from '../../scope/join/bluebird.js';
import { settleBefore } from '../../scope/join/closing.js';
import { tryBeforeFirstScope } from '../../scope/join/join-check.js';
import { outside } from '../../core/state/frames.js';
import { belowOverrides, checkEarlierWrapper } from '../shared/checkout.js';
import { fromFactory } from '../shared/extra-connection.js';
import { noteTimeout, releaseStandIn, SqlPool } from '../shared/sql-pool.js';
import { client } from '../sql-client.js';
import type { Raw } from '../sql-client.js';

interface KnexClient {
  readonly pool?: { _executeEventHandlers?(event: string, ...args: unknown[]): void };
  acquireConnection(): Promise<Raw>;
  releaseConnection(connection: Raw): Promise<unknown>;
  query: (this: KnexClient, connection: Raw, query: unknown) => unknown;
}

/** Knex's pool discards a connection that has this property. */
const disposed = '__knex__disposed';
const dialects = { postgresql: /^(?:postgresql|cockroachdb)$/, mysql: /^(?:mysql|mariadb)$/ };
let lastEventId = 0;

/** Returns null if it is joined already, or cannot be. */
export function joinKnex(knex: unknown): Pool | null {
  const target = propertyOf(knex, 'client') as KnexClient;
  const dialect = propertyOf(target, 'dialect');
  if (!isJoinable(typeof dialect === 'string' && dialects[client.dialect].test(dialect), 'Knex') || joined.has(target))
    return null;
  requireMember(
    hasMethod(target, 'acquireConnection') && hasMethod(target, 'releaseConnection'),
    'client.acquireConnection',
  );
  joined.add(target);
  const methods = belowOverrides(target, ['acquireConnection', 'releaseConnection']);
  const [acquire, release] = [methods.acquireConnection.bind(target), methods.releaseConnection.bind(target)];
  const pool = new SqlPool(client, {
    acquire: () =>
      propertyOf(target.pool, 'destroyed') === true ? Promise.reject(new Error('The pool is closed.')) : acquire(),
    release: (raw, isBroken): void =>
      void release(
        isBroken ? Object.assign(raw, { [disposed]: 'a statement of an outbox scope has failed' }) : raw,
      ).catch(ignore),
    findExtra: () => (isFull(target.pool) ? fromFactory<Raw>(target.pool, 'creator', 'destroyer') : null),
    size: propertyOf(target.pool, 'max'),
    hasHiddenHooks: checkEarlierWrapper(target, 'acquireConnection'),
    hidesFailedCommits: true,
    emit(event, standIn) {
      if (event === 'release') return target.pool?._executeEventHandlers?.(event, standIn);
      // Listeners pair these two events by an id. The pool's own ids are positive.
      const id = (lastEventId -= 1);
      target.pool?._executeEventHandlers?.('acquireRequest', id);
      target.pool?._executeEventHandlers?.('acquireSuccess', id, standIn);
    },
  });
  settleBefore(target, 'destroy', pool);
  const bluebird = findBluebird(knex, target);
  enableAsyncHooks(bluebird);
  methods.acquireConnection = () => {
    const borrowed = pool.borrow();
    if (borrowed === null) return outside<Promise<Raw>>(acquire).then((raw) => pool.watch(raw));
    return bluebird?.resolve(borrowed) ?? borrowed;
  };
  methods.releaseConnection = (connection) => {
    const isBroken = Boolean(propertyOf(connection, disposed));
    if (releaseStandIn(connection, isBroken)) return Promise.resolve();
    pool.noteRelease(connection, isBroken);
    return release(connection);
  };
  watchTimeouts(target);
  tryBeforeFirstScope(() => (knex as { raw(sql: string): PromiseLike<unknown> }).raw('SELECT 1'));
  return pool;
}

/** Early releases of 0.20 call Bluebird's methods on a checkout. Closing a client that has no pool shows their class. */
function findBluebird(knex: unknown, target: KnexClient): PromiseConstructor | undefined {
  const query = hasMethod(knex, 'raw') ? (knex as { raw(sql: string): unknown }).raw('') : null;
  if (!hasMethod(query, 'reflect')) return undefined;
  const destroy = propertyOf(Object.getPrototypeOf(target), 'destroy') as (this: object) => unknown;
  return propertyOf(destroy.call({}), 'constructor') as PromiseConstructor;
}

/** Knex implements `.timeout()` itself, so the driver never sees that option. */
function watchTimeouts(target: KnexClient): void {
  const own = Object.prototype.hasOwnProperty.call(target, 'query') ? target.query : null;
  target.query = function (connection, query) {
    if (typeof query === 'object' && Boolean(propertyOf(query, 'timeout'))) noteTimeout(connection);
    // A tracer may replace the method on the prototype later.
    return (own ?? (Object.getPrototypeOf(target) as KnexClient).query).call(this, connection, query);
  };
}

function isFull(pool: unknown): boolean {
  const count = (list: string): number => Number(propertyOf(propertyOf(pool, list), 'length'));
  const isClosing = propertyOf(pool, 'destroyed') === true;
  return !isClosing && count('used') + count('pendingAcquires') >= Number(propertyOf(pool, 'max'));
}
