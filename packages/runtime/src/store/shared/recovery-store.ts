// The queries that recovery needs. Each dialect answers them in its `recovery-rows`.
import type { ClaimedRow, StoredPayload, UnsentRow } from './claimed-row.js';
import type { SentMark } from './row-store.js';

/** Which pending rows are recovery's, and when they are due. */
export interface Selection {
  /** False: only rows whose send was never confirmed. */
  readonly isAll: boolean;
  /** With `isAll`: leaves out the rows that the direct publish has sent, unless they are to be repeated. */
  readonly skipsSent?: boolean;
  /** Older rows are left alone. */
  readonly cutOverAt: Date;
  /** A row is due when `available_at` is this long ago. An untried row that waits for no direct publish is due at once. */
  readonly dueAfterMs: number;
}

/** The pending rows of one type in one backlog or in none, or its failed rows. */
export interface RowGroup {
  readonly type: string;
  /** The note of the backlog. */
  readonly backlog: string | null;
  readonly isFailed: boolean;
  readonly count: number;
  readonly dueCount: number;
  /** Of the oldest row. */
  readonly ageMs: number;
}

export interface Search extends Selection {
  readonly types: readonly string[];
  /** The note of a backlog, or null for the rows that are in none. */
  readonly backlog: string | null;
  /** Also lists the rows that are not due, if `available_at` is less than this long ago. */
  readonly claimedWithinMs: number | null;
  /** Keeps the search away from older rows of other destinations. */
  readonly maxAgeMs: number;
  /** With this bound, rows of one instant come in the order of their ids. Without it, that could sort the whole backlog. */
  readonly minAgeMs?: number;
  readonly isNewestFirst: boolean;
  readonly limit: number;
}

export interface ListedRow {
  readonly id: string;
  readonly type: string;
  /** The message's key, or its id if it has none. */
  readonly aggregateId: string;
  readonly attempts: number;
  readonly ageMs: number;
  /** How long ago `available_at` is. */
  readonly availableMs: number;
}

/** `attempts` is from before the claim. */
export type RecoveredRow = Omit<ClaimedRow, 'occurredAt'>;

/** The outbox, as recovery uses it. Each call commits by itself, and all times are the database's. */
export interface RecoveryStore {
  survey(selection: Selection): Promise<readonly RowGroup[]>;
  /** Returns rows in the order in which they were stored, or in the reverse. It locks none. */
  list(search: Omit<Search, 'minAgeMs'>): Promise<readonly ListedRow[]>;
  /** Takes those of the rows that are still due, in any order. It counts an attempt, and sets `available_at` to `holdMs` from now. */
  claim(ids: readonly string[], dueAfterMs: number, holdMs: number): Promise<readonly RecoveredRow[]>;
  readPayloads(ids: readonly string[]): Promise<readonly StoredPayload[]>;
  /**
   * Sets `available_at` of pending rows to `holdMs` from now. It waits for no lock, and leaves out a row that is due in a backlog:
   * its sender has given it back meanwhile.
   */
  extend(ids: readonly string[], dueAfterMs: number, holdMs: number): Promise<void>;
  markSent(ids: readonly string[], mark: SentMark): Promise<void>;
  markUnsent(rows: readonly UnsentRow[]): Promise<void>;
  /** Marks pending rows as sent if their `last_error` records a direct publish. Returns their number. */
  markNoted(types: readonly string[], clears: boolean, limit: number): Promise<number>;
  /** Deletes rows that were sent longer ago than this. Returns their number. */
  purge(ageMs: number, limit: number): Promise<number>;
  /** Deletes the inbox's records whose last delivery is older than this. Returns their number. */
  purgeInbox(days: number, limit: number): Promise<number>;
}

/** A survey stops at this many pending rows, because counting a very large table could overload the database. */
export const surveyLimit = 1_000_000;
