// Decides when a rejected message is retried, and when its row is marked as failed.
import type { UnsentRow } from '../../store/shared/claimed-row.js';
import type { Rejection } from './batch.js';

export interface RetryPolicy {
  readonly maxAttempts: number;
  /** The pause after the first attempt. Each further one is four times as long. */
  readonly retryDelayMs: number;
}

const longestRetryMs = 900_000;

/** Returns how long a row waits if its next attempt fails, or null if that is its last. */
export function findRetryDelay(attempts: number, { maxAttempts, retryDelayMs }: RetryPolicy): number | null {
  return attempts + 1 >= maxAttempts ? null : Math.min(retryDelayMs * 4 ** attempts, longestRetryMs);
}

export function isLastAttempt({ row, isFinal }: Rejection, policy: RetryPolicy): boolean {
  return isFinal === true || findRetryDelay(row.attempts, policy) === null;
}

/** Counts the attempt. The pause varies a little, so that rows which failed together do not return together. */
export function toRetry({ row, reason, isFinal }: Rejection, policy: RetryPolicy): UnsentRow {
  const pauseMs = isFinal === true ? null : findRetryDelay(row.attempts, policy);
  const retryInMs = pauseMs === null ? null : Math.round(pauseMs * (0.9 + Math.random() * 0.2));
  return { id: row.id, attempts: row.attempts + 1, reason, retryInMs };
}

/** A claim counts an attempt before the send, so a message that ends the process runs out of attempts too. */
export function findWornOut(row: Rejection['row'], { maxAttempts }: RetryPolicy): Rejection | null {
  if (row.attempts < maxAttempts) return null;
  const reason = `its attempt ${row.attempts} had no end: publishing it may have ended the relay or the service`;
  return { row: { ...row, attempts: row.attempts - 1 }, reason, isFinal: true };
}
