import type { StoredEvent } from '../../core/finding.js';
import { mergeJobs, type JobNames } from '../../core/jobs.js';
import { oncePerObject } from '../../core/memo.js';
import { isWithin } from '../../core/place.js';
import type { ScopeCall, ScopeCalls } from '../models/libraries/scope-calls.js';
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

/** Adds the job names of each type. A scope also stores publishes that are no findings, so all of them count. */
export function withStoredJobs(
  stored: readonly StoredEvent[],
  entries: readonly EntryWalk[],
  { scopes }: ScopeCalls,
): readonly StoredEvent[] {
  if (stored.length === 0) return stored;
  const publishes = entries.flatMap(({ walk }) =>
    walk.publishes.filter(({ effect }) => effect.bus === 'bullmq' || effect.transport === 'unknown'),
  );
  const findHeld = oncePerObject((scope: ScopeCall) =>
    publishes
      .filter(({ effect, stack }) => [effect, ...stack].some(({ span }) => isWithin(span, scope.span)))
      .map(({ effect }) => effect),
  );
  const findJobs = (scope: ScopeCall, type: string): JobNames => {
    // A type is its queue's name, with a suffix if another route had taken that.
    const hasOtherType = (queue: string | null): boolean =>
      queue !== null && !`${type}.`.startsWith(`${queue}.`) && scope.events.some((each) => each.type === queue);
    return mergeJobs(findHeld(scope).filter(({ destination }) => !hasOtherType(destination)));
  };
  return stored.map((event) => {
    const { type } = event;
    if (type === null) return event;
    const storing = [...scopes.values()].filter(({ events }) => events.some((each) => (each.type ?? type) === type));
    return { ...event, ...mergeJobs(storing.map((scope) => findJobs(scope, type))) };
  });
}
