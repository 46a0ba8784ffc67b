// Emulates, with a savepoint, a transaction that the handler opens inside a scope of one transaction. `lease` calls it.

import { performance } from 'perf_hooks';
import { limits } from '../../core/connection/pool.js';
import type { Connection, Send, Statement } from '../../core/connection/pool.js';
import { SavepointLog } from '../connection/savepoint-log.js';
import type { OpenTransaction, SharedConnection } from '../connection/shared-connection.js';
import { fail } from '../../core/state/scope.js';
import type { Deferred } from '../../core/state/scope.js';

/** `foreign` is a write of another borrower. */
type Entry = Deferred | 'write' | 'foreign';

/**
 * A transaction that the work opens in a scope. It becomes a savepoint at its first statement; if the scope has not
 * written by then, it begins the real transaction instead.
 */
export class NestedTransaction<Real extends Connection> implements OpenTransaction {
  activeAt = 0;
  hasStarted = false;
  private readonly begunAt = performance.now();
  private readonly log = new SavepointLog<Entry>();
  private readonly locked = new Map<string, boolean>();
  private readonly settings = new Map<string, string>();
  private savepoint: string | null = null;
  private isFirst = false;
  private lastBeforeWrite: Deferred | undefined;
  private failure: { readonly error: unknown } | null = null;
  private messagesSeen: { readonly list: readonly Deferred[]; readonly length: number } | null = null;

  private readonly shared: SharedConnection<Real>;
  private readonly isAlone: () => boolean;

  /** `isAlone` tells whether the scope has never had two borrowers at once. */
  constructor(shared: SharedConnection<Real>, isAlone: () => boolean) {
    this.shared = shared;
    this.isAlone = isAlone;
  }

  get isOpen(): boolean {
    return this.shared.open.includes(this);
  }

  /** On one connection, two transactions do not exclude each other. A borrower from before the BEGIN runs in parallel. */
  delay({ locks }: Statement, borrowedAt: number, now: number): number {
    const isRival = borrowedAt < this.begunAt || this.locked.has(locks ?? '');
    return this.activeAt + (isRival ? limits.patienceMs : limits.pauseMs) - now;
  }

  async admit({ kind, locks = '', isLockingRead }: Statement): Promise<void> {
    const { scope } = this.shared;
    if (this.locked.get(locks) === true || (isLockingRead === true && this.locked.has(locks))) {
      const message = `Inside withOutbox, a statement on '${locks}' has waited for a transaction that locks it and does not go on. Run it in that transaction, or after it.`;
      throw fail(scope, new Error(message));
    }
    // PostgreSQL takes no statement after an error. The code can only roll back now, so that is done at once.
    if (this.isAborted && !this.log.hasSavepoints) await this.undo(true);
    else if (kind === 'write') this.log.entries.push('foreign');
  }

  private get isAborted(): boolean {
    return this.failure !== null && this.shared.pool.dialect === 'postgresql';
  }

  /** Called when the code issues a statement: what it has published since the last one belongs to this transaction. */
  noteMessages(): void {
    const seen = this.messagesSeen;
    this.messagesSeen = null;
    if (seen?.list !== this.shared.scope.deferred || !this.log.entries.includes('write')) return;
    for (const message of seen.list.slice(seen.length)) this.log.entries.push(message);
  }

  async run<T>(statement: Statement, send: Send<Real, T>): Promise<T> {
    const { shared } = this;
    if (this.hasStarted && !this.isOpen) throw this.failure === null ? new Error(rolledBack) : this.failure.error;
    for (const other of shared.open.slice()) if (other !== this) await other.admit(statement);
    if (!this.hasStarted) await this.start();
    try {
      const fresh = statement.settings?.filter((name) => !this.settings.has(name)) ?? [];
      if (fresh.length > 0)
        for (const [name, value] of await shared.readSettings(fresh)) this.settings.set(name, value);
      const result = await send(await shared.connect());
      this.note(statement);
      this.messagesSeen = { list: shared.scope.deferred, length: shared.scope.deferred.length };
      return result;
    } catch (error) {
      this.failure ??= { error };
      throw error;
    } finally {
      this.activeAt = performance.now();
    }
  }

