// The scope of `dualPublish` and `storeOnly`. It delays the commit of the handler's last write, so that the next
// message can be stored in the same transaction. Joined pools pass it the statements, and `capture` passes it the
// messages.

import { nextTurn, now } from '../../common/real-timers.js';
import { holdLimits } from '../../output/hold.js';
import { installHooks } from '../../output/install.js';
import { findOrigin } from '../../prove/trace-text.js';
import { isTracing, traceEarlyCommit } from '../../prove/trace.js';
import { isConnectionLost, isInAbortedTransaction } from '../../store/shared/database-errors.js';
import { deleteRows } from '../../store/update-rows.js';
import { log } from '../../telemetry/logger.js';
import { isPlanned, reportRolledBack, reportStoreFailure, reportUnstored } from '../../telemetry/scope-reports.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import { endsTransaction, watchOwner } from '../connection/outer-transaction.js';
import type { OuterTransaction } from '../connection/outer-transaction.js';
import type { Borrowed, PoolScope } from '../connection/pool-scope.js';
import { ignore, limits, resolved } from '../../core/connection/pool.js';
import type { Connection, Pool, Statement } from '../../core/connection/pool.js';
import { endsInTime, findProcessPool, runAlone, runAloneInTime } from '../../core/connection/separate-connection.js';
import type { Work } from '../../core/connection/separate-connection.js';
import { notesIn } from '../../core/connection/spare-connection.js';
import { SharedConnection } from '../connection/shared-connection.js';
import { Turns } from '../connection/turns.js';
import { waitForMarks } from '../../core/sends/wait-for-marks.js';
import { holdDuring } from '../../core/sends/recovery-link.js';
import { frames, openFrame, outside } from '../../core/state/frames.js';
import { insertCompleted } from '../../core/state/incomplete-rows.js';
import { nameOf } from '../../core/state/scope.js';
import type { Frame, OneWrite, OneWriteMessage, Scope } from '../../core/state/scope.js';
import { isCalledInFailurePath } from './failure-path.js';
import { HeldOutput } from './held-output.js';
import { Backstop } from './idle-timer.js';
import { LastWrite } from './last-write.js';
import { OneWriteLease } from './lease.js';
import type { OneWriteLender } from './lease.js';
import { storeApart } from '../../core/connection/lock-timeout.js';
import { mayHoldWrite } from './may-hold.js';
import { OneWriteOuter } from './outer-messages.js';
import type { OwnTransaction } from './own-transaction.js';
import { ProtectionCheck } from './protection-check.js';
import type { Measured } from './protection-check.js';
import { OneWriteSends } from '../../core/capture/ordered-sends.js';
import type { Stored } from '../../core/capture/ordered-sends.js';
import { isWrite, OneWriteTransaction } from './transaction.js';
import { WaitingMessages } from './waiting-messages.js';

/** Decides when a scope of one write commits, and where its messages are stored. Among the runtime's sources, this folder's README describes its states. */
export class OneWriteScope implements OneWrite, PoolScope, OneWriteLender<Connection> {
  readonly isQuiet = true;
  usesDatabase = false;

  // Where the last write is. It has committed unless one of the first three is open.
  /** Open in the state "held". */
  private quietTransaction: OneWriteTransaction<Connection> | null = null;
  /** Set in the state "own transaction". */
  own: OwnTransaction<Connection> | null = null;
  /** Has a current transaction in the state "outer transaction". */
  private readonly outer = new OneWriteOuter();
  private readonly lastWrite = new LastWrite();
  private readonly output: HeldOutput;

  // Where the messages are: waiting for the commit, and then being sent.
  private readonly waiting = new WaitingMessages();
  private readonly sends = new OneWriteSends();
  private readonly protection: ProtectionCheck;

  // Who uses the scope's connection.
  private readonly leases = new Set<object>();
  /** Only a statement of the code rejects, and so tells it of a loss. */
  private readonly turns = new Turns(
    () => this.onFree(),
    () => this.output.forgetLoss(),
  );
  private readonly backstop = new Backstop((reason) => this.onIdle(reason));
  /** A transaction has begun beside other work, so nothing tells which of the two a message belongs to. */
  private isParallel = false;

