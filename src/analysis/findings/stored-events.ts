import type { StoredEvent } from '../../core/finding.js';
import type { EntryWalk } from './findings.js';

/** Returns every call of the generated `store`, once per entry point. */
export function findStoredEvents(entries: readonly EntryWalk[]): readonly StoredEvent[] {
  return entries.flatMap(({ ref, walk }) =>
    walk.stores.map(({ effect: { type, span, line }, stack }) => ({
      type,
      file: span.file,
      line,
      callers: [ref.span, ...stack.map(({ callee }) => callee.span)],
    })),
  );
}
