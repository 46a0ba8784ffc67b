// Delays the closing of a joined pool until finished sends are marked as sent. Otherwise recovery would repeat them.
import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Pool } from '../../core/connection/pool.js';
import { notePool } from '../../core/connection/separate-connection.js';
import { isSettled, settleSends } from '../../core/connection/settle-sends.js';
import { hasOpenDeliveries, waitForRecords } from '../../core/state/deliveries.js';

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
