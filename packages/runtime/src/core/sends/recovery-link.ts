// All that scopes know of recovery. They cannot import its code, which only a service with `startRecovery` has.
import { processWide } from '../../common/process-wide.js';
import type { Handle } from '../../store/run.js';
import type { OutboxRow } from '../../store/shared/types.js';

/** Where the rows of one message wait for the end of an outage. */
export interface Backlog {
  /** The same for all messages that one client sends to one destination. */
  readonly name: string;
  /** False if the broker has rejected this very message. */
  isOutage(error: unknown): boolean;
  /**
   * Whether a new message must be appended to this backlog. Returns null, to save an await, if this process knows of no
   * backlog.
   */
  isAhead(): Promise<boolean> | null;
  /** Puts the rows into the backlog. `failure` is set if their own send has failed. */
  add(handle: Handle, failure: { readonly error: unknown } | null): Promise<void>;
  /** Reports a send that stays unanswered, and calls back if it seems lost. Returns the function to call when it has an outcome. */
  watchAnswer?(onLost: () => void): () => void;
  /** Records that the broker has taken the message. */
  onSent?(): void;
  /** Logs that a publisher has stopped waiting for its client. */
  reportSilence(error: unknown): void;
  /** Returns the error of recovery's last attempt, once. */
  takeOutage(): Error | null;
}

/** The events of which the relay is to send a second copy. */
export interface Repeats {
  includes(row: OutboxRow): boolean;
  /** Records the direct publish, and leaves the rows pending for the relay. */
  request(handle: Handle, ids: readonly string[]): Promise<void>;
  /** Makes a relay in this process poll. */
  wake(): void;
}

/** What `dispatch/recovery/start` registers. */
export interface RecoveryHooks {
  /** Marks rows as sent in one statement. Null if a relay sends every row; then only `last_error` is updated. */
  readonly closeRows: ((handle: Handle, ids: readonly string[]) => Promise<void>) | null;
  /** The exceptions to `closeRows`. */
  readonly repeats?: Repeats;
  /** Called with the client of each publish. */
  onPublish(rows: readonly OutboxRow[], client: unknown): void;
  /** Schedules a failed row update to run again. */
  retry(note: () => void): void;
  deleteRows(handle: Handle, ids: readonly string[]): Promise<void>;
  /** Whether recovery sends an event of this type if its direct publish fails. */
  isRecovered(type: string): boolean;
  /** Returns null if recovery does not run for these rows. */
  findBacklog(rows: readonly OutboxRow[]): Backlog | null;
}

/** @internal Exported for tests. Use the functions below. */
export const recovery = processWide('recovery', { hooks: null as RecoveryHooks | null });

export function registerRecovery(hooks: RecoveryHooks): void {
  recovery.hooks = hooks;
}

/** Returns null in a process that has not started recovery. */
export function findRecovery(): RecoveryHooks | null {
  return recovery.hooks;
}

/** The ids of the rows that this process keeps from being recovered. The value is true once a heartbeat has seen the row. */
export const heldRows = processWide('heldRows', new Map<string, boolean>());

/** By the id of a row that a handler waits for. It is called when this process has done what it can for that row. */
export const rowWatchers = processWide('rowWatchers', new Map<string, (id: string) => void>());

/** The ids of the rows that were sent directly, and whose second copy has yet to be requested. */
export const repeatedRows = processWide('repeatedRows', new Set<string>());

export function isRepeated(row: OutboxRow): boolean {
  return recovery.hooks?.repeats?.includes(row) === true;
}

export function holdRows(rows: readonly { readonly id: string }[]): void {
  if (recovery.hooks === null || rows.length === 0) return;
  for (const { id } of rows) heldRows.set(id, false);
}

export function releaseRows(rows: readonly { readonly id: string }[]): void {
  for (const { id } of rows) {
    heldRows.delete(id);
    rowWatchers.get(id)?.(id);
  }
}

export function holdDuring<T>(rows: readonly { readonly id: string }[], work: Promise<T>): Promise<T> {
  holdRows(rows);
  return work.finally(() => releaseRows(rows));
}
