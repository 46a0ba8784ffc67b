import { openFrame, runIn } from './state/frames.js';

/**
 * Marks the queries that a scope with `holdsOnly: name` takes into its transaction. Its other queries run as they would
 * without a scope. For any other caller, this only calls `work`. Await the result.
 */
export function holdWrites<T>(name: string, work: () => T): T {
  const frame = openFrame();
  if (frame === null || frame.options.holdsOnly !== name) return work();
  // A query builder runs only when it is awaited.
  return runIn({ ...frame, isMarked: true, parent: frame }, async () => await work()) as unknown as T;
}