  private async start(): Promise<void> {
    const { shared } = this;
    this.isFirst = !shared.hasBegun;
    if (this.isFirst) await shared.begin();
    else
      this.savepoint = await shared.setSavepoint().catch((error: unknown) => {
        throw fail(shared.scope, error);
      });
    this.hasStarted = true;
    shared.open.push(this);
  }

  private note({ kind, name = '', locks, isLockingRead = false }: Statement): void {
    if (locks !== undefined) this.locked.set(locks, isLockingRead || this.locked.get(locks) === true);
    if (kind === 'write') {
      this.log.entries.push('write');
      this.lastBeforeWrite = this.shared.lastMessage;
    }
    if (kind === 'savepoint') this.log.setSavepoint(name);
    if (kind !== 'rollBackTo') return;
    this.failure = null;
    this.forget(this.log.rollBack(name));
  }

  /** Resolves to false if it was rolled back instead, as PostgreSQL does after an error. */
  async commit(hasSavepoints: boolean): Promise<boolean> {
    const { shared } = this;
    if (!this.hasStarted) return true;
    if (!this.isOpen && this.failure === null) throw new Error(rolledBack);
    if (this.isAborted || !this.isOpen) return this.rollBack(hasSavepoints).then(() => false);
    const hasWritten = this.log.entries.includes('write');
    const isLast = shared.open[shared.open.length - 1] === this;
    try {
      if (!hasWritten && !shared.hasWrites && shared.open.length === 1) await shared.commit();
      else {
        if (this.settings.size > 0) await shared.restoreSettings(this.settings);
        await shared.keep(isLast ? this.savepoint : null, hasWritten);
      }
    } catch (error) {
      this.failure = { error };
      await this.undo(hasSavepoints);
      throw error;
    }
    shared.open.splice(shared.open.indexOf(this), 1);
    if (hasWritten) shared.noteWrite(this.lastBeforeWrite);
    return true;
  }

  async rollBack(hasSavepoints: boolean): Promise<void> {
    if (this.isOpen) await this.undo(true);
    this.checkCaught(hasSavepoints);
  }

  /** An ORM wraps a plain write in a transaction, too. If the work hides its error, an earlier write may lose its event. */
  private checkCaught(hasSavepoints: boolean): void {
    if (this.failure !== null && !hasSavepoints && this.shared.lacksMessage)
      fail(this.shared.scope, this.failure.error);
  }

  private async undo(hasSavepoints: boolean): Promise<void> {
    const { shared, savepoint } = this;
    const isLast = shared.open[shared.open.length - 1] === this;
    const entries = this.log.rollBack();
    shared.open.splice(shared.open.indexOf(this), 1);
    this.forget(entries);
    if (!isLast) fail(shared.scope, new Error(undoesOthers));
    else if (this.isFirst) await shared.rollBack();
    else if (
      savepoint === null ? entries.includes('write') || this.failure !== null : !(await shared.rollBackTo(savepoint))
    )
      fail(shared.scope, this.failure?.error ?? new Error(lacksSavepoint));
    this.checkCaught(hasSavepoints);
  }

  /** Beside parallel work, a message may be that of another write. Then it is kept, as the original code would send it. */
  private forget(entries: readonly Entry[]): void {
    const { scope, hasWrites } = this.shared;
    if (entries.includes('foreign')) fail(scope, new Error(undoesOthers));
    if (this.isAlone() || !hasWrites) scope.deferred = scope.deferred.filter((each) => !entries.includes(each));
  }
}

const rolledBack = 'This transaction was begun inside withOutbox, which has been rolled back.';
const undoesOthers =
  'A rollback inside withOutbox may have undone writes that were not part of its transaction, so nothing is committed.';
const lacksSavepoint = 'A transaction inside withOutbox was rolled back without a savepoint, so nothing is committed.';
