// Finds, claims and sends the rows of one lane: either a destination's backlog, in order, or the other due rows of one
// message type. `loop` starts a lane when it finds such rows.
import { isTestRun } from '../../common/mocks.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import type { ListedRow, RecoveryStore } from '../../store/shared/recovery-store.js';
import type { BatchResult } from '../engine/batch.js';
import { Breaker } from '../engine/breaker.js';
import { Dispatcher } from '../engine/dispatcher.js';
import type { Source } from '../engine/dispatcher.js';
import { findFreeRows, isBeingSent, isDue, StuckRows, takeBatch } from './choose-rows.js';
import { Claims, isMissed } from './claim.js';
import { findOrder, NoClient } from './clients.js';
import type { Heartbeat } from './heartbeat.js';
import { Hold, shortCount, stallMs } from './hold.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';
import type { Reports } from './reports.js';
import { RowSender } from './send-rows.js';
import { Witnesses } from './witness.js';

/** What a lane needs of the process's recovery. */
export interface LaneOwner {
  readonly host: Host;
  readonly heartbeat: Heartbeat;
  readonly reports: Reports;
  readonly settings: Settings;
  /** By type: when a direct publish has last succeeded. */
  readonly publishedAt: ReadonlyMap<string, number>;
  /** The types that this process can send now. */
  findTypes(): readonly string[];
  openStore(findPatience?: () => number | null): RecoveryStore | null;
  /** Whether other lanes wait for this one to make room. */
  isCrowded(): boolean;
  onDatabaseFault(error: unknown): void;
}

const batchSize = 500;
/** Each of these sends may take a socket of its own, which the service needs too. */
const unorderedBatchSize = 100;
/** A search may have to get past this many stuck rows, and those of their keys. */
const maxListed = 10_000;
/** A row may join its backlog this long after it was stored, and after later ones. The next poll finds an older one. */
const lateJoinMs = 60_000;
/** Other processes may still add to a backlog that has ended here, so handlers go on asking for this long. */
const lingerMs = 5_000;
/** The pause between searches while another process sends. `urgentMs` applies while handlers are waiting. */
const watchMs = 100;
const urgentMs = 20;
/** A process that is sending a long backlog keeps it for this long between two batches. */
const handOverMs = 500;
/** Longer than the time after which pools close an idle connection by default, so that a script can end. */
export const sparsePollMs = 45_000;

export class Lane implements Source {
  readonly hold: Hold;
  /** Whether a handler of this process has left a row here, and the backlog has not ended since. */
  hasOwnRows = false;
  /** The error of the last attempt, until a publisher has got it. */
  outage: string | null = null;
  /** Until then, this process counts as having no client for these rows. */
  private noClientUntil = -Infinity;
  private readonly dispatcher: Dispatcher;
  private readonly breaker: Breaker;
  private readonly sender: RowSender;
  private readonly stuck: StuckRows;
  private readonly witnesses = new Witnesses();
  /** The batch size. It drops to one row after each failure, and grows while batches succeed. */
  private limit = 1;
  /** When the oldest row that may be here was stored. */
  private from: number;
  private head: { readonly id: string; readonly storedAt: number } | null = null;
  private movedAt = -Infinity;
  private addedAt = -Infinity;
  private sentAt = -Infinity;
  private emptySince: number | null = null;
  private hasFailed = false;
  /** Set for a run without pauses, which also makes the clients that a script lacks. */
  private onceTypes: readonly string[] | null = null;

  private readonly owner: LaneOwner;
  /** The backlog's `last_error` text, or the message type. */
  readonly name: string;
  readonly isBacklog: boolean;

