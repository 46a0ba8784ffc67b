// Tells a job that runs again on purpose, after a retry by hand or `moveToDelayed`, from a copy. A copy is another job
// with the same event id, or the same job after its worker died. A record therefore says which run has made it.

import { settlesWithin, systemClock } from '../common/clock.js';
import { callMethod, has, read } from './fields.js';
import { hasOtherFingerprint, noteFingerprint } from './fingerprint.js';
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
    stalls: Number(read(job.value, 'stalledCounter') ?? (await readFromRedis(job.value, 'stalledCounter')) ?? 0),
    failures: countFailures(job.value, await hasFailed(job.value)),
  };
}

/** A retry by hand clears `failedReason`, and so counts none. */
export function countFailures(job: unknown, isAfterFailure = has(job, 'failedReason')): number {
  if (!isAfterFailure) return 0;
  const [options, traces] = [read(job, 'opts'), countTraces(job)];
  const isCut = traces >= Number(read(options, 'stackTraceLimit'));
  // Attempts are the second choice: they include a success, and before version 5 of BullMQ every start.
  const countsStarts = has(job, 'queueName') && !has(job, 'attemptsStarted');
  const retries = Math.min(Number(read(job, 'attemptsMade') ?? 0), Number(read(options, 'attempts') ?? 1) - 1);
  return Math.max(1, traces, isCut && !countsStarts ? retries : 0);
}

/** BullMQ drops an empty `failedReason`, such as that of an `AggregateError`, when it reads a job. */
async function hasFailed(job: unknown): Promise<boolean> {
  if (has(job, 'failedReason')) return true;
  return Number(read(job, 'attemptsMade')) > 0 && typeof (await readFromRedis(job, 'failedReason')) === 'string';
}

/** In a sandbox, the list is still JSON. */
function countTraces(job: unknown): number {
  const given = read(job, 'stacktrace');
  const traces: unknown = typeof given === 'string' && given.startsWith('[') ? JSON.parse(given) : given;
  return Array.isArray(traces) ? traces.length : 0;
}

/** Reads a field that the client has left out of the job. In a sandbox, there is no connection for that. */
async function readFromRedis(job: unknown, field: string): Promise<unknown> {
  const queue = read(job, 'queue');
  let value: unknown;
  const ask = async (): Promise<void> => {
    const client = await (read(queue, 'client') ?? read(read(queue, 'backend'), 'client'));
    value = await callMethod(client, 'hget', callMethod(queue, 'toKey', read(job, 'id')), field);
  };
  await settlesWithin(systemClock, redisWaitMs, ask(), true);
  return value;
}

/** Returns the text for a row's `message_type`. */
export function noteRun(text: string, { fingerprint }: MessageIds, run: JobRun | null): string {
  const ofRun =
    run &&
    ` [job ${run.job} at ${run.startedAt}, starts ${run.starts}, stalls ${run.stalls}, failures ${run.failures}]`;
  const suffix = ` ${noteFingerprint(fingerprint)}${ofRun ?? ''}`;
  return (text.slice(0, maxNoteLength - suffix.length) + suffix).trim();
}

/** True for the row of another message with the same id. A job stays the same one if it changes its data. */
export function isOfOtherMessage(note: string, { fingerprint, job }: MessageIds): boolean {
  return hasOtherFingerprint(note, fingerprint) && (job === undefined || runInNote.exec(note)?.[1] !== job.id);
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
