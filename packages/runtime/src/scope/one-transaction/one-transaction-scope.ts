import { clearTimeout, setTimeout } from 'timers';
import { traceEarlyCommit } from '../../prove/trace.js';
import { forgetDelivery } from '../../store/rows.js';
import type { Handle } from '../../store/run.js';
import { log } from '../../telemetry/logger.js';
import { reportEarlyCommit } from '../../telemetry/scope-reports.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import type { OuterTransaction } from '../connection/outer-transaction.js';
import type { PoolScope } from '../connection/pool-scope.js';
import { ignore, limits } from '../../core/connection/pool.js';
import type { Connection, Pool, Statement } from '../../core/connection/pool.js';
import { notesIn } from '../../core/connection/spare-connection.js';
import { SharedConnection } from '../connection/shared-connection.js';
import { Turns } from '../connection/turns.js';
import { storeAll } from '../../core/state/deferred.js';
import { outside } from '../../core/state/frames.js';
import { fail, nameOf } from '../../core/state/scope.js';
import type { Deferred, Joined, RecordedDelivery, Scope } from '../../core/state/scope.js';
import { Lease } from './lease.js';
import type { Lender } from './lease.js';
import { sendAll, startSends } from './sends.js';

/** Holds all statements of a scope in one transaction on a joined pool. An inbox has this kind of scope too. */
export class OneTransactionScope implements Joined, Lender, PoolScope {
  readonly isQuiet = false;
  readonly turns = new Turns(() => this.onFree());
  isAlone = true;
  private shared: SharedConnection<Connection> | null = null;
  private outer: OuterTransaction | null = null;
  /** The transaction whose statement has made the scope commit early. */
  private rival: OuterTransaction | null = null;
  private readonly leases = new Set<{ inherit(): void }>();
  private isOver = false;
  private idleTimer: ReturnType<typeof setTimeout> | null = null;
  /** After an early commit: its sends. */
  private sending: Promise<void> | null = null;

  private readonly scope: Scope;

  constructor(scope: Scope) {
    this.scope = scope;
  }

  get hasBegun(): boolean {
    return this.shared?.hasBegun === true;
  }

  get isSharing(): boolean {
    return !this.isOver && this.outer === null;
  }

  get isBusy(): boolean {
    return !this.turns.isFree || this.shared?.isConnecting === true;
  }

  get hasNested(): boolean {
    return this.isSharing && (this.shared?.open.length ?? 0) > 0;
  }

  isBegunOn(pool: Pool): boolean {
    return this.hasBegun && this.shared?.pool === pool;
  }

  /** Returns null if the caller has to get a real connection. */
  borrow<Real extends Connection>(
    pool: Pool<Real>,
    beforeRelease?: () => void,
  ): { readonly lease: Lease<Real>; readonly shared: SharedConnection<Real> } | null {
    if (!this.isSharing) return null;
    const isUnused = this.leases.size === 0 && !this.hasBegun && this.turns.isFree;
    if (this.shared === null || (isUnused && this.shared.pool !== pool))
      this.shared = new SharedConnection<Connection>(pool, this.scope);
    const shared = this.shared as SharedConnection<Real>;
    if (
      shared.pool !== pool &&
      !((shared.hasBegun || pool.isInterchangeable === true) && shared.pool.database === pool.database)
    )
      return null;
    const lease = new Lease(this, shared, beforeRelease);
    this.isAlone &&= this.leases.size === 0;
    this.leases.add(lease);
    return { lease, shared };
  }

  takeBack(lease: object): void {
    this.leases.delete(lease as Lease<Connection>);
    if (this.turns.isFree) this.onFree();
  }

  private onFree(): void {
    const { idleMs = limits.idleMs } = this.scope;
    if (this.idleTimer !== null) clearTimeout(this.idleTimer);
    this.idleTimer =
      this.hasBegun && idleMs !== Infinity ? outside(() => setTimeout(() => this.onIdle(), idleMs)) : null;
    if (!this.hasBegun && this.leases.size === 0) this.shared?.release();
  }

  /** The scope may be waiting for work outside it that needs one of its rows, or its connection. */
  private onIdle(): void {
    const { shared, scope, turns } = this;
    if (!turns.isFree || shared?.hasWrites !== true || shared.open.length > 0) return;
    // A scope that has failed can never commit, so release its locks.
    turns.take(() => (scope.failure === null ? this.commitEarly('idle') : shared.rollBack())).catch(ignore);
  }

  delayToLetGo(now: number): number {
    return this.shared?.hasWrites === true ? this.delayToEnd(limits.patienceMs, now) : 0;
  }

