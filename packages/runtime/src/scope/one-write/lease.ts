// Handles one pool checkout in a scope of one write. It runs the borrower's statements on the scope's connection, and moves
// the borrower to a real connection when they cannot share that.

import { now } from '../../common/real-timers.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import type { Loan, PoolScope } from '../connection/pool-scope.js';
import { Answer, ignore, limits, resolved } from '../../core/connection/pool.js';
import type { Connection, Send, Statement } from '../../core/connection/pool.js';
import { BorrowerSettings } from '../connection/session.js';
import type { SharedConnection } from '../connection/shared-connection.js';
import { withoutWaiting } from '../connection/table-waits.js';
import { outside } from '../../core/state/frames.js';
import { findRunningJoinCheck, isJoinBroken } from '../../core/state/join-link.js';
import { OwnTransaction } from './own-transaction.js';
import type { OneWriteTransaction } from './transaction.js';

/** What a lease needs of its scope of one write. */
export interface OneWriteLender<Real extends Connection> extends Pick<PoolScope, 'meet'> {
  /** The transaction opened by the handler that has the shared connection. */
  own: OwnTransaction<Real> | null;
  readonly isOpen: boolean;
  /** False where the caller's statements run as they would without a scope. */
  readonly holdsWrites: boolean;
  inTurn<T>(work: () => Promise<T>): Promise<T>;
  /** Returns the caller's scope if that is another one. */
  findGuest(): PoolScope | null;
  /** Waits for the sends that precede a statement. Null if there are none. */
  waitForSends(statement: Statement): Promise<void> | null;
  /** Called in a turn. */
  commit(reason: EarlyReason): Promise<void>;
  /** Called in a turn. Resolves to false if the transaction was rolled back. */
  endOwn(own: OwnTransaction<Real>, kind: 'commit' | 'rollBack'): Promise<boolean>;
  noteStatement(statement: Statement): void;
  noteFailedBegin(error: unknown): void;
  /** Throws if a held write of the scope is lost. */
  refuseAfterLoss(statement: Statement): void;
  /** Called when a lease no longer uses the shared connection. */
  takeBack(lease: object): void;
}

const leaves = Symbol('the borrower goes on with a connection of its own');

/** One borrower's use of the scope's connection, from checkout to release. */
export class OneWriteLease<Real extends Connection> implements Loan<Real> {
  private apart: Promise<Real> | null = null;
  /** On MySQL, SET TRANSACTION precedes its BEGIN. */
  private held: { readonly modes: string; readonly send: Send<Real, unknown> }[] = [];
  private last: Promise<unknown> = resolved;
  private running = 0;
  private isReleased = false;
  /** Ends the wait for the statement that may time out. */
  private stopWaiting: ((error: Error) => void) | null = null;
  private hasGivenUp = false;
  private readonly settings = new BorrowerSettings();
  private settingsAtBegin = this.settings.values;
  /** The pool's hooks have prepared the shared connection for an earlier borrower. */
  private readonly hasMissedHooks: boolean;

  private readonly lender: OneWriteLender<Real>;
  private readonly quietTransaction: OneWriteTransaction<Real>;
  private readonly shared: SharedConnection<Real>;
  private readonly beforeRelease: () => void;

  constructor(
    lender: OneWriteLender<Real>,
    transaction: OneWriteTransaction<Real>,
    beforeRelease: () => void = ignore,
  ) {
    this.lender = lender;
    this.quietTransaction = transaction;
    this.shared = transaction.shared;
    this.beforeRelease = beforeRelease;
    this.hasMissedHooks = this.shared.pool.hasHiddenHooks === true && this.shared.hasConnection;
  }

  get isInTransaction(): boolean | null {
    return this.apart === null ? this.lender.own?.holder === this : null;
  }

  /** True while the shared connection may have settings of another borrower that cannot be undone. */
  private get isShutOut(): boolean {
    return this.hasMissedHooks || (this.shared.session.holder ?? this.settings) !== this.settings;
  }

