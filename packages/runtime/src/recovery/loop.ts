import { performance } from 'perf_hooks';
import { setTimeout } from 'timers';
import { runAlone, runUrgently } from '../pool/alone.js';
import type { Pool } from '../pool/pool.js';
import { reasonOf } from '../relay/publisher.js';
import { joins } from '../scope.js';
import { heldRows, recovery } from '../under-way.js';
import { sendBatch } from './batch.js';
import type { BatchResult } from './batch.js';
import { dueRows } from './claim.js';
import { hasConnection, hasOtherWork, hasServer, learnPorts } from './liveness.js';
import { endProblem, readSettings, warnOnce } from './options.js';
import type { RecoveryOptions, Settings } from './options.js';
import { canSend, mayConnect, recoveredRoutes, reportLacks } from './routes.js';
import type { RecoveredRoute } from './routes.js';
import { extendRows, findDueType } from './rows.js';
import { keepUp } from './upkeep.js';

const upkeepMs = 3_600_000;
/** Longer than the time after which pools close an idle connection by default. */
const sparsePollMs = 45_000;
/** A database or an ORM may log each failed query. */
const maxBackOffTicks = 6;
const idsPerHeartbeat = 1_000;

/** Looks for rows that are due, and keeps those of this process's sends from becoming due. */
export class RecoveryLoop {
  /** The types whose batch is under way. A client that holds a send back holds up no other type. */
  private readonly busy = new Set<string>();
  /** For each type whose broker is down, when it is tried again. */
  private readonly pausedUntil = new Map<string, number>();
  private readonly retries: (() => unknown)[] = [];
  /** The joined pools take turns while one fails: some may lead to replicas. */
  private failures = 0;
  private failuresInARow = 0;
  private isPolling = false;
  private isWoken = false;
  private isBeating = false;
  private polledAt = -Infinity;
  private upkeepAt = 0;
  /** After an outage of the database, the other processes first have to hold their rows again. */
  private claimsFrom = 0;

  options: RecoveryOptions;
  /** Whether this process has stored a message. */
  hasStored = false;

  constructor(options: RecoveryOptions) {
    this.options = options;
  }

  get settings(): Settings {
    return readSettings(this.options);
  }

  private get pool(): Pool | null {
    const pools = (joins.findPools?.() ?? []) as readonly Pool[];
    return pools[this.failures % Math.max(pools.length, 1)] ?? null;
  }

  /** A process that has no server and has stored nothing may be a script that only reads. */
  private get isService(): boolean {
    return this.hasStored || hasServer();
  }

  /** A script would never close a client that recovery has made. */
  private findRoutes(): readonly RecoveredRoute[] {
    const routes = Array.from(recoveredRoutes.values());
    if (this.isService) return routes;
    return hasConnection() ? routes.filter((route) => canSend(route) && !mayConnect(route)) : [];
  }

  /** Writes the notes that have failed, and extends the rows that were held at the last heartbeat too. Never rejects. */
  async beat(): Promise<void> {
    const { pool } = this;
    if (pool === null || this.isBeating) return;
    for (const retry of this.retries.splice(0)) retry();
    const ids = Array.from(heldRows).flatMap(([id, isSeen]) => (isSeen ? [id] : []));
    heldRows.forEach((_, id) => heldRows.set(id, true));
    this.isBeating = true;
    const { holdMs, tickMs } = this.settings;
    try {
      for (let at = 0; at < ids.length; at += idsPerHeartbeat)
        await runUrgently(
          pool,
          (handle) => extendRows(handle, ids.slice(at, at + idsPerHeartbeat), holdMs),
          tickMs / 2,
        );
    } catch (error) {
      this.onFailure(error);
    }
    this.isBeating = false;
  }

  retry(write: () => unknown): void {
    this.retries.push(write);
  }

  async tick(): Promise<void> {
    const routes = Array.from(recoveredRoutes.values());
    if (this.isService) reportLacks(routes);
    else if (hasOtherWork()) reportLacks(routes.filter(({ way }) => 'publisher' in way));
    const backOffMs = Math.min(this.failuresInARow, maxBackOffTicks) * this.settings.tickMs;
    if (performance.now() - this.polledAt >= Math.max(backOffMs, hasOtherWork() ? 0 : sparsePollMs)) await this.poll();
  }

