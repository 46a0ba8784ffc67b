// A queue that runs one task at a time on a scope's shared connection.

import { performance } from 'perf_hooks';
import { clearTimeout, setTimeout } from 'timers';
import { outside } from '../state/frames.js';
import { ignore } from './pool.js';

interface Turn {
  /** Returns how many milliseconds it still has to wait. */
  readonly delay: (now: number) => number;
  readonly run: () => Promise<unknown>;
}

/** Lets the users of one connection take turns, in order of arrival. One that has to wait lets later ones pass. */
export class Turns {
  private readonly waiting = new Set<Turn>();
  private isTaken = false;
  private timer: ReturnType<typeof setTimeout> | null = null;

  private readonly onFree: () => void;

  /** `onFree` is called whenever the last turn has ended. */
  constructor(onFree: () => void) {
    this.onFree = onFree;
  }

  get isFree(): boolean {
    return !this.isTaken && this.waiting.size === 0;
  }

  take<T>(work: () => Promise<T>, delay: Turn['delay'] = () => 0): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waiting.add({ delay, run: () => work().then(resolve, reject) });
      if (!this.isTaken) outside(() => this.next());
    });
  }

  private next(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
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
    this.isTaken = true;
    turn.run().then(() => {
      this.isTaken = false;
      this.next();
    }, ignore);
  }
}
