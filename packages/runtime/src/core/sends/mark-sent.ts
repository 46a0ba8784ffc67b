// Records successful direct publishes on their rows, in batches and in the background. With recovery, the row is
// marked as sent. Without it, or if the relay repeats the event, only its `last_error` changes.

import { AsyncResource } from 'async_hooks';
import { performance } from 'perf_hooks';
import { setTimeout } from 'timers';
import { processWide } from '../../common/process-wide.js';
import { backlogNote, notConfirmed, readNote, sentNote, unconfirmable } from '../../store/shared/row-notes.js';
import { replaceNote } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import { findRecovery, heldRows, repeatedRows } from './recovery-link.js';

export { backlogNote, notConfirmed, sentNote, unconfirmable };

/** @public Release 0.6.0 exports it. */
export function isInBacklog(note: string | null): boolean {
  return readNote(note)?.kind === 'backlog';
}

/** Runs work in a transaction of its own, which a single statement may do without. */
type Transact = (
  work: (transaction: Parameters<typeof replaceNote>[0]) => Promise<void>,
  isOneStatement?: boolean,
) => PromiseLike<unknown>;

const batchSize = 500;
/** At this many sends per second, updates are collected for some milliseconds and written together. */
const busy = { sends: 50, gatherMs: 100, gatherToCloseMs: 10 };
const warningPauseMs = 60_000;

/** For each database, the ids of the rows that wait to be updated. */
const queues = new Map<object, string[]>();
const writers = processWide('noteWriters', new Set<Promise<void>>());
let warnedAt = -Infinity;
/** The times of the last sends, oldest first. */
const notedAt: number[] = [];
/** The functions that resume the paused writers. */
const pauses = processWide('notePauses', new Set<() => void>());

/** A writer serves all requests, so it must not run in the scope or the transaction of the one that has started it. */
const noRequest = new AsyncResource('OutboxNotes');
// The resource stays usable, and Jest no longer reports it as an open handle.
noRequest.emitDestroy();

/**
 * Records that the direct publish of these rows has succeeded. It returns at once, never throws, and uses at most one
 * connection for each database. If the update is lost, the event is delivered a second time.
 */
export function noteSent(database: object, ids: readonly string[], transact: Transact, mayGather = false): void {
  if (notedAt.push(performance.now()) > busy.sends) notedAt.shift();
  const queue = queues.get(database) ?? [];
  for (const id of ids) queue.push(id);
  if (queues.has(database) || queue.length === 0) return;
  queues.set(database, queue);
  const writer: Promise<void> = noRequest
    .runInAsyncScope(() => write(database, queue, transact, mayGather))
    .then((): void => void writers.delete(writer));
  writers.add(writer);
}

/**
 * Resolves when the direct publishes that have succeeded so far are recorded on their rows. Await it in a script before
 * you close the database.
 */
export async function flushSendNotes(): Promise<void> {
  while (writers.size > 0) {
    pauses.forEach((resume) => resume());
    await Promise.all(Array.from(writers));
  }
}

export function hasNotes(): boolean {
  return writers.size > 0;
}

/** Lets pending updates get a connection before the caller can close the pool, which takes one tick. */
export function yieldToNotes(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}

async function write(database: object, queue: string[], transact: Transact, mayGather: boolean): Promise<void> {
  while (queue.length > 0) {
    if (mayGather && isBusy() && queue.length < batchSize) await pause();
    const ids = queue.splice(0, batchSize);
    try {
      const others = ids.filter((id) => !repeatedRows.has(id));
      await writeNotes(others, transact);
      for (const id of others) heldRows.delete(id);
      if (others.length < ids.length)
        await requestCopies(
          ids.filter((id) => repeatedRows.has(id)),
          transact,
        );
    } catch (error) {
      const held = ids.filter((id) => heldRows.has(id));
      if (held.length > 0) findRecovery()?.retry(() => noteSent(database, held, transact));
      warn(error, held.length > 0);
    }
  }
  queues.delete(database);
}

/** The rows of `store` are not held, and are left to the relay even in a service with recovery. */
async function writeNotes(ids: readonly string[], transact: Transact): Promise<void> {
  const close = findRecovery()?.closeRows ?? null;
  const closed = close === null ? [] : ids.filter((id) => heldRows.has(id));
  const noted = closed.length === 0 ? ids : ids.filter((id) => !heldRows.has(id));
  if (close !== null && closed.length > 0) await transact((transaction) => close(transaction, closed), true);
  if (noted.length > 0) await transact((transaction) => replaceNote(transaction, noted, notConfirmed, sentNote));
}

async function requestCopies(ids: readonly string[], transact: Transact): Promise<void> {
  const repeats = findRecovery()?.repeats;
  if (repeats === undefined || ids.length === 0) return;
  await transact((transaction) => repeats.request(transaction, ids), true);
  for (const id of ids) {
    repeatedRows.delete(id);
    heldRows.delete(id);
  }
  repeats.wake();
}

/** A script that sends only a few messages is never busy, so its rows are updated before it closes its pool. */
function isBusy(): boolean {
  return notedAt.length === busy.sends && performance.now() - (notedAt[0] ?? 0) < 1_000;
}

function pause(): Promise<void> {
  return new Promise((resolve) => {
    const resume = (): void => {
      pauses.delete(resume);
      resolve();
    };
    pauses.add(resume);
    // Without an inbox, a crash turns each pending update into a duplicate, so the pause is shorter.
    setTimeout(resume, findRecovery()?.closeRows ? busy.gatherToCloseMs : busy.gatherMs);
  });
}

function warn(error: unknown, isRetried: boolean): void {
  if (Date.now() - warnedAt < warningPauseMs) return;
  warnedAt = Date.now();
  const result = isRetried ? 'the update will be retried' : 'the relay will send that event again';
  log.warn(`a successful send could not be recorded on its row, so ${result}.`, error);
}
