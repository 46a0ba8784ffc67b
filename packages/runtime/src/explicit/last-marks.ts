// Nothing tells when a pool is closed, so a script must not get there before its rows are marked as sent. A worker without
// a port looks the same, and must not be slowed down. So only the last send waits, and only until the next one begins.
import { isTestRun } from '../common/mocks.js';
import { now } from '../common/real-timers.js';
import { endsInTime } from '../core/connection/separate-connection.js';
import { flushSendNotes, hasNotes, yieldToNotes } from '../core/sends/mark-sent.js';
import { markLimit, mayEndSoon } from '../core/sends/serverless.js';

/** If several waits in a row are in vain, the caller itself holds the only connection. Its release then lets the mark go on. */
const inVain = { count: 0, at: 0, max: 2, pauseMs: 10_000 };
let sending = 0;
let wake: (() => void) | undefined;

export function beginSend(): void {
  sending += 1;
  wake?.();
}

export function endSend(): Promise<void> | undefined {
  sending -= 1;
  if (!hasNotes()) return undefined;
  const isPaused = inVain.count >= inVain.max && now() - inVain.at < inVain.pauseMs;
  if (sending > 0 || isPaused || !(isTestRun || mayEndSoon())) return yieldToNotes();
  const next = new Promise<void>((resolve) => (wake = resolve));
  return endsInTime(Promise.race([flushSendNotes(), next]), markLimit.scriptMs).then((isInTime) => {
    Object.assign(inVain, { count: isInTime ? 0 : inVain.count + 1, at: now() });
  });
}
