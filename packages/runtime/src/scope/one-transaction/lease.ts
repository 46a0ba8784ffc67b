// Handles one pool checkout in a scope of one transaction. It runs the borrower's statements on the scope's connection,
// and moves the borrower to a real connection when they cannot share that.

import { performance } from 'perf_hooks';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import { Answer, ignore, limits } from '../../core/connection/pool.js';
import type { Connection, Send, Statement } from '../../core/connection/pool.js';
import { BorrowerSettings } from '../connection/session.js';
import type { SharedConnection } from '../connection/shared-connection.js';
import type { Turns } from '../connection/turns.js';
import { frames, outside } from '../../core/state/frames.js';
import { fail, track } from '../../core/state/scope.js';
import { NestedTransaction } from './nested-transaction.js';

/** What a lease needs of its scope. */
export interface Lender {
  readonly turns: Turns;
  /** Whether statements still go to the shared connection. */
  readonly isSharing: boolean;
  readonly isAlone: boolean;
  /** Commits early if the statement of a borrower that leaves could miss or wait for the scope's writes. Called in a turn. */
  letGo(reason: EarlyReason, heir: { inherit(): void } | null): Promise<void>;
  /** Returns how many milliseconds `letGo` has to wait for open transactions. */
  delayToLetGo(now: number): number;
  takeBack(lease: object): void;
}

const leaves = Symbol('the borrower goes on with a connection of its own');

/** One borrower's use of the scope's connection, from checkout to release. */
export class Lease<Real extends Connection> {
  private readonly borrowedAt = performance.now();
  private own: Promise<Real> | null = null;
  private nested: NestedTransaction<Real> | null = null;
  /** BEGIN and SET TRANSACTION, which were acknowledged but not sent. They are replayed if the borrower gets a real connection. */
  private held: Send<Real, unknown>[] = [];
  private last: Promise<unknown> = Promise.resolve();
  private running = 0;
  private isReleased = false;
  /** It has changed a setting that cannot be restored, so its COMMIT has to be a real one. */
  private mustCommit = false;
  private readonly settings = new BorrowerSettings();
  private settingsAtBegin = this.settings.values;
  /** The pool's hooks have prepared the shared connection for an earlier borrower. */
  private readonly hasMissedHooks: boolean;

  private readonly lender: Lender;
  private readonly shared: SharedConnection<Real>;
  private readonly beforeRelease: () => void;

  constructor(lender: Lender, shared: SharedConnection<Real>, beforeRelease: () => void = ignore) {
    this.lender = lender;
    this.shared = shared;
    this.beforeRelease = beforeRelease;
    this.hasMissedHooks = shared.pool.hasHiddenHooks === true && shared.hasConnection;
  }

  /** True while the shared connection may have settings of another borrower that cannot be undone. */
  private get isShutOut(): boolean {
    return this.hasMissedHooks || (this.shared.session.holder ?? this.settings) !== this.settings;
  }

  /** Null if the borrower has moved to a real connection. */
  get isInTransaction(): boolean | null {
    return this.own === null ? this.nested !== null : null;
  }

  /** Takes over the shared connection, with its session and its listeners. */
  inherit(): void {
    if (!this.isShutOut) this.own ??= this.shared.take(this.settings);
  }

  /** Runs a statement after the borrower's earlier ones. */
  run<T>(statement: Statement, send: Send<Real, T>): Promise<T | Answer> {
    if (statement.kind === 'cancel') return this.runBeside(send);
    const { scope } = this.shared;
    const frame = frames.getStore();
    const hasSavepoints = (frame?.scope === scope ? frame : scope).options.savepoints === true;
    if (this.running === 0) this.nested?.noteMessages();
    // The time that the code has spent computing is no pause, so it lets no other borrower into its transaction.
    if (this.nested !== null) this.nested.activeAt = performance.now();
    const dispatch = (): Promise<T | Answer> => this.dispatch(statement, send, hasSavepoints);
    const result = (this.running += 1) === 1 ? dispatch() : this.last.then(dispatch);
    const done = (): number => (this.running -= 1);
    this.last = result.then(done, done);
    return scope.isOpen ? track(scope, result) : result;
  }

  private async runBeside<T>(send: Send<Real, T>): Promise<T> {
    const connection = await outside(() => this.shared.pool.acquire());
    return outside(() => send(connection)).finally(() => connection.release(false));
  }

  private async dispatch<T>(statement: Statement, send: Send<Real, T>, hasSavepoints: boolean): Promise<T | Answer> {
    if (this.own === null) {
      const result = await this.lender.turns.take(
        () => this.share(statement, send, hasSavepoints),
        (now) => this.delayOf(statement, now),
      );
      if (result !== leaves) return result;
    }
    const connection = await (this.own ??= this.shared.connectApart(this.settings));
    this.nested = null;
    for (const each of this.held.splice(0)) await each(connection);
    return send(connection);
  }

  private delayOf(statement: Statement, now: number): number {
    const { open, session } = this.shared;
    const heldFor = this.isShutOut ? (session.holder?.activeAt ?? -Infinity) + limits.pauseMs - now : 0;
    if (heldFor > 0) return heldFor;
    if (open.length === 0) return 0;
    if (this.nested?.hasStarted !== true && this.reasonToLeave(statement) !== null)
      return this.lender.delayToLetGo(now);
    if (statement.kind === 'begin' || statement.kind === 'level') return 0;
    // A transaction waits for those that were opened inside it, and not for those around it.
    const others = open.slice(this.nested === null ? 0 : open.indexOf(this.nested) + 1);
    return Math.max(0, ...others.map((other) => other.delay(statement, this.borrowedAt, now)));
  }

