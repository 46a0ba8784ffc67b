// The database transaction in which a scope of one write keeps the handler's last write uncommitted until a message is stored.

import { now } from '../../common/real-timers.js';
import { propertyOf } from '../../common/reflection.js';
import { hasCode, isConflict, isFromServer, repeat } from '../../store/shared/database-errors.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import { allowsReadCommitted, noteRefusedLevel } from '../../core/connection/mysql-traits.js';
import { limits } from '../../core/connection/pool.js';
import type { Batched, Connection, Send, Statement } from '../../core/connection/pool.js';
import { findTraits, readTraits } from '../connection/postgres-traits.js';
import type { Traits } from '../connection/postgres-traits.js';
import type { Work } from '../../core/connection/separate-connection.js';
import type { SharedConnection } from '../connection/shared-connection.js';
import { findTableWait } from '../connection/table-waits.js';
import type { HeldOutput } from './held-output.js';
import { LockLimit, lockTimeout } from '../../core/connection/lock-timeout.js';

/** What a transaction needs of its scope. */
export interface Committer {
  readonly output: HeldOutput;
  /** Stores the waiting messages and commits. Null is for the commit before a further write. */
  commit(reason: EarlyReason | null): Promise<void>;
  /** Called before each write. */
  onWrite(): void;
  /** Called when a write has had to run without the transaction. */
  onAutocommit(reason: EarlyReason): void;
  /** Called when the database has lost a write that the code takes for committed. */
  onLoss(error: unknown): void;
}

/** A transaction of the code's own, at its commit. */
interface Adopted {
  readonly isReadCommitted: boolean;
  readonly hasSnapshot: boolean;
  readonly tables: ReadonlySet<string>;
  readonly expiresAt: number;
}

const savepoint = 'SAVEPOINT outbox_kept';

/** Checks deferred constraints as the write's own commit did. It cannot precede the write, whose triggers may count on the deferral. */
const checkConstraints = 'SET CONSTRAINTS ALL IMMEDIATE';

/**
 * Holds one write of a scope of one write, or one transaction of the code's own, that the original code would have committed by now. It is
 * never rolled back, and only reads follow it. Its methods are called one at a time.
 */
export class OneWriteTransaction<Real extends Connection> {
  isOpen = false;
  private reads = 0;
  private isReadCommitted = true;
  /** Whether a read would miss what others have committed meanwhile. */
  private hasSnapshot = false;
  /** On PostgreSQL: whether an error can be undone without the write. */
  private hasSavepoint = false;
  /** When the library ends the transaction, if that is one of the code's own and has a time limit. */
  private expiresAt = Infinity;

  readonly shared: SharedConnection<Real>;
  private readonly scope: Committer;

  constructor(shared: SharedConnection<Real>, scope: Committer) {
    this.shared = shared;
    this.scope = scope;
  }

  /** Runs a statement that the original code would commit by itself. */
  run<T>(statement: Statement, send: Send<Real, T>): Promise<T> {
    const reason = this.isOpen ? this.findReasonToCommit(statement) : 'none';
    if (reason !== 'none')
      return this.scope.commit(reason === 'write' ? null : reason).then(() => this.run(statement, send));
    const connection = this.shared.ready;
    if (connection === null) return this.shared.connect().then(() => this.run(statement, send));
    const wait = findTableWait(statement, this.shared.pool, this.scope.output.hold);
    return wait?.then(() => this.runOn(connection, statement, send)) ?? this.runOn(connection, statement, send);
  }

  private runOn<T>(connection: Real, statement: Statement, send: Send<Real, T>): Promise<T> {
    if (this.isOpen) return this.read(statement, connection, send);
    if (isWrite(statement)) return this.write(statement, connection, send);
    return statement.mayTimeOut === true ? this.sendAlone(statement, connection, send) : send(connection);
  }

  private findReasonToCommit(statement: Statement): EarlyReason | 'write' | 'none' {
    if (isWrite(statement)) return statement.isCall === true ? 'statement' : 'write';
    if (this.scope.output.isOverdue) return 'output';
    if (statement.isUnaffected === true) return 'none';
    if (statement.isLockingRead === true || statement.mayAbort === true) return 'statement';
    if (statement.mayTimeOut === true || this.expiresAt !== Infinity) return 'timeout';
    if (this.hasSnapshot) return 'isolation';
    if (statement.readsClock === true) return 'clock';
    return this.reads >= limits.reads ? 'length' : 'none';
  }

