import { performance } from 'perf_hooks';
import { inTransaction } from '../database.js';
import type { Database } from '../database.js';
import type { CapturedRoute } from '../delivery.js';
import type { Route } from '../route-types.js';
import { Breaker, toTypeKey } from './breaker.js';
import type { Unrouted } from './claimed-row.js';
import { brokersOf, findDestinations } from './destinations.js';
import type { Destination } from './destinations.js';
import { explain } from './fault.js';
import type { Log } from './log.js';
import type { RelayMetrics } from './metrics.js';
import { partsOf } from './optional-parts.js';
import type { RelayOptions } from './options.js';
import { Overlap } from './overlap.js';
import { reasonOf } from './publisher.js';
import type { Publisher } from './publisher.js';
import { findUnrouted, sampleRows } from './rows.js';
import { Turns } from './turns.js';
import type { Turn } from './turns.js';

export interface RelayParts {
  readonly database: Database;
  /** The whitelist: message type to route. */
  readonly routes: Readonly<Record<string, Route>>;
  /** The whitelist for rows that carry their own delivery. */
  readonly capturedRoutes?: readonly CapturedRoute[];
  readonly publishers: readonly Publisher[];
  readonly options: RelayOptions;
  readonly metrics: RelayMetrics;
  readonly log: Log;
}

const sampleEveryMs = 10_000;
/** A row without a route here is reported when no other relay has taken it for this long. */
const unroutedSeconds = 30;

/**
 * Publishes the rows of the outbox whose type it has a route for, each at least once. It leaves all others alone.
 *
 * One cycle takes a batch of rows, publishes them, and marks those that the broker confirmed. Any number of relays may run:
 * each passes over the rows that another has taken. Rows are published in the order in which they were stored; with several
 * relays, and after a retry, nothing promises that order, unless it is asked for (`OUTBOX_ORDER`).
 */
export class Relay {
  private readonly destinations: ReadonlyMap<string, Destination>;
  private readonly breaker: Breaker;
  private readonly turns: Turns;
  private readonly overlap = new Overlap<Turn | null>();
  /** Types without a route that were reported. A newer relay, or that of another service, may know them. */
  private readonly unknownTypes = new Set<string>();
  private readonly mistakenTypes = new Set<string>();
  private running: Promise<void> | null = null;
  private stopping = false;
  private isWoken = false;
  private endPause: () => void = (): undefined => undefined;
  private lastSampleAt = -Infinity;
  private hasSampled = false;
  private lastSignOfLife = performance.now(); // a clock that nobody sets

  private readonly parts: RelayParts;

  /** Throws when a route can't be served. */
  constructor(parts: RelayParts) {
    this.parts = parts;
    this.destinations = findDestinations(parts.routes, parts.publishers, parts.capturedRoutes);
    partsOf(parts.options).lowPriority?.assertTypes(parts.options, [...this.destinations.keys()]);
    this.breaker = new Breaker(parts.options.brokerWaitMs, parts.options.brokerWaitMaxMs);
    this.turns = new Turns(parts.database, parts.options, {
      destinations: this.destinations,
      breaker: this.breaker,
      timeoutMs: parts.options.publishTimeoutMs,
    });
  }

  /** Starts the relay; resolves when it has stopped by itself or by `stop`. */
  start(): Promise<void> {
    this.running ??= this.run();
    return this.running;
  }

  /** Lets the batch in flight finish, then stops. */
  async stop(): Promise<void> {
    this.stopping = true;
    this.overlap.stop();
    this.endPause();
    await this.running;
  }

  /** A hint that something was stored: the relay looks at once, or once more. It finds it without the hint, too. */
  wake(): void {
    this.isWoken = true;
    this.endPause();
  }

  /** False when the loop stands still. A broker or database that is down does not make it so. */
  isAlive(): boolean {
    const { publishTimeoutMs, brokerWaitMaxMs } = this.parts.options;
    return performance.now() - this.lastSignOfLife < 3 * publishTimeoutMs + 2 * brokerWaitMaxMs + 10_000;
  }

  private async run(): Promise<void> {
    const { options, log } = this.parts;
    const endsAt = options.timeLimitMs > 0 ? performance.now() + options.timeLimitMs : Infinity;
    log('info', 'started', {
      types: [...this.destinations.keys()],
      cutOverAt: options.cutOverAt.toISOString(),
      batchSize: options.batchSize,
    });
    let idleMs = options.idleMinMs;
    while (!this.stopping && performance.now() < endsAt) {
      this.lastSignOfLife = performance.now();
      this.isWoken = false;
      const outcome = await this.cycle();
      await this.sample();
      const pauseMs = outcome === 'idle' ? idleMs : outcome;
      idleMs = outcome === 'idle' ? Math.min(idleMs * 2, options.idleMaxMs) : options.idleMinMs;
      if (pauseMs > 0) await this.pause(Math.min(pauseMs, Math.max(0, endsAt - performance.now())));
    }
    this.overlap.stop();
    if (this.overlap.isAhead) await this.cycle();
    await this.turns.end().catch((error: unknown) => {
      log('warn', 'lead-kept', { reason: reasonOf(error) });
    });
    log('info', 'stopped', {});
  }

