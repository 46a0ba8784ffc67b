import { AsyncResource } from 'async_hooks';
import { performance } from 'perf_hooks';
import { setTimeout } from 'timers';
import { replaceNote } from './note-rows.js';
import { processWide } from './process-wide.js';

/** What `last_error` says of a row at dual-publish. `outboxify ops cut-over` closes the sent ones and leaves the others to the relay. */
export const notConfirmed = 'legacy publish: not confirmed';
const sent = 'legacy publish: sent';

/** Runs work in a transaction of its own. */
type Transact = (work: (transaction: Parameters<typeof replaceNote>[0]) => Promise<void>) => PromiseLike<unknown>;

const batchSize = 500;
/** With this many sends within a second, a service is busy, and gathers its notes for some milliseconds. */
const busy = { sends: 50, gatherMs: 100 };
const warningPauseMs = 60_000;

/** The ids that wait, for each database whose notes are being written. */
const queues = new Map<object, string[]>();
const writers = processWide('noteWriters', new Set<Promise<void>>());
let warnedAt = -Infinity;
/** The times of the last sends, oldest first. */
const notedAt: number[] = [];
/** What ends each pause of a writer. */
const pauses = processWide('notePauses', new Set<() => void>());

/** A writer serves all requests, so it must not run in the scope or the transaction of the one that has started it. */
const noRequest = new AsyncResource('OutboxNotes');

/**
 * Notes on rows that the legacy publish has sent them. It returns at once, never fails, and uses at most one connection of a
 * database. A note that is lost has the relay deliver that event a second time.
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

/** Resolves when the notes so far are written. A script awaits it before it closes the database. */
export async function flushSendNotes(): Promise<void> {
  while (writers.size > 0) {
    pauses.forEach((resume) => resume());
    await Promise.all(Array.from(writers));
  }
}

async function write(database: object, queue: string[], transact: Transact, mayGather: boolean): Promise<void> {
  while (queue.length > 0) {
    if (mayGather && isBusy() && queue.length < batchSize) await pause();
    const ids = queue.splice(0, batchSize);
    try {
      await transact((transaction) => replaceNote(transaction, ids, notConfirmed, sent));
    } catch (error) {
      warn(error);
    }
  }
  queues.delete(database);
}

/** A script that ends after a few messages is never busy, so its notes precede the close of its pool. */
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
    setTimeout(resume, busy.gatherMs);
  });
}

function warn(error: unknown): void {
  if (Date.now() - warnedAt < warningPauseMs) return;
  warnedAt = Date.now();
  console.warn(
    `outbox: a send could not be noted on its row, so the relay will send that event again. ${String(error)}`,
  );
}