  private delayToEnd(patienceMs: number, now: number): number {
    return Math.max(0, ...(this.shared?.open ?? []).map(({ activeAt }) => activeAt + patienceMs - now));
  }

  async letGo(reason: EarlyReason, heir: { inherit(): void } | null): Promise<void> {
    // Before the first write, only a statement that may be one takes anything from the scope.
    if (this.shared?.hasWrites === true || reason === 'statement') await this.commitEarly(reason, heir);
    if (heir === null) return;
    if (!this.hasBegun) heir.inherit();
    this.leases.delete(heir);
  }

  /** Prepares for a call that has no lease and cannot be part of the transaction. It may commit early. */
  stepAside(reason: EarlyReason): Promise<void> {
    return this.turns.take(
      () => this.letGo(reason, null),
      (now) => this.delayToLetGo(now),
    );
  }

  /** Prepares for a statement on a real connection, which may have a transaction of its own. */
  async meet({ kind }: Statement, pool: Pool, outer: OuterTransaction | null): Promise<void> {
    const database = (this.outer ?? (this.hasBegun ? this.shared : null))?.pool.database ?? pool.database;
    if (this.isOver || kind === 'commit' || kind === 'rollBack' || kind === 'rollBackTo' || kind === 'cancel') return;
    if (database !== pool.database) {
      if (kind !== 'write') return;
      log.error('a write goes to a second database, so it is not part of the transaction.');
      // Its events must not be stored in this database, whose relay may not know them, nor be lost in a rollback.
      if (this.isSharing && !this.hasNested) await this.stepAside('connection');
    } else if (kind === 'write' && outer !== null && !this.hasBegun && (this.outer ?? outer) === outer)
      this.attach(outer);
    else if (kind === 'write' || this.shared?.hasWrites === true) {
      this.rival = outer;
      await this.turns.take(
        () => this.commitEarly('connection'),
        (now) => this.delayToLetGo(now),
      );
    }
  }

  /** After a savepoint of the outer transaction: a rollback to it takes back what is published from now on. */
  markMessages(outer: OuterTransaction, onRollBack: () => void = ignore): void {
    const { scope } = this;
    const earlier = new Set(scope.deferred);
    const afterRollBack = (): void => {
      if (!this.isOver) scope.deferred = scope.deferred.filter((each) => earlier.has(each));
      onRollBack();
    };
    if (this.outer === outer) outer.follow({ afterRollBack });
  }

  private attach(outer: OuterTransaction): void {
    if (this.outer === outer) return;
    this.outer = outer;
    this.markMessages(outer, () => (this.outer = this.isOver ? outer : null));
    outer.follow({ beforeCommit: () => this.commitEarly('connection') });
  }

  /** Stores the messages so far, commits, and lets the rest of the work run as the original code did. */
  private async commitEarly(reason: EarlyReason, heir: { inherit(): void } | null = null): Promise<void> {
    const { scope, shared } = this;
    if (this.isOver) return;
    traceEarlyCommit(scope, reason);
    if (shared !== null && shared.open.length > 0) {
      if (shared.hasWrites) throw fail(scope, new Error(cannotCommit));
      return reportEarlyCommit(nameOf(scope), reason);
    }
    const send = await this.end(true, heir);
    scope.hasCommittedEarly = true;
    reportEarlyCommit(nameOf(scope), reason);
    this.sending = outside(() => this.sendInOrder(send));
    this.sending.catch(ignore);
  }

  /** The scope goes on deferring until nothing is left to send, so that no later message overtakes an earlier one. */
  private async sendInOrder(first: () => Promise<void>): Promise<void> {
    const { scope } = this;
    const errors: unknown[] = [];
    await first().catch((error: unknown) => errors.push(error));
    while (scope.deferred.length > 0)
      await sendAll(scope, scope.deferred.splice(0), null).catch((error: unknown) => errors.push(error));
    scope.isOpen = false;
    if (errors.length > 0) throw errors[0];
  }

  async commit(): Promise<void> {
    const { scope, shared } = this;
    const finish = async (): Promise<() => Promise<void>> => {
      if (this.isOver) return () => this.finishLate();
      scope.isOpen = false;
      if (shared !== null && shared.open.length > 0) throw new Error(stillOpen);
      return this.end(false, null);
    };
    const send = await this.turns.take(finish, (now) => this.delayToEnd(limits.openMs, now));
    await send();
  }

