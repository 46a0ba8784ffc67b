// On SIGTERM or SIGINT, marks finished sends as sent before the process exits, so that recovery does not repeat them.
import { performance } from 'perf_hooks';
import { setImmediate, setTimeout } from 'timers';
import { processWide } from '../../common/process-wide.js';
import { settleSends } from '../../scope/join/closing.js';
import { flushSendNotes, hasNotes } from '../../scope/sends/mark-sent.js';
import { heldRows, isStopping, setStopping, stopSendsDuring } from '../../scope/sends/recovery-link.js';

type Signal = 'SIGTERM' | 'SIGINT';

const watched = processWide('watchedSignals', new Set<Signal>());

/** A process that outlives its signal for this long is not stopping. */
const resumeMs = 60_000;
const killMs = 200;
const idleMs = 100;

/** A listener cannot run in a process that hangs, so Ctrl-C gets one only if the service has its own. */
export function watchSignals(): void {
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    if (watched.has(signal) || (signal === 'SIGINT' && process.listenerCount(signal) === 0)) continue;
    const listener = (): void => onSignal(signal);
    watched.add(signal);
    // It is gone when the service's own listeners run, some of which count the others.
    process.prependOnceListener(signal, listener);
    leaveWhenIdle(signal, listener);
  }
}

/** Without a listener, a signal ends even a process in a long computation. So ours stays only while rows remain to be marked. */
function leaveWhenIdle(signal: Signal, listener: () => void): void {
  const leave = (since: number): void => {
    if (isStopping() || process.listenerCount(signal) > 1) return;
    // A signal that has arrived during other work is still to be delivered, and would be dropped with the listener.
    const hasJustPolled = performance.now() - since < 1;
    if (!hasJustPolled || heldRows.size > 0 || hasNotes()) return leaveWhenIdle(signal, listener);
    process.removeListener(signal, listener);
    watched.delete(signal);
  };
  setTimeout(() => setImmediate(leave, performance.now()), idleMs).unref();
}

function onSignal(signal: Signal): void {
  setStopping(true);
  const resume = (): void => {
    setStopping(false);
    watched.delete(signal);
  };
  setTimeout(resume, resumeMs).unref();
  if (process.listenerCount(signal) > 0) void flushSendNotes();
  else void stopSendsDuring(die(signal));
}

/** Without a listener of its own, the process would have ended at once. */
async function die(signal: Signal): Promise<void> {
  await settleSends();
  process.kill(process.pid, signal);
  await new Promise((resolve) => setTimeout(resolve, killMs));
}
