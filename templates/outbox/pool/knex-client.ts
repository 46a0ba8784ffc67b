import { hasMethod, propertyOf } from '../driver-types.js';
import { outside } from '../scope.js';
import { client, type Raw } from './client.js';
import { ignore, isJoinable, requireMember } from './pool.js';
import { releaseStandIn, SqlPool } from './sql-pool.js';

interface KnexClient {
  acquireConnection(): Promise<Raw>;
  releaseConnection(connection: Raw): Promise<unknown>;
}

/** Knex's pool discards a connection that has this property. */
const disposed = '__knex__disposed';
const dialects = { postgresql: /^(?:postgresql|cockroachdb)$/, mysql: /^(?:mysql|mariadb)$/ };
const joined = new WeakSet<object>();

export function joinKnex(knex: unknown): void {
  const target = propertyOf(knex, 'client') as KnexClient;
  const dialect = propertyOf(target, 'dialect');
  if (!isJoinable(typeof dialect === 'string' && dialects[client.dialect].test(dialect), 'Knex') || joined.has(target))
    return;
  requireMember(
    hasMethod(target, 'acquireConnection') && hasMethod(target, 'releaseConnection'),
    'client.acquireConnection',
  );
  joined.add(target);
  const [acquire, release] = [target.acquireConnection.bind(target), target.releaseConnection.bind(target)];
  const pool = new SqlPool(client, {
    acquire,
    release: (raw, isBroken) =>
      void release(
        isBroken ? Object.assign(raw, { [disposed]: 'a statement of an outbox scope has failed' }) : raw,
      ).catch(ignore),
  });
  target.acquireConnection = () => pool.borrow() ?? outside(acquire).then((raw) => pool.watch(raw));
  target.releaseConnection = (connection) =>
    releaseStandIn(connection, Boolean(propertyOf(connection, disposed))) ? Promise.resolve() : release(connection);
}
