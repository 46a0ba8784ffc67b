// Recovery in one process. It polls the outbox, and runs the relay's loop for each lane that has rows.
import { settlesWithin } from '../../common/clock.js';
import type { RecoveryStore, RowGroup } from '../../store/shared/recovery-store.js';
import { StuckRows } from './choose-rows.js';
import { Heartbeat } from './heartbeat.js';
import { maxWaitMs } from './hold.js';
import { processHost } from './host.js';
import type { Host } from './host.js';
import { Lane, sparsePollMs } from './lane.js';
import type { LaneOwner } from './lane.js';
import { readSettings } from './options.js';
import type { RecoveryOptions, Settings } from './options.js';
import { Reports } from './reports.js';
import { canSend, mayConnect } from './routes.js';
import { UnansweredSends } from './unanswered.js';
import { keepUp, purgeInbox } from './upkeep.js';

const upkeepMs = 600_000;
/** No index has a record's age, so each purge reads the whole inbox. */
const inboxPurgeMs = 6 * 3_600_000;
/** A database or an ORM may log each failed query. */
const maxBackOffTicks = 6;
/** The share of time that polls may take. Each poll reads every pending row. */
const pollShare = 0.05;
/** A type may have a backlog for each of many destinations. Beyond this many, they take turns. */
const maxRunningLanes = 32;
/** A script has no later chance to send what an earlier run has left, and its client may still have to connect. */
const scriptWaitMs = 3_000;

export class RecoveryLoop implements LaneOwner {
  readonly heartbeat: Heartbeat;
  readonly reports: Reports;
  readonly unanswered: UnansweredSends;
  readonly publishedAt = new Map<string, number>();
  /** The types that this process has published, or has seen a waiting row of. */
  readonly usedTypes = new Set<string>();
  /** By the note of the backlog, or by type. */
  private readonly lanes = new Map<string, Lane>();
  /** By backlog. A row may stay stuck for longer than its lane runs, and must not hold the next one up. */
  private readonly stuck = new Map<string, StuckRows>();
  private readonly running = new Set<Lane>();
  private readonly queued = new Set<Lane>();
  private failures = 0;
  /** Only polls count. A lane retries many times a second, and would make a short outage look long. */
  private failedPolls = 0;
  private hasFailedSincePoll = false;
  private polling: Promise<void> | null = null;
  private isWoken = false;
  private firstPoll: Promise<unknown> | undefined;
  private hasPolled = false;
  private polledAt = -Infinity;
  private pollMs = 0;
  private upkeepAt = 0;
  private inboxPurgeAt = 0;
  /** After a database outage, claims wait until this time, so that other processes can renew their rows first. */
  private claimsFrom = 0;

  readonly host: Host;
  options: RecoveryOptions;
  /** Whether this process has stored a message. */
  hasStored = false;
  /** Whether it had a server, or a shutdown of its own, when it left a message to recovery. */
  hasServed = false;

  constructor(options: RecoveryOptions, host: Host = processHost) {
    this.options = options;
    this.host = host;
    this.heartbeat = new Heartbeat(host);
    this.reports = new Reports(host);
    this.unanswered = new UnansweredSends(host.clock, () => this.settings.graceMs);
  }

  get settings(): Settings {
    return readSettings(this.options);
  }

  /** Whether a handler of this process has left a message that is not sent yet. */
  get hasLeftRows(): boolean {
    return Array.from(this.lanes.values()).some(({ hasOwnRows }) => hasOwnRows);
  }

  /** A process that has no server and has stored nothing may be a script that only reads. */
  private get isService(): boolean {
    return this.hasStored || this.host.hasServer();
  }

  /** A script would never close a client that recovery has made. */
  findTypes(): readonly string[] {
    const { isService, host } = this;
    if (!isService && !host.hasConnection()) return [];
    const routes = Array.from(host.routes.values()).filter((each) => canSend(each) && (isService || !mayConnect(each)));
    return routes.map(({ route }) => route.type);
  }

  openStore(findPatience?: () => number | null): RecoveryStore | null {
    return this.host.openStore(this.failures, findPatience);
  }

  isCrowded(): boolean {
    return this.queued.size > 0;
  }

  onDatabaseFault(error: unknown): void {
    // The service has closed its pool under the statement.
    if (this.openStore() === null) return;
    this.failures += 1;
    this.hasFailedSincePoll = true;
    this.reports.databaseFault(error);
  }

