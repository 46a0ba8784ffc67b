// Plain transactions with Kysely. `explicit/library-types` describes each method.
import type { Kysely } from 'kysely';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { ignore } from '../../core/connection/pool.js';
import { findQueryTimeout } from '../../explicit/library-types.js';
import type { Dialect, Library } from '../../explicit/library-types.js';
import { findPools } from '../../core/state/join-link.js';
import type { Runner } from '../../store/run.js';
import { mysql } from '../mysql/library.js';
import { isPgPool, pg } from '../pg/library.js';
import { postgresJs } from '../pg/postgres-js-library.js';
import { throughOrm } from '../shared/orm-handle.js';
import { outlastTimeout } from '../shared/outlast-timeout.js';

type Database = Kysely<unknown>;

const kysely: Library<Database> = {
  dialectOf: (given) =>
    hasMethod(given, 'selectFrom') && hasMethod(given, 'getExecutor') ? dialectOf(given as Database) : null,
  // It does not tell. Its pool does, which is what set-up registers.
  stateOf: () => 'connected',
  makePool: (database) => database.connection().execute(() => Promise.resolve()),
  transact(database, body) {
    if (database.isTransaction) return body(database, false);
    listPools().forEach(listenToClients);
    return outlastTimeout<Database>(
      (work) => database.transaction().execute(work),
      (each) => body(each, true),
      (each) => (throughOrm(each) as unknown as Runner).runStatement('SELECT 1', []),
    );
  },
  withoutTransaction: (database) => database,
  enter(given) {
    const timeoutMs = findQueryTimeout(...listPools().map((pool) => propertyOf(pool, 'options')));
    return given.isTransaction ? { handle: throughOrm(given), attempt: given, takesScripts: true, timeoutMs } : null;
  },
  borrow: (database) => ({ handle: throughOrm(database) }),
};

/** Kysely does not show its pool, but set-up has registered that. */
function listPools(): unknown[] {
  return findPools().map((pool) => propertyOf(pool, 'driverPool') ?? propertyOf(pool, 'database'));
}

const listened = new WeakSet<object>();

/** Kysely does not listen to pg's clients, so a connection that is lost between two statements would end the process. */
function listenToClients(pool: unknown): void {
  if (!isPgPool(pool) || listened.has(pool)) return;
  listened.add(pool);
  pool.on('acquire', (client: NodeJS.EventEmitter) => client.removeListener('error', ignore).on('error', ignore));
}

/** A bundler may rename the adapter's class. Those of SQLite and SQL Server have only one of these two features. */
function dialectOf(database: Database): Dialect | null {
  const { supportsReturning, supportsTransactionalDdl } = database.getExecutor().adapter;
  if (supportsReturning !== supportsTransactionalDdl) return null;
  return supportsReturning === true ? 'postgresql' : 'mysql';
}

export const libraries = [kysely, pg, postgresJs, mysql] as readonly Library[];
