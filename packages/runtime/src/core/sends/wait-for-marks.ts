// Lets a handler wait until its rows are marked as sent. A process may be stopped or frozen as soon as it has answered, and
// a script closes its pool. Recovery would send a row again that is not marked by then.
import { processWide } from '../../common/process-wide.js';
import { clearTimeout, now, setTimeout } from '../../common/real-timers.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { hasNotes, marksPerStatement, rowsBeingMarked } from './mark-sent.js';
import { heldRows, rowWatchers } from './recovery-link.js';

/** What is needed of a message whose rows have committed. */
export interface SentMessage {
  readonly rows: readonly OutboxRow[];
  readonly mode: string;
  readonly frame: { readonly options: { readonly events: readonly { readonly type: string }[] } };
}

/** @internal Times are in milliseconds. */
export const markLimit = {
  ms: 1_000,
  /** The marks of a caller that keeps the pool's last connection succeed only while nothing waits for them. */
  pauseMs: 10_000,
};

interface Stall {
  /** How many waits in a row have run out. Concurrent ones count once. */
  readonly count: number;
  readonly at: number;
  /** True until a later mark has come in time. */
  lasts: boolean;
}

/** By kind of broker, since the marks of one that works say nothing about another. */
const stalls = processWide('markStalls', new Map<string, Stall>());

/**
 * Resolves when each row is marked, deleted or left to recovery, or else at the limit. After that has happened, it does not
 * wait until a mark comes in time again. Call it once for all messages, outside any transaction. Never rejects.
 */
export async function waitForMarks(messages: readonly SentMessage[]): Promise<void> {
  const waits = Array.from(groupOpenRows(messages), ([broker, ids]) => waitForBroker(broker, ids));
  if (waits.length > 0) await Promise.all(waits);
  // An update that nothing waits for gets its connection before the caller can close the pool, which takes one tick.
  if (messages.length > 0 && hasNotes()) await new Promise((resolve) => process.nextTick(resolve));
}

function groupOpenRows(messages: readonly SentMessage[]): ReadonlyMap<string, Set<string>> {
  const groups = new Map<string, Set<string>>();
  for (const { rows, mode, frame } of messages) {
    for (const { id, type } of rows) {
      // Code that does not await its publish must not come to wait for the broker.
      const isOpen = rowsBeingMarked.has(id) || (mode !== 'unawaited' && heldRows.has(id));
      if (!isOpen) continue;
      const route: { readonly type?: string; readonly transport?: string } | undefined = frame.options.events.find(
        (each) => each.type === type,
      );
      const broker = route?.transport ?? '';
      groups.set(broker, (groups.get(broker) ?? new Set<string>()).add(id));
    }
  }
  return groups;
}

async function waitForBroker(broker: string, ids: Set<string>): Promise<void> {
  const stall = stalls.get(broker);
  if (stall !== undefined && (stall.lasts || (stall.count > 1 && now() - stall.at < markLimit.pauseMs)))
    return void watchRows(ids, false).then((isInTime) => (stall.lasts &&= !isInTime));
  const isInTime = await watchRows(ids, true);
  if (stalls.get(broker) !== stall) return;
  if (isInTime) stalls.delete(broker);
  else stalls.set(broker, { count: (stall?.count ?? 0) + 1, at: now(), lasts: true });
}

/** Resolves to false at the limit. That begins anew with each full statement of marks, so that it fits a loop of any length. */
function watchRows(open: Set<string>, keepsProcessAlive: boolean): Promise<boolean> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      open.forEach((id) => rowWatchers.delete(id));
      resolve(open.size === 0);
    };
    const timer = setTimeout(end, markLimit.ms);
    if (!keepsProcessAlive) timer.unref();
    const onSettled = (id: string): void => {
      open.delete(id);
      rowWatchers.delete(id);
      if (open.size === 0) end();
      else if (open.size % marksPerStatement === 0) timer.refresh();
    };
    open.forEach((id) => rowWatchers.set(id, onSettled));
  });
}
