import type { BatchOptions } from '../batches.js';
import type { Collection } from '../../check/schema/mongodb/connection.js';

/** Milliseconds after which the server gives a query up. */
const queryTimeout = 15_000;

export function read<Answer>(collection: Collection, pipeline: readonly object[]): Promise<Answer[]> {
  return collection.aggregate<Answer>(pipeline, { maxTimeMS: queryTimeout }).toArray();
}

export async function count(collection: Collection, pipeline: readonly object[]): Promise<number> {
  const [counted] = await read<{ readonly count: number }>(collection, [...pipeline, { $count: 'count' }]);
  return counted?.count ?? 0;
}

export function ofTypes(types: readonly string[] | undefined): object {
  return types === undefined ? {} : { message_type: { $in: types } };
}

/** Changes the documents that match, a batch at a time, and returns their number. A changed document must no longer match. */
export async function inBatches(
  collection: Collection,
  filter: object,
  change: (batch: object) => Promise<number>,
  { batch, signal, onBatch }: BatchOptions,
): Promise<number> {
  let total = 0;
  while (signal?.aborted !== true) {
    const page = await read<{ readonly _id: unknown }>(collection, [
      { $match: filter },
      { $limit: batch },
      { $project: { _id: 1 } },
    ]);
    if (page.length === 0) break;
    // The filter again: a relay or a subscriber may have changed a document meanwhile.
    total += await change({ $and: [filter, { _id: { $in: page.map(({ _id }) => _id) } }] });
    onBatch?.(total);
  }
  return total;
}
