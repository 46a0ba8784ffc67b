import type { Stage } from './finding.js';

/** The state of a migration on one screen. The plan and the HTML report both open with it. */
export interface Overview {
  /** What can go wrong today, one sentence each. */
  readonly risks: readonly string[];
  readonly services: readonly ServiceRow[];
  readonly map: EventMap;
  readonly next: readonly NextCommand[];
}

export interface ServiceRow {
  readonly name: string;
  /** The number of handlers at each stage. Null for another repository, of which only the subscribers are known. */
  readonly stages: Readonly<Record<Stage, number>> | null;
  readonly subscribers: number;
  /** Subscribers that have an inbox, or are marked idempotent. */
  readonly ready: number;
}

export interface NextCommand {
  readonly title: string;
  readonly command: string;
}

/** Who publishes which event, and who receives it. */
export interface EventMap {
  readonly events: readonly MapEvent[];
  /** What was left out to keep the map readable. Null if it is complete. */
  readonly omitted: string | null;
}

export interface MapEvent {
  readonly node: MapNode;
  readonly publishers: readonly MapNode[];
  readonly subscribers: readonly MapNode[];
}

export interface MapNode {
  /** Letters and digits. A handler or subscriber has the same id at each of its events. */
  readonly id: string;
  readonly label: string;
  /** Its state in words, so that colour is never the only sign. */
  readonly detail: string;
  /** `group` stands for several subscribers. */
  readonly state: 'risk' | 'partial' | 'done' | 'event' | 'group';
}

export const overviewColumns = ['Service', 'legacy', 'dual-publish', 'outbox-only', 'Subscribers with an inbox'];

/** Returns the figures of a row, in the order of the columns after the first. */
export function figuresOfRow({ stages, subscribers, ready }: ServiceRow): readonly string[] {
  const counts = [stages?.legacy, stages?.['dual-publish'], stages?.['outbox-only']];
  return [...counts.map((count) => String(count ?? '–')), subscribers === 0 ? '–' : `${ready} of ${subscribers}`];
}

/** Shortens a name in the middle: both the class and the method tell names apart. */
export function shortenName(name: string, width: number): string {
  const characters = [...name];
  if (characters.length <= width) return name;
  const head = Math.floor((width - 1) / 2);
  return `${characters.slice(0, head).join('')}…${characters.slice(head + 1 - width).join('')}`;
}
