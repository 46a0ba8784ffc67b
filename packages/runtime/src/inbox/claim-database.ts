// Runs the statements of claims on the service's pool. A connection goes back as soon as they have answered.

import { systemClock } from '../common/clock.js';
import { isTestRun } from '../common/mocks.js';
import type { Pool } from '../core/connection/pool.js';
import { endsInTime, findProcessPool, runAlone } from '../core/connection/separate-connection.js';
import { frames, outside } from '../core/state/frames.js';
import { findPools, isPoolJoined } from '../core/state/join-link.js';
import type { Handle } from '../store/run.js';
import { isConflict, repeat } from '../store/shared/database-errors.js';

/** Times are in milliseconds. */
export const claimLimits = {
  /** A claim expires this long after its last renewal. */
  leaseMs: 20_000,
  renewMs: 5_000,
  /** How long a subscriber waits for a connection and its answer. */
  patienceMs: 10_000,
  /** The longest pause of a copy that waits for a claim. */
  pollMs: 1_000,
  /** How many connections of the pool the claims use at once. */
  connections: 3,
};

/** A unit test must not be the first to connect. */
export function isUnitTest(): boolean {
  return isTestRun && (isPoolJoined() ? findProcessPool() === null : findPools().length === 0);
}

/** The pools take turns with each failure, since some may lead to replicas. */
let failures = 0;

export function choosePool(): Pool {
  const pools = findPools(true) as readonly Pool[];
  const pool = pools[failures % pools.length];
  if (pool !== undefined) return pool;
  throw new Error(
    'This process has no open database. Call registerDatabase or joinPool, and connect, before it takes messages.',
  );
}

export function notePoolFailure(): void {
  failures += 1;
}

interface Turn {
  resolve(): void;
  reject(error: Error): void;
}

/**
 * Those who wait for a connection. The ends of claims go first, so that few claims are open at a time. Deliveries share no
 * statement: claims that are taken ahead of their turn can expire, and let a copy overtake its original.
 */
const waiting = { end: [] as Turn[], start: [] as Turn[] };
let connectionsInUse = 0;
/** When the database last answered, or was asked again after a pause. */
let answeredAt = 0;

/** Runs statements when one of the claims' connections is free. That wait has no limit while the database answers. */
export async function query<T>(
  pool: Pool,
  statements: (handle: Handle) => Promise<T>,
  kind: keyof typeof waiting = 'start',
): Promise<T> {
  if (connectionsInUse === 0) answeredAt = systemClock.now();
  if (connectionsInUse < claimLimits.connections) connectionsInUse += 1;
  else await new Promise<void>((resolve, reject) => waiting[kind].push({ resolve, reject }));
  try {
    const result = await queryInTime(pool, statements);
    answeredAt = systemClock.now();
    return result;
  } catch (error) {
    // Otherwise each of them would wait for the same timeout in its turn.
    if (systemClock.now() - answeredAt >= claimLimits.patienceMs / 2)
      for (const turn of [...waiting.end.splice(0), ...waiting.start.splice(0)]) turn.reject(error as Error);
    throw error;
  } finally {
    const next = waiting.end.shift() ?? waiting.start.shift();
    if (next === undefined) connectionsInUse -= 1;
    else next.resolve();
  }
}

/** Runs statements outside the caller's scope, again after a deadlock, and rejects if they take too long. */
async function queryInTime<T>(pool: Pool, statements: (handle: Handle) => Promise<T>): Promise<T> {
  let result: T | undefined;
  let isLate = false;
  const keep = async (handle: Handle): Promise<void> => {
    if (!isLate) result = await repeat(() => statements(handle), isConflict);
  };
  const run = (): Promise<void> => runAlone(pool, keep, true);
  isLate = !(await endsInTime(frames.getStore() === undefined ? run() : outside(run), claimLimits.patienceMs));
  if (isLate) throw new Error(`The database had no connection or no answer within ${claimLimits.patienceMs} ms.`);
  return result as T;
}