  private reasonToLeave({ kind, reason = 'statement', modes = '' }: Statement): EarlyReason | null {
    if (kind === 'apart' || (this.nested === null && (kind === 'savepoint' || kind === 'rollBackTo'))) return reason;
    if (this.isShutOut) return 'setting';
    const { pool, hasBegun, isReadCommitted } = this.shared;
    const level = modes.replace(/isolation level|read write|not deferrable|,/g, '').trim();
    const current = isReadCommitted || pool.dialect === 'postgresql' ? 'read committed' : 'repeatable read';
    return level === '' || level === current || (level === 'read committed' && !hasBegun) ? null : 'isolation';
  }

  private async share<T>(
    statement: Statement,
    send: Send<Real, T>,
    hasSavepoints: boolean,
  ): Promise<T | Answer | typeof leaves> {
    const { shared, nested, lender } = this;
    const { kind } = statement;
    const inSession: Send<Real, T> = (connection) => this.runInSession(statement, connection, send);
    if (nested?.hasStarted === true) return this.runInside(nested, statement, inSession, hasSavepoints);
    if (this.own !== null || !lender.isSharing) return leaves;
    if (kind === 'commit' || kind === 'rollBack') return this.end(kind, hasSavepoints);
    if (shared.scope.failure !== null) {
      if (kind !== 'read' || statement.changes === undefined) throw shared.scope.failure.error;
      // A reset has to get through, and a failed transaction takes no statement.
      await shared.rollBack();
    }
    const reason = this.reasonToLeave(statement);
    if (reason !== null) return this.leave(reason);
    if (kind === 'begin' || kind === 'level') return this.hold(statement, send);
    return nested === null ? shared.run(statement, inSession, hasSavepoints) : nested.run(statement, inSession);
  }

  private runInSession<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    const { session, pool } = this.shared;
    // Prisma and MongoDB hand out no connections, so their borrowers have no sessions.
    if (connection.sql === undefined || pool.isInterchangeable === true) return send(connection);
    return session.run(this.settings, statement, connection.sql, () => send(connection));
  }

  private hold({ kind, modes = '' }: Statement, send: Send<Real, unknown>): Answer {
    const { shared, lender } = this;
    if (!shared.hasBegun && modes.includes('read committed')) shared.isReadCommitted = true;
    if (kind === 'begin') this.nested ??= new NestedTransaction(shared, () => lender.isAlone);
    this.settingsAtBegin = new Map(this.settings.values);
    this.settings.activeAt = performance.now();
    this.held.push(send);
    return new Answer(kind === 'begin' ? 'BEGIN' : 'SET');
  }

  private async leave(reason: EarlyReason): Promise<typeof leaves> {
    await this.lender.letGo(reason, this);
    return leaves;
  }

  private async runInside<T>(
    nested: NestedTransaction<Real>,
    statement: Statement,
    send: Send<Real, T>,
    hasSavepoints: boolean,
  ): Promise<T | Answer | typeof leaves> {
    const { scope, pool } = this.shared;
    const { kind, reason, isScript } = statement;
    if (kind === 'commit' || kind === 'rollBack') return this.end(kind, hasSavepoints);
    if (scope.failure !== null) throw scope.failure.error;
    if (isScript === true || kind === 'begin') throw fail(scope, new Error(controlInside));
    if (kind !== 'apart') return nested.run(statement, send);
    this.mustCommit ||= reason === 'setting';
    if (reason !== 'statement') return nested.run({ kind: 'read' }, send);
    if (pool.dialect !== 'mysql') return nested.run({ kind: 'write' }, send);
    // Before such a statement MySQL commits the original code's transaction, too.
    await this.end('commit', hasSavepoints);
    return this.leave(reason);
  }

  private async end(kind: 'commit' | 'rollBack', hasSavepoints: boolean): Promise<Answer> {
    const { nested, mustCommit } = this;
    [this.nested, this.held, this.mustCommit] = [null, [], false];
    if (kind === 'rollBack') await nested?.rollBack(hasSavepoints);
    if (kind === 'rollBack' || (await nested?.commit(hasSavepoints)) === false) {
      if (nested !== null && this.shared.pool.dialect === 'postgresql') this.settings.values = this.settingsAtBegin;
      return new Answer('ROLLBACK');
    }
    if (mustCommit) await this.lender.letGo('setting', null);
    return new Answer('COMMIT');
  }

  release(isBroken: boolean): void {
    if (this.isReleased) return;
    this.isReleased = true;
    if (this.own === null) this.beforeRelease();
    if (this.running === 0) this.giveBack(isBroken);
    else void this.last.then(() => this.giveBack(isBroken));
  }

  private giveBack(isBroken: boolean): void {
    const { lender, shared, nested, own } = this;
    this.own = null;
    if (own === null) shared.session.release(this.settings);
    // The application may keep track of what each connection has set, and has not seen this one get its settings.
    const mustClose = isBroken || this.settings.values.size > 0;
    if (own !== null) void outside(() => own.then((connection) => connection.release(mustClose), ignore));
    else if (nested !== null && !isBroken) fail(shared.scope, new Error(releasedOpen));
    shared.isBroken ||= isBroken && own === null;
    if (own === null && nested !== null) lender.turns.take(() => this.end('rollBack', true)).catch(ignore);
    lender.takeBack(this);
  }
}

const controlInside =
  'Inside withOutbox, a transaction cannot hold a BEGIN, or a COMMIT or ROLLBACK that shares its string. Send them one by one.';
const releasedOpen =
  'Inside withOutbox, a connection was released with its transaction open. Send BEGIN and COMMIT on one connection from the pool, not on the pool.';
