/** Lets the wizard list the handlers and subscribers of a large project before all of them are planned. */
import type { Subscriber } from '../../core/finding.js';
import type { HandlerState } from '../../plan/handlers.js';
import type { Progress } from '../../plan/next.js';

/** How many handlers, and how many subscribers, are planned for the first menu. */
export const PLANNED_AT_FIRST = 20;

export interface LimitedProgress extends Progress {
  /** Those that were asked about and not planned. They count as possible until one is chosen. */
  readonly unplanned: ReadonlySet<HandlerState | Subscriber>;
}

/** Stops planning at the limit, though not before one rewrite is possible, so that the menu can suggest it. */
export function limitPlanning(progress: Progress, limit: number): LimitedProgress {
  const unplanned = new Set<HandlerState | Subscriber>();
  const limited = <Subject extends HandlerState | Subscriber>(isPossible: (subject: Subject) => boolean) => {
    const results = new Map<Subject, boolean>();
    return (subject: Subject): boolean => {
      const hasEnough = results.size >= limit && [...results.values()].includes(true);
      if (hasEnough && !results.has(subject)) {
        unplanned.add(subject);
        return true;
      }
      return results.getOrInsertComputed(subject, isPossible);
    };
  };
  return { ...progress, unplanned, canRewrite: limited(progress.canRewrite), canInbox: limited(progress.canInbox) };
}