  /** Starts the polls and the heartbeat. Their timers do not keep the process from ending. */
  start(mayPoll: () => boolean = (): boolean => true): void {
    const repeat = (work: () => unknown, findDelay: () => number): void => {
      const again = (): void => {
        repeat(work, findDelay);
        work();
      };
      this.host.clock.after(findDelay(), again, false);
    };
    // Another process may run recovery, so this one holds its rows even where it is off.
    repeat(
      () => this.beat(),
      () => this.settings.beatMs,
    );
    repeat(
      () => mayPoll() && this.host.isOn() && this.tick(),
      () => this.settings.tickMs,
    );
  }

  /** Never rejects. */
  async beat(): Promise<void> {
    const { settings } = this;
    const store = this.openStore(() => settings.beatMs);
    if (store !== null) await this.heartbeat.beat(store, settings).catch((error: unknown) => this.onPollFault(error));
  }

  async tick(): Promise<void> {
    const { host } = this;
    const all = Array.from(host.routes.values());
    // A route may belong to a driver that this installation never uses. A process that does not poll cannot tell.
    const routes = this.findTypes().length > 0 ? all.filter(({ route }) => this.usedTypes.has(route.type)) : all;
    if (this.isService) host.reportLacks(routes);
    else if (host.hasOtherWork()) host.reportLacks(routes.filter(({ way }) => 'publisher' in way));
    if (host.mayPoll?.() === false) return;
    const backOffMs = Math.min(this.failedPolls, maxBackOffTicks) * this.settings.tickMs;
    const pauseMs = Math.max(backOffMs, this.pollMs / pollShare, host.hasOtherWork() ? 0 : sparsePollMs);
    if (host.clock.now() - this.polledAt >= pauseMs) await this.poll();
    await this.purgeInboxIfDue();
  }

  /** Starts a lane for all rows that are due. It does not wait for them, and never rejects. */
  poll(): Promise<void> {
    this.isWoken = this.polling !== null;
    return (this.polling ??= this.pollUntilQuiet());
  }

  /** With the relay inside, each stored row asks for a poll. */
  private async pollUntilQuiet(): Promise<void> {
    await this.survey();
    while (this.isWoken) {
      await new Promise<void>((resolve) => this.host.clock.after(this.pollMs, resolve, false));
      this.isWoken = false;
      await this.survey();
    }
    this.polling = null;
  }

  /** Sends all that is due, and resolves to the number of messages. Rejects if the database does. */
  async runOnce(): Promise<number> {
    const { host, settings } = this;
    const store = this.openStore();
    if (store === null)
      throw new Error('recoverOnce() has no database. Call registerDatabase or joinPool, and connect, before it.');
    const routes = Array.from(host.routes.values());
    host.reportLacks(routes);
    const types = routes.filter(canSend).map(({ route }) => route.type);
    let sent = 0;
    for (const group of types.length === 0 ? [] : await store.survey(settings.selection)) {
      if (group.dueCount === 0 || !types.includes(group.type)) continue;
      const lane = new Lane(this, group.backlog ?? group.type, group.backlog !== null);
      lane.onPoll(group.ageMs);
      sent += await lane.runOnce(types);
    }
    await keepUp(host, () => this.openStore(), settings, true);
    await purgeInbox(host, () => this.openStore(), this.options.inboxDays, true);
    return sent;
  }

  /** Returns the lane of a backlog or a type, if this process knows of one. */
  findLane(name: string): Lane | undefined {
    return this.lanes.get(name);
  }

  /**
   * Resolves to true if a message must be appended to a backlog. Returns null, and so costs nothing, if this process knows of none.
   * Only its first message waits for a poll: it may have been started in an outage.
   */
  isAhead(backlog: string): Promise<boolean> | null {
    const { clock } = this.host;
    const ask = (waitMs: number): Promise<boolean> | null => {
      const lane = this.lanes.get(backlog);
      if (lane === undefined) return null;
      this.schedule(lane);
      // A lane that waits for its turn still has rows.
      return this.queued.has(lane) ? Promise.resolve(true) : lane.isAhead(waitMs);
    };
    this.hasStored = true;
    if (this.hasPolled || !this.host.isOn()) return ask(maxWaitMs);
    const endsAt = clock.now() + (this.host.hasServer() ? maxWaitMs : scriptWaitMs);
    // With a limit for each message, a later one would overtake those that still wait.
    this.firstPoll ??= settlesWithin(clock, maxWaitMs, this.polling ?? this.poll(), true);
    return this.firstPoll.then(() => {
      this.hasPolled = true;
      return ask(Math.max(0, endsAt - clock.now())) ?? false;
    });
  }

