// Claims the rows of one route, sends them, and records what became of them.
import { performance } from 'perf_hooks';
import { clearTimeout, setTimeout } from 'timers';
import { runAlone } from '../pool/alone.js';
import { limits } from '../pool/pool.js';
import type { Pool } from '../pool/pool.js';
import { isInBacklog, notConfirmed } from '../send-notes.js';
import { holdRows, releaseRows } from '../under-way.js';
import { obstacles } from './backlog.js';
import { claimBacklog, claimDue, listBacklogs, takeWhile, toWaiting } from './claim.js';
import { endProblem, warnOnce } from './options.js';
import type { Settings } from './options.js';
import { recoveredRoutes } from './routes.js';
import type { RecoveredRoute } from './routes.js';
import { closeRows, postponeRows } from './rows.js';
import { sendRows } from './send-rows.js';
import type { Obstacle, Postponed, RecoveredRow } from './types.js';

const longestRetryMs = 900_000;
/** A type may have a backlog for each of many destinations, and one broker is behind them all. */
const maxFailedBacklogs = 3;

export interface Batch {
  readonly pool: Pool;
  readonly settings: Settings;
  readonly route: RecoveredRoute;
  shouldStop(): boolean;
  /** Runs a statement that records a send. It is repeated until it succeeds, since the event would otherwise be sent again. */
  record(write: () => Promise<void>): Promise<void>;
}

export interface BatchResult {
  readonly claimed: number;
  readonly sent: number;
  /** The broker could not be reached. */
  readonly isDown: boolean;
}

/** Sends a type's backlogs to their ends, and then some of its other rows. Rejects only if the database does. */
export async function sendBatch(batch: Batch): Promise<BatchResult> {
  const { pool, settings } = batch;
  const { type } = batch.route.route;
  const results: BatchResult[] = [];
  const notes = await listBacklogs(pool, type);
  // Each round begins elsewhere, so that backlogs which fail cannot starve the others.
  const start = Math.floor(Math.random() * notes.length);
  for (const note of [...notes.slice(start), ...notes.slice(0, start)]) {
    if (results.filter(({ isDown }) => isDown).length >= maxFailedBacklogs) break;
    for (let hasMore = true; hasMore && !batch.shouldStop();) {
      const result = await sendClaimed(batch, await claimBacklog(pool, settings, note));
      results.push(result);
      hasMore = result.claimed > 0 && !result.isDown;
    }
  }
  if (!batch.shouldStop()) results.push(await sendClaimed(batch, await claimDue(pool, settings, type)));
  return {
    claimed: results.reduce((sum, { claimed }) => sum + claimed, 0),
    sent: results.reduce((sum, { sent }) => sum + sent, 0),
    isDown: results.some(({ isDown }) => isDown),
  };
}

async function sendClaimed(batch: Batch, rows: readonly RecoveredRow[]): Promise<BatchResult> {
  const { pool, settings } = batch;
  const { type } = batch.route.route;
  holdRows(rows);
  const postponed = new Map(rows.map((row) => [row, untried(row, settings)] as const));
  const closing = createCloser(batch);
  const reject = (row: RecoveredRow, reason: string): void => void postponed.set(row, rejected(row, reason, settings));
  const fresh = rows.filter((row) => {
    if (isTooOld(row, settings)) postponed.set(row, givenUp(row, settings));
    else if (row.attempts >= settings.maxAttempts)
      reject(row, 'its last attempt had no end: it may have ended the process');
    else return true;
    return false;
  });
  let sent = 0;
  // A client such as ioredis holds a send in an outage, and reports nothing.
  const silence = setTimeout(
    () => warnOnce(type, `'${type}' waits, since its client has not answered.`),
    5 * limits.patienceMs,
  ).unref();
  const obstacle = await sendByType(fresh, settings, {
    shouldStop: () => batch.shouldStop(),
    onRejected: reject,
    onSent(row) {
      sent += 1;
      silence.refresh();
      postponed.delete(row);
      closing.add(row);
      if (!settings.isRelay)
        console.warn(`outbox: recovered '${row.type}' ${row.id}, stored ${Math.round(row.ageSeconds)} s ago.`);
    },
  });
  clearTimeout(silence);
  try {
    if (postponed.size > 0) await runAlone(pool, (handle) => postponeRows(handle, Array.from(postponed.values())));
  } finally {
    releaseRows(Array.from(postponed.keys()));
  }
  await closing.end();
  return { claimed: rows.length, sent, isDown: obstacle !== null };
}