  private readonly scope: Scope;
  private readonly findCallerScope: () => PoolScope | null;

  constructor(scope: Scope, findCallerScope: () => PoolScope | null) {
    this.scope = scope;
    this.findCallerScope = findCallerScope;
    this.protection = new ProtectionCheck(scope);
    this.output = new HeldOutput(scope, () => this.turns.isFree && this.backstop.hurry());
  }

  get isOpen(): boolean {
    return this.scope.isOpen;
  }

  get hasPool(): boolean {
    return (this.lastWrite.pool ?? findProcessPool()) !== null;
  }

  get hasBegun(): boolean {
    return this.quietTransaction?.isOpen === true;
  }

  get isUncommitted(): boolean {
    return this.hasBegun || !this.waiting.isEmpty;
  }

  get messageCount(): number {
    return this.sends.count;
  }

  get hasWriteWithoutMessage(): boolean {
    return this.hasBegun && this.messageCount === 0;
  }

  get isSettled(): boolean {
    const isSending = this.waiting.requestedCommit !== null || this.sends.made !== null || this.sends.hasFailure;
    return !this.isUncommitted && !isSending && this.lastWrite.loss === null;
  }

  get holdsOutput(): boolean {
    return this.output.hold?.isOwn() === true && installHooks();
  }

  get holdsWrites(): boolean {
    return mayHoldWrite(openFrame(), this.messageCount);
  }

  isBegunOn(pool: Pool): boolean {
    return this.hasBegun && this.quietTransaction?.shared.pool === pool;
  }

  findGuest(): PoolScope | null {
    const scope = this.findCallerScope();
    return scope === this ? null : scope;
  }

  inTurn<T>(work: () => Promise<T>): Promise<T> {
    this.backstop.stop();
    return this.turns.take(work);
  }

  borrow<Real extends Connection>(pool: Pool<Real>, beforeRelease?: () => void): Borrowed<Real> | null {
    if (!this.holdsWrites) return null;
    const isUnused = this.leases.size === 0 && this.own === null && !this.hasBegun && this.turns.isFree;
    if (this.quietTransaction === null || (isUnused && this.quietTransaction.shared.pool !== pool))
      this.quietTransaction = new OneWriteTransaction(new SharedConnection<Connection>(pool, this.scope), {
        output: this.output,
        commit: (reason) => this.commit(reason),
        onWrite: () => this.protection.forgetCommit(),
        onAutocommit: (reason) => this.noteCommit(reason),
        onLoss: (error) => this.onLoss(error),
      });
    const { shared } = this.quietTransaction;
    const isSameDatabase = (this.hasBegun || pool.isInterchangeable === true) && shared.pool.database === pool.database;
    if (shared.pool !== pool && !isSameDatabase) return null;
    if (isUnused && this.outer.current === null) this.isParallel = false;
    const lease = new OneWriteLease<Connection>(this, this.quietTransaction, beforeRelease);
    this.usesDatabase = true;
    this.leases.add(lease);
    return { lease, shared } as unknown as Borrowed<Real>;
  }

  noteStatement(statement: Statement): void {
    if (statement.kind === 'begin') this.isParallel ||= this.leases.size > 1;
    if (this.quietTransaction !== null) this.lastWrite.notePool(statement, this.quietTransaction.shared.pool);
    if (!isWrite(statement)) return;
    this.outer.note(statement, null, true);
    this.protection.noteWriter();
    this.lastWrite.forgetFailure();
    if (this.own === null) this.lastWrite.noteKeptWrite();
  }

  /** Knex runs the callback of a transaction that it could not begin. */
  noteFailedBegin(error: unknown): void {
    if (this.quietTransaction?.shared.pool.hidesFailedCommits === true && !this.lastWrite.hasCommitted)
      this.lastWrite.doubt = { error };
  }

  takeBack(lease: object): void {
    this.leases.delete(lease);
    if (this.turns.isFree) this.onFree();
  }