  /** Starts a batch for each type that has rows which are due. It does not wait for them, and never rejects. */
  async poll(): Promise<void> {
    this.isWoken = this.isPolling;
    const { pool, settings } = this;
    if (pool === null || this.isPolling || recovery.isStopping) return;
    const routes = this.findRoutes();
    if (routes.length === 0) return;
    const findDue = (): Promise<RecoveredRoute | null> => this.findDue(pool, settings, routes);
    this.isPolling = true;
    this.polledAt = performance.now();
    try {
      let route = await findDue();
      const isOnlyReading = !this.hasStored && !hasOtherWork();
      for (; route !== null && !isOnlyReading; route = await findDue()) this.startBatch(pool, settings, route);
      if (!isOnlyReading && performance.now() >= this.upkeepAt && !(await keepUp(pool, settings)))
        this.upkeepAt = performance.now() + upkeepMs;
    } catch (error) {
      this.onFailure(error);
    }
    this.isPolling = false;
    if (this.isWoken) void this.poll();
  }

  /** Sends all that is due, and resolves to the number of messages. Rejects if the database does. */
  async runOnce(): Promise<number> {
    const { pool, settings } = this;
    if (pool === null) throw new Error('recoverOnce() has no database. Call joinPool and connect before it.');
    const routes = Array.from(recoveredRoutes.values());
    const findDue = (): Promise<RecoveredRoute | null> => this.findDue(pool, settings, routes);
    reportLacks(routes);
    let sent = 0;
    for (let route = await findDue(); route !== null; route = await findDue())
      sent += (await this.runBatch(pool, settings, route)).sent;
    for (let hasMore = recoveredRoutes.size > 0; hasMore;) hasMore = await keepUp(pool, settings);
    return sent;
  }

  private async findDue(
    pool: Pool,
    settings: Settings,
    routes: readonly RecoveredRoute[],
  ): Promise<RecoveredRoute | null> {
    const isFree = (type: string): boolean =>
      !this.busy.has(type) && (this.pausedUntil.get(type) ?? 0) <= performance.now();
    const types = routes
      .filter(canSend)
      .map(({ route }) => route.type)
      .filter(isFree);
    if (types.length === 0 || this.isClosing(pool)) return null;
    let type: string | null = null;
    const due = dueRows(settings, types);
    await runAlone(pool, async (handle) => void (type = await learnPorts(() => findDueType(handle, due))), true);
    this.failuresInARow = 0;
    if (endProblem('database')) this.claimsFrom = performance.now() + 3 * settings.tickMs;
    return performance.now() < this.claimsFrom ? null : (recoveredRoutes.get(type ?? '') ?? null);
  }

  private isClosing(pool: Pool): boolean {
    return recovery.isStopping || joins.findPools?.().includes(pool) !== true;
  }

  private startBatch(pool: Pool, settings: Settings, route: RecoveredRoute): void {
    this.runBatch(pool, settings, route).then(
      ({ sent }) => (sent > 0 ? this.poll() : undefined),
      (error: unknown) => this.onFailure(error),
    );
  }

  private async runBatch(pool: Pool, settings: Settings, route: RecoveredRoute): Promise<BatchResult> {
    const { type } = route.route;
    const record = (write: () => Promise<void>): Promise<void> =>
      write().catch((error: unknown) => {
        this.onFailure(error);
        this.retry(() => record(write));
      });
    let result: BatchResult | undefined;
    this.busy.add(type);
    try {
      return (result = await sendBatch({ pool, settings, route, record, shouldStop: () => this.isClosing(pool) }));
    } finally {
      this.busy.delete(type);
      // Without a pause, rows that another process has locked would be looked for in a tight loop.
      const isStuck = result === undefined || result.isDown || result.claimed === 0;
      if (isStuck) this.pausedUntil.set(type, performance.now() + settings.tickMs / 2);
    }
  }

  private onFailure(error: unknown): void {
    // The service has closed its pool under the statement.
    if (this.pool === null) return;
    this.failures += 1;
    this.failuresInARow += 1;
    const hint = 'It keeps trying. If the table is missing, run its migration';
    warnOnce('database', `recovery cannot use the outbox. ${hint}: ${reasonOf(error)}`);
  }
}

/** Runs work again and again. The timer does not keep the process from ending. */
export function repeat(work: () => void, findDelay: () => number): void {
  setTimeout(() => {
    repeat(work, findDelay);
    work();
  }, findDelay()).unref();
}
