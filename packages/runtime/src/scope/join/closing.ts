// Delays the closing of a joined pool until finished sends are marked as sent. Otherwise recovery would repeat them.
import { setTimeout } from 'timers';
import { hasMethod, propertyOf } from '../../common/reflection.js';
import { isTestRun } from '../../common/mocks.js';
import type { Pool } from '../../core/connection/pool.js';
import { endsInTime, notePool } from '../../core/connection/separate-connection.js';
import { flushSendNotes, hasNotes } from '../../core/sends/mark-sent.js';
import { heldRows } from '../../core/sends/recovery-link.js';
import { hasOpenDeliveries, waitForRecords } from '../../core/state/deliveries.js';

const pollMs = 5;

/** Makes the method that closes a pool wait for the sends under way and their notes, if there are any. */
export function settleBefore(target: object, method: string, pool: Pool): void {
  if (!hasMethod(target, method)) return;
  const close = propertyOf(target, method) as (...args: unknown[]) => unknown;
  Reflect.set(target, method, function (this: unknown, ...args: unknown[]): unknown {
    const closeNow = (): unknown => {
      notePool(pool, 'closed');
      const closing = close.apply(this, args);
      if (!hasMethod(closing, 'then')) return closing;
      // A closing pool may still serve a query that was waiting, which counts as opening it again.
      return (closing as PromiseLike<unknown>).then((result) => {
        notePool(pool, 'closed');
        return result;
      });
    };
    // This stops recovery. The notes use the pool, which counts as opening it again.
    notePool(pool, 'closed');
    if (hasOpenDeliveries()) return waitForRecords().then(settleSends).then(closeNow);
    return isSettled() ? closeNow() : settleSends().then(closeNow);
  });
}

/** A test double may never answer. */
function isSettled(): boolean {
  return !hasNotes() && (isTestRun || heldRows.size === 0);
}

/** Resolves when each send of this process has failed or is noted, and after two seconds at the latest. */
export async function settleSends(): Promise<void> {
  let isOver = false;
  const wait = async (): Promise<void> => {
    await flushSendNotes();
    if (isOver || isSettled()) return;
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    return wait();
  };
  await endsInTime(wait());
  isOver = true;
}
