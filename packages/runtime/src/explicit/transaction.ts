// Opens a plain transaction of the service's own library, wherever that is safe.
import { findMock, isTestRun } from '../common/mocks.js';
import { propertyOf } from '../common/reflection.js';
import { findScopes } from '../core/capture/scope-link.js';
import { openFrame } from '../core/state/frames.js';
import { isPoolJoined } from '../core/state/join-link.js';
import { areAllSwitchedOff } from '../core/state/off-switch.js';
import { findOneWrite } from '../core/state/scope.js';
import { findFirstQuery } from '../prove/trace.js';
import type { Runner } from '../store/run.js';
import { isConflict, isInAbortedTransaction, repeat } from '../store/shared/database-errors.js';
import { addToCounter } from '../telemetry/scope-metrics.js';
import { logOnce, reportNoDatabase } from '../telemetry/scope-reports.js';
import { runAttempt } from './attempts.js';
import type { Progress } from './attempts.js';
import { libraries } from './libraries.js';
import type { Recognized } from './library-types.js';
import { findDatabase, isTest, recognize } from './register.js';

const maxAttempts = 10;
/** MongoDB's `OperationNotSupportedInTransaction`, as for a time series or a capped collection. */
const notInTransaction = 263;
const NO_DATABASE = 'it has no database';

/**
 * What the callback of `transaction` gets: TypeORM's entity manager, Sequelize's transaction or MongoDB's session. For the
 * other libraries it has the type of the database itself, and is meant for queries only.
 */
export type TransactionOf<Database> = Database extends { readonly $transaction: unknown }
  ? Database
  : Database extends { readonly manager: infer Manager }
    ? Manager
    : Database extends { getQueryInterface(): unknown; transaction(): PromiseLike<infer Transaction> }
      ? Transaction | undefined
      : Database extends { startSession(): infer Session } | { readonly db: { startSession(): infer Session } }
        ? (Session extends PromiseLike<infer Value> ? Value : Session) | undefined
        : Database extends { dropIndex: unknown } | { dropCollection: unknown }
          ? Database extends { aggregate(pipeline: never[], options?: infer Options): unknown }
            ? NonNullable<Options> extends { session?: infer Session }
              ? Session | undefined
              : never
            : never
          : Database;

/** The options of `transaction`. */
export interface WorkOptions {
  /**
   * States that `work` makes one statement, only through its handle, and can run again. If that loses a deadlock before any
   * `store`, it runs up to ten times, and then without a transaction. On MikroORM, `work` gets a fork of the entity manager.
   */
  readonly singleStatement?: boolean;
}

/**
 * Runs `work` in a transaction, which commits if it resolves and rolls back if it rejects. It joins one that is open already.
 * On MongoDB, `work` runs again after a transient error. No transaction is opened if the outbox is switched off or has no
 * database, as in a unit test: `work` then gets what makes its queries run on `database` itself.
 */
