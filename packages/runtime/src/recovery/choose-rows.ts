// Chooses the rows that go next, from those that a search has listed.
import type { Settings } from './options.js';
import type { ListedRow } from './types.js';

/** A row whose claims have ended this often without an outcome may be what ends the process, so it goes alone. */
const aloneAfterAttempts = 2;
/** Once other messages pass, a row that has no answer holds back those of its key for this long. */
const keyWaitMs = 4_000;

export function isDue({ availableMs }: ListedRow, { selection }: Settings): boolean {
  return availableMs >= selection.dueAfterMs;
}

/** Returns how long ago a row was claimed, if it is not due. */
function claimAge({ availableMs }: ListedRow, { holdMs }: Settings): number {
  return Math.abs(availableMs + holdMs);
}

/** Whether a process is sending the row right now. */
export function isBeingSent(row: ListedRow, settings: Settings): boolean {
  return !isDue(row, settings) && claimAge(row, settings) < settings.freshClaimMs;
}

export function hasKey({ id, aggregateId }: Pick<ListedRow, 'id' | 'aggregateId'>): boolean {
  return aggregateId.toLowerCase() !== id.toLowerCase();
}

/** Follows the stuck rows of a backlog: those that are claimed, and whose client is silent or whose process is gone. */
export class StuckRows {
  /** By id: when another message first passed it. */
  private passedAt = new Map<string, number | null>();

  /** Returns the rows that still hold others back. In an outage that is all of them, as nothing passes. */
  filter(rows: readonly ListedRow[], settings: Settings, now: number): readonly ListedRow[] {
    const stuck = rows.filter((row) => !isDue(row, settings) && !isBeingSent(row, settings));
    this.passedAt = new Map(stuck.map(({ id }) => [id, this.passedAt.get(id) ?? null] as const));
    return rows.filter((row) => {
      const passedAt = this.passedAt.get(row.id) ?? null;
      return passedAt === null || (hasKey(row) && now - passedAt < keyWaitMs);
    });
  }

  /** Notes that the broker has taken a message. */
  onPassed(now: number): void {
    this.passedAt.forEach((passedAt, id) => this.passedAt.set(id, passedAt ?? now));
  }
}

/** Returns the rows that may be sent, in their order. While a process is sending, that is none, so that only one does. */
export function findFreeRows(rows: readonly ListedRow[], settings: Settings): readonly ListedRow[] {
  if (rows.some((row) => isBeingSent(row, settings))) return [];
  const stuckKeys = new Set(rows.filter((row) => !isDue(row, settings)).map(({ aggregateId }) => aggregateId));
  return rows.filter((row) => isDue(row, settings) && !stuckKeys.has(row.aggregateId));
}

export function takeBatch(free: readonly ListedRow[], limit: number): readonly ListedRow[] {
  const suspect = free.findIndex(({ attempts }) => attempts >= aloneAfterAttempts);
  return free.slice(0, suspect === -1 ? limit : Math.min(limit, Math.max(suspect, 1)));
}