  /** A handler has put a row into a backlog. `failure` is set if its own send has failed. */
  onAdded(backlog: string, failure: { readonly error: unknown } | null): void {
    const lane = this.openLane(backlog, true);
    this.hasServed ||= this.host.hasServer() || process.listenerCount('SIGTERM') > 0;
    if (failure !== null) this.reports.waiting(backlog, failure.error ?? 'the client has not confirmed a send');
    lane.onAdded(failure !== null);
    this.schedule(lane);
  }

  private async survey(): Promise<void> {
    const { host, settings } = this;
    const store = this.openStore();
    const types = this.findTypes();
    if (store === null || types.length === 0) return;
    const startedAt = (this.polledAt = host.clock.now());
    try {
      const groups = await store.survey(settings.selection);
      this.pollMs = Math.min(host.clock.now() - startedAt, sparsePollMs * pollShare);
      if (this.hasFailedSincePoll) this.claimsFrom = host.clock.now() + 3 * settings.beatMs;
      this.hasFailedSincePoll = false;
      this.failedPolls = 0;
      if (!this.hasStored && !host.hasOtherWork()) return;
      this.hasPolled = true;
      for (const { type, dueCount } of groups) if (dueCount > 0) this.usedTypes.add(type);
      this.reports.surveyed(groups, startedAt, 2 * settings.graceMs);
      this.startLanes(groups.filter(({ type, isFailed }) => !isFailed && types.includes(type)));
      if (host.clock.now() >= this.upkeepAt) void this.keepUp(settings);
    } catch (error) {
      this.failedPolls += 1;
      this.onPollFault(error);
    }
  }

  private startLanes(groups: readonly RowGroup[]): void {
    const backlogs = new Set(groups.map(({ backlog }) => backlog));
    this.stuck.forEach((_, name) => backlogs.has(name) || this.lanes.has(name) || this.stuck.delete(name));
    const counts = new Map<Lane, number>();
    for (const { type, backlog, count, dueCount, ageMs } of groups) {
      const name = backlog ?? type;
      const mayStart =
        backlog !== null
          ? dueCount > 0 || ageMs < this.settings.graceMs
          : dueCount > 0 && this.host.clock.now() >= this.claimsFrom;
      if (!mayStart && (backlog === null || !this.lanes.has(name))) continue;
      const lane = this.openLane(name, backlog !== null);
      counts.set(lane, (counts.get(lane) ?? 0) + count);
      lane.onPoll(ageMs);
    }
    counts.forEach((count, lane) => {
      if (lane.isBacklog && lane.hold.onCount(count)) this.reports.outrun(lane.name, count);
      this.schedule(lane);
    });
  }

  private openLane(name: string, isBacklog: boolean): Lane {
    const stuck = this.stuck.get(name) ?? new StuckRows();
    const lane = this.lanes.get(name) ?? new Lane(this, name, isBacklog, stuck);
    this.stuck.set(name, stuck);
    this.lanes.set(name, lane);
    return lane;
  }

  private schedule(lane: Lane): void {
    if (this.running.has(lane) || this.queued.has(lane)) return;
    if (this.running.size >= maxRunningLanes) return void this.queued.add(lane);
    this.running.add(lane);
    void lane.run().then(() => {
      const hasEnded = lane.hasEnded;
      const [next] = Array.from(this.queued);
      this.running.delete(lane);
      if (hasEnded) this.lanes.delete(lane.name);
      if (next !== undefined && this.queued.delete(next)) this.schedule(next);
      // A lane of a process that has closed its pool stays as it is, and starts again at the next use.
      if (!hasEnded && this.openStore() !== null) this.schedule(lane);
    });
  }

  private async keepUp(settings: Settings): Promise<void> {
    this.upkeepAt = Infinity;
    await keepUp(this.host, () => this.openStore(), settings, false).catch((error: unknown) => this.onPollFault(error));
    this.upkeepAt = this.host.clock.now() + upkeepMs;
  }

  /** A subscriber may have no route, and then never polls. */
  private async purgeInboxIfDue(): Promise<void> {
    const { host, options } = this;
    if (options.inboxDays === undefined || host.clock.now() < this.inboxPurgeAt) return;
    if (this.openStore() === null || !host.hasOtherWork()) return;
    this.inboxPurgeAt = host.clock.now() + inboxPurgeMs;
    await purgeInbox(host, () => this.openStore(), options.inboxDays, false);
  }

  private onPollFault(error: unknown): void {
    if (this.openStore() !== null) this.host.metrics().add('outbox_database_errors_total', 1);
    this.onDatabaseFault(error);
  }
}
