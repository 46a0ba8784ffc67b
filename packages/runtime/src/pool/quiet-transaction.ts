import { hasCode, isConflict, repeat } from '../conflicts.js';
import { propertyOf } from '../driver-types.js';
import type { EarlyReason } from '../scope-reports.js';
import { nameOf } from '../scope.js';
import type { Work } from './alone.js';
import { limits } from './pool.js';
import type { Batched, Connection, Send, Statement } from './pool.js';
import type { SharedConnection } from './shared-connection.js';

/** What a transaction needs of its scope. */
export interface Committer {
  /** Stores the waiting messages and commits. Null is for a commit that the stated protection allows for. */
  commit(reason: EarlyReason | null): Promise<void>;
  /** Called when a write has had to run without the transaction. */
  onAutocommit(): void;
  /** Called when the database has lost writes that the code takes for committed. */
  onLoss(error: unknown): void;
}

/** In one round trip: checks deferred constraints as the write's own commit did, and prepares for the next statement. */
const keepOnPostgres = [
  'SET CONSTRAINTS ALL IMMEDIATE',
  'SET CONSTRAINTS ALL DEFERRED',
  "SET LOCAL lock_timeout = '5ms'",
  'SAVEPOINT outbox_kept',
];

/** Errors of a statement that works only outside a transaction, and on MySQL only above READ COMMITTED. */
const needsAutocommit = /^(?:25001|1665)$/;

/** By the name of a scope: how many transactions it has begun, or -Infinity once it has read in one. */
const withoutReads = new Map<string, number>();

/** A statement has succeeded, but would not have committed. */
class Unkept extends Error {}

/**
 * The writes of a quiet scope that the legacy code would have committed by now. They are never rolled back, and never wait
 * for another transaction's lock. Its methods are called one at a time.
 */
export class QuietTransaction<Real extends Connection> {
  /** True once the work has cancelled a statement. */
  hasCancelled = false;
  private writes = 0;
  private statements = 0;
  private isReadCommitted = true;
  /** Whether a read would miss what others have committed meanwhile. */
  private hasSnapshot = false;
  /** MongoDB has no savepoints, so after an error its writes are made again. */
  private redo: Send<Real, unknown>[] = [];

  readonly shared: SharedConnection<Real>;
  private readonly scope: Committer;

  constructor(shared: SharedConnection<Real>, scope: Committer) {
    this.shared = shared;
    this.scope = scope;
  }

  get isOpen(): boolean {
    return this.writes > 0;
  }

  /** Runs a statement that the legacy code would commit by itself. */
  async run<T>(statement: Statement, send: Send<Real, T>): Promise<T> {
    if (statement.isUnaffected === true) return send(await this.shared.connect());
    if (this.isOpen) await this.commitBefore(statement);
    const connection = await this.shared.connect();
    if (!this.isOpen) return isWrite(statement) ? this.runFirst(statement, connection, send) : send(connection);
    this.statements += 1;
    if (this.shared.pool.dialect === 'mysql') withoutReads.set(nameOf(this.shared.scope), -Infinity);
    this.hasSnapshot ||= !this.isReadCommitted;
    try {
      return await this.runAndKeep(statement, connection, send);
    } catch (error) {
      await this.recover(error);
      const isBlocked = this.isLockTimeout(error);
      if (!isBlocked && !(error instanceof Unkept) && this.shared.pool.dialect !== 'mongodb') throw error;
      await this.scope.commit(isBlocked ? 'contention' : 'statement');
      return isBlocked ? this.run(statement, send) : send(connection);
    }
  }

  private async commitBefore(statement: Statement): Promise<void> {
    const takesLocks = isWrite(statement) || statement.isLockingRead === true;
    if (takesLocks && this.shared.pool.dialect !== 'postgresql')
      await this.scope.commit(statement.kind === 'read' || statement.isCall === true ? 'statement' : null);
    else if (this.hasSnapshot) await this.scope.commit('isolation');
    else if (statement.readsClock === true) await this.scope.commit('clock');
    else if ((isWrite(statement) && this.writes >= limits.writes) || this.statements >= limits.statements)
      await this.scope.commit('length');
  }

