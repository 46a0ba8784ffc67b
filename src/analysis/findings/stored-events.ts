import type { StoredEvent } from '../../core/finding.js';
import type { EntryWalk } from './findings.js';

/** Returns every call of the generated `store` whose message type is known, once per entry point. */
export function findStoredEvents(entries: readonly EntryWalk[]): readonly StoredEvent[] {
  return entries.flatMap(({ ref, walk }) =>
    walk.stores.flatMap(({ effect: { type, span, line }, stack }) =>
      type === null
        ? []
        : [
            {
              type,
              file: span.file,
              line,
              callers: [ref, ...stack.map(({ callee }) => callee)].map((each) => each.span),
            },
          ],
    ),
  );
}
