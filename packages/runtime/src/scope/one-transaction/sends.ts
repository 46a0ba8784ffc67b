// Makes the sends of a scope of one transaction, after its commit.
import { isTracing } from '../../prove/trace.js';
import { log } from '../../telemetry/logger.js';
import { reportUnstored } from '../../telemetry/scope-reports.js';
import { waitForMarks } from '../../core/sends/wait-for-marks.js';
import { findRecoveredSends, findWaiting, noteHiddenError, withdrawRows } from '../../core/sends/recovered-send.js';
import { holdRows } from '../../core/sends/recovery-link.js';
import { DelayedSend, withdraw } from '../../core/sends/delete-rows.js';
import type { Recipient } from '../../core/sends/delete-rows.js';
import { isNoted, traceCommit, watchOutcome } from '../../core/state/deferred.js';
import type { NoteSent } from '../../core/state/deferred.js';
import { announceStore } from '../../core/state/join-link.js';
import { nameOf } from '../../core/state/scope.js';
import type { Deferred, Scope } from '../../core/state/scope.js';

/** Runs what has waited for the commit. `noteSent` is null if the messages were not stored: then they are sent at either stage. */
export function sendAll(scope: Scope, deferred: readonly Deferred[], noteSent: NoteSent | null): Promise<void> {
  return startSends(scope, deferred, noteSent).finally(() => waitForMarks(deferred));
}

/** Like `sendAll`, but the caller waits for the marks. */
export async function startSends(
  scope: Scope,
  deferred: readonly Deferred[],
  noteSent: NoteSent | null,
): Promise<void> {
  const { inbox } = scope.options;
  const isStored = noteSent !== null;
  const dropped = noteSent === null || !isTracing() ? [] : await traceCommit(deferred, noteSent);
  if (!isStored)
    reportUnstored(
      nameOf(scope),
      scope.hasCommittedEarly ? 'early-commit' : 'no-write',
      deferred.flatMap(({ rows }) => rows).length,
    );
  else if (deferred.some(({ rows }) => rows.length > 0)) announceStore();
  const isRelayed = ({ rows, frame }: Deferred): boolean =>
    isStored && rows.length > 0 && frame.options.stage === 'outbox-only';
  // A subscriber's error causes a redelivery, which cannot help once the inbox record or the event is committed. So
  // only log it.
  const isSettled = ({ rows, mode }: Deferred): boolean =>
    mode === 'awaited' &&
    isStored &&
    inbox !== undefined &&
    (rows.length > 0 || (inbox === 'recorded' && !scope.hasCommittedEarly));
  const due = deferred.filter((each) => !isRelayed(each) && !dropped.includes(each));
  await runAll(
    due.map((each) => (isSettled(each) ? { ...each, mode: 'caught' } : each)),
    noteSent,
  );
}

/** A failed send does not stop the later ones: their writes are committed, too. */
async function runAll(deferred: readonly Deferred[], noteSent: NoteSent | null): Promise<void> {
  const errors: unknown[] = [];
  const sent: string[] = [];
  let isOver = false;
  const held = noteSent === null ? [] : deferred.filter(isNoted);
  holdRows(held.flatMap(({ rows }) => rows));
  const runAlone = noteSent?.runAlone;
  const recovered = findRecoveredSends(deferred, runAlone);
  const asked = findWaiting(recovered.values());
  const waiting = new Set(asked === null ? [] : await asked);
  for (const each of deferred) {
    const onSent = (): void => {
      for (const { id } of each.rows) sent.push(id);
      if (isOver) noteSent?.(sent.splice(0));
    };
    const send = recovered.get(each);
    if (send !== undefined && waiting.has(send.backlog.name)) {
      await send.queueBehind();
      continue;
    }
    const note = noteSent === null ? undefined : watchOutcome(each, onSent);
    const onError = (recipient: Recipient): Promise<void> =>
      withdraw([each], recipient, (rows) => withdrawRows(rows, runAlone));
    const delayed = new DelayedSend(each, onError);
    const beforeError = async (error: unknown): Promise<boolean> => {
      if ((await send?.takesOver(error)) === true) return each.isBlock !== true;
      await delayed.noteFailure();
      return false;
    };
    const watch = note && Object.assign(send?.watch(note) ?? note, { beforeError });
    const run = async (): Promise<void> => {
      await each.run(watch);
      return delayed.noteReturn();
    };
    const running = run().catch(async (error: unknown) => {
      watch?.fail?.(error);
      if (send?.isQueued === true) return;
      if (each.mode !== 'awaited' || errors.length > 0) {
        log.error(`${each.rows[0]?.type ?? 'a call'} failed after the commit.`, error);
        return noteHiddenError(each.rows, runAlone);
      }
      errors.push(error);
      await onError('handler');
    });
    if (each.mode !== 'unawaited') await running;
    if (send?.isQueued !== true) continue;
    waiting.add(send.backlog.name);
    await send.queued;
  }
  isOver = true;
  if (sent.length > 0) noteSent?.(sent.splice(0));
  if (errors.length > 0) throw errors[0];
}