export async function transaction<Database, Result>(
  database: Database,
  work: (transaction: TransactionOf<Database>) => PromiseLike<Result> | Result,
  { singleStatement = false }: WorkOptions = {},
): Promise<Result> {
  const run = async (handle: unknown): Promise<Result> => await work(handle as TransactionOf<Database>);
  const found = recognize(database);
  const runPlainly = (): Promise<Result> => run(withoutTransaction(database));
  // A unit test must not be the first to connect. `prove` sees with the outbox off whether the work itself does so.
  const firstQuery = isTestRun && found?.library.stateOf(database) === 'idle' ? findFirstQuery() : null;
  if (areAllSwitchedOff() && firstQuery !== null)
    return runPlainly().finally(() => found?.library.stateOf(database) === 'connected' && firstQuery.note());
  if (areAllSwitchedOff() || findScopes()?.findCaller(null)?.decidesCommit === true) return runPlainly();
  if (found !== null && firstQuery?.wasNoted === true) await connect(found, database);
  const own = (singleStatement ? found?.library.isolate?.(database) : null) ?? database;
  const obstacle = found === null ? 'it got no pool, client or data source' : await findObstacle(found, own);
  if (found === null || obstacle !== null) {
    if (obstacle === NO_DATABASE) reportNoDatabase();
    else if (!isTest()) logOnce(`transaction() opens none, because ${obstacle ?? ''}. A crash can lose an event.`);
    return runPlainly();
  }
  // The write that a caller's scope holds must not be taken for an open transaction.
  const outer = findOneWrite(openFrame()?.scope);
  if (outer !== null) await outer.commitSoFar();
  let progress: Progress = { hasBegun: false };
  let attempts = 0;
  // A library that repeats the statement by itself finds the transaction ended.
  const hasLost = (error: unknown): boolean =>
    singleStatement &&
    progress.earlyFailure !== undefined &&
    (progress.earlyFailure.isAborted || isConflict(error) || isInAbortedTransaction(error));
  try {
    return await repeat(
      () => runAttempt(found.library, own, work as typeof run, (progress = { hasBegun: false })),
      (error) => hasLost(error) && (attempts += 1) < maxAttempts,
    );
  } catch (error) {
    if (hasLost(error)) reportSkipped('conflict', `its statement has lost ${maxAttempts} conflicts`);
    else if (progress.earlyFailure !== undefined && propertyOf(error, 'code') === notInTransaction)
      reportSkipped('not-supported', 'MongoDB takes its write in none, as for a time series');
    // A test that mocks the write may have no database.
    else if (!isTestRun || progress.hasBegun) throw error;
    return runPlainly();
  }
}

function reportSkipped(reason: string, cause: string): void {
  const help = 'Calls of transaction() whose write ran without a transaction, because it had failed in one.';
  addToCounter('outbox_skipped_transactions_total', help, { reason }, 1);
  logOnce(`transaction() runs a write without a transaction, because ${cause}. A crash can lose its event.`);
}

async function connect({ library, dialect }: Recognized, database: unknown): Promise<void> {
  // That asks the server whether it is standalone.
  if (dialect === 'mongodb') await library.findObstacle?.(database);
  else await (library.borrow(database).handle as unknown as Runner).runStatement('SELECT 1', []);
}

function withoutTransaction(database: unknown): unknown {
  return (recognize(database)?.library ?? libraries[0])?.withoutTransaction(database);
}

async function findObstacle(found: Recognized, database: unknown): Promise<string | null> {
  const { library } = found;
  const isRegistered = (): boolean => isPoolJoined() || findDatabase() !== null;
  if (!isTestRun && !isRegistered()) await library.makePool?.(database);
  if (!isRegistered()) return NO_DATABASE;
  if (isTestRun && (library.stateOf(database) !== 'connected' || isMocked(database))) return 'this is a unit test';
  const obstacle = (await library.findObstacle?.(database)) ?? null;
  if (obstacle !== null || !isTest() || library.enter(database) !== null) return obstacle;
  return (await isLeftOpen(found, database)) ? 'the test has begun one' : null;
}

function isMocked(database: unknown): boolean {
  return ['query', 'execute', 'connect', 'transaction', '$transaction'].some((name) => findMock(database, name));
}

/** A test may begin a transaction on the only connection of a pool, behind the library's back, and roll it back later. */
async function isLeftOpen({ library, dialect }: Recognized, database: unknown): Promise<boolean> {
  if (dialect === 'mongodb') return false;
  const runner = library.borrow(database).handle as unknown as Runner;
  const run = async (statement: string): Promise<string> =>
    JSON.stringify((await runner.runStatement(statement, [])).rows);
  const readStart = (): Promise<string> => run('SELECT now()::text AS began');
  try {
    if (dialect === 'postgresql') return (await readStart()) === (await readStart());
    await run('SAVEPOINT outbox_probe');
    await run('RELEASE SAVEPOINT outbox_probe');
    return true;
  } catch {
    return false;
  }
}
