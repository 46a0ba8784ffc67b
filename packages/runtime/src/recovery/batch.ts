// Claims the rows of one route, sends them, and records what became of them.
import { clearTimeout, setTimeout } from 'timers';
import { runAlone } from '../pool/alone.js';
import { limits } from '../pool/pool.js';
import type { Pool } from '../pool/pool.js';
import { notConfirmed } from '../send-notes.js';
import { holdRows, releaseRows } from '../under-way.js';
import { endProblem, warnOnce } from './options.js';
import type { Settings } from './options.js';
import type { RecoveredRoute } from './routes.js';
import { claimRows, closeRows, postponeRows } from './rows.js';
import { sendRows } from './send-rows.js';
import type { DueRows, Postponed, RecoveredRow } from './types.js';

const batchSize = 50;
const longestRetryMs = 900_000;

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

export function dueRows({ isRelay, graceMs }: Settings, types: readonly string[]): DueRows {
  return { types, graceMs: isRelay ? 0 : graceMs, isAll: isRelay };
}

/** Rejects only if the database does. */
export async function sendBatch(batch: Batch): Promise<BatchResult> {
  const { pool, settings } = batch;
  const { type } = batch.route.route;
  let rows: readonly RecoveredRow[] = [];
  const claim = { ...dueRows(settings, [type]), limit: batchSize, holdMs: settings.holdMs };
  await runAlone(pool, async (handle) => void (rows = await claimRows(handle, claim)));
  holdRows(rows);
  const postponed = new Map(rows.map((row) => [row, untried(row, settings)] as const));
  const closing = createCloser(batch);
  const reject = (row: RecoveredRow, reason: string): void => void postponed.set(row, rejected(row, reason, settings));
  const isWorn = ({ attempts }: RecoveredRow): boolean => attempts >= settings.maxAttempts;
  for (const row of rows.filter(isWorn)) reject(row, 'its last attempt had no end: it may have ended the process');
  const fresh = rows.filter((row) => !isWorn(row));
  let sent = 0;
  // A client such as ioredis holds a send in an outage, and reports nothing.
  const silence = setTimeout(
    () => warnOnce(type, `'${type}' waits, since its client has not answered.`),
    5 * limits.patienceMs,
  ).unref();
  const outage = await sendRows(batch.route, fresh, {
    shouldStop: () => batch.shouldStop(),
    onRejected: reject,
    onSent(row) {
      sent += 1;
      silence.refresh();
      postponed.delete(row);
      closing.add(row);
      if (!settings.isRelay)
        console.warn(`outbox: recovered '${type}' ${row.id}, stored ${Math.round(row.ageSeconds)} s ago.`);
    },
  });
  clearTimeout(silence);
  if (outage !== null) warnOnce(type, `'${type}' cannot be sent for now, and its rows wait: ${outage}`);
  else if (sent > 0) endProblem(type);
  try {
    if (postponed.size > 0) await runAlone(pool, (handle) => postponeRows(handle, Array.from(postponed.values())));
  } finally {
    releaseRows(Array.from(postponed.keys()));
  }
  await closing.end();
  return { claimed: rows.length, sent, isDown: outage !== null };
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
function untried({ id, note, attempts }: RecoveredRow, { isRelay, tickMs }: Settings): Postponed {
  return { id, note, attempts, status: 'pending', delayMs: isRelay ? tickMs : 0 };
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