  private onFree(): void {
    const delays = this.scope.quiet?.running.filter((idleMs): idleMs is number => idleMs !== undefined) ?? [];
    if (this.isUncommitted) this.backstop.restart(delays.length === 0 ? undefined : Math.max(...delays));
    if (this.output.hold?.hasOwnOutput === true) this.backstop.hurry();
    if (this.own?.holder === null && !this.isOpen) this.abandon(this.own);
    if (!this.hasBegun && this.own === null && this.leases.size === 0) this.quietTransaction?.shared.release();
  }

  /**
   * The handler has released its connection with a transaction open. It returns to the pool like that, as it would
   * without a scope.
   */
  private abandon(own: OwnTransaction<Connection>): void {
    this.own = null;
    if (this.quietTransaction !== null) this.quietTransaction.shared.hasBegun = false;
    own.outer.leaveOpen();
    this.sends.add(own.messages.splice(0).map(logged), null);
  }

  private onIdle(reason: 'idle' | 'output'): void {
    const mayAwaitHarmlessCall = (this.scope.quiet?.harmlessCalls ?? 0) > 0;
    if (reason === 'output' && mayAwaitHarmlessCall) this.backstop.relax();
    else void this.commitInTurn(reason);
  }

  waitForSends(statement: Statement): Promise<void> | null {
    // A send runs outside the scope, and may itself use a connection of the work.
    if (frames.getStore()?.scope !== this.scope) return null;
    const isFlushPoint = isWrite(statement) || statement.kind === 'begin';
    if (isFlushPoint && !this.waiting.isEmpty) this.requestCommit();
    if (this.waiting.requestedCommit === null && this.sends.made === null && !this.sends.hasFailure) return null;
    return this.settle().then(() => (isFlushPoint && this.isOpen ? this.sends.throwFailure() : undefined));
  }

  refuseAfterLoss(statement: Statement): void {
    this.lastWrite.refuseAfterLoss(statement);
  }

  /** Resolves when the sends so far are made. */
  private async settle(): Promise<void> {
    await this.waiting.requestedCommit;
    await this.sends.made;
  }

  async meet(statement: Statement, pool: Pool, outer: OuterTransaction | null): Promise<void> {
    const { kind } = statement;
    if (kind === 'cancel') return;
    this.usesDatabase = true;
    const isEnd = kind === 'commit' || kind === 'rollBack' || kind === 'rollBackTo';
    // The scope's own statement may be waiting for a lock of this connection, so this one cannot wait forever.
    if (!this.waiting.isEmpty && (isEnd || isWrite(statement))) this.requestCommit();
    if (this.waiting.requestedCommit !== null || this.sends.made !== null) await endsInTime(this.settle());
    if (isWrite(statement)) this.sends.throwFailure();
    const isRelated = isWrite(statement) || this.quietTransaction?.shared.pool.database === pool.database;
    if (!isEnd && isRelated)
      await this.stepAside(kind === 'begin' && pool.dialect === 'mongodb' ? 'transaction' : 'connection');
    this.refuseAfterLoss(statement);
    await this.outer.idle;
    this.outer.note(statement, outer, isWrite(statement) || (!isEnd && openFrame()?.options.inTransaction === true));
    this.lastWrite.notePool(statement, pool);
    if (isWrite(statement) || statement.reason === 'statement') this.noteWriteApart(outer);
    if (isWrite(statement) && this.own !== null) this.own.hasForeignWrite = true;
  }

  private noteWriteApart(outer: OuterTransaction | null): void {
    this.lastWrite.forgetFailure();
    this.lastWrite.noteKeptWrite();
    this.lastWrite.hasCommitted = true;
    this.protection.noteWriter();
    this.protection.noteCommit(this.holdsWrites ? 'connection' : 'not-held', undefined, outer);
  }

  async stepAside(reason: EarlyReason): Promise<void> {
    if (this.hasBegun) await Promise.race([this.nextCommit(), this.commitInTurn(reason)]);
  }

  /** A scope of one write's messages follow the savepoints of an outer transaction from their publish on. */
  markMessages(): void {
    // Nothing waits here for a savepoint.
  }

  nextCommit(): Promise<void> {
    return this.waiting.nextCommit();
  }

  isInTransaction({ options }: Frame): boolean {
    if (this.isParallel || options.inTransaction === false) return false;
    if (this.own !== null) return true;
    return !this.hasBegun && this.outer.current !== null && (this.outer.isCurrentOwn || options.inTransaction === true);
  }

