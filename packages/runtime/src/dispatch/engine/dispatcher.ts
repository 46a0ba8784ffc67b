// The loop that the relay and recovery share. It asks a `Source` to send the next batch, reports the result, and pauses
// when there are no rows or after a failure.

import type { Clock } from '../../common/clock.js';
import type { RelayMetrics } from '../../telemetry/relay-metrics.js';
import type { BatchResult, Rejection } from './batch.js';
import { toTypeKey } from './breaker.js';
import type { Breaker } from './breaker.js';
import { isLastAttempt } from './retry.js';
import type { RetryPolicy } from './retry.js';

export type Metrics = Pick<RelayMetrics, 'set' | 'add' | 'observeLatency'>;

/** Chooses rows, publishes them, and stores their outcomes. */
export interface Source {
  /** Resolves to the next batch's result, to null if there is no row, or to the milliseconds that it wants to wait. */
  next(): Promise<BatchResult | number | null>;
  /** Runs after each cycle. */
  afterCycle?(): Promise<void>;
  isOver(): boolean;
}

/** Learns of each fault, and of how long the dispatcher waits after it. */
export interface Reporter {
  rejected(rejection: Rejection, isLast: boolean): void;
  destinationFull(type: string, reason: string, waitMs: number): void;
  brokerDown(down: BatchResult['down'][number], waitMs: number): Promise<void> | void;
  databaseFault(error: unknown, waitMs: number): void;
}

export interface DispatcherParts {
  readonly source: Source;
  readonly reporter: Reporter;
  readonly breaker: Breaker;
  readonly metrics: Metrics;
  readonly clock: Clock;
  /** Without rows, the pause doubles from `idleMinMs` to `idleMaxMs`. */
  readonly options: RetryPolicy & { readonly idleMinMs: number; readonly idleMaxMs: number };
  /** Whether a pause keeps the process alive. */
  readonly isRef: boolean;
}

/** The loop of the relay and of recovery. While rows come it takes batch after batch, and it backs off from whatever fails. */
export class Dispatcher {
  private isWoken = false;
  private endPause: () => void = (): undefined => undefined;

  private readonly parts: DispatcherParts;

  constructor(parts: DispatcherParts) {
    this.parts = parts;
  }

  /** Resolves when the source is over, or at that time of the clock. Never rejects. */
  async run(endsAt = Infinity): Promise<void> {
    const { source, options, clock } = this.parts;
    let idleMs = options.idleMinMs;
    while (!source.isOver() && clock.now() < endsAt) {
      this.isWoken = false;
      const outcome = await this.cycle();
      await source.afterCycle?.();
      const pauseMs = outcome === 'idle' ? idleMs : outcome;
      idleMs = outcome === 'idle' ? Math.min(idleMs * 2, options.idleMaxMs) : options.idleMinMs;
      if (pauseMs > 0) await this.pause(Math.min(pauseMs, Math.max(0, endsAt - clock.now())));
    }
  }

  /** Ends the current pause, or skips the next one. */
  wake(): void {
    this.isWoken = true;
    this.endPause();
  }

  /** One batch. Returns how long to wait before the next. */
  async cycle(): Promise<'idle' | number> {
    const { breaker, metrics, reporter } = this.parts;
    try {
      const result = await this.dispatch();
      return result === null ? 'idle' : typeof result === 'number' ? result : 0;
    } catch (error) {
      const waitMs = breaker.failed('database');
      metrics.add('outbox_database_errors_total', 1);
      reporter.databaseFault(error, waitMs);
      return waitMs;
    }
  }

  /** Like `cycle`, but it rejects if the database does. */
  async dispatch(): Promise<BatchResult | number | null> {
    const result = await this.parts.source.next();
    if (typeof result !== 'number') this.parts.breaker.answered('database');
    if (result !== null && typeof result !== 'number') await this.learn(result);
    return result;
  }

  /** Counts and reports a result, and records which brokers to leave alone for a while. */
  async learn(result: BatchResult): Promise<void> {
    const { breaker, metrics, options, reporter } = this.parts;
    this.count(result);
    for (const rejection of result.faulty) {
      const isLast = isLastAttempt(rejection, options);
      metrics.add('outbox_publish_errors_total', 1, { fault: 'message' });
      if (isLast) metrics.add('outbox_failed_total', 1);
      reporter.rejected(rejection, isLast);
    }
    this.pauseFullTypes(result);
    for (const broker of result.answered) breaker.answered(broker);
    for (const down of result.down) {
      metrics.add('outbox_publish_errors_total', 1, { fault: 'broker' });
      await reporter.brokerDown(down, breaker.failed(down.broker));
    }
  }

  private count({ sent, dropped = [] }: BatchResult): void {
    const { metrics } = this.parts;
    const counts = new Map<string, number>();
    for (const { type, occurredAt } of sent) {
      counts.set(type, (counts.get(type) ?? 0) + 1);
      metrics.observeLatency(Math.max(0, Date.now() - occurredAt) / 1_000);
    }
    counts.forEach((count, type) => metrics.add('outbox_published_total', count, { type }));
    for (const { type } of dropped) metrics.add('outbox_dropped_total', 1, { type });
  }

  /** Backs off from each message type whose destination is full. A message of that type that gets through resets its back-off. */
  private pauseFullTypes({ sent, full = [] }: BatchResult): void {
    const { breaker, metrics, reporter } = this.parts;
    new Set(sent.map(({ type }) => type)).forEach((type) => breaker.answered(toTypeKey(type)));
    new Map(full.map(({ row, reason }) => [row.type, reason] as const)).forEach((reason, type) => {
      metrics.add('outbox_publish_errors_total', 1, { fault: 'broker' });
      reporter.destinationFull(type, reason, breaker.failed(toTypeKey(type)));
    });
  }

  private async pause(milliseconds: number): Promise<void> {
    const { source, clock, isRef } = this.parts;
    if (source.isOver() || this.isWoken) return;
    await new Promise<void>((resolve) => {
      const cancel = clock.after(milliseconds, resolve, isRef);
      this.endPause = () => {
        cancel();
        resolve();
      };
    });
  }
}
