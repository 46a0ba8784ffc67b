import { now } from '../../common/real-timers.js';
import { isConflict, isInAbortedTransaction } from '../../store/shared/database-errors.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import { OuterTransaction, watchOwner } from '../connection/outer-transaction.js';
import { ignore } from '../../core/connection/pool.js';
import type { Connection, Send, Statement } from '../../core/connection/pool.js';
import type { SharedConnection } from '../connection/shared-connection.js';
import type { OneWriteMessage } from '../../core/state/scope.js';
import { isCalledInFailurePath } from './failure-path.js';
import { isWrite } from './transaction.js';

/**
 * A transaction that the work opens in a scope of one write. It is a real one, and has the scope's connection to itself. Only its
 * COMMIT may wait, so that a message which follows is stored in it.
 */
export class OwnTransaction<Real extends Connection> {
  /** Null after a release with the transaction open. As on the pool, the next borrower then continues it. */
  holder: object | null;
  /** Published inside it. They are sent after it has ended, unless a rollback has undone what they announce. */
  messages: OneWriteMessage[] = [];
  hasWritten = false;
  readonly tables = new Set<string>();
  /** The values from before its local settings. */
  readonly settings = new Map<string, string>();
  /** Lets other scopes, and the messages, follow its savepoints. */
  readonly outer: OuterTransaction;
  /** Another borrower has written meanwhile, so a message may announce that write. */
  hasForeignWrite = false;
  /** It has left something in the session, or another scope waits for its commit. */
  needsRealCommit = false;
  /** When its library ends it. */
  readonly expiresAt: number;
  private readonly limitMs: number;
  private hasFailed = false;
  private hasConflict = false;
  private hasRead = false;
  private modes: string;

  private readonly shared: SharedConnection<Real>;

  constructor(
    shared: SharedConnection<Real>,
    connection: Real,
    holder: object,
    { modes = '', limitMs = Infinity }: Pick<Statement, 'modes' | 'limitMs'>,
  ) {
    this.shared = shared;
    this.holder = holder;
    this.modes = modes;
    this.limitMs = limitMs;
    this.expiresAt = now() + limitMs;
    this.outer = new OuterTransaction(shared.pool, connection.handle);
  }

  /** Each database has its default if the code names no level. */
  get isReadCommitted(): boolean {
    if (!/repeatable|serializable/.test(this.modes) && this.shared.pool.dialect === 'postgresql') return true;
    return /read (?:un)?committed/.test(this.modes);
  }

  /** By default, MySQL takes its snapshot at the first read. */
  get hasSnapshot(): boolean {
    return !this.isReadCommitted && (this.hasRead || this.modes !== '' || this.shared.pool.dialect !== 'mysql');
  }

  /** Returns why its commit cannot wait for a message, or null if it can. */
  findReasonToCommit(): EarlyReason | null {
    if (this.needsRealCommit) return 'connection';
    // The commit of a serializable transaction may fail, and the code has to get that error.
    if (this.shared.pool.dialect === 'postgresql' && this.modes.includes('serializable')) return 'isolation';
    return this.expiresAt - now() < this.limitMs / 2 ? 'timeout' : null;
  }

  /** Whether the database has ended it after an error. An error of the client, such as Prisma's for a missing row, ends nothing. */
  async isAborted(): Promise<boolean> {
    const { dialect } = this.shared.pool;
    if (!this.hasFailed) return false;
    if (dialect !== 'postgresql') return this.hasConflict;
    try {
      await (await this.shared.connect()).sql?.select('SELECT 1', []);
      return false;
    } catch (error) {
      if (isInAbortedTransaction(error)) return true;
      throw error;
    }
  }

  /** `followsWrite`: a write may have committed before it began. `send` is called with the messages if the code never ends it. */
  add(message: OneWriteMessage, followsWrite: boolean, send: (messages: readonly OneWriteMessage[]) => void): void {
    this.messages.push(message);
    // A message before the first write may announce an earlier one, and one in a `catch` may report the error.
    const isReport = this.hasFailed && isCalledInFailurePath();
    const announcesWrite =
      message.isAhead === true || ((this.hasWritten || !followsWrite) && !isReport && !this.hasForeignWrite);
    const drop = (): void => {
      this.messages = this.messages.filter((each) => each !== message);
      message.onDropped?.();
    };
    this.outer.follow({
      afterRollBack: announcesWrite ? drop : ignore,
      whenLeftOpen: () => send(this.messages.splice(0)),
      isOwnerDone: watchOwner(this.shared.scope, true),
    });
  }

  async run<T>(statement: Statement, send: Send<Real, T>): Promise<T> {
    const { shared, settings } = this;
    const { kind, modes = '' } = statement;
    this.needsRealCommit ||= kind === 'apart' || kind === 'begin';
    try {
      const fresh = statement.settings?.filter((name) => !settings.has(name)) ?? [];
      if (fresh.length > 0) (await shared.readSettings(fresh)).forEach((value, name) => settings.set(name, value));
      const connection = await shared.connect();
      const result = await this.outer.run(statement, () => send(connection));
      if (kind === 'level') this.modes += ` ${modes}`;
      if (kind === 'rollBackTo') [this.hasFailed, this.hasConflict] = [false, false];
      this.hasWritten ||= isWrite(statement);
      statement.tables?.forEach((table) => this.tables.add(table));
      this.hasRead ||= kind === 'read' || statement.isCall === true;
      return result;
    } catch (error) {
      this.hasFailed = true;
      this.hasConflict ||= isConflict(error);
      throw error;
    }
  }
}
