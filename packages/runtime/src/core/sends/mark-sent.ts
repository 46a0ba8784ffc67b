// Records successful direct publishes on their rows, in batches and in the background. With recovery, the row is
// marked as sent. Without it, or if the relay repeats the event, only its `last_error` changes.

import { AsyncResource } from 'async_hooks';
import { processWide } from '../../common/process-wide.js';
import { backlogNote, notConfirmed, sentNote, unconfirmable } from '../../store/shared/row-notes.js';
import { replaceNote } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import { findRecovery, heldRows, repeatedRows, rowWatchers } from './recovery-link.js';

export { backlogNote, notConfirmed, sentNote, unconfirmable };

/** Runs work in a transaction of its own, which a single statement may do without. */
type Transact = (
  work: (transaction: Parameters<typeof replaceNote>[0]) => Promise<void>,
  isOneStatement?: boolean,
) => PromiseLike<unknown>;

export const marksPerStatement = 500;
const warningPauseMs = 60_000;

/** For each database, the ids of the rows that wait to be updated. */
const queues = new Map<object, string[]>();
const writers = processWide('noteWriters', new Set<Promise<void>>());
let warnedAt = -Infinity;
/** The ids of the rows whose update is queued or running. */
export const rowsBeingMarked = processWide('rowsBeingMarked', new Set<string>());

/** A writer serves all requests, so it must not run in the scope or the transaction of the one that has started it. */
const noRequest = new AsyncResource('OutboxNotes');
// The resource stays usable, and Jest no longer reports it as an open handle.
noRequest.emitDestroy();

/**
 * Records that the direct publish of these rows has succeeded. It returns at once, never throws, and uses at most one
 * connection for each database. If the update is lost, the event is delivered a second time.
 */
export function noteSent(database: object, ids: readonly string[], transact: Transact): void {
  const queue = queues.get(database) ?? [];
  for (const id of ids) {
    queue.push(id);
    rowsBeingMarked.add(id);
  }
  if (queues.has(database) || queue.length === 0) return;
  queues.set(database, queue);
  const writer: Promise<void> = noRequest
    .runInAsyncScope(() => write(database, queue, transact))
    .then((): void => void writers.delete(writer));
  writers.add(writer);
}

/**
 * Resolves when the direct publishes that have succeeded so far are recorded on their rows. An awaited `send` or
 * scope does that by itself. After sends that nothing awaits, await it before you close the database.
 */
export async function flushSendNotes(): Promise<void> {
  while (writers.size > 0) await Promise.all(Array.from(writers));
}

export function hasNotes(): boolean {
  return writers.size > 0;
}

async function write(database: object, queue: string[], transact: Transact): Promise<void> {
  while (queue.length > 0) {
    const ids = queue.splice(0, marksPerStatement);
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
    for (const id of ids) {
      rowsBeingMarked.delete(id);
      rowWatchers.get(id)?.(id);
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

function warn(error: unknown, isRetried: boolean): void {
  if (Date.now() - warnedAt < warningPauseMs) return;
  warnedAt = Date.now();
  const result = isRetried ? 'the update will be retried' : 'the relay will send that event again';
  log.warn(`a successful send could not be recorded on its row, so ${result}.`, error);
}
