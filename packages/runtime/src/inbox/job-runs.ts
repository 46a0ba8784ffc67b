// Tells a job that runs again on purpose, after a retry by hand or `moveToDelayed`, from a copy. A copy is another job
// with the same event id, or the same job after its worker died. A record therefore says which run has made it.

import { settlesWithin, systemClock } from '../common/clock.js';
import { callMethod, read } from './fields.js';
import type { MessageIds } from './message-id.js';

/** One start of a job of Bull or BullMQ. */
export interface JobRun {
  readonly job: string;
  readonly startedAt: number;
  /** How often the job has started. 0 if the queue does not count that. */
  readonly starts: number;
  readonly stalls: number;
  readonly failures: number;
}

/** A client that is disconnected only queues its commands. */
const redisWaitMs = 1000;
const maxNoteLength = 255;
const runInNote = /\[job (\S+) at (\d+), starts (\d+), stalls (\d+), failures (\d+)\]$/;

/** Returns null unless the message is a job that a worker has started. */
export async function readJobRun({ job }: MessageIds): Promise<JobRun | null> {
  const startedAt = read(job?.value, 'processedOn');
  if (job === undefined || typeof startedAt !== 'number') return null;
  return {
    job: job.id,
    startedAt,
    starts: Number(read(job.value, 'attemptsStarted') ?? 0),
    stalls: await countStalls(job.value),
    failures: countFailures(job.value),
  };
}

/** A retry by hand clears `failedReason`, and so counts none. */
export function countFailures(job: unknown): number {
  const traces = read(job, 'stacktrace');
  if (read(job, 'failedReason') === undefined) return 0;
  return Math.max(1, Array.isArray(traces) ? traces.length : 0);
}

/** Bull and older versions of BullMQ keep the count only in Redis. */
async function countStalls(job: unknown): Promise<number> {
  const known = read(job, 'stalledCounter');
  if (typeof known === 'number') return known;
  const queue = read(job, 'queue');
  let stalls = 0;
  const ask = async (): Promise<void> => {
    const key = callMethod(queue, 'toKey', read(job, 'id'));
    stalls = Number((await callMethod(await read(queue, 'client'), 'hget', key, 'stalledCounter')) ?? 0);
  };
  await settlesWithin(systemClock, redisWaitMs, ask(), true);
  return stalls;
}

/** Returns the text for a row's `message_type`. */
export function noteRun(text: string, run: JobRun | null): string {
  if (run === null) return text.slice(0, maxNoteLength);
  const { job, startedAt, starts, stalls, failures } = run;
  const suffix = ` [job ${job} at ${startedAt}, starts ${starts}, stalls ${stalls}, failures ${failures}]`;
  return (text.slice(0, maxNoteLength - suffix.length) + suffix).trim();
}

/**
 * Says why a job runs although the inbox has a row with this note. `retry`: the queue has started it again because it
 * failed. `asked`: for any other reason but a stall. Null: it is a copy.
 */
export function explainRepeat(note: string, run: JobRun | null): 'asked' | 'retry' | null {
  const [, job, ...counts] = runInNote.exec(note) ?? [];
  const [startedAt, starts = 0, stalls = 0, failures = 0] = counts.map(Number);
  if (run === null || run.job !== job || run.startedAt === startedAt) return null;
  const newStalls = run.stalls - stalls;
  const hasOnlyStalled = newStalls > 0 && run.starts - starts <= newStalls;
  if (hasOnlyStalled) return null;
  return run.failures > failures ? 'retry' : 'asked';
}