  async commitSoFar(): Promise<void> {
    const { scope } = this;
    const interrupted: RecordedDelivery[] = [];
    const commit = async (): Promise<() => Promise<void>> => {
      const { shared } = this;
      if (!this.isSharing || this.hasNested) return () => Promise.resolve();
      // An inbox's record must not commit before the rest of its work.
      const running = scope.deliveries.filter(({ isHeld, hasFailed }) => isHeld && !hasFailed);
      const canResume = scope.options.record === 'last' && scope.deliveries.length === 1;
      if (running.length > 0 && !canResume) return this.commitEarly('inbox').then(() => () => Promise.resolve());
      if (scope.failure !== null) throw scope.failure.error;
      const deferred = scope.deferred.splice(0);
      if (shared?.hasBegun !== true) return () => sendAll(scope, deferred, null);
      try {
        await shared.commit((handle) => forget(handle, scope.deliveries).then(() => storeAll(handle, deferred)));
      } catch (error) {
        throw fail(scope, error);
      }
      interrupted.push(...running);
      return () => sendAll(scope, deferred, notesIn(shared.pool));
    };
    await outside(await this.turns.take(commit, (now) => this.delayToLetGo(now))).finally(() =>
      interrupted[0]?.resume(),
    );
  }

  /** Writes the inbox records at the end. An early commit removed them, so that a later failure would allow a redelivery. */
  private async finishLate(): Promise<void> {
    await this.sending;
    if (this.rival?.isOpen !== true)
      for (const delivery of this.scope.deliveries)
        if (!delivery.hasFailed) await outside(() => delivery.recordAgain());
  }

  /** Stores the messages and ends the transaction. Returns a function that sends them. */
  private async end(isEarly: boolean, heir: { inherit(): void } | null): Promise<() => Promise<void>> {
    const { scope, shared, outer } = this;
    if (scope.failure !== null) throw scope.failure.error;
    const deferred = scope.deferred.splice(0);
    const store = async (handle: Handle): Promise<void> => {
      await forget(
        handle,
        scope.deliveries.filter(({ hasFailed }) => isEarly || hasFailed),
      );
      await storeAll(handle, deferred);
    };
    const pool = outer?.pool ?? (this.hasBegun ? shared?.pool : undefined);
    try {
      if (outer !== null) await this.leaveWith(outer, deferred);
      else if (this.hasBegun) await shared?.commit(store);
    } catch (error) {
      throw fail(scope, error);
    }
    this.close(heir);
    if (outer !== null) return () => Promise.resolve();
    return () => sendAll(scope, deferred, pool === undefined ? null : notesIn(pool));
  }

  /**
   * Stores the messages in the outer transaction, and sends them after its commit. Errors are logged, because the
   * handler has returned.
   */
  private async leaveWith(outer: OuterTransaction, deferred: readonly Deferred[]): Promise<void> {
    await storeAll(outer.handle, deferred);
    await outer.traceRows(deferred);
    const logged = deferred.map((each): Deferred => (each.mode === 'awaited' ? { ...each, mode: 'caught' } : each));
    outer.follow({ afterCommit: () => startSends(this.scope, logged, notesIn(outer.pool)).then(() => logged) });
  }

  abandon(): Promise<void> {
    return this.turns.take(async () => this.shared?.rollBack());
  }

  async rollBack(): Promise<void> {
    const undo = async (): Promise<void> => {
      const { isOver, outer, scope } = this;
      if (isOver) return;
      // The caller may catch the error and commit. Then the messages so far belong to writes that stay.
      if (outer !== null) await this.leaveWith(outer, scope.deferred.splice(0)).catch(ignore);
      // A borrower whose transaction is cut off can do nothing with the connection.
      if ((this.shared?.open.length ?? 0) > 0) this.leases.clear();
      await this.shared?.rollBack();
      this.close(null);
    };
    await this.turns.take(undo);
    await this.sending?.catch(ignore);
  }

  /** A borrower that outlasts the transaction keeps the connection. Any others get their own. */
  private close(heir: { inherit(): void } | null): void {
    this.isOver = true;
    if (this.shared?.isBroken !== true) for (const each of [heir, ...Array.from(this.leases)]) each?.inherit();
    this.shared?.release();
  }
}

/** Deletes inbox records from a transaction that commits only part of the subscriber's work. */
async function forget(handle: Handle, deliveries: readonly RecordedDelivery[]): Promise<void> {
  for (const delivery of deliveries.filter(({ isHeld }) => isHeld)) {
    await forgetDelivery(handle, delivery.id, delivery.consumer);
    delivery.isHeld = false;
  }
}

const stillOpen =
  'A transaction was begun inside withOutbox and is still open at its end. Commit it or roll it back there.';
const cannotCommit =
  'Inside withOutbox, a statement needs another connection while a transaction is open, and would miss the earlier writes. Move it out of that transaction.';
