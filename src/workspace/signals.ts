// Holds Ctrl-C and the other stop signals back while the project has only a part of a change.
import { setImmediate as nextTask } from 'node:timers/promises';
import { CancelledError } from '../core/errors.js';

export const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let holds = 0;
let held: NodeJS.Signals | null = null;

function keep(signal: NodeJS.Signals): void {
  held ??= signal;
}

/** Node delivers a signal when it polls, and the first immediate may run before it does. */
async function receiveSignals(): Promise<void> {
  await nextTask();
  await nextTask();
}

/** Returns the function that ends the hold. After the last one, a held signal ends the process, unless other code listens for it. */
export function holdSignals(): () => Promise<void> {
  if (holds++ === 0) for (const signal of stopSignals) process.on(signal, keep);
  return async () => {
    await receiveSignals();
    if (--holds > 0) return;
    for (const signal of stopSignals) process.off(signal, keep);
    if (held !== null && process.listenerCount(held) === 0) process.kill(process.pid, held);
    held = null;
  };
}

/** Holds the signals during work of several steps. It stops at `stopIfSignalled`, and has to take back its steps then. */
export async function withSignalsHeld<T>(work: () => Promise<T>): Promise<T> {
  const release = holdSignals();
  try {
    return await work();
  } catch (error) {
    // The error ends the command, and says more than the signal would.
    held = null;
    throw error;
  } finally {
    await release();
  }
}

export async function stopIfSignalled(): Promise<void> {
  if (holds > 0) await receiveSignals();
  if (held !== null) throw new CancelledError();
}
