// The one real connection that a scope's queries share, with its transaction and savepoints. Both kinds of scope use
// it.

import { propertyOf } from '../../common/reflection.js';
import { traceTransaction } from '../../prove/trace.js';
import type { Handle } from '../../store/run.js';
import { isConflict, repeat } from '../../store/shared/database-errors.js';
import { outside } from '../../core/state/frames.js';
import { countWrite, fail } from '../../core/state/scope.js';
import type { Deferred, Scope } from '../../core/state/scope.js';
import { ignore } from '../../core/connection/pool.js';
import type { Connection, Pool, Send, Statement } from '../../core/connection/pool.js';
import { BorrowerSettings, Session } from './session.js';

/** A transaction that the work has opened on the shared connection. */
export interface OpenTransaction {
  /** Returns how many milliseconds a statement of another borrower has to wait for it. */
  delay(statement: Statement, borrowedAt: number, now: number): number;
  /** When it last used the connection. */
  readonly activeAt: number;
  /** Called before a statement of another borrower runs inside it. */
  admit(statement: Statement): Promise<void>;
}

/** The one real connection of a scope, and its transaction. Its methods are called one at a time. */
export class SharedConnection<Real extends Connection> {
  hasBegun = false;
  /** Whether the transaction holds a write that the original code would have committed by now. */
  hasWrites = false;
  isReadCommitted: boolean;
  isBroken = false;
  isConnecting = false;
  session: Session;
  /** Oldest first. */
  readonly open: OpenTransaction[] = [];
  private connection: Promise<Real> | null = null;
  private real: Real | null = null;
  private savepoints = 0;
  private lastBeforeWrite: Deferred | undefined;

  readonly pool: Pool<Real>;
  readonly scope: Scope;

  constructor(pool: Pool<Real>, scope: Scope) {
    this.pool = pool;
    this.scope = scope;
    this.isReadCommitted = scope.options.isolation === 'read-committed';
    this.session = new Session(pool.dialect);
  }

  get hasConnection(): boolean {
    return this.connection !== null;
  }

  /** The connection, if it is there already. Each `await` that this saves counts, since async hooks make promises slow. */
  get ready(): Real | null {
    return this.connection === null ? null : this.real;
  }

  connect(): Promise<Real> {
    if (this.connection !== null) return this.connection;
    const connection = outside(() => this.pool.acquire());
    this.isConnecting = true;
    this.real = null;
    connection.then(
      (real) => {
        this.isConnecting = false;
        if (this.connection === connection) this.real = real;
      },
      () => {
        this.isConnecting = false;
        if (this.connection === connection) this.connection = null;
      },
    );
    return (this.connection = connection);
  }

  /** Gives the connection away, with a borrower's settings. It must have no transaction. */
  take(borrower: BorrowerSettings): Promise<Real> | null {
    const { connection, session } = this;
    this.connection = null;
    this.session = new Session(this.pool.dialect);
    if (connection === null || (!session.isChanged && borrower.values.size === 0)) return connection;
    return connection.then((real) => withSettings(real, session, borrower));
  }

  /** Returns another connection of the pool, with a borrower's settings. */
  async connectApart(borrower: BorrowerSettings): Promise<Real> {
    return withSettings(await outside(() => this.pool.acquire()), new Session(this.pool.dialect), borrower);
  }

  release(): void {
    const isBroken = this.isBroken || this.pool.hasHiddenHooks === true;
    this.isBroken = false;
    if (this.connection === null) return;
    this.take(new BorrowerSettings())?.then((connection) => connection.release(isBroken), ignore);
  }

  /** Gives up a connection on which a statement may still run. Its write commits when it ends, as it would without a scope. */
  abandon(): void {
    const { connection, hasBegun } = this;
    this.connection = null;
    this.session = new Session(this.pool.dialect);
    this.noteCommit();
    connection?.then(async (real) => {
      if (hasBegun) await real.commit(true).catch(ignore);
      real.release(true);
    }, ignore);
  }

  /** `start` replaces the scope's own BEGIN. */
  async begin(start?: () => Promise<unknown>): Promise<void> {
    const connection = this.ready ?? (await this.connect());
    try {
      await (start?.() ?? connection.begin(this.isReadCommitted));
    } catch (error) {
      this.isBroken = true;
      throw error;
    }
    this.hasBegun = true;
    traceTransaction(this.scope, true);
  }

  async commit(last?: (handle: Handle) => Promise<void>): Promise<void> {
    const connection = await this.connect();
    await last?.(this.session.handleOf(connection));
    await connection.commit();
    this.noteCommit();
  }

  noteCommit(): void {
    traceTransaction(this.scope, false);
    this.hasBegun = this.hasWrites = false;
  }

  /** Never rejects. */
  async rollBack(): Promise<void> {
    // The rollback may undo a borrower's reset. Settings that can be read are restored before the release.
    this.isBroken ||= this.hasBegun && this.session.hasUnknownSettings;
    this.session.invalidate();
    if (this.hasBegun) await (await this.connect()).rollBack().catch(() => (this.isBroken = true));
    this.hasBegun = this.hasWrites = false;
    this.open.length = 0;
    traceTransaction(this.scope, false);
  }