  /** Prisma and MongoDB hand out no connections, so their borrowers have no sessions, and nothing watches their statements. */
  private get hasSession(): boolean {
    return this.shared.pool.dialect !== 'mongodb' && this.shared.pool.isInterchangeable !== true;
  }

  run<T>(statement: Statement, send: Send<Real, T>): Promise<T | Answer> {
    if (statement.kind === 'cancel') return this.runBeside(send);
    const guest = this.lender.findGuest();
    if (this.apart === null) this.lender.noteStatement(statement);
    // The code may have checked this connection out before it stopped the holds.
    const given =
      statement.kind === 'write' && !this.lender.holdsWrites ? { ...statement, mayFailAtCommit: true } : statement;
    const dispatch = (): Promise<T | Answer> => this.dispatch(given, send, guest);
    const result = (this.running += 1) === 1 ? dispatch() : this.last.then(dispatch);
    const done = (): number => (this.running -= 1);
    this.last = result.then(done, done);
    return result;
  }

  private async runBeside<T>(send: Send<Real, T>): Promise<T> {
    const connection = await outside(() => this.shared.pool.acquire());
    return outside(() => send(connection)).finally(() => connection.release(false));
  }

  private async dispatch<T>(statement: Statement, send: Send<Real, T>, guest: PoolScope | null): Promise<T | Answer> {
    const { lender, shared } = this;
    if (this.apart === null) {
      const sending = lender.waitForSends(statement);
      if (sending !== null) await sending;
      const { own } = lender;
      if (own !== null && (own.holder ??= this) === this) return this.runInside(own, statement, send, guest);
      const queuedAt = now();
      const share = (): Promise<T | Answer | typeof leaves> => this.share(statement, send, guest !== null, queuedAt);
      const result = own === null ? await lender.inTurn(share) : leaves;
      if (result !== leaves) return result;
      lender.takeBack(this);
    }
    const connection = await (this.apart ??= shared.connectApart(this.settings));
    for (const each of this.held.splice(0)) await each.send(connection);
    if (!this.hasSession) await lender.meet(statement, shared.pool, null);
    return send(connection);
  }

  private async share<T>(
    statement: Statement,
    send: Send<Real, T>,
    isGuest: boolean,
    queuedAt: number,
  ): Promise<T | Answer | typeof leaves> {
    const { lender, shared } = this;
    const { kind, modes = '' } = statement;
    if (lender.own !== null) return leaves;
    // Slow reads that ran side by side without a scope must not add up.
    const isOverdue = kind === 'read' && now() - queuedAt > limits.queuedMs;
    const check = findRunningJoinCheck();
    if (check !== null) await check;
    lender.refuseAfterLoss(statement);
    const isForeign =
      isGuest || !lender.isOpen || (shared.ready ?? (await shared.connect())).resumeTransaction?.() === true;
    const reason = isForeign ? 'connection' : (this.reasonToLeave(statement) ?? (isOverdue ? 'length' : null));
    if (reason !== null) {
      await lender.commit(lender.isOpen ? reason : 'scope-end');
      if (!this.isShutOut) this.apart = shared.take(this.settings);
      return leaves;
    }
    if (kind === 'commit' || kind === 'rollBack') return new Answer(kind.toUpperCase());
    if (kind === 'begin')
      return this.begin(statement, send).catch((error: unknown) => {
        lender.noteFailedBegin(error);
        throw error;
      });
    const sendNow: Send<Real, T> = (connection) => withoutWaiting(() => send(connection));
    if (kind !== 'level')
      return this.quietTransaction.run(statement, this.untilGivenUp(statement, this.inSession(statement, sendNow)));
    this.held.push({ modes, send });
    return new Answer('SET');
  }

  private reasonToLeave({ kind, reason = 'statement', modes = '' }: Statement): EarlyReason | null {
    if (kind === 'apart' || kind === 'savepoint' || kind === 'rollBackTo') return reason;
    if (this.isShutOut) return 'setting';
    if (isJoinBroken()) return 'connection';
    if (kind === 'begin')
      return modes !== '' && this.hasSession && this.shared.pool.dialect === 'mysql' ? 'isolation' : null;
    return this.held.length > 0 && kind !== 'level' ? 'isolation' : null;
  }