/** Sends rows in their order, each through the route of its type. A backlog may have several types. */
async function sendByType(
  rows: readonly RecoveredRow[],
  settings: Settings,
  outcomes: Parameters<typeof sendRows>[2],
): Promise<Obstacle | null> {
  const type = rows[0]?.type ?? '';
  const route = recoveredRoutes.get(type);
  if (route === undefined || outcomes.shouldStop()) return null;
  const own = takeWhile(rows, (row) => row.type === type);
  const obstacle = await sendRows(route, own, outcomes);
  if (obstacle !== null) {
    obstacles.set(type, { ...obstacle, until: performance.now() + settings.graceMs });
    warnOnce(type, `'${type}' cannot be sent for now, and its rows wait: ${obstacle.reason}`);
    return obstacle;
  }
  obstacles.delete(type);
  endProblem(type);
  return sendByType(rows.slice(own.length), settings, outcomes);
}

/** Closes sent rows while the next ones are sent, so that a crash repeats few of them. */
function createCloser(batch: Batch): { add(row: RecoveredRow): void; end(): Promise<void> } {
  const { pool, settings } = batch;
  const closing = { note: settings.isRelay ? null : 'recovered', clears: settings.clears };
  const queue: RecoveredRow[] = [];
  let last = Promise.resolve();
  const closeQueued = async (): Promise<void> => {
    const rows = queue.splice(0);
    const ids = rows.map(({ id }) => id);
    if (ids.length === 0) return;
    await batch.record(async () => {
      await runAlone(pool, (handle) => closeRows(handle, ids, closing), true);
      releaseRows(rows);
    });
  };
  return {
    add(row) {
      queue.push(row);
      last = last.then(closeQueued);
    },
    end: () => last,
  };
}

/** An outage counts no attempt. */
function untried(row: RecoveredRow, settings: Settings): Postponed {
  const waiting = toWaiting(row, settings);
  return isInBacklog(row.note) ? waiting : { ...waiting, delayMs: settings.isRelay ? settings.tickMs : 0 };
}

/** Such a row may have come with a restored dump. A retry, and a rejection, leave another note. */
function isTooOld({ note, ageSeconds }: RecoveredRow, { isRelay, maxAgeMs }: Settings): boolean {
  return !isRelay && ageSeconds * 1_000 > maxAgeMs && (note === notConfirmed || isInBacklog(note));
}

function givenUp({ id, type, attempts }: RecoveredRow, { maxAgeMs }: Settings): Postponed {
  const reason = `it is older than ${maxAgeMs / 3_600_000} hours. If it is still wanted, run 'outboxify ops retry'`;
  console.error(`outbox: '${type}' ${id} is not sent: ${reason}.`);
  return { id, note: `${notConfirmed}; ${reason}`, attempts, status: 'failed', delayMs: 0 };
}

function rejected({ id, type, note, attempts }: RecoveredRow, reason: string, settings: Settings): Postponed {
  const isLast = attempts + 1 >= settings.maxAttempts;
  const next = isLast ? "It is given up; 'outboxify ops retry' tries again" : 'It will be tried again';
  if (isLast || attempts === 0) console.error(`outbox: '${type}' ${id} was rejected: ${reason} ${next}.`);
  return {
    id,
    // Recovery knows its rows by this start.
    note: note?.startsWith(notConfirmed) === true ? `${notConfirmed}; ${reason}` : reason,
    attempts: attempts + 1,
    status: isLast ? 'failed' : 'pending',
    delayMs: Math.min(settings.retryDelayMs * 4 ** attempts, longestRetryMs),
  };
}
