import { propertyOf } from './driver-types.js';

/** Whether the database has refused a transaction because of another one, so that a second attempt can succeed. */
export function isConflict(error: unknown): boolean {
  return [error, propertyOf(error, 'cause')].some(
    (each) =>
      propertyOf(each, 'code') === 112 ||
      /deadlock|could not serialize|record has changed/i.test(String(propertyOf(each, 'message'))),
  );
}

/** MongoDB refuses the second of two deliveries at once. So may MySQL with three, and PostgreSQL above READ COMMITTED. */
export function isCopyAtOnce(error: unknown): boolean {
  return isConflict(error) || propertyOf(error, 'code') === 11000;
}

/** As long as MongoDB's drivers repeat a transaction. */
const patienceMs = 120_000;

/** Repeats an attempt while it fails with an error that `canRepeat` accepts. Random pauses let rivals take turns. */
export async function repeat<T>(attempt: () => Promise<T>, canRepeat: (error: unknown) => boolean): Promise<T> {
  const deadline = Date.now() + patienceMs;
  for (let pauseMs = 5; ; pauseMs = Math.min(2 * pauseMs, 250)) {
    try {
      return await attempt();
    } catch (error) {
      if (!canRepeat(error) || Date.now() > deadline) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 2 * pauseMs * Math.random()));
  }
}
