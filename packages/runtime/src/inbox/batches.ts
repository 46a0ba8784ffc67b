// Without a prefetch limit, a client hands over thousands of messages at once. Reading them all there and then would
// block the event loop for seconds, so the inbox takes them in batches, one in each turn.

import { processWide } from '../common/process-wide.js';
import { nextTurn } from '../common/real-timers.js';

const batchSize = 25;

/** `last` resolves when the newest batch has its turn. It is null if none is waiting. */
export const batches = processWide('inboxBatches', { last: null as Promise<void> | null, size: 0 });

export function joinBatch(): Promise<void> {
  batches.size += 1;
  if (batches.last !== null && batches.size <= batchSize) return batches.last;
  const batch: Promise<void> = Promise.resolve(batches.last).then(() => nextTurn());
  void batch.then(() => {
    if (batches.last === batch) batches.last = null;
  });
  batches.last = batch;
  batches.size = 1;
  return batch;
}
