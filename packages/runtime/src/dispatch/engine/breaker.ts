import { systemClock } from '../../common/clock.js';
import type { Clock } from '../../common/clock.js';

/** The name under which the breaker pauses a message type whose destination is full. */
export function toTypeKey(type: string): string {
  return `type:${type}`;
}

/**
 * Remembers which brokers are down and until when to leave each alone: 1, 2, 4 … seconds. After that one message is
 * tried, and the rest only when it got through. Its times are those of a clock that nobody sets.
 */
export class Breaker {
  private readonly down = new Map<string, { failures: number; until: number }>();

  private readonly firstWaitMs: number;
  private readonly longestWaitMs: number;
  private readonly clock: Clock;

  constructor(firstWaitMs: number, longestWaitMs: number, clock = systemClock) {
    this.firstWaitMs = firstWaitMs;
    this.longestWaitMs = longestWaitMs;
    this.clock = clock;
  }

  /** Returns the wait in milliseconds. */
  failed(broker: string): number {
    const failures = (this.down.get(broker)?.failures ?? 0) + 1;
    const wait = Math.min(this.firstWaitMs * 2 ** Math.min(failures - 1, 20), this.longestWaitMs);
    this.down.set(broker, { failures, until: this.clock.now() + wait });
    return wait;
  }

  answered(broker: string): void {
    this.down.delete(broker);
  }

  /** Faults in a row. Above 0 only one message may try it. */
  failures(broker: string): number {
    return this.down.get(broker)?.failures ?? 0;
  }

  /** Milliseconds until the broker may be tried; 0: now. */
  waitFor(broker: string): number {
    return Math.max(0, (this.down.get(broker)?.until ?? 0) - this.clock.now());
  }
}