  constructor(owner: LaneOwner, name: string, isBacklog: boolean, stuck = new StuckRows()) {
    const { host, settings, reports } = owner;
    this.owner = owner;
    this.name = name;
    this.isBacklog = isBacklog;
    this.stuck = stuck;
    this.from = host.clock.now() - lateJoinMs;
    this.hold = new Hold(host.clock);
    const retryMs = Math.min(1_000, settings.tickMs);
    this.breaker = new Breaker(retryMs / 8, retryMs, host.clock);
    this.sender = new RowSender(host, name, (result) => this.onLateAnswer(result));
    this.dispatcher = new Dispatcher({
      source: this,
      reporter: {
        rejected: (rejection, isLast) => reports.rejected(rejection, isLast),
        destinationFull: (): undefined => undefined,
        brokerDown: ({ reason }) => this.onDown(reason),
        databaseFault: (error) => owner.onDatabaseFault(error),
      },
      breaker: this.breaker,
      metrics: host.metrics(),
      clock: host.clock,
      options: { ...settings, idleMinMs: watchMs, idleMaxMs: retryMs },
      isRef: false,
    });
  }

  /** Whether the lane has nothing left to do. Otherwise it has only made room for others. */
  get hasEnded(): boolean {
    const { clock } = this.owner.host;
    if (this.emptySince === null || this.hold.hasWaiters) return false;
    return !this.isBacklog || this.owner.isCrowded() || clock.now() - this.emptySince >= lingerMs;
  }

  get lacksClient(): boolean {
    return this.owner.host.clock.now() < this.noClientUntil;
  }

  /** Runs until `isOver`. Never rejects. */
  async run(): Promise<void> {
    this.hasFailed = false;
    await this.dispatcher.run();
    void this.sender.rest(true);
  }

  /** Sends what it can without a pause, and returns the number of messages. Rejects if the database does. */
  async runOnce(types: readonly string[]): Promise<number> {
    this.onceTypes = types;
    try {
      // The second attempt has a witness, so a message that fails like an outage cannot block every run.
      while (this.breaker.failures(this.name) < 2) {
        const result = await this.dispatcher.dispatch();
        await Promise.all(Array.from(this.sender.lateAnswers));
        if (result === null || typeof result === 'number') break;
      }
    } finally {
      await this.sender.rest(true);
    }
    return this.sender.sentCount;
  }

  isOver(): boolean {
    if (this.owner.openStore() === null) return true;
    return this.hasEnded || (this.hasFailed && this.breaker.waitFor(this.name) === 0 && this.owner.isCrowded());
  }

  /** Takes the age of the oldest row that a poll has found. */
  onPoll(ageMs: number): void {
    this.from = Math.min(this.from, this.owner.host.clock.now() - ageMs - lateJoinMs);
    this.wake();
  }

  /** A handler of this process has added a row. */
  onAdded(hasFailed: boolean): void {
    this.hasOwnRows = true;
    this.addedAt = this.owner.host.clock.now();
    if (hasFailed) this.hold.onFailedSend();
    if (hasFailed && this.breaker.failures(this.name) === 0) this.breaker.failed(this.name);
    if (this.emptySince !== null) this.wake();
  }

  wake(): void {
    this.emptySince = null;
    this.dispatcher.wake();
  }

  /** Resolves to true if a handler's message must be appended to this backlog. */
  isAhead(waitMs: number): Promise<boolean> {
    if (this.hold.isBlocked()) {
      if (!this.owner.host.hasOtherWork()) this.dispatcher.wake();
      return Promise.resolve(true);
    }
    const answer = this.hold.wait(waitMs);
    if (this.hold.hasWaiters) this.dispatcher.wake();
    return answer;
  }

  async next(): Promise<BatchResult | number | null> {
    const { host, heartbeat, settings } = this.owner;
    // Handlers that wait may hold all connections of the pool.
    const store = this.owner.openStore(() => (this.hold.hasWaiters ? watchMs : null));
    if (store === null) return null;
    const isOnce = this.onceTypes !== null;
    const waitMs = isOnce ? 0 : this.breaker.waitFor(this.name);
    const maySend = waitMs === 0 && (isOnce || host.isOn());
    const free = await (this.isBacklog ? this.searchBacklog(store, maySend) : this.searchDue(store, maySend));
    const mayClaim = maySend && free.length > 0 && !this.isOver();
    const witnesses = mayClaim ? await this.findWitnesses(store, free) : [];
    const [witness] = witnesses;
    const heads = witness !== undefined && this.witnesses.goesAlone ? [] : takeBatch(free, this.limit);
    const wanted = [...heads, ...witnesses];
    const onDatabaseFault = (error: unknown): void => this.owner.onDatabaseFault(error);
    const claims = new Claims({ host, heartbeat, store, settings, onDatabaseFault });
    const rows = mayClaim ? await claims.take(wanted, this.isBacklog, witness !== undefined) : [];
    if (rows.length === 0) {
      await this.sender.rest();
      return this.findPause(waitMs);
    }
    // Rows outside a backlog have no witness, since handlers still publish directly.
    if (!this.isBacklog) this.sender.trustBroker(this.owner.publishedAt.get(this.name) ?? -Infinity);
    const hasWitness = witness !== undefined && rows.length > 1;
    const result = await this.sender.send({ rows, hasWitness, claims, settings });
    if (witness !== undefined) this.hearWitness(witness.id, heads[0]?.id, result);
    this.learn(rows, result);
    return result;
  }

