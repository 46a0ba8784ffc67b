import { performance } from 'perf_hooks';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';

/** How much earlier than the last batch a transaction may have stored what it commits only now. */
const marginMs = 1_000;
/** Of the time, so much may go to looks from the start. */
const wholeShare = 0.05;

/**
 * From when on the relay looks for rows.
 *
 * While a report or a dump keeps a snapshot open, an index keeps all that has been pending since, and a look from the start passes
 * every entry of it. So a look begins where the last batch was. Now and then one begins at the start, for what was committed late or is
 * tried again: the longer that takes, the less often.
 */
export class Frontier {
  private reachedAt = 0;
  private beganAt = 0;
  private wholeAt = 0;
  private isWhole = true;

  private readonly start: Date;

  /** Nothing from before `start` is looked for. */
  constructor(start: Date) {
    this.start = start;
  }

  /** Begins a look; until its end, `from` says where. */
  begin(): void {
    this.beganAt = performance.now();
    this.isWhole = this.beganAt >= this.wholeAt;
  }

  /** Makes the next look begin at the start, because the rows of the last one were given back. */
  rewind(): void {
    this.wholeAt = 0;
  }

  get from(): Date {
    return this.isWhole ? this.start : new Date(Math.max(this.start.getTime(), this.reachedAt));
  }

  /** What was found, oldest first. Behind a full batch there may be more, also where the look began at the start. */
  end(rows: readonly ClaimedRow[], isFull: boolean): void {
    const now = performance.now();
    if (this.isWhole) this.wholeAt = now + (now - this.beganAt) / wholeShare;
    const last = rows[rows.length - 1];
    if (last === undefined) return;
    const reachedAt = last.occurredAt - marginMs;
    this.reachedAt = this.isWhole && isFull ? reachedAt : Math.max(this.reachedAt, reachedAt);
  }
}
