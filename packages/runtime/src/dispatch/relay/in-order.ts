// An optional part of the relay: it claims rows so that each aggregate's messages are published in order.

import { performance } from 'perf_hooks';
import { claimRowsInOrder, readOrder } from '../../store/relay-rows.js';
import type { ClaimLimits, RowInOrder } from '../../store/shared/claimed-row.js';
import type { Transaction } from '../../store/shared/database.js';
import { headsOf, publishInOrder } from '../engine/by-key.js';

/** Aggregates that have to wait, with the time of `performance.now()` at which to look again. */
export type HeldUp = Map<string, number>;

const lookAgainMs = 100;

/**
 * Locks and returns the rows that have no blocked predecessor in their aggregate. The next claims briefly skip a
 * blocked aggregate, so that its rows do not crowd out the others.
 */
export async function claimInOrder(
  transaction: Transaction,
  limits: ClaimLimits,
  heldUp: HeldUp,
  afterFailed: 'block' | 'skip',
): Promise<readonly RowInOrder[]> {
  const now = performance.now();
  for (const [aggregate, until] of heldUp) if (until <= now) heldUp.delete(aggregate);
  for (;;) {
    const exceptAggregates = [...heldUp.keys()];
    const rows = new Map((await claimRowsInOrder(transaction, limits, exceptAggregates)).map((row) => [row.id, row]));
    if (rows.size === 0) return [];
    const places = await readOrder(transaction, [...rows.keys()], {
      cutOverAt: limits.from,
      exceptAggregates,
      afterFailed,
    });
    const stopped = new Map<string, number>();
    const ready: RowInOrder[] = [];
    for (const { id, aggregate } of places) {
      const row = rows.get(id); // undefined if it has failed, or if another relay has claimed it
      if (row === undefined || row.waitMs > 0 || limits.exceptTypes.includes(row.type))
        stopped.set(aggregate, now + lookAgainMs);
      else if (limits.isFirstTry && row.attempts > 0 && !stopped.has(aggregate)) stopped.set(aggregate, now); // the next batch may retry it
      const until = stopped.get(aggregate);
      if (row !== undefined && until !== undefined) heldUp.set(aggregate, until);
      else if (row !== undefined) ready.push(row);
    }
    if (ready.length > 0 || rows.size < limits.batchSize) return ready;
  }
}

export { headsOf, publishInOrder };

/**
 * The optional part for `OUTBOX_ORDER=aggregate`. It publishes each aggregate's messages in the order in which they
 * were stored.
 */
export const ordering = { claim: claimInOrder, headsOf, publish: publishInOrder };