  add(message: OneWriteMessage): void {
    this.sends.number(message);
    this.protection.notePublish(message);
    if (this.lastWrite.doubt !== null && !isCalledInFailurePath()) this.onLoss(this.lastWrite.doubt.error);
    if (this.announcesRollBack(message)) {
      reportRolledBack(nameOf(this.scope));
      return message.caller?.resolve();
    }
    this.lastWrite.notePublish(message.rows);
    this.usesDatabase = true;
    // Work that the handler has not awaited may publish after the end of the transaction that the handler ran in.
    const isLate = this.scope.quiet?.hasReturned === true && message.frame.options.inTransaction === true;
    const transaction = isLate ? this.outer.ofCaller : null;
    if (transaction === null || (transaction.isOpen && transaction.committing === null)) return this.place(message);
    const isReport = message.isCall === true || message.isMade === true || isCalledInFailurePath();
    const placeOrDrop = (): void =>
      transaction.hasRolledBack && !isReport ? message.caller?.resolve() : this.place(message);
    return transaction.committing === null ? placeOrDrop() : void transaction.committing.then(placeOrDrop);
  }

  /** Under any protection but `all-writes`, a message may announce a write from before the scope. */
  private announcesRollBack(message: OneWriteMessage): boolean {
    if (!this.lastWrite.isRolledBack || message.isCall === true || message.isMade === true) return false;
    if (this.lastWrite.mayAnnounceKeptWrite(message.rows)) return false;
    return this.protection.findStated(message) === 'all-writes' && !isCalledInFailurePath();
  }

  /** Lets a message wait for the commit that it belongs to. */
  private place(message: OneWriteMessage): void {
    const { current } = this.outer;
    if (this.isOpen && this.isInTransaction(message.frame)) {
      // A mock has been called already, and its caller must not wait for the commit.
      if (message.isAhead !== true) message.caller?.resolve();
      if (this.own !== null)
        return this.own.add(message, this.mayFollowWrite(message), (left) => this.sends.add(left.map(logged), null));
      if (current !== null) return this.follow(current, message);
    }
    this.waiting.add(message);
    const isUnawaitedCall = message.isCall === true && message.mode === 'unawaited';
    if (isUnawaitedCall) this.output.noteWaiting();
    if (isUnawaitedCall && !this.hasBegun) this.requestCommit();
    else if (!message.isDeferred) this.requestCommit(message.caller === undefined);
    else if (this.turns.isFree) this.onFree();
  }

  /** With a stated gap, a message's write may have committed before the scope. */
  private mayFollowWrite(message: OneWriteMessage): boolean {
    return this.lastWrite.hasCommitted || this.protection.findStated(message) === 'gap';
  }

  /** Stores a message in a transaction on another connection, and sends it after that has committed. */
  private follow(outer: OuterTransaction, message: OneWriteMessage): void {
    const { rows, report } = this.protection.measure([message], true);
    report();
    let [isStored, isDue] = [true, true];
    const onFailure = (error: unknown): void => {
      // An aborted transaction cannot commit, so its message is not sent without a row either.
      if (!isInAbortedTransaction(error)) reportStoreFailure(nameOf(this.scope), rows.length, error);
      isStored = false;
    };
    const traced = this.outer.isCurrentOwn ? [] : [message];
    const insert: Work = (handle) => insertCompleted(handle, rows).then(() => outer.traceRows(traced));
    if (rows.length > 0) void outside(() => this.outer.run(outer, insert).catch(onFailure));
    const send = (given: OneWriteMessage, where: Stored): void => {
      if (isDue) this.sends.add([logged(given)], isStored ? where : null);
      isDue = false;
    };
    const afterCommit = async (): Promise<readonly OneWriteMessage[]> => {
      send(message, this.storedIn(outer.pool));
      await this.sends.made;
      // A scope that goes on waits at its end.
      return this.scope.quiet?.hasReturned === true ? this.sends.committed.splice(0) : [];
    };
    const whenLeftOpen = (): void => send({ ...message, isAlwaysSent: true }, this.storedIn(outer.pool, outer));
    outer.follow({
      afterCommit,
      afterRollBack: () => message.onDropped?.(),
      whenLeftOpen,
      isOwnerDone: watchOwner(this.scope, this.outer.isCurrentOwn),
    });
  }

