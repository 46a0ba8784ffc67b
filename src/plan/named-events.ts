// Tells apart the jobs of one queue, for the places where people read which events a handler has.
import { UNNAMED_JOB } from '../core/jobs.js';

export interface NamedEvent {
  readonly event: string;
  readonly job: string | null;
  /** `queue#job`, as `relay --repeat` takes it, or else the event. */
  readonly label: string;
}

export function nameEvent(event: string, jobs: readonly string[] | undefined): readonly NamedEvent[] {
  if (jobs === undefined || jobs.length === 0) return [{ event, job: null, label: event }];
  return jobs.map((job) => ({ event, job, label: job === UNNAMED_JOB || job === event ? event : `${event}#${job}` }));
}

export function distinctEvents(events: readonly NamedEvent[]): readonly NamedEvent[] {
  return [...new Map(events.map((each) => [each.label, each])).values()];
}