  /** One batch. Answers how long to wait before the next one: while events come, not at all. */
  private async cycle(): Promise<'idle' | number> {
    const brokers = [...new Set([...this.destinations.values()].flatMap(brokersOf))];
    const waits = brokers.map((broker) => this.breaker.waitFor(broker));
    if (!this.overlap.isAhead && waits.length > 0 && waits.every((wait) => wait > 0)) return Math.min(...waits);
    try {
      const waiting = [...this.destinations]
        .filter(([type, destination]) =>
          [...brokersOf(destination), toTypeKey(type)].some((key) => this.breaker.waitFor(key) > 0),
        )
        .map(([type]) => type);
      const turn = await this.overlap.next((handover) =>
        this.turns.next([...waiting, ...this.mistakenTypes], handover),
      );
      this.breaker.answered('database');
      if (turn === null) return 'idle';
      await this.learn(turn);
      return 0;
    } catch (error) {
      const waitMs = this.breaker.failed('database');
      this.parts.metrics.add('outbox_database_errors_total', 1);
      this.parts.log('error', 'database-fault', { ...explain(error), waitMs });
      return waitMs;
    }
  }

  /** After the commit: figures, log lines, and which brokers to leave alone for a while. */
  private async learn(result: Turn): Promise<void> {
    const { metrics, log, options } = this.parts;
    this.count(result);
    // A database that compares without case can give a row of another type.
    for (const { type } of result.unknown) {
      this.mistakenTypes.add(type);
      this.reportUnknown(type);
    }
    for (const { row, reason } of result.faulty) {
      const isLast = row.attempts + 1 >= options.maxAttempts;
      metrics.add('outbox_publish_errors_total', 1, { fault: 'message' });
      if (isLast) metrics.add('outbox_failed_total', 1);
      log(isLast ? 'error' : 'warn', isLast ? 'message-failed' : 'message-fault', {
        id: row.id,
        type: row.type,
        attempts: row.attempts + 1,
        reason,
      });
    }
    if (result.late > 0)
      log('warn', 'lease-over', { count: result.late, meaning: 'sent after its time: another relay sends it, too' });
    this.pauseFullTypes(result);
    for (const broker of result.answered) this.breaker.answered(broker);
    for (const { broker, publisher, reason } of result.down) {
      const waitMs = this.breaker.failed(broker);
      metrics.add('outbox_publish_errors_total', 1, { fault: 'broker' });
      log('warn', 'broker-down', { broker, ...explain(reason), waitMs });
      await publisher.reset(broker).catch((error: unknown) => {
        log('warn', 'reset-failed', { broker, reason: reasonOf(error) });
      });
    }
  }

  private count({ sent, dropped = [] }: Turn): void {
    const { metrics, log } = this.parts;
    const counts = new Map<string, number>();
    for (const { type, occurredAt } of sent) {
      counts.set(type, (counts.get(type) ?? 0) + 1);
      metrics.observeLatency(Math.max(0, Date.now() - occurredAt) / 1_000);
    }
    for (const [type, count] of counts) metrics.add('outbox_published_total', count, { type });
    for (const { type } of dropped) metrics.add('outbox_dropped_total', 1, { type });
    if (dropped.length > 0)
      log('warn', 'messages-dropped', { count: dropped.length, types: [...new Set(dropped.map(({ type }) => type))] });
  }

  /** Backs off from each message type whose destination is full. A message of that type that gets through resets its back-off. */
  private pauseFullTypes({ sent, full = [] }: Turn): void {
    for (const type of new Set(sent.map((row) => row.type))) this.breaker.answered(toTypeKey(type));
    for (const [type, reason] of new Map(full.map((each) => [each.row.type, each.reason]))) {
      const waitMs = this.breaker.failed(toTypeKey(type));
      this.parts.metrics.add('outbox_publish_errors_total', 1, { fault: 'broker' });
      this.parts.log('warn', 'destination-full', { type, reason, waitMs });
    }
  }

  private async sample(): Promise<void> {
    if (performance.now() - this.lastSampleAt < sampleEveryMs) return;
    this.lastSampleAt = performance.now();
    const { database, metrics, options, log } = this.parts;
    try {
      const types = [...this.destinations.keys()];
      const { sample, unrouted } = await inTransaction(database, async (transaction) => ({
        sample: await sampleRows(transaction, options.cutOverAt, types),
        unrouted: await findUnrouted(transaction, options.cutOverAt, types),
      }));
      this.noteUnrouted(unrouted);
      metrics.set('outbox_pending_seconds', sample.pendingSeconds);
      metrics.set('outbox_pending_count', sample.pendingCount);
      metrics.set('outbox_failed_count', sample.failedCount);
      if (!this.hasSampled && sample.beforeCutOver > 0) {
        log('warn', 'rows-before-cut-over', {
          count: sample.beforeCutOver,
          meaning: 'the relay leaves them alone; run the cut-over again, which closes them or hands them over',
        });
      }
      this.hasSampled = true;
      metrics.add('outbox_samples_total', 1);
    } catch (error) {
      metrics.add('outbox_database_errors_total', 1);
      if (this.breaker.failures('database') === 0) log('warn', 'sample-failed', { reason: reasonOf(error) });
    }
  }

  private noteUnrouted(unrouted: readonly Unrouted[]): void {
    this.parts.metrics.set('outbox_unrouted_seconds', Math.max(0, ...unrouted.map(({ seconds }) => seconds)));
    for (const { type, seconds } of unrouted) if (seconds > unroutedSeconds) this.reportUnknown(type);
  }

  private reportUnknown(type: string): void {
    if (this.unknownTypes.has(type)) return;
    this.unknownTypes.add(type);
    this.parts.log('error', 'unknown-type', {
      type,
      meaning:
        "its messages wait: add its route and deploy the relay, or if the type is another service's, start that one's relay",
    });
  }

  private async pause(milliseconds: number): Promise<void> {
    if (this.stopping || this.isWoken) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, milliseconds);
      this.endPause = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