  private async sendAlone<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    try {
      return await send(connection);
    } catch (error) {
      if (this.mayStillRun(statement, error)) this.shared.abandon();
      throw error;
    }
  }

  /** True if the client has stopped waiting for a statement, so that its connection is still busy. */
  private mayStillRun({ mayTimeOut }: Statement, error: unknown): boolean {
    return mayTimeOut === true && !isFromServer(error);
  }

  private async read<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    if (statement.isUnaffected === true) return send(connection).finally(() => this.scope.output.afterRead());
    const { dialect } = this.shared.pool;
    this.reads += 1;
    this.hasSnapshot ||= !this.isReadCommitted;
    try {
      if (dialect === 'postgresql' && !this.hasSavepoint) await connection.sql?.control([savepoint]);
      this.hasSavepoint = true;
      const result = await this.sendInTransaction(statement, connection, send);
      // The error of a later read must not undo a setting.
      if (statement.changes !== undefined) this.hasSavepoint = false;
      return result;
    } catch (error) {
      await this.recover(error);
      throw error;
    } finally {
      this.scope.output.afterRead();
    }
  }

  private async write<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    const { dialect } = this.shared.pool;
    this.scope.onWrite();
    const hold = (): Promise<T> => this.hold(statement, connection, send, null);
    const autocommit = async (reason: EarlyReason): Promise<T> => {
      const result = await this.sendAlone(statement, connection, send);
      this.scope.onAutocommit(reason);
      return result;
    };
    if (statement.mayFailAtCommit === true) return autocommit('statement');
    if (dialect === 'postgresql') {
      const traits = findTraits(this.shared.pool) ?? (await readTraits(this.shared.pool, connection));
      // The commit of a serializable transaction may fail, and the write has to get that error.
      return traits.level === 'serializable' ? autocommit('isolation') : this.hold(statement, connection, send, traits);
    }
    try {
      // Holding its locks longer lets a write on MySQL lose deadlocks that it would not have met. All of it is then undone.
      return await repeat(hold, dialect === 'mongodb' ? mayWriteAgain() : isConflict);
    } catch (error) {
      // MySQL has refused the write before it began, so nothing of it is repeated.
      if (noteRefusedLevel(this.shared.pool, error)) return autocommit('isolation');
      // MongoDB has refused the transaction whole. Without one it allows more, and `insertMany` keeps its first documents.
      if (dialect === 'mongodb' && isRefusal(error)) return autocommit('statement');
      throw error;
    }
  }

  /** With nothing to protect yet, the write needs no savepoint, and waits for locks as it always did. */
  private async hold<T>(
    statement: Statement,
    connection: Real,
    send: Send<Real, T>,
    traits: Traits | null,
  ): Promise<T> {
    const { shared } = this;
    const isMysql = shared.pool.dialect === 'mysql';
    // MySQL locks the rows that a write reads only above READ COMMITTED.
    const wantsReadCommitted = isMysql && statement.readsRows !== true;
    shared.isReadCommitted = wantsReadCommitted && (await allowsReadCommitted(shared.pool, connection));
    this.hasSnapshot = traits?.level === 'repeatable read';
    this.isReadCommitted = shared.isReadCommitted || !isMysql;
    await shared.begin();
    try {
      const result = await this.sendInTransaction(statement, connection, send);
      const mustCheck = traits?.hasDeferrable === true;
      if (mustCheck) await connection.sql?.control([checkConstraints, savepoint]);
      this.keep(mustCheck, statement.tables ?? []);
      return result;
    } catch (error) {
      await this.endAfter(statement, error);
      throw error;
    }
  }

  /** Ends the transaction after a failed write, leaving the data as it would be without a transaction. */
  private async endAfter(statement: Statement, error: unknown): Promise<void> {
    const { shared } = this;
    const { dialect, isInterchangeable } = shared.pool;
    if (this.mayStillRun(statement, error)) return shared.abandon();
    const isUndone =
      dialect === 'mongodb' || isInterchangeable === true || (dialect !== 'mysql' && isFromServer(error));
    if (isUndone) return shared.rollBack();
    // The client may have failed on the result. Of several statements in one string, MySQL has kept those before the error.
    await shared.commit().catch(() => shared.rollBack());
  }

  /** Restores local settings after the statement, as its autocommit would have done. */
  private sendInTransaction<T>({ settings }: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    if (settings === undefined) return send(connection);
    return this.shared.readSettings(settings).then(async (before) => {
      const result = await send(connection);
      await this.shared.restoreSettings(before);
      return result;
    });
  }

  private keep(hasSavepoint: boolean, tables: readonly string[]): void {
    this.hasSavepoint = hasSavepoint;
    this.isOpen = true;
    this.expiresAt = Infinity;
    this.reads = 0;
    this.scope.output.begin(tables);
  }

  /** Takes over a transaction opened by the handler in place of its commit. Rejects if that commit would have failed. */
  async adopt(own: Adopted): Promise<void> {
    const mustCheck = this.shared.pool.dialect === 'postgresql';
    if (mustCheck) await (await this.shared.connect()).sql?.control([checkConstraints, savepoint]);
    this.keep(mustCheck, Array.from(own.tables));
    this.isReadCommitted = own.isReadCommitted;
    this.hasSnapshot = own.hasSnapshot;
    this.expiresAt = own.expiresAt;
  }

  /** Returns to the state before a failed statement. If the write is lost, it rejects with the statement's error. */
  private async recover(error: unknown): Promise<void> {
    const { shared } = this;
    const { sql } = await shared.connect();
    try {
      shared.session.invalidate();
      if (shared.pool.dialect === 'postgresql') await sql?.control([`ROLLBACK TO ${savepoint}`]);
      if (shared.pool.dialect !== 'mysql') return;
      if (isConflict(error)) throw error;
      // Some errors end MySQL's transaction, and a COMMIT would still succeed. A savepoint lasts only inside one.
      await sql?.control([savepoint, `RELEASE ${savepoint}`]).catch((refusal: unknown) => {
        // Aurora's write forwarding has no savepoints. There, only an error about locks counts as such an end.
        if (!hasCode(refusal, /^1235$/) || hasCode(error, /^120[56]$/)) throw refusal;
      });
    } catch {
      throw await this.lose(error);
    }
  }

  private async lose(error: unknown): Promise<unknown> {
    this.isOpen = false;
    this.shared.isBroken = true;
    this.scope.output.lose();
    // The handler may go on during the rollback, and must not take its write for committed.
    this.scope.onLoss(error);
    await this.shared.rollBack();
    return error;
  }

  /**
   * Runs the outbox's statements and commits. If they fail, it still commits and returns their error. Rejects if the
   * write is lost.
   */
  async commit(last: Work | null): Promise<{ readonly error: unknown } | null> {
    const { shared } = this;
    const connection = shared.ready;
    let failure = last === null || connection?.commitHeld !== undefined ? null : await this.tryLast(last);
    try {
      if (connection?.commitHeld !== undefined) {
        failure = await connection.commitHeld(last);
        shared.noteCommit();
      } else if (shared.hasBegun) await shared.commit();
    } catch (error) {
      throw await this.lose(failure?.error ?? error);
    }
    this.isOpen = false;
    this.scope.output.end();
    return failure;
  }

  /** With pg, it commits in the same round trip. If that commit fails, the savepoint is gone, so the loss is noticed. */
  private async tryLast(last: Work): Promise<{ readonly error: unknown } | null> {
    const connection = this.shared.ready ?? (await this.shared.connect());
    const handle = this.shared.session.handleOf(connection);
    const commitWith = handle === connection.handle ? (connection.findBatchCommit?.() ?? null) : null;
    const statements: Batched[] = [];
    try {
      if (commitWith !== null) await last(collectInto(statements));
    } catch (error) {
      // Nothing has reached the database.
      return { error };
    }
    const limit = new LockLimit(this.shared.pool, (this.expiresAt - now()) / 3);
    const first = this.hasSavepoint ? [lockTimeout(limit.ms)] : [savepoint, lockTimeout(limit.ms)];
    let failure: unknown;
    try {
      if (commitWith === null) {
        if (this.shared.pool.dialect === 'postgresql') await connection.sql?.control(first);
        await last(limit.addTo(handle));
      } else {
        await commitWith([...first.map((text) => ({ text, values: [] as unknown[] })), ...statements]);
        this.shared.noteCommit();
      }
      return null;
    } catch (error) {
      failure = error;
      await this.recover(error);
      return { error };
    } finally {
      limit.end(failure);
    }
  }

  /** Runs statements of the outbox in a transaction without a write of the code. */
  async runAlone(work: Work): Promise<void> {
    const { shared } = this;
    const connection = await shared.connect();
    if (connection.resumeTransaction?.() === true) return work(connection.handle);
    const isReadCommitted = await allowsReadCommitted(shared.pool, connection);
    await shared.begin(() => connection.begin(isReadCommitted));
    const limit = new LockLimit(shared.pool);
    let failure: unknown;
    try {
      if (shared.pool.dialect === 'postgresql') await connection.sql?.control([lockTimeout(limit.ms)]);
      await shared.commit((handle) => work(limit.addTo(handle)));
    } catch (error) {
      failure = error;
      noteRefusedLevel(shared.pool, error);
      await shared.rollBack();
      throw error;
    } finally {
      limit.end(failure);
    }
  }
}

