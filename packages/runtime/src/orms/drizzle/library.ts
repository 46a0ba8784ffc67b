// Plain transactions with Drizzle. The outbox's statements run on its driver. `explicit/library-types` describes each method.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Body, Library } from '../../explicit/library-types.js';
import { mysql } from '../mysql/library.js';
import { isPgPool, pg, withClient } from '../pg/library.js';
import { postgresJs, stopIfLost } from '../pg/postgres-js-library.js';

interface Transactor {
  transaction(work: (transaction: unknown) => Promise<void>): Promise<unknown>;
}

const drivers = [pg, postgresJs, mysql] as readonly Library[];

const drizzle: Library<Transactor> = {
  dialectOf: (given) =>
    hasMethod(given, 'selectDistinct') ? (driverOf(given)?.dialectOf(clientOf(given)) ?? null) : null,
  prepare: (database) => driverOf(database)?.prepare?.(clientOf(database)),
  stateOf: (database) => driverOf(database)?.stateOf(clientOf(database)) ?? 'closed',
  findObstacle: (database) =>
    isTransaction(database) ? null : (driverOf(database)?.findObstacle?.(clientOf(database)) ?? null),
  transact(database, body) {
    const pool = clientOf(database);
    if (isTransaction(database)) return body(database, false);
    if (!isPgPool(pool)) return transact(database, body);
    // Drizzle would neither listen for the errors of its client, nor release that after a failed BEGIN.
    return withClient(pool, (client) =>
      transact(Object.create(sessionOf(database) as object, { client: { value: client } }) as Transactor, body),
    );
  },
  withoutTransaction: (database) => database,
  enter(given) {
    const entered = isTransaction(given) ? driverOf(given)?.enter(clientOf(given)) : null;
    return entered ? { ...entered, attempt: given } : null;
  },
  borrow: (database) => (driverOf(database) ?? (pg as Library)).borrow(clientOf(database)),
  closeIdle: (database) => driverOf(database)?.closeIdle?.(clientOf(database)),
  openExtra: (database) => driverOf(database)?.openExtra?.(clientOf(database)) ?? null,
};

function isTransaction(given: unknown): boolean {
  return hasMethod(given, 'rollback');
}

function sessionOf(database: unknown): unknown {
  return propertyOf(propertyOf(database, '$primary') ?? database, 'session');
}

function clientOf(database: unknown): unknown {
  return propertyOf(sessionOf(database), 'client');
}

function driverOf(database: unknown): Library | undefined {
  const client = clientOf(database);
  return drivers.find((each) => each.dialectOf(client) !== null);
}

/** The error of a failed ROLLBACK must not hide that of the write. */
async function transact(transactor: Transactor, body: Body): Promise<void> {
  const errors: unknown[] = [];
  const keep = (error: unknown): never => {
    errors.push(error);
    throw error;
  };
  await stopIfLost(
    (work) => transactor.transaction(work),
    (each) => body(each, true).catch(keep),
  ).catch((error: unknown) => keep(errors[0] ?? error));
}

export const libraries = [drizzle, ...drivers] as readonly Library[];
