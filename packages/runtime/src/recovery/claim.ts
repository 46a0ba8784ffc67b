// Chooses the rows that this process sends next.
import { runAlone } from '../pool/alone.js';
import type { Pool } from '../pool/pool.js';
import type { Handle } from '../run.js';
import type { Settings } from './options.js';
import { canSend, recoveredRoutes } from './routes.js';
import { claimRows, findBacklogNotes, postponeRows, readBacklog } from './rows.js';
import type { DueRows, Postponed, RecoveredRow } from './types.js';

const batchSize = 50;

export function dueRows({ isRelay, graceMs }: Settings, types: readonly string[]): DueRows {
  return { types, graceMs: isRelay ? 0 : graceMs, isAll: isRelay };
}

/** Claims the oldest rows of a type that are due and in no backlog. */
export function claimDue(pool: Pool, settings: Settings, type: string): Promise<readonly RecoveredRow[]> {
  const claim = { ...dueRows(settings, [type]), limit: batchSize, holdMs: settings.holdMs };
  return readAlone(pool, (handle) => claimRows(handle, claim));
}

/** Returns the notes of the backlogs that have rows of a type. */
export function listBacklogs(pool: Pool, type: string): Promise<readonly string[]> {
  return readAlone(pool, (handle) => findBacklogNotes(handle, type));
}

/** Claims the first rows of a backlog. Returns none while another process has the first, so that only one sends at a time. */
export function claimBacklog(pool: Pool, settings: Settings, note: string): Promise<readonly RecoveredRow[]> {
  return readAlone(pool, async (handle) => {
    const due = dueRows(settings, []);
    const first = await readBacklog(handle, note, due.graceMs, batchSize + 1);
    const free = takeWhile(first.slice(0, batchSize), ({ type, isDue }) => isDue && isSendable(type));
    if (free.length === 0) return [];
    const ids = free.map(({ id }) => id);
    const types = Array.from(new Set(free.map(({ type }) => type)));
    const claimed = await claimRows(handle, { ...due, types, ids, limit: batchSize, holdMs: settings.holdMs });
    // Two processes may have read the same rows. Each keeps only those that no row of the other precedes.
    const ordered = ids.map((id) => claimed.find((row) => row.id === id));
    const kept = takeWhile(ordered, (row) => row !== undefined) as RecoveredRow[];
    const returned = claimed.filter((row) => !kept.includes(row));
    await postponeRows(
      handle,
      returned.map((row) => toWaiting(row, settings)),
    );
    // The next row goes on holding new messages back once these are closed.
    const next = first[batchSize];
    if (next?.isDue === true && kept.length === batchSize)
      await postponeRows(handle, [toWaiting({ id: next.id, note, attempts: 0 }, settings)]);
    return kept;
  });
}

/** Leaves a row in its backlog, due at once. An outage counts no attempt. */
export function toWaiting(
  { id, note, attempts }: Pick<RecoveredRow, 'id' | 'note' | 'attempts'>,
  { graceMs }: Settings,
): Postponed {
  return { id, note, attempts, status: 'pending', delayMs: -graceMs };
}

function isSendable(type: string): boolean {
  const route = recoveredRoutes.get(type);
  return route !== undefined && canSend(route);
}

export function takeWhile<T>(items: readonly T[], isTaken: (item: T) => boolean): T[] {
  const end = items.findIndex((item) => !isTaken(item));
  return items.slice(0, end === -1 ? items.length : end);
}

async function readAlone<T>(pool: Pool, read: (handle: Handle) => Promise<readonly T[]>): Promise<readonly T[]> {
  let found: readonly T[] = [];
  await runAlone(pool, async (handle) => void (found = await read(handle)));
  return found;
}