/**
 * Outside a transaction, MongoDB begins a write again after a conflict, and its driver once after a network error. Inside
 * one, both leave that to the client. The failed attempt can never commit.
 */
function mayWriteAgain(): (error: unknown) => boolean {
  let retries = 1;
  return (error) => isConflict(error) || (propertyOf(error, 'name') === 'MongoNetworkError' && (retries -= 1) === 0);
}

/** True for an answer of a MongoDB server. After any other error, nothing tells what has become of the command. */
function isRefusal(error: unknown): boolean {
  const hasTimedOut = propertyOf(error, 'codeName') === 'MaxTimeMSExpired';
  return !hasTimedOut && !/Network|ServerSelection|Timeout|Abort/.test(String(propertyOf(error, 'name')));
}

/** Returns a handle that only lists its statements, for work that does not depend on their results. */
function collectInto(statements: Batched[]): Connection['handle'] {
  const runner: unknown = {
    runStatement(text: string, values: readonly unknown[]): Promise<unknown> {
      statements.push({ text, values });
      return Promise.resolve({ rows: [], affected: 0 });
    },
  };
  return runner as Connection['handle'];
}

export function isWrite({ kind, callsBuiltIns }: Statement): boolean {
  return kind === 'write' && callsBuiltIns !== true;
}
