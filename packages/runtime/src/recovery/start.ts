import { AsyncResource } from 'async_hooks';
import { isTestRun } from '../mocks.js';
import { deleteRows } from '../note-rows.js';
import { processWide } from '../process-wide.js';
import { joins } from '../scope.js';
import { sentNote } from '../send-notes.js';
import { recovery } from '../under-way.js';
import type { RecoveryHooks } from '../under-way.js';
import { findBacklog, isRecovered } from './backlog.js';
import { RecoveryLoop, repeat } from './loop.js';
import { isSwitchedOff } from './options.js';
import type { RecoveryOptions } from './options.js';
import { closeRows } from './rows.js';
import { watchSignals } from './signals.js';

/** A hot reload starts recovery again, and must not add a second loop. */
const started = processWide<{ loop: RecoveryLoop | null }>('recoveryLoop', { loop: null });

/** Recovery serves all requests, so it must not run in the context of one. */
const noRequest = new AsyncResource('OutboxRecovery');
// It stays usable, and Jest no longer takes it for an open handle.
noRequest.emitDestroy();

/**
 * Sends, in the background, the stored messages whose send was never confirmed. It does not run in tests, or with
 * `OUTBOX_RECOVERY=off`. Returns a function that runs it once in any case, and resolves to the number of messages sent.
 */
export function startRecovery(options: RecoveryOptions): () => Promise<number> {
  const loop = started.loop ?? startLoop(options);
  started.loop = loop;
  loop.options = options;
  const close: RecoveryHooks['closeRows'] = (handle, ids) =>
    closeRows(handle, ids, { note: sentNote, clears: loop.settings.clears });
  const wake = (): void => void (isSwitchedOff() || noRequest.runInAsyncScope(() => loop.poll()));
  recovery.hooks = {
    closeRows: options.relay === 'none' ? close : null,
    onHold: () => (isTest() ? undefined : watchSignals()),
    retry: (note) => loop.retry(note),
    deleteRows,
    isRecovered: (type) => !isTest() && isRecovered(type),
    findBacklog: (rows) =>
      isTest() ? null : findBacklog(rows, { settings: loop.settings, isPolling: !isSwitchedOff(), wake }),
  };
  return () => noRequest.runInAsyncScope(() => loop.runOnce());
}

function startLoop(options: RecoveryOptions): RecoveryLoop {
  const loop = new RecoveryLoop(options);
  if (isTestRun) return loop;
  const isOn = (): boolean => !isTest() && !isSwitchedOff();
  const onTick = (): void => {
    // Another process may run recovery, so this one holds its rows even where it is off.
    void loop.beat();
    if (isOn()) void loop.tick();
  };
  repeat(onTick, () => loop.settings.tickMs);
  const wakeOthers = joins.afterStore?.bind(joins);
  joins.afterStore = () => {
    wakeOthers?.();
    loop.hasStored = true;
    if (loop.options.relay === 'inside' && isOn()) void noRequest.runInAsyncScope(() => loop.poll());
  };
  return loop;
}

function isTest(): boolean {
  return isTestRun || process.env['NODE_ENV'] === 'test';
}