  /** The publishes of one tick share a commit. After a synchronous one, the code goes on for longer than that. */
  private requestCommit(isSynchronous = false): void {
    const commit = this.inTurn(async () => {
      if (this.waiting.isEmpty) return;
      await (isSynchronous ? nextTurn() : resolved);
      await this.commit('earlier-message').catch(ignore);
    });
    this.waiting.trackRequest(commit);
  }

  /** Never rejects: the next statement, and the end of the scope, report a loss. */
  private commitInTurn(reason: EarlyReason, site?: string): Promise<void> {
    return this.inTurn(() => this.commit(reason, site).catch(ignore));
  }

  async commit(reason: EarlyReason | null, site?: string): Promise<void> {
    const messages = this.waiting.takeAll();
    this.lastWrite.hasCommitted ||= this.hasBegun;
    const outer = this.hasBegun || this.isParallel || !this.isOpen ? null : this.outer.current;
    // A message must not announce writes that are lost.
    const due = this.lastWrite.loss === null ? messages : [];
    const { rows, report } = this.protection.measure(due, this.hasBegun || outer !== null);
    if (reason !== null && this.hasBegun)
      this.noteCommit(reason, site ?? this.protection.findCommitSite(reason, messages), this.output.lines.stacks);
    try {
      const stored = await this.store(due, rows, outer);
      if (stored !== null) report();
      if (this.lastWrite.loss === null) this.sends.add(messages, stored);
    } finally {
      if (this.lastWrite.loss !== null) this.rejectPublishes(messages, this.lastWrite.loss.error);
      this.waiting.announceCommit();
    }
  }

  private rejectPublishes(messages: readonly OneWriteMessage[], error: unknown): void {
    for (const { caller } of messages) caller?.reject(error);
    if (messages.some(({ caller, mode }) => caller !== undefined && mode !== 'unawaited')) this.output.forgetLoss();
  }

  private noteCommit(reason: EarlyReason, site?: string, stacks?: readonly Error[]): void {
    this.lastWrite.hasCommitted = true;
    if (!isPlanned(reason)) traceEarlyCommit(this.scope, reason);
    this.protection.noteCommit(reason, site, null, stacks);
  }

  private onLoss(error: unknown): void {
    this.lastWrite.loss ??= { error };
    log.error(`the commit of '${nameOf(this.scope)}' failed, so its last write may be lost.`, error);
  }

  /** Stores the rows and commits. Resolves to null if no row is stored. Rejects only if writes are lost. */
  private async store(
    messages: readonly OneWriteMessage[],
    rows: Measured['rows'],
    outer: OuterTransaction | null,
  ): Promise<Stored | null> {
    // The scope has met no statement of the transaction around it, whose connection may be the pool's last.
    if (
      this.lastWrite.pool === null &&
      rows.length > 0 &&
      messages.every(({ frame }) => frame.options.inTransaction === true)
    ) {
      reportUnstored(nameOf(this.scope), 'no-write', rows.length);
      return null;
    }
    if (rows.length === 0) return this.hasBegun ? this.runAndCommit(null, null).then((): null => null) : null;
    const pool =
      (this.hasBegun ? this.quietTransaction?.shared.pool : outer?.pool) ?? this.lastWrite.pool ?? findProcessPool();
    this.lastWrite.pool ??= pool;
    const insert: Work = (handle) => insertCompleted(handle, rows).then(() => outer?.traceRows(messages));
    const storing = this.runAndCommit(outer === null ? (handle) => insertCompleted(handle, rows) : insert, outer, rows);
    // MongoDB shows the rows while their commit still waits for other members, so recovery has to be kept from them.
    const failure = await (pool?.dialect === 'mongodb' ? holdDuring(rows, storing) : storing);
    if (failure !== null) reportStoreFailure(nameOf(this.scope), rows.length, failure.error);
    return failure === null && pool !== null ? this.storedIn(pool, outer) : null;
  }

