// A queue that runs one task at a time on a scope's shared connection.

import { performance } from 'perf_hooks';
import { clearTimeout, setTimeout } from 'timers';
import { outside } from '../../core/state/frames.js';

interface Turn {
  /** Returns how many milliseconds it still has to wait. */
  readonly delay: (now: number) => number;
  readonly run: () => void;
}

/** Lets the users of one connection take turns, in order of arrival. One that has to wait lets later ones pass. */
export class Turns {
  private readonly waiting = new Set<Turn>();
  private isTaken = false;
  private timer: ReturnType<typeof setTimeout> | null = null;

  private readonly onFree: () => void;
  private readonly onError: (() => void) | undefined;

  /** `onFree` is called whenever the last turn has ended, and `onError` when one has failed. */
  constructor(onFree: () => void, onError?: () => void) {
    this.onError = onError;
    this.onFree = onFree;
  }

  get isFree(): boolean {
    return !this.isTaken && this.waiting.size === 0;
  }

  take<T>(work: () => Promise<T>, delay?: Turn['delay']): Promise<T> {
    if (this.isFree && delay === undefined) return outside(() => this.run(work));
    return new Promise((resolve, reject) => {
      this.waiting.add({ delay: delay ?? (() => 0), run: (): void => void this.run(work).then(resolve, reject) });
      if (!this.isTaken) outside(() => this.next());
    });
  }

  private run<T>(work: () => Promise<T>): Promise<T> {
    this.isTaken = true;
    const end = (): void => {
      this.isTaken = false;
      this.next();
    };
    const result = work();
    result.then(end, () => {
      this.onError?.();
      end();
    });
    return result;
  }

  private next(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
    if (this.waiting.size === 0) return this.onFree();
    const now = performance.now();
    let soonest = Infinity;
    for (const turn of this.waiting) {
      const delay = turn.delay(now);
      if (delay <= 0) return this.start(turn);
      soonest = Math.min(soonest, delay);
    }
    if (soonest === Infinity) this.onFree();
    else this.timer = setTimeout(() => this.next(), soonest);
  }

  private start(turn: Turn): void {
    this.waiting.delete(turn);
    turn.run();
  }
}
