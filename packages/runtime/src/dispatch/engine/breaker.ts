// The circuit breaker that makes the relay and recovery back off from a broker or database that is down.

import { systemClock } from '../../common/clock.js';
import type { Clock } from '../../common/clock.js';

/** The name under which the breaker pauses a message type whose destination is full. */
export function toTypeKey(type: string): string {
  return `type:${type}`;
}

/**
 * Tracks which brokers are down, and how long to wait before the next attempt. The wait doubles with each failure.
 * After it, the caller sends one message as a probe, and the rest only if that succeeds.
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

  /** Returns the number of consecutive failures. Above 0, only one message may be sent as a probe. */
  failures(broker: string): number {
    return this.down.get(broker)?.failures ?? 0;
  }

  /** Returns the milliseconds until the next attempt, or 0 if it may be made now. */
  waitFor(broker: string): number {
    return Math.max(0, (this.down.get(broker)?.until ?? 0) - this.clock.now());
  }
}