  /** With nothing to protect, the first write needs no savepoint, and waits for locks as it always did. */
  private async runFirst<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    const { shared } = this;
    const { dialect, isInterchangeable } = shared.pool;
    const attempt = async (): Promise<T> => {
      this.isReadCommitted = shared.isReadCommitted = dialect !== 'mysql' || this.mayRead();
      this.hasSnapshot = false;
      await shared.begin();
      try {
        return await this.runAndKeep(statement, connection, send);
      } catch (error) {
        // Of several statements in one string, MySQL has kept those before the error. A request of Prisma is atomic.
        if (dialect === 'mysql' && isInterchangeable !== true) await shared.commit().catch(() => shared.rollBack());
        else await shared.rollBack();
        throw error;
      }
    };
    try {
      // Outside a transaction, MongoDB lets the second writer of a document wait. Inside one, it fails at once.
      if (dialect === 'mongodb') return await repeat(attempt, isConflict);
      // Its place in the queue for a row can close a cycle of two other scopes, just before those give way.
      return await (dialect === 'postgresql' ? repeat(attempt, (error) => hasCode(error, /^40P01$/)) : attempt());
    } catch (error) {
      // On its own, the statement has the error that the code knows, and `insertMany` keeps its first documents.
      const isOfServer =
        dialect === 'mongodb' && !/Network|ServerSelection|Timeout/.test(String(propertyOf(error, 'name')));
      if (!isOfServer && !(error instanceof Unkept) && !hasCode(error, needsAutocommit)) throw error;
    }
    const result = await send(connection);
    this.scope.onAutocommit();
    return result;
  }

  /**
   * On MySQL, READ COMMITTED costs a round trip. A scope that has never read after its write saves that. If it does so after
   * all, its first read is still fresh, and it commits before the second.
   */
  private mayRead(): boolean {
    const name = nameOf(this.shared.scope);
    const count = (withoutReads.get(name) ?? 0) + 1;
    withoutReads.set(name, count);
    return count <= limits.readlessScopes;
  }

  private async runAndKeep<T>(statement: Statement, connection: Real, send: Send<Real, T>): Promise<T> {
    const { shared } = this;
    const settings = statement.settings === undefined ? null : await shared.readSettings(statement.settings);
    const result = await send(connection);
    if (settings !== null) await shared.restoreSettings(settings);
    if (isWrite(statement) || statement.changes !== undefined)
      await this.keep(connection).catch((error: unknown) => {
        throw this.isLockTimeout(error) ? error : new Unkept();
      });
    if (isWrite(statement)) this.noteWrites([send]);
    return result;
  }

  private async keep({ sql }: Real): Promise<void> {
    if (this.shared.pool.dialect === 'postgresql') await sql?.control(keepOnPostgres);
  }

  private noteWrites(sends: readonly Send<Real, unknown>[]): void {
    this.writes += 1;
    if (this.shared.pool.dialect === 'mongodb') this.redo.push(...sends);
  }

  /** Takes over a transaction of the code's own in place of its commit. Rejects if that commit would have failed. */
  async adopt(own: { isReadCommitted: boolean; hasSnapshot: boolean; writes: Send<Real, unknown>[] }): Promise<void> {
    await this.keep(await this.shared.connect());
    [this.isReadCommitted, this.hasSnapshot] = [own.isReadCommitted, own.hasSnapshot];
    this.noteWrites(own.writes);
  }

  /** PostgreSQL reports a timeout as a cancellation if the lock is granted just as it expires. */
  private isLockTimeout(error: unknown): boolean {
    if (this.shared.pool.dialect !== 'postgresql' || !this.isOpen) return false;
    const isCancelled = hasCode(error, /^57014$/) && /user request/.test(String(error));
    return hasCode(error, /^(?:55P03|40P01)$/) || (isCancelled && !this.hasCancelled);
  }

  /** Returns to the state before a failed statement. If that is lost, it rejects with the statement's error. */
  private async recover(error: unknown): Promise<void> {
    const { shared } = this;
    const connection = await shared.connect();
    try {
      shared.session.invalidate();
      if (shared.pool.dialect === 'postgresql') await connection.sql?.control(['ROLLBACK TO SAVEPOINT outbox_kept']);
      else if (shared.pool.dialect === 'mongodb') await repeat(() => this.writeAgain(connection), isConflict);
      // MySQL undoes only the statement, except after a deadlock.
      else if (isConflict(error)) throw error;
    } catch {
      throw await this.lose(error);
    }
  }

  private async writeAgain(connection: Real): Promise<void> {
    await this.shared.rollBack();
    await this.shared.begin();
    for (const send of this.redo) await send(connection);
  }

  private async lose(error: unknown): Promise<unknown> {
    this.reset();
    this.shared.isBroken = true;
    await this.shared.rollBack();
    this.scope.onLoss(error);
    return error;
  }

  private reset(): void {
    [this.writes, this.statements, this.redo] = [0, 0, []];
  }

  /** Runs statements of the outbox and commits. Resolves to their error, which costs no write. Rejects if the writes are lost. */
  async commit(last: Work | null): Promise<{ readonly error: unknown } | null> {
    const failure = last === null ? null : await this.tryLast(last, true);
    try {
      if (this.shared.hasBegun) await this.shared.commit();
    } catch (error) {
      throw await this.lose(error);
    }
    this.reset();
    return failure;
  }

  /** With pg, it commits in the same round trip. If that commit fails, the savepoint is gone, so the loss is noticed. */
  private async tryLast(last: Work, isHasty: boolean): Promise<{ readonly error: unknown } | null> {
    const connection = await this.shared.connect();
    const handle = this.shared.session.handleOf(connection);
    const commitWith = handle === connection.handle ? (connection.findBatchCommit?.() ?? null) : null;
    try {
      if (commitWith === null) await last(handle);
      else await commitWith(await collect(last)).then(() => this.shared.noteCommit());
      return null;
    } catch (error) {
      await this.recover(error);
      if (!isHasty || !this.isLockTimeout(error)) return { error };
    }
    // An insert also waits while another one extends the table.
    await connection.sql?.control([`SET LOCAL lock_timeout = ${limits.patienceMs}`]).catch(async (error: unknown) => {
      throw await this.lose(error);
    });
    return this.tryLast(last, false);
  }

  /** Runs statements of the outbox in a transaction without writes of the code. */
  async runAlone(work: Work): Promise<void> {
    const { shared } = this;
    const connection = await shared.connect();
    if (connection.resumeTransaction?.() === true) return work(connection.handle);
    await shared.begin(() => connection.begin(true));
    try {
      if (shared.pool.dialect === 'postgresql')
        await connection.sql?.control([`SET LOCAL lock_timeout = ${limits.patienceMs}`]);
      await shared.commit(work);
    } catch (error) {
      await shared.rollBack();
      throw error;
    }
  }
}

/** Returns the statements of a work that reads no results. */
async function collect(work: Work): Promise<readonly Batched[]> {
  const statements: Batched[] = [];
  const runner: unknown = {
    runStatement(text: string, values: readonly unknown[]): Promise<unknown> {
      statements.push({ text, values });
      return Promise.resolve({ rows: [], affected: 0 });
    },
  };
  await work(runner as Connection['handle']);
  return statements;
}

export function isWrite({ kind, callsBuiltIns }: Statement): boolean {
  return kind === 'write' && callsBuiltIns !== true;
}
