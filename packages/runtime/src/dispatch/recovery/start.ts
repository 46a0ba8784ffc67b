// Recovery's entry point. It starts the polling loop, and registers the hooks through which scopes hand over failed
// sends.

import { AsyncResource } from 'async_hooks';
import { processWide } from '../../common/process-wide.js';
import { isTestRun } from '../../common/mocks.js';
import type { Delivery } from '../../message/delivery.js';
import { registerRecovery } from '../../core/sends/recovery-link.js';
import type { RecoveryHooks } from '../../core/sends/recovery-link.js';
import { onStore } from '../../core/state/join-link.js';
import { closeRows, markUnsent } from '../../store/recovery-rows.js';
import { repeatNote, sentNote } from '../../store/shared/row-notes.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { deleteRows } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import { findBacklog, isRecovered } from './backlog.js';
import { RecoveryLoop } from './loop.js';
import { isSwitchedOff, marksSent } from './options.js';
import type { RecoveryOptions } from './options.js';
import { offerClient } from './routes.js';

/** Bull's name for a job that was given none. */
const unnamedJob = '__default__';

/** A hot reload starts recovery again, and must not add a second loop. */
const started = processWide<{ loop: RecoveryLoop | null }>('recoveryLoop', { loop: null });

/** Recovery serves all requests, so it must not run in the context of one. */
const noRequest = new AsyncResource('OutboxRecovery');
// The resource stays usable, and Jest no longer reports it as an open handle.
noRequest.emitDestroy();

/**
 * Starts recovery, which resends stored messages whose direct publish was never confirmed. It runs in the background,
 * except in tests or with `OUTBOX_RECOVERY=off`. Returns a function that runs it once, even then, and resolves to the
 * number of messages sent.
 */
export function startRecovery(options: RecoveryOptions): () => Promise<number> {
  const loop = started.loop ?? startLoop(options);
  started.loop = loop;
  loop.options = options;
  const close: RecoveryHooks['closeRows'] = (handle, ids) =>
    closeRows(handle, ids, { note: sentNote, clears: loop.settings.clears });
  const apart = <T>(work: () => T): T => noRequest.runInAsyncScope(work);
  registerRecovery({
    closeRows: marksSent(options) ? close : null,
    repeats: {
      includes: (row) => isRepeated(row, loop),
      request: (handle, ids) =>
        markUnsent(
          handle,
          ids.map((id) => ({ id, reason: repeatNote, attempts: 0, retryInMs: 0 })),
        ),
      wake: () => wakeRelay(loop),
    },
    onPublish(rows, client) {
      for (const row of rows) {
        loop.usedTypes.add(row.type);
        offerClient(row, client);
      }
    },
    retry: (note) => loop.heartbeat.retry(note),
    deleteRows,
    isRecovered: (type) => !isTest() && isRecovered(type, loop),
    findBacklog: (rows) => (isTest() ? null : findBacklog(rows, { loop, apart })),
  });
  return () => noRequest.runInAsyncScope(() => loop.runOnce());
}

function startLoop(options: RecoveryOptions): RecoveryLoop {
  const loop = new RecoveryLoop(options);
  if (isTestRun) return loop;
  loop.start(() => !isTest());
  watchExit(loop);
  onStore(() => {
    loop.hasStored = true;
    wakeRelay(loop);
  });
  return loop;
}

function wakeRelay(loop: RecoveryLoop): void {
  if (loop.options.relay !== 'inside' || isTest() || isSwitchedOff()) return;
  void noRequest.runInAsyncScope(() => loop.poll());
}

/** It goes by the row itself, so a job name that no gate has seen is sent only once. */
function isRepeated({ type, delivery = '{}' }: OutboxRow, { options, host }: RecoveryLoop): boolean {
  const { relay, repeat } = options;
  if (relay === 'none' || repeat === undefined || isStoredCall(delivery)) return false;
  // Only the relay's copy protects a route that recovery does not cover.
  if (!host.routes.has(type)) return relay === 'process';
  if (repeat.includes(type)) return true;
  if (!repeat.some((entry) => entry.startsWith(`${type}#`))) return false;
  const { name = unnamedJob } = JSON.parse(delivery) as Partial<Delivery>;
  return repeat.includes(`${type}#${name}`);
}

/** No inbox can catch what a second run of the function removes, replaces or writes. */
function isStoredCall(delivery: string): boolean {
  return delivery.includes('"storedCall"') && 'storedCall' in Object((JSON.parse(delivery) as Delivery).options);
}

/**
 * Reports a script that exits successfully with unsent messages. A server, or a worker that waits for SIGTERM, is
 * exempt, because another instance takes over.
 */
function watchExit(loop: RecoveryLoop): void {
  let endsByItself = false;
  process.once('beforeExit', (): void => void (endsByItself = true));
  process.on('exit', (code) => {
    if (code !== 0 || !loop.hasLeftRows || loop.hasServed || isSwitchedOff()) return;
    log.error(
      'this process ends with messages that are not sent. They wait in the outbox for the next run, or for the service.',
    );
    // A code that is given to `process.exit` is the script's own decision.
    if (endsByItself) process.exitCode = 1;
  });
}

function isTest(): boolean {
  return isTestRun || process.env['NODE_ENV'] === 'test';
}
