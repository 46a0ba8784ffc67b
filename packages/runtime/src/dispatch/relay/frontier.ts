// Remembers how far the relay has read the outbox, so that most polls can skip the start of the index.

import { performance } from 'perf_hooks';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';

/** Polls start this much before the last batch, to find rows whose transactions committed late. */
const marginMs = 1_000;
/** The share of time that polls from the start of the index may take. */
const wholeShare = 0.05;

/**
 * The time from which the relay polls for rows. While a report or a dump keeps a snapshot open, the index keeps an
 * entry for every row that has been pending since, and a full poll must pass them all. So most polls start at the last
 * batch. An occasional full poll finds late commits and retries; the slower it is, the less often it runs.
 */
export class Frontier {
  private reachedAt = 0;
  private beganAt = 0;
  private wholeAt = 0;
  private isWhole = true;

  private readonly start: Date;

  /** Rows from before `start` are never read. */
  constructor(start: Date) {
    this.start = start;
  }

  /** Begins a poll. Until `end`, `from` returns its starting time. */
  begin(): void {
    this.beganAt = performance.now();
    this.isWhole = this.beganAt >= this.wholeAt;
  }

  /** Makes the next poll a full one, because the rows of the last one were released unsent. */
  rewind(): void {
    this.wholeAt = 0;
  }

  get from(): Date {
    return this.isWhole ? this.start : new Date(Math.max(this.start.getTime(), this.reachedAt));
  }

  /** Takes the rows found, oldest first. More may follow a full batch, so the next poll continues there. */
  end(rows: readonly ClaimedRow[], isFull: boolean): void {
    const now = performance.now();
    if (this.isWhole) this.wholeAt = now + (now - this.beganAt) / wholeShare;
    const last = rows[rows.length - 1];
    if (last === undefined) return;
    const reachedAt = last.occurredAt - marginMs;
    this.reachedAt = this.isWhole && isFull ? reachedAt : Math.max(this.reachedAt, reachedAt);
  }
}
