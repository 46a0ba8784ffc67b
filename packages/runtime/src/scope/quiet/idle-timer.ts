import { clearTimeout, setTimeout } from 'timers';
import { findPreload } from '../../prove/trace.js';
import { limits } from '../connection/pool.js';
import { outside } from '../state/frames.js';

/**
 * Tells when a work waits for something other than its database. It counts timers of 1 ms instead of reading the clock: each
 * takes a turn of the event loop, so a work that has only yielded gets its turns, however busy the process is.
 */
export class Backstop {
  private timer: ReturnType<typeof setTimeout> | null = null;
  private ticksLeft = 0;

  private readonly onIdle: () => void;

  constructor(onIdle: () => void) {
    this.onIdle = onIdle;
  }

  /** `idleMs` replaces the ticks. */
  restart(idleMs: number | undefined): void {
    this.stop();
    this.ticksLeft = idleMs === undefined ? limits.idleTicks : 1;
    if (idleMs !== Infinity) this.timer = outside(() => setTimeout(() => this.tick(), idleMs ?? 1));
  }

  stop(): void {
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  private tick(): void {
    if (findPreload()?.isLoading() !== true) this.ticksLeft -= 1;
    this.timer = this.ticksLeft > 0 ? setTimeout(() => this.tick(), 1) : null;
    if (this.timer === null) this.onIdle();
  }
}
