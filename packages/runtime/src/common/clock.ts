import { performance } from 'perf_hooks';
import { clearTimeout, setTimeout } from 'timers';

/** The clock and timers of the relay and of recovery. A simulation supplies its own. */
export interface Clock {
  /** Returns monotonic time in milliseconds. */
  now(): number;
  /** Makes a call after a delay, and returns the function that cancels it. The timer keeps the process alive only if `isRef`. */
  after(delayMs: number, call: () => void, isRef: boolean): () => void;
}

export const systemClock: Clock = {
  now: () => performance.now(),
  after(delayMs, call, isRef) {
    const timer = setTimeout(call, delayMs);
    if (!isRef) timer.unref();
    return () => clearTimeout(timer);
  },
};

/** Resolves to false if a promise is still pending after that time. */
export function settlesWithin(
  clock: Clock,
  delayMs: number,
  promise: Promise<unknown>,
  isRef = false,
): Promise<boolean> {
  return new Promise((resolve) => {
    const cancel = clock.after(delayMs, () => resolve(false), isRef);
    const settle = (): void => {
      cancel();
      resolve(true);
    };
    promise.then(settle, settle);
  });
}
