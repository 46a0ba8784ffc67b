import { openFrame, runIn } from '../core/state/frames.js';

// Marks the queries that a scope with `holdsOnly: name` takes into its transaction. For any other caller, it only calls `work`.
/** Only in patches before 0.9.0. See "Reading an old patch" in the manual's upgrade page. */
export function holdWrites<T>(name: string, work: () => T): T {
  const frame = openFrame();
  const levels = frame?.scope.quiet;
  if (frame === null || levels === undefined || frame.options.holdsOnly !== name) return work();
  const runMarked = async (): Promise<unknown> => {
    levels.marks = (levels.marks ?? 0) + 1;
    try {
      // A query builder runs only when it is awaited.
      return await work();
    } finally {
      levels.marks -= 1;
    }
  };
  return runIn({ ...frame, isMarked: true, parent: frame }, runMarked) as unknown as T;
}
