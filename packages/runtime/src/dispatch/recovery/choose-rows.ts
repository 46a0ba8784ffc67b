// Chooses which of a backlog's rows a lane sends next, keeping the order of each key.
import type { ListedRow } from '../../store/shared/recovery-store.js';
import type { Settings } from './options.js';

/** A row that was claimed this often without an outcome may be crashing the process, so it is sent alone. */
const aloneAfterAttempts = 2;
/** Once other messages succeed, an unanswered row blocks later rows with the same key for this long. */
const keyWaitMs = 4_000;
/** The same while no message succeeds. It must outlast a client's retries in an outage, or the key would lose its order. */
const silentKeyWaitMs = 30_000;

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
  /** By id: until when it holds other rows back. */
  private stuck = new Map<string, { readonly hasKey: boolean; readonly until: number }>();

  /** Returns the rows without those that no longer hold others back. */
  filter(rows: readonly ListedRow[], settings: Settings, now: number): readonly ListedRow[] {
    const find = (row: ListedRow) => this.stuck.get(row.id) ?? { hasKey: hasKey(row), until: now + silentKeyWaitMs };
    const stuck = rows.filter((row) => !isDue(row, settings) && !isBeingSent(row, settings));
    this.stuck = new Map(stuck.map((row) => [row.id, find(row)] as const));
    return rows.filter(({ id }) => now < (this.stuck.get(id)?.until ?? Infinity));
  }

  /** Records that the broker has taken a message. */
  onPassed(now: number): void {
    this.stuck.forEach((row, id) =>
      this.stuck.set(id, { ...row, until: Math.min(row.until, row.hasKey ? now + keyWaitMs : now) }),
    );
  }
}

/** Returns the rows that may be sent, in order. Returns none while a process is sending, so that only one sends at a time. */
export function findFreeRows(rows: readonly ListedRow[], settings: Settings): readonly ListedRow[] {
  if (rows.some((row) => isBeingSent(row, settings))) return [];
  const stuckKeys = new Set(rows.filter((row) => !isDue(row, settings)).map(({ aggregateId }) => aggregateId));
  return rows.filter((row) => isDue(row, settings) && !stuckKeys.has(row.aggregateId));
}

export function takeBatch(free: readonly ListedRow[], limit: number): readonly ListedRow[] {
  const suspect = free.findIndex(({ attempts }) => attempts >= aloneAfterAttempts);
  return free.slice(0, suspect === -1 ? limit : Math.min(limit, Math.max(suspect, 1)));
}
