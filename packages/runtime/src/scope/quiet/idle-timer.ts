import { clearTimeout, setTimeout } from 'timers';
import { findPreload } from '../../prove/trace.js';
import { limits } from '../connection/pool.js';
import { outside } from '../state/frames.js';

/**
 * Detects that a handler is waiting for something other than its database, so that the quiet scope can commit. It
 * counts 1 ms timers instead of reading the clock. Each takes a turn of the event loop, so a busy process does not make
 * a handler look idle.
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