  private findPause(waitMs: number): number | null {
    const { host, settings } = this.owner;
    if (this.hold.hasWaiters) return urgentMs;
    if (this.emptySince !== null) return host.hasOtherWork() ? null : lingerMs;
    // A script may rely on its pool to close idle connections. Its first attempts come soon anyway.
    if (!host.hasOtherWork() && this.breaker.failures(this.name) > 4) return sparsePollMs;
    return waitMs > 0 ? waitMs : host.isOn() ? watchMs : Math.min(1_000, settings.tickMs);
  }

  private list(store: RecoveryStore, limit: number, isNewestFirst: boolean): Promise<readonly ListedRow[]> {
    const { host, settings } = this.owner;
    const sendable = this.onceTypes ?? this.owner.findTypes();
    const types = this.isBacklog ? sendable : sendable.filter((type) => type === this.name);
    if (types.length === 0) return Promise.resolve([]);
    return store.list({
      ...settings.selection,
      types,
      backlog: this.isBacklog ? this.name : null,
      claimedWithinMs: this.isBacklog ? settings.staleClaimMs - settings.holdMs : null,
      maxAgeMs: host.clock.now() - this.from,
      isNewestFirst,
      limit,
    });
  }

  /** After a failure, every second search begins at the newest row, so that rows for another server starve no others. */
  private async searchDue(store: RecoveryStore, maySend: boolean): Promise<readonly ListedRow[]> {
    if (!maySend && this.owner.host.isOn()) return [];
    const rows = maySend ? await this.list(store, this.limit, this.breaker.failures(this.name) % 2 === 1) : [];
    const { host, heartbeat, settings } = this.owner;
    // A handler's row is due if the heartbeat has been late. A relay waits for no handler, and a test has no heartbeat.
    const waits = !settings.isRelay && !(isTestRun && this.onceTypes !== null);
    const free = rows.filter(({ id }) => !heartbeat.claimed.has(id) && !(waits && host.heldRows.has(id)));
    this.emptySince = free.length === 0 ? host.clock.now() : null;
    return free;
  }

  /** Tells the handlers what it has found, and returns the rows that may be sent. */
  private async searchBacklog(store: RecoveryStore, maySend: boolean): Promise<readonly ListedRow[]> {
    const { host, settings, heartbeat } = this.owner;
    for (let limit = shortCount + (maySend ? this.limit : 0); ; limit *= 4) {
      const at = host.clock.now();
      const listed = await this.list(store, limit, false);
      const isWhole = listed.length < limit;
      this.followHead(listed, at, isWhole);
      const rows = this.stuck.filter(listed, settings, at);
      const free = findFreeRows(rows, settings).filter(({ id }) => !heartbeat.claimed.has(id));
      const isTaken = rows.some((row) => isBeingSent(row, settings));
      if (free.length === 0 && !isTaken && !isWhole && limit < maxListed) continue;
      const isTried = rows.some(({ availableMs }) => availableMs < settings.selection.dueAfterMs + stallMs);
      const isWorkedOn = (host.isOn() && !this.lacksClient) || isTried || at - this.movedAt < stallMs;
      this.hold.onLook({ at, rows, isWhole, isWorkedOn });
      this.emptySince = rows.length === 0 ? (this.emptySince ?? at) : null;
      if (listed.length === 0 && at >= this.addedAt) this.hasOwnRows = false;
      const isLeftToOther = !isWhole && at - this.movedAt < handOverMs && at - this.sentAt > handOverMs;
      if (isLeftToOther) this.limit = 1;
      return isLeftToOther ? [] : free;
    }
  }