  /** Runs statements of the outbox where the last write is. Resolves to their error. `rows` are those that they insert. */
  private runAndCommit(
    work: Work | null,
    outer: OuterTransaction | null,
    rows?: Measured['rows'],
  ): Promise<{ readonly error: unknown } | null> {
    const transaction = this.quietTransaction;
    return transaction?.isOpen === true && outer === null
      ? transaction.commit(work)
      : this.runUnheld(work, outer, rows);
  }

  private async runUnheld(
    work: Work | null,
    outer: OuterTransaction | null,
    rows: Measured['rows'] | undefined,
  ): Promise<{ readonly error: unknown } | null> {
    const transaction = this.quietTransaction;
    const { pool } = this.lastWrite;
    if (work === null || pool === null) return null;
    const shared = this.own === null && transaction?.shared.pool === pool ? transaction.shared : null;
    try {
      if (outer !== null) await this.outer.run(outer, work);
      else if (shared?.hasConnection === true && !shared.isConnecting) await transaction?.runAlone(work);
      else await (rows === undefined ? runAloneInTime(pool, work) : storeApart(pool, work, rows));
      return null;
    } catch (error) {
      return { error };
    }
  }

  private storedIn(pool: Pool, outer: OuterTransaction | null = null): Stored {
    const remove = async (ids: readonly string[]): Promise<void> => {
      const failure = await this.inTurn(() =>
        this.runAndCommit((handle) => deleteRows(handle, ids), outer?.isOpen === true ? outer : null),
      ).catch((error: unknown) => ({ error }));
      if (failure !== null)
        log.error(`the rows ${ids.join(', ')} could not be deleted, so they will be sent.`, failure.error);
    };
    if (outer !== null) return { note: this.outer.notesIn(outer), remove };
    return { note: notesIn(pool), remove, run: (work) => this.runApart(pool, work) };
  }

  /** Uses the scope's connection if that is in no transaction: the code may hold it, and it may be the pool's last. */
  private async runApart(pool: Pool, work: Work): Promise<void> {
    const hasRun = await this.inTurn(async () => {
      const shared = this.own === null && !this.hasBegun ? this.quietTransaction?.shared : undefined;
      if (shared?.pool !== pool || !shared.hasConnection || shared.isConnecting || !outlivesCommit(pool)) return false;
      await work(shared.session.handleOf(await shared.connect()));
      return true;
    });
    if (!hasRun) await runAlone(pool, work, true);
  }

  async endOwn(own: OwnTransaction<Connection>, kind: 'commit' | 'rollBack'): Promise<boolean> {
    const transaction = this.quietTransaction as OneWriteTransaction<Connection>;
    const { shared } = transaction;
    const rollBack = (): Promise<void> => own.outer.run({ kind: 'rollBack' }, () => shared.rollBack());
    if (own.hasWritten || kind === 'rollBack') this.protection.forgetCommit();
    try {
      const isAborted = kind === 'commit' && (await own.isAborted());
      // After an error, PostgreSQL answers COMMIT with a rollback.
      if (kind === 'rollBack' || (isAborted && shared.pool.dialect === 'postgresql')) {
        const count = own.messages.length;
        await rollBack();
        if (kind === 'commit' && own.messages.length < count) reportRolledBack(nameOf(this.scope));
        this.lastWrite.isRolledBack = kind === 'commit' && own.hasWritten;
        return false;
      }
      if (own.hasWritten) this.lastWrite.noteKeptWrite();
      await own.outer.run({ kind }, () => (isAborted ? shared.commit() : this.commitOwn(own, transaction)));
      return true;
    } catch (error) {
      const mayBeHidden = kind === 'commit' && own.hasWritten && shared.pool.hidesFailedCommits === true;
      if (mayBeHidden && isConnectionLost(error)) this.lastWrite.doubt = { error };
      await rollBack();
      throw error;
    } finally {
      this.own = null;
      this.waiting.add(...own.messages.map(logged));
      if (!this.isOpen) await this.commit('scope-end');
    }
  }

