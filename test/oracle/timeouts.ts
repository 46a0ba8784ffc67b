/** Statements with a timeout, and what makes one of them slow. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type TestDatabase } from '../drivers/server.js';
import type { OrmSyntax } from './orms.js';

export type PoolTimeout = 'query_timeout' | 'statement_timeout';

/** The ORMs whose pool can have each timeout. After `query_timeout`, the others would reuse a connection that is still busy. */
export const poolTimeouts: Record<PoolTimeout, readonly string[]> = {
  query_timeout: ['pg', 'drizzle'],
  statement_timeout: ['pg', 'drizzle', 'knex', 'objection', 'kysely', 'prisma', 'typeorm'],
};

const poolTimeoutMs = 500;
/** The timeout of a single statement: in the run in which it is slow, and in all others. */
export const statementTimeoutsMs = { slow: 100, other: 60_000 };
/** A handler that has not ended by then waits for the statement that has timed out. */
const blockMs = 4000;

export function withPoolTimeout(syntax: OrmSyntax, poolTimeout: PoolTimeout): OrmSyntax {
  const option = `${poolTimeout}: ${poolTimeoutMs}`;
  const module: OrmSyntax['module'] = (engine) =>
    syntax
      .module(engine)
      .replace(/connection: (process\.env\.\w+)/, 'connection: { connectionString: $1 }')
      .replace(/connectionString: process\.env\.\w+/, `$&, ${option}`)
      .replace(/url: process\.env\.\w+/, `$&, extra: { ${option} }`);
  return { ...syntax, poolTimeout, module };
}

/** Whether a statement can have a timeout, of its own or of the pool. */
export function hasTimeouts({ timed, poolTimeout }: OrmSyntax): boolean {
  return timed !== undefined || poolTimeout !== undefined;
}

/** Creates the view `report`. On PostgreSQL it is slow without waiting for a lock, which a `lock_timeout` would cut short. */
export async function createReport({ engine, query }: TestDatabase): Promise<void> {
  if (engine === 'mariadb') await query('CREATE VIEW report AS SELECT id FROM parts');
  if (engine === 'postgresql')
    await query(`CREATE FUNCTION compute_report() RETURNS integer LANGUAGE plpgsql AS $$
      BEGIN
        WHILE NOT pg_try_advisory_xact_lock_shared(1) LOOP PERFORM pg_sleep(0.005); END LOOP;
        RETURN 1;
      END $$;
      CREATE VIEW report AS SELECT compute_report() AS id`);
}

/** A statement that has to wait: the insert of an item, or a read of `report`. */
export interface Slow {
  readonly statement: 'write' | 'read';
  readonly id: string;
}

/**
 * Holds the lock that a statement needs while `work` runs, and then waits for what the server still has to do.
 * Also returns whether `work` ended only because the lock was given up.
 */
export async function whileBlocked<T>(
  database: TestDatabase,
  { statement, id }: Slow,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly hasWaited: boolean }> {
  const isPostgres = database.engine === 'postgresql';
  const blocker = await connect(database.engine, database.url);
  const lockReport = isPostgres ? 'SELECT pg_advisory_xact_lock(1)' : 'LOCK TABLES parts WRITE';
  await blocker.query(`BEGIN; ${statement === 'write' ? `INSERT INTO items (id) VALUES ('${id}')` : lockReport}`);
  const unlock = (): Promise<unknown> => blocker.query(isPostgres ? 'ROLLBACK' : 'ROLLBACK; UNLOCK TABLES');
  let hasWaited = false;
  const timer = setTimeout(() => {
    hasWaited = true;
    void unlock();
  }, blockMs);
  try {
    return { result: await work(), hasWaited };
  } finally {
    clearTimeout(timer);
    await unlock();
    await blocker.end();
    const running = isPostgres
      ? "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid() AND state = 'active' AND backend_type = 'client backend'"
      : "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID() AND command <> 'Sleep'";
    while ((await database.query(running)).length > 0) await sleep(5);
    // A scope commits such a write once it has ended. A transaction that stays open is reported as leaked.
    for (let tries = 0; tries < 1000 && (await database.openTransactions()) > 0; tries += 1) await sleep(5);
    while ((await database.query(running)).length > 0) await sleep(5);
  }
}