  /** A row that has left shows that the broker works, whichever process has sent it. */
  private followHead(listed: readonly ListedRow[], at: number, isWhole: boolean): void {
    const { head } = this;
    const { settings } = this.owner;
    const lastStoredAt = at - (listed[listed.length - 1]?.ageMs ?? 0);
    const isInView = head !== null && (isWhole || head.storedAt < lastStoredAt);
    if (isInView && !listed.some(({ id }) => id === head?.id)) this.onMove();
    const first = listed.find((row) => isDue(row, settings) || isBeingSent(row, settings));
    this.head = first === undefined ? null : { id: first.id, storedAt: at - first.ageMs };
    if (listed[0] !== undefined) this.from = Math.max(this.from, at - listed[0].ageMs - lateJoinMs);
  }

  private onMove(): void {
    this.movedAt = this.owner.host.clock.now();
    this.hold.onMove();
    this.witnesses.reset();
    this.owner.reports.moving(this.name);
    this.stuck.onPassed(this.movedAt);
  }

  private async findWitnesses(store: RecoveryStore, free: readonly ListedRow[]): Promise<readonly ListedRow[]> {
    const { host, settings } = this.owner;
    const listNewest = async (): Promise<readonly ListedRow[]> =>
      (await this.list(store, shortCount, true)).filter((row) => isDue(row, settings)).reverse();
    const isProbe = this.isBacklog && this.limit === 1;
    return isProbe ? this.witnesses.choose(free, host.clock.now(), listNewest) : [];
  }

  private hearWitness(id: string, headId: string | undefined, { sent }: BatchResult): void {
    const { faults } = this.sender;
    if (faults.has(id))
      this.witnesses.onFailed(id, this.owner.host.clock.now(), faults.get(id), faults.get(headId ?? ''));
    else if (headId === undefined && sent.length > 0) this.sender.trustBroker();
  }

  private learn(rows: readonly ClaimedRow[], result: BatchResult): void {
    const { host, settings, reports } = this.owner;
    const hasNoClient = result.sent.length === 0 && this.sender.faults.get(rows[0]?.id ?? '') instanceof NoClient;
    this.noClientUntil = hasNoClient ? host.clock.now() + settings.graceMs : -Infinity;
    if (result.sent.length > 0) this.onSent(result);
    // Otherwise a rejected row that has left would look like the work of another process.
    if (result.faulty.length > 0) this.sentAt = host.clock.now();
    if (!this.isBacklog) reports.recovered(result.sent.filter((row) => isMissed(row, settings)));
    if (result.down.length > 0 && rows[0] !== undefined) reports.noteJob(this.name, reports.findJob(rows[0]));
    this.limit = result.down.length > 0 ? 1 : this.findNextLimit(rows, result);
  }

  /** Grows the batch size only if the whole last batch was processed in time. */
  private findNextLimit(rows: readonly ClaimedRow[], { sent, faulty }: BatchResult): number {
    const route = this.owner.host.routes.get(rows[0]?.type ?? '');
    const most = route !== undefined && findOrder(route) === 'connection' ? batchSize : unorderedBatchSize;
    const done = sent.length + faulty.length;
    return Math.min(most, done < rows.length ? done + 1 : 4 * done);
  }

  private onSent({ down }: BatchResult): void {
    this.outage = null;
    this.sentAt = this.owner.host.clock.now();
    this.onMove();
    // The broker has taken some, so the next attempt comes soon.
    if (down.length > 0) this.breaker.answered(this.name);
  }

  private async onDown(reason: string): Promise<void> {
    const { reports } = this.owner;
    this.hasFailed = true;
    this.outage = reason;
    this.hold.onOutage();
    if (this.owner.openStore() !== null) reports.waiting(this.name, reason);
    await this.sender.rest();
  }

  private onLateAnswer(result: BatchResult): void {
    if (result.sent.length > 0) this.onSent(result);
    void this.dispatcher.learn(result).then(() => this.dispatcher.wake());
  }
}