  get lastMessage(): Deferred | undefined {
    return this.scope.deferred[this.scope.deferred.length - 1];
  }

  noteWrite(lastMessageBefore: Deferred | undefined): void {
    this.hasWrites = true;
    this.lastBeforeWrite = lastMessageBefore;
    countWrite(this.scope);
  }

  /** Whether the last write has no message after it yet. */
  get lacksMessage(): boolean {
    return this.hasWrites && this.lastMessage === this.lastBeforeWrite;
  }

  /** Runs a statement that the original code would commit by itself. */
  async run<T>(statement: Statement, send: Send<Real, T>, hasSavepoint: boolean): Promise<T> {
    const connection = await this.connect();
    if (!this.hasBegun && statement.kind === 'read') return send(connection);
    for (const transaction of this.open) await transaction.admit(statement);
    const attempt = (): Promise<T> => this.runInTransaction(statement, () => send(connection), hasSavepoint);
    // Outside a transaction, MongoDB lets the second writer of a document wait. Inside one, it fails at once.
    const isRepeatable = this.pool.dialect === 'mongodb' && !this.hasBegun;
    const result = await (isRepeatable ? repeat(attempt, isConflict) : attempt());
    if (statement.kind === 'write') this.noteWrite(this.lastMessage);
    return result;
  }

  private async runInTransaction<T>(statement: Statement, send: () => Promise<T>, hasSavepoint: boolean): Promise<T> {
    const isFirst = !this.hasBegun;
    if (isFirst) await this.begin();
    let savepoint: string | null = null;
    try {
      if (hasSavepoint && !isFirst) savepoint = await this.setSavepoint();
      const settings = statement.settings === undefined ? null : await this.readSettings(statement.settings);
      const result = await send();
      if (settings !== null) await this.restoreSettings(settings);
      if (hasSavepoint) await this.keep(savepoint, statement.kind === 'write');
      return result;
    } catch (error) {
      if (isFirst) await this.rollBack();
      else if (!(savepoint === null ? this.survives(error) : await this.rollBackTo(savepoint))) fail(this.scope, error);
      throw error;
    }
  }

  /** MongoDB's transaction outlasts an error that did not come from the server. */
  private survives(error: unknown): boolean {
    const name = String(propertyOf(error, 'name'));
    return (
      this.pool.dialect === 'mongodb' && !/^(?:Mongo(?:Server|BulkWrite|Network|Error$)|BulkWriteError$)/.test(name)
    );
  }

  /** Returns its name, or null if the client has no savepoints. */
  async setSavepoint(): Promise<string | null> {
    const name = `outbox_${(this.savepoints += 1)}`;
    return (await this.control([`SAVEPOINT ${name}`])) ? name : null;
  }

  /** Resolves to false if the savepoint is gone, as it is after a deadlock on MySQL. */
  rollBackTo(savepoint: string): Promise<boolean> {
    this.session.invalidate();
    return this.control([`ROLLBACK TO SAVEPOINT ${savepoint}`, `RELEASE SAVEPOINT ${savepoint}`]).catch(() => false);
  }

  /** Does what a COMMIT of the original code did here: it checks deferred constraints, but leaves them deferred. */
  async keep(savepoint: string | null, hasWritten: boolean): Promise<void> {
    const check = ['SAVEPOINT outbox_check', 'SET CONSTRAINTS ALL IMMEDIATE', 'ROLLBACK TO SAVEPOINT outbox_check'];
    if (hasWritten && this.pool.dialect === 'postgresql')
      await this.control([...check, `RELEASE SAVEPOINT ${savepoint ?? 'outbox_check'}`]);
    else if (savepoint !== null) await this.control([`RELEASE SAVEPOINT ${savepoint}`]);
  }

  async readSettings(names: readonly string[]): Promise<ReadonlyMap<string, string>> {
    const { sql } = await this.connect();
    const settings = new Map<string, string>();
    for (const name of names) {
      const rows = await sql?.select<{ value: string | null }>('SELECT current_setting($1, true) AS value', [name]);
      settings.set(name, rows?.[0]?.value ?? '');
    }
    return settings;
  }

  /** A local setting outlives its savepoint, and would reach later statements and those of the outbox. */
  async restoreSettings(settings: ReadonlyMap<string, string>): Promise<void> {
    const { sql } = await this.connect();
    if (settings.size > 0) this.session.invalidate();
    for (const setting of Array.from(settings).reverse()) await sql?.select('SELECT set_config($1, $2, true)', setting);
  }

  private async control(statements: readonly string[]): Promise<boolean> {
    return (await this.connect()).sql?.control(statements) ?? false;
  }
}

async function withSettings<Real extends Connection>(
  real: Real,
  session: Session,
  borrower: BorrowerSettings,
): Promise<Real> {
  try {
    if (real.sql !== undefined) await session.switchTo(borrower, real.sql);
    return real;
  } catch (error) {
    real.release(true);
    throw error;
  }
}
