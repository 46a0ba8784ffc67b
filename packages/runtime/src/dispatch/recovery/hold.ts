// Decides what a handler does while its destination has a backlog: publish directly, wait briefly for the backlog to
// drain, or append its message to it. Each lane reports its progress to one `Hold`.
import type { Clock } from '../../common/clock.js';
import type { ListedRow } from '../../store/shared/recovery-store.js';

/** How long a handler waits for a short backlog to end. */
export const maxWaitMs = 500;
/** A backlog is short if it has fewer rows than this, or if its oldest row is younger than `shortMs`. */
export const shortCount = 50;
const shortMs = 1_000;
/** For this long after a row has left the backlog, the broker is taken to work. */
const movingMs = 1_500;
/** If no process has worked on a backlog for this long, handlers publish directly again. */
export const stallMs = 8_000;

/** What one search has found. */
export interface Look {
  /** When the search began. */
  readonly at: number;
  /** The first rows of the backlog. */
  readonly rows: readonly ListedRow[];
  /** False if there are further rows. */
  readonly isWhole: boolean;
  /** Whether this process or another one tries to send them. */
  readonly isWorkedOn: boolean;
}

interface Waiter {
  readonly askedAt: number;
  /** The rows that the handler waits for. Later rows belong to concurrent requests; waiting for them too might never end. */
  earlier: ReadonlySet<string> | null;
  answer(isBehind: boolean): void;
}

export class Hold {
  private readonly waiters = new Set<Waiter>();
  /** Null until the first search has ended. */
  private lookedAt: number | null = null;
  private isHolding = false;
  private isShort = true;
  private ageMs = 0;
  private movedAt: number;
  private waitedInVainAt = -Infinity;
  /** The backlog's size at the start of a period in which the broker has worked. It shows whether the backlog grows. */
  private sample: {
    readonly at: number;
    readonly count: number;
    readonly ageMs: number;
    readonly hasLateWaiters: boolean;
  } | null = null;
  /** Rows have joined faster than they left, so this backlog would never end. */
  private isOutrun = false;

  private readonly clock: Clock;

  /** A backlog that this process has not tried yet may well end at once. */
  constructor(clock: Clock) {
    this.clock = clock;
    this.movedAt = clock.now();
  }

  get hasWaiters(): boolean {
    return this.waiters.size > 0;
  }

  /** Returns true if a message must be appended to the backlog without waiting: during an outage, or if the backlog is long. */
  isBlocked(): boolean {
    const isKnown = this.lookedAt === null || this.clock.now() - this.lookedAt < stallMs;
    return isKnown && this.isHolding && !this.isEnding();
  }

  /** Resolves to false once a search has found no earlier row, and to true if the message must be appended to the backlog. */
  wait(waitMs: number): Promise<boolean> {
    if (this.isOutrun) return Promise.resolve(false);
    const askedAt = this.clock.now();
    return new Promise((resolve) => {
      const answer = (isBehind: boolean): void => {
        cancel();
        this.waiters.delete(waiter);
        resolve(isBehind);
      };
      const waiter: Waiter = { askedAt, earlier: null, answer };
      // Without a recent search result, the handler publishes directly.
      const isLate = (): boolean => this.isHolding && this.clock.now() - (this.lookedAt ?? askedAt) < stallMs;
      const cancel = this.clock.after(
        waitMs,
        () => {
          this.waitedInVainAt = this.clock.now();
          answer(isLate());
        },
        true,
      );
      this.waiters.add(waiter);
    });
  }

  onLook({ at, rows, isWhole, isWorkedOn }: Look): void {
    const [first] = rows;
    this.lookedAt = at;
    this.ageMs = first?.ageMs ?? 0;
    this.isShort = rows.length < shortCount || (first?.ageMs ?? 0) < shortMs;
    if (first === undefined) this.isOutrun = false;
    this.isHolding = first !== undefined && isWorkedOn && !this.isOutrun;
    const ids = isWhole && this.hasWaiters ? new Set(rows.map(({ id }) => id)) : null;
    for (const waiter of Array.from(this.waiters)) {
      // An earlier search may have missed a row that another process had just added.
      if (waiter.askedAt > at) continue;
      waiter.earlier ??= ids;
      const { askedAt, earlier } = waiter;
      const isFirstOlder = at - (first?.ageMs ?? 0) <= askedAt;
      const hasEarlier = earlier === null || !isWhole || rows.some(({ id }) => earlier.has(id));
      if (!this.isHolding || !isFirstOlder || !hasEarlier) waiter.answer(false);
      else if (!this.isEnding()) waiter.answer(true);
    }
  }

  /** A row has left the backlog. */
  onMove(): void {
    this.movedAt = this.clock.now();
  }

  /** A send of this process has met an outage. */
  onOutage(): void {
    this.movedAt = -Infinity;
    this.sample = null;
  }

  /** Called when a direct publish has failed, and its row has started or joined the backlog. */
  onFailedSend(): void {
    this.onOutage();
    this.isHolding = !this.isOutrun;
  }

  /** Takes the backlog's size. Returns true once, when it stops holding new messages back because it does not drain. */
  onCount(count: number): boolean {
    const now = this.clock.now();
    const { sample } = this;
    if (now - this.movedAt >= stallMs / 2 || this.isOutrun) {
      this.sample = null;
      return false;
    }
    if (sample !== null && now - sample.at < stallMs) return false;
    this.sample = { at: now, count, ageMs: this.ageMs, hasLateWaiters: this.waitedInVainAt > now - movingMs };
    if (sample === null) return false;
    // Once other processes have stopped holding, the count may fall a little while the wait still grows.
    const grows = count >= sample.count || (this.ageMs > sample.ageMs && count > 0.75 * sample.count);
    // With a broker that is slower than a handler's wait, a short backlog would never end either.
    this.isOutrun = this.isShort ? sample.hasLateWaiters && this.sample.hasLateWaiters : grows;
    if (this.isOutrun) this.isHolding = false;
    return this.isOutrun;
  }

  private isEnding(): boolean {
    return this.isShort && this.clock.now() - this.movedAt < movingMs;
  }
}
