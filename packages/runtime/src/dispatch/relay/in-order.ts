import { performance } from 'perf_hooks';
import { claimRowsInOrder, readOrder } from '../../store/relay-rows.js';
import type { ClaimLimits, RowInOrder } from '../../store/shared/claimed-row.js';
import type { Transaction } from '../../store/shared/database.js';
import { headsOf, publishInOrder } from '../engine/by-key.js';

/** Aggregates that have to wait, with the time of `performance.now()` at which to look again. */
export type HeldUp = Map<string, number>;

const lookAgainMs = 100;

/**
 * Locks the next rows that may be published: those before which no earlier one of their aggregate waits for anything. An
 * aggregate that is held up is left out of the next looks for a moment, so that it does not keep the others from being found.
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
      const row = rows.get(id); // none: it is failed, or another relay has it
      if (row === undefined || row.waitMs > 0 || limits.exceptTypes.includes(row.type))
        stopped.set(aggregate, now + lookAgainMs);
      else if (limits.isFirstTry && row.attempts > 0 && !stopped.has(aggregate)) stopped.set(aggregate, now); // its turn is the next one
      const until = stopped.get(aggregate);
      if (row !== undefined && until !== undefined) heldUp.set(aggregate, until);
      else if (row !== undefined) ready.push(row);
    }
    if (ready.length > 0 || rows.size < limits.batchSize) return ready;
  }
}

export { headsOf, publishInOrder };

export const ordering = { claim: claimInOrder, headsOf, publish: publishInOrder };