  private inSession<T>(statement: Statement, send: Send<Real, T>): Send<Real, T> {
    if (!this.hasSession) return send;
    return (connection) =>
      connection.sql === undefined
        ? send(connection)
        : this.shared.session.run(this.settings, statement, connection.sql, () => send(connection));
  }

  /** After its timeout, Knex only releases the connection as broken. The scope must not go on waiting for that statement. */
  private untilGivenUp<T>({ mayTimeOut }: Statement, send: Send<Real, T>): Send<Real, T> {
    if (mayTimeOut !== true) return send;
    return (connection) =>
      new Promise((resolve, reject) => {
        this.stopWaiting = reject;
        send(connection).then(resolve, reject);
        if (this.hasGivenUp) this.giveUp();
      });
  }

  private giveUp(): void {
    this.hasGivenUp = true;
    this.stopWaiting?.(new Error('The connection was closed before its statement had ended.'));
  }

  private async begin(statement: Statement, send: Send<Real, unknown>): Promise<Answer> {
    const { lender, shared } = this;
    const { modes = '' } = statement;
    await lender.commit('transaction');
    const connection = await shared.connect();
    const held = this.held.splice(0);
    for (const each of held) await each.send(connection);
    await shared.begin(async () => {
      if (!this.hasSession) return send(connection);
      await connection.begin(false);
      return modes === '' || connection.sql?.control([`SET TRANSACTION ${modes}`]);
    });
    this.settingsAtBegin = new Map(this.settings.values);
    lender.own = new OwnTransaction(shared, connection, this, {
      ...statement,
      modes: modes + held.map((each) => each.modes).join(' '),
    });
    return new Answer('BEGIN');
  }

  private async runInside<T>(
    own: OwnTransaction<Real>,
    statement: Statement,
    send: Send<Real, T>,
    guest: PoolScope | null,
  ): Promise<T | Answer> {
    const { kind } = statement;
    own.needsRealCommit ||= guest !== null;
    if (guest !== null) await guest.meet(statement, this.shared.pool, own.outer);
    if (kind === 'commit' || kind === 'rollBack') return this.end(own, kind);
    const result = await outside(() => own.run(statement, this.inSession(statement, send)));
    if (kind === 'savepoint') guest?.markMessages(own.outer);
    return result;
  }

  private end(own: OwnTransaction<Real>, kind: 'commit' | 'rollBack'): Promise<Answer> {
    const { lender, shared } = this;
    return lender.inTurn(async () => {
      const isCommitted = await lender.endOwn(own, kind);
      if (!isCommitted && shared.pool.dialect === 'postgresql') this.settings.values = this.settingsAtBegin;
      // A lock or a cursor of the session belongs to this borrower.
      if (own.needsRealCommit && !this.isReleased) {
        this.apart = shared.take(this.settings);
        lender.takeBack(this);
      }
      return new Answer(isCommitted ? 'COMMIT' : 'ROLLBACK');
    });
  }

  release(isBroken: boolean): void {
    if (this.isReleased) return;
    this.isReleased = true;
    if (this.apart === null) this.beforeRelease();
    if (isBroken && this.running > 0) this.giveUp();
    if (this.running === 0) this.giveBack(isBroken);
    else void this.last.then(() => this.giveBack(isBroken));
  }

  private giveBack(isBroken: boolean): void {
    const { lender, shared, apart } = this;
    this.apart = null;
    // The application may keep track of what each connection has set, and has not seen this one get its settings.
    const mustClose = isBroken || this.settings.values.size > 0;
    if (apart !== null) return void outside(() => apart.then((connection) => connection.release(mustClose), ignore));
    shared.session.release(this.settings);
    shared.isBroken ||= isBroken;
    const { own } = lender;
    if (own?.holder === this && isBroken) this.end(own, 'rollBack').catch(ignore);
    else if (own?.holder === this) own.holder = null;
    lender.takeBack(this);
  }
}