  /** Where it can, it leaves the transaction open for a message that follows. */
  private async commitOwn(
    own: OwnTransaction<Connection>,
    transaction: OneWriteTransaction<Connection>,
  ): Promise<void> {
    const { shared } = transaction;
    if (!own.hasWritten) return shared.commit();
    await shared.restoreSettings(own.settings);
    const reason = own.findReasonToCommit();
    if (reason === null) return transaction.adopt(own);
    const { rows, report } = this.protection.measure(own.messages, true);
    let stored: Stored | null = rows.length === 0 ? null : this.storedIn(shared.pool);
    const onFailure = (error: unknown): void => {
      if (endsTransaction(shared.pool, error)) throw error;
      reportStoreFailure(nameOf(this.scope), rows.length, error);
      stored = null;
    };
    if (stored !== null) await this.outer.run(own.outer, (handle) => insertCompleted(handle, rows)).catch(onFailure);
    await shared.commit();
    if (stored !== null) report();
    if (rows.length === 0) this.noteCommit(reason);
    else this.noteCommit('earlier-message', this.protection.findCommitSite('earlier-message', own.messages));
    this.sends.add(own.messages.splice(0).map(logged), stored);
  }

  async commitSoFar(): Promise<void> {
    const site = isTracing() ? findOrigin(findOrigin).site : '';
    if (this.hasBegun) this.output.lines.noteCommitCall();
    if (this.isUncommitted || !this.turns.isFree) await this.commitInTurn('outside-call', site);
    this.protection.noteCommitCall();
    await this.finishSends();
  }

  async flush(): Promise<void> {
    if (this.isUncommitted || !this.turns.isFree) await this.commitInTurn('earlier-message');
    await this.settle();
  }

  private async finishSends(): Promise<void> {
    if (this.outer.idle !== resolved) await this.outer.idle;
    if (this.waiting.requestedCommit !== null || this.sends.made !== null) await this.settle();
    const { queued } = this.sends;
    if (queued !== null) await queued;
    this.output.forgetLoss();
    this.lastWrite.throwLoss();
    this.sends.throwFailure();
  }

  async linger(): Promise<void> {
    const { hold } = this.output;
    const until = now() + holdLimits.outputMs;
    const isWorthWaiting = (): boolean => this.messageCount === 0 && this.output.hold === hold && now() < until;
    // An emitter may start its listeners in the next turn of the event loop.
    for (let turnsLeft = 1; turnsLeft > 0; turnsLeft -= 1) {
      await nextTurn();
      if (!isWorthWaiting()) return;
      if (this.turns.isFree) continue;
      await this.inTurn(() => Promise.resolve());
      turnsLeft = limits.outputTurns;
    }
  }

  async endLevel(mustCommit: boolean, level?: Frame['level']): Promise<void> {
    const isLeftToCaller = !mustCommit && mayHoldWrite(level?.caller ?? null, this.messageCount);
    if (isLeftToCaller && this.waiting.isEmpty) return this.settle().then(() => this.sends.throwFailure());
    if (isLeftToCaller && !this.waiting.isDueAt(level)) return;
    if (this.own?.holder === null && this.turns.isFree) this.onFree();
    // The caller does not wait for a statement that the work has not awaited.
    if (this.isUncommitted) await this.commitInTurn(this.waiting.isEmpty ? 'scope-end' : 'earlier-message');
    else if (!this.isOpen && !this.turns.isFree) void this.commitInTurn('scope-end');
    await this.finishSends();
    if (!this.isOpen) this.protection.checkWriteSeen();
    const isInTransaction = this.hasBegun || this.own !== null || this.outer.current !== null;
    if (mustCommit && !isInTransaction) await waitForMarks(this.sends.committed.splice(0));
    this.sends.throwErrorOfCall();
  }
}

/** For Prisma and MongoDB, a connection stands for one transaction. */
function outlivesCommit({ dialect, isInterchangeable }: Pool): boolean {
  return dialect !== 'mongodb' && isInterchangeable !== true;
}

/** Makes a send log its error instead of throwing. After its own commit, the handler would mistake the error for a rollback. */
function logged(message: OneWriteMessage): OneWriteMessage {
  return message.mode === 'awaited' ? { ...message, mode: 'caught' } : message;
}
