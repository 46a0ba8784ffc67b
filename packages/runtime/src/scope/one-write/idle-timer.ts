import { clearTimeout, setImmediate, setTimeout } from '../../common/real-timers.js';
import { limits } from '../../core/connection/pool.js';
import { outside } from '../../core/state/frames.js';

/**
 * Detects that a handler is waiting for something other than its database, so that the scope of one write can commit. It
 * counts 1 ms timers instead of reading the clock. Each takes a turn of the event loop, so a busy process does not make
 * a handler look idle.
 */
export class Backstop {
  private timer: ReturnType<typeof setTimeout> | null = null;
  private ticksLeft = 0;
  private isTicking = false;

  /** Identifies the running count of `hurry`. */
  private count: object | null = null;

  private readonly onIdle: (reason: 'idle' | 'output') => void;

  constructor(onIdle: (reason: 'idle' | 'output') => void) {
    this.onIdle = onIdle;
  }

  /** `idleMs` replaces the ticks. */
  restart(idleMs: number | undefined): void {
    const canKeepTimer = idleMs === undefined && this.isTicking && this.timer !== null && this.count === null;
    this.ticksLeft = idleMs === undefined ? limits.idleTicks : 1;
    if (canKeepTimer) return;
    this.stop();
    this.isTicking = idleMs === undefined;
    if (idleMs !== Infinity) this.timer = outside(() => setTimeout(() => this.tick(), idleMs ?? 1));
  }

  /**
   * For a handler whose output waits. If it goes on within a few turns of the event loop, it has not awaited that
   * output.
   */
  hurry(): void {
    if (this.count !== null) return;
    const count = (this.count = {});
    const turn = (left: number): void => {
      if (this.count !== count) return;
      if (left === 0) this.onIdle('output');
      else setImmediate(turn, left - 1);
    };
    outside(() => turn(limits.outputTurns));
  }

  /** Waits the usual ticks after all, whatever `idleMs` says. A further `hurry` changes nothing. */
  relax(): void {
    const { count } = this;
    this.restart(undefined);
    this.count = count;
  }

  stop(): void {
    this.count = null;
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  private tick(): void {
    this.ticksLeft -= 1;
    this.timer = this.ticksLeft > 0 ? setTimeout(() => this.tick(), 1) : null;
    if (this.timer === null) this.onIdle('idle');
  }
}
