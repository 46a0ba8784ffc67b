// Tells the runtime where the outbox is, without hooking its queries.
import { hasServer } from '../common/active-handles.js';
import { isTestRun } from '../common/mocks.js';
import { processWide } from '../common/process-wide.js';
import { hasMethod, propertyOf } from '../common/reflection.js';
import { findPreload } from '../prove/trace.js';
import { log } from '../telemetry/logger.js';
import { ignore, poolBelow, resolved } from '../core/connection/pool.js';
import type { Connection, Pool } from '../core/connection/pool.js';
import { findProcessPool } from '../core/connection/separate-connection.js';
import { isSettled, settleSends } from '../core/connection/settle-sends.js';
import { findPools, isPoolJoined, registerUnjoined } from '../core/state/join-link.js';
import { connect } from './connection.js';
import { libraries } from './libraries.js';
import type { Recognized } from './library-types.js';
import { UnjoinedScope } from './unjoined-scope.js';

type Registered = Pool & Pick<Recognized, 'library'> & { isVisited?(): boolean };

/** The newest first. A process that makes clients again and again must not keep them all. */
const registered = processWide<Registered[]>('databases', []);
const maxRegistered = 8;
const maxDelayMs = 200;

const state = processWide('registration', { join: null as (<Given>(given: Given) => Given) | null });

/**
 * Names the database that has the outbox and the inbox, for `outboxEvent`, recovery and `skipDuplicates`. Call it once at
 * start-up with your pool, client or data source. Use the value that it returns. It hooks no query, unless the
 * outbox's entry exports `joinsPool`. If the pool may not exist yet, pass a function: it is called until it returns one.
 */
export function registerDatabase<Database>(given: Database): Database {
  if (typeof given === 'function' && given.length === 0 && recognize(given) === null) {
    void registerWhenMade(given as unknown as () => unknown, 10);
    return given;
  }
  if (state.join !== null) return state.join(given);
  const database = recognize(given) === null ? poolBelow(given) : given;
  const found = recognize(database);
  if (found === null) {
    if (!isTest())
      log.warn(
        'registerDatabase takes the pool, client or data source of the outbox, and got something else. Events will be sent without being stored.',
      );
    return given;
  }
  if (registered.some((each) => each.database === database)) return given;
  found.library.prepare?.(database);
  if (!isTestRun) markBeforeClosing(database);
  const acquire = (): Promise<Connection> => resolved.then(() => connect(found, database));
  const acquireExtra = (): Promise<Connection> | null =>
    found.library
      .openExtra?.(database)
      ?.then(({ client, library, close }) => connect({ ...found, library }, client, close)) ?? null;
  const common = { database: database as object, acquire, acquireExtra, isLazy: true };
  registered.unshift({ ...found, ...common, ...keepUnused(found, database) });
  registered.splice(maxRegistered);
  registerUnjoined({ findPools: findRegistered, createQuiet: (scope) => new UnjoinedScope(scope, findDatabase()) });
  return given;
}

/** The marks that no handler has waited for, as after a wait that has run out, would find the pool closed. */
function markBeforeClosing(database: unknown): void {
  // Drizzle leaves the closing to its driver's pool.
  const pool = (propertyOf(database, '$client') ?? database) as object;
  for (const method of ['end', 'destroy', 'close', 'disconnect'].filter((each) => hasMethod(pool, each))) {
    const close = propertyOf(pool, method) as (...args: unknown[]) => unknown;
    const value = function (this: unknown, ...args: unknown[]): unknown {
      return isSettled() ? close.apply(this, args) : settleSends().then(() => close.apply(this, args));
    };
    // Knex's is read-only.
    Reflect.defineProperty(pool, method, { value, writable: true, configurable: true });
  }
}

/** A script that has not used its pool will not close it either, so recovery must leave no connection in it. */
function keepUnused({ library }: Recognized, database: unknown): Pick<Registered, 'mayPoll' | 'visit' | 'isVisited'> {
  let visits = 0;
  const isUnused = (): boolean => (visits > 0 || library.stateOf(database) === 'idle') && !hasServer();
  // Some libraries have to be watched from the start.
  library.stateOf(database);
  return {
    isVisited: () => visits > 0,
    mayPoll: () => library.closeIdle !== undefined || !isUnused(),
    async visit(work) {
      if (library.closeIdle === undefined || !isUnused()) return work();
      visits += 1;
      await work().finally(async () => {
        await resolved.then(() => library.closeIdle?.(database)).catch(ignore);
        visits -= 1;
      });
    },
  };
}

/** The first call waits until the modules have loaded, since a getter may make the pool from their settings. */
async function registerWhenMade(find: () => unknown, delayMs: number): Promise<void> {
  const found = await resolved.then(find).catch(ignore);
  if (found) registerDatabase(found);
  else if (!isTestRun)
    setTimeout(() => void registerWhenMade(find, Math.min(delayMs * 2, maxDelayMs)), delayMs).unref();
}

export function joinWhenRegistered(join: <Given>(given: Given) => Given): void {
  state.join = join;
}

export function recognize(given: unknown): Recognized | null {
  for (const library of libraries) {
    const dialect = given === null || given === undefined ? null : library.dialectOf(given);
    if (dialect !== null) return { library, dialect };
  }
  return null;
}

export function isTest(): boolean {
  return isTestRun || process.env['NODE_ENV'] === 'test';
}

/** Returns the pool of the outbox, or null if there is none. A unit test must not be the first to connect. */
export function findDatabase(): Pool | null {
  if (!isPoolJoined()) return findRegistered()[0] ?? findRegistered(true)[0] ?? null;
  // The runtime of another package may have joined it.
  return findProcessPool() ?? (isTestRun ? null : (findPools()[0] as Pool | undefined)) ?? null;
}

/** With `mayConnect`, a client counts that would connect at its first command. */
function findRegistered(mayConnect = false): readonly Pool[] {
  return registered.filter((each) => {
    // A library would take recovery's own connection for a use.
    const state = each.isVisited?.() === true ? 'idle' : each.library.stateOf(each.database);
    return isTestRun ? state === 'connected' : mayConnect || state !== 'closed';
  });
}

findPreload()?.joinOwnDatabases((database) => recognize(database) && registerDatabase(database));
