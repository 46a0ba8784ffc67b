// Claims the rows of one recovery batch, so that no other process sends them, and then stores the outcome of each.
import type { ClaimedRow, UnsentRow } from '../../store/shared/claimed-row.js';
import type { ListedRow, RecoveredRow, RecoveryStore } from '../../store/shared/recovery-store.js';
import { isUnconfirmed, readNote, writeNote } from '../../store/shared/row-notes.js';
import { fitRows } from '../engine/fit-batch.js';
import { NoClient } from './clients.js';
import type { Heartbeat } from './heartbeat.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';

/** The service has other uses for its memory, and its client makes several copies of each message. */
const maxBatchBytes = 4_000_000;

export interface ClaimParts {
  readonly host: Host;
  readonly heartbeat: Heartbeat;
  readonly store: RecoveryStore;
  readonly settings: Settings;
  onDatabaseFault(error: unknown): void;
}

export class Claims {
  /** Resolves when the rows that are sent so far are marked, or left to the heartbeat. Never rejects. */
  marked: Promise<void> = Promise.resolve();
  private readonly unmarked: ClaimedRow[] = [];

  private readonly parts: ClaimParts;

  constructor(parts: ClaimParts) {
    this.parts = parts;
  }

  /**
   * Claims the rows that are still free, and returns those that fit one batch. Two processes may have listed the same rows, so with
   * `isInOrder` each keeps only those that no row of the other precedes. The first witness is kept whatever its size.
   */
  async take(wanted: readonly ListedRow[], isInOrder: boolean, hasWitness: boolean): Promise<readonly ClaimedRow[]> {
    const { host, heartbeat, store, settings } = this.parts;
    // From here on, the close of the pool waits for them. The service's own send may hold one too.
    const added = wanted.filter(({ id }) => !host.heldRows.has(id));
    host.holdRows(added);
    let rows: readonly ClaimedRow[] = [];
    try {
      const ids = wanted.map(({ id }) => id);
      const claimed = await store.claim(ids, settings.selection.dueAfterMs, settings.holdMs);
      const byId = new Map(claimed.map((row) => [row.id, row] as const));
      const end = isInOrder ? wanted.findIndex(({ id }) => !byId.has(id)) : -1;
      const own = wanted.slice(0, end === -1 ? undefined : end).flatMap(({ id, ageMs }) => {
        const row = byId.get(id);
        return row === undefined ? [] : [{ ...row, occurredAt: Date.now() - ageMs }];
      });
      const fitting = await fitRows(own, maxBatchBytes, (large) => store.readPayloads(large), hasWitness ? 2 : 1);
      for (const { id } of fitting) byId.delete(id);
      if (byId.size > 0) await store.markUnsent(Array.from(byId.values(), (row) => toWaiting(row, settings)));
      rows = fitting;
      return rows;
    } finally {
      for (const { id } of rows) heartbeat.claimed.set(id, false);
      for (const { id } of added) if (!heartbeat.claimed.has(id)) host.heldRows.delete(id);
    }
  }

  /** Marks rows while the next ones are sent, so that a crash repeats few of them. */
  markSent(row: ClaimedRow): void {
    if (this.unmarked.push(row) === 1) this.marked = this.marked.then(() => this.markAll(this.unmarked.splice(0)));
  }

  /** Keeps rows whose client has not answered, and lets later ones pass them. */
  async markStuck(rows: readonly ClaimedRow[]): Promise<void> {
    const { heartbeat, store, settings } = this.parts;
    const ids = rows.map(({ id }) => id);
    for (const id of ids) heartbeat.claimed.set(id, true);
    await heartbeat.extend(store, ids, settings);
  }

  async release(rows: readonly UnsentRow[]): Promise<void> {
    if (rows.length === 0) return;
    try {
      await this.parts.store.markUnsent(rows);
    } finally {
      this.forget(rows.map(({ id }) => id));
    }
  }

  private async markAll(rows: readonly ClaimedRow[]): Promise<void> {
    for (const isRecovery of [true, false]) {
      const ids = rows.filter((row) => isMissed(row, this.parts.settings) === isRecovery).map(({ id }) => id);
      if (ids.length > 0) await this.mark(ids, isRecovery ? writeNote({ kind: 'recovered' }) : null);
    }
  }

  /** Retries until it succeeds, because the events would otherwise be sent again. */
  private async mark(ids: readonly string[], note: string | null): Promise<void> {
    const { store, settings, heartbeat } = this.parts;
    try {
      await store.markSent(ids, { note, clears: settings.clears });
      this.forget(ids);
    } catch (error) {
      for (const id of ids) heartbeat.claimed.set(id, true);
      this.parts.onDatabaseFault(error);
      heartbeat.retry(() => this.mark(ids, note));
    }
  }

  private forget(ids: readonly string[]): void {
    for (const id of ids) {
      this.parts.heartbeat.claimed.delete(id);
      this.parts.host.heldRows.delete(id);
    }
  }
}

/** Whether sending this row makes up for its direct publish. Any other send is the work of the relay inside. */
export function isMissed({ lastError }: RecoveredRow, { isRelay }: Settings): boolean {
  return !isRelay && isUnconfirmed(readNote(lastError));
}

/** Returns a row as it was before its claim: an outage counts no attempt. In a backlog it is due at once. */
export function toWaiting({ id, attempts, lastError }: RecoveredRow, settings: Settings, fault?: unknown): UnsentRow {
  const { selection, graceMs, tickMs } = settings;
  const hasNoClient = fault instanceof NoClient;
  const isInBacklog = readNote(lastError)?.kind === 'backlog';
  // An attempt without a client does not count, and must not make other processes hold their messages back.
  const backlogDueInMs = hasNoClient ? -graceMs : 0;
  const otherDueInMs = fault === undefined ? 0 : hasNoClient ? graceMs : tickMs;
  const hasGrace = attempts > 0 || isUnconfirmed(readNote(lastError));
  return {
    id,
    attempts,
    reason: null,
    retryInMs: (isInBacklog ? backlogDueInMs : otherDueInMs) - (hasGrace ? selection.dueAfterMs : 0),
  };
}
