import type { Pool, Statement } from '../../core/connection/pool.js';
import type { Delivery } from '../../message/delivery.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { isWrite } from './transaction.js';

interface Failure {
  readonly error: unknown;
}

/** What a scope of one write knows of its last write, also after the commit: its pool, and whether the database has kept it. */
export class LastWrite {
  /** Where messages are stored. Before the first write, it is the pool of the last read. */
  pool: Pool | null = null;
  /** Set in the state "in doubt": the connection broke during the code's own BEGIN or COMMIT, and the library may have hidden that. */
  doubt: Failure | null = null;
  /** Set in the state "lost", which is final. */
  loss: Failure | null = null;
  /** PostgreSQL has answered the code's COMMIT with a rollback, after an error that the code caught, and no write has followed. */
  isRolledBack = false;
  /** Whether any write of the scope may have committed. */
  hasCommitted = false;
  private exists = false;
  /** The kinds of message published since the last write that may have committed. Null before the first such write. */
  private announced: Set<string> | null = null;

  notePool(statement: Statement, pool: Pool): void {
    if (isWrite(statement) || !this.exists) this.pool = pool;
    this.exists ||= isWrite(statement);
  }

  /** Called at a write, which a message that follows may announce. */
  forgetFailure(): void {
    this.doubt = null;
    this.isRolledBack = false;
  }

  /** Called at a write outside the code's own transaction, and at the commit of one that has written. */
  noteKeptWrite(): void {
    this.announced = new Set();
  }

  notePublish(rows: readonly OutboxRow[]): void {
    if (this.pool?.dialect === 'postgresql') for (const row of rows) this.announced?.add(toKind(row));
  }

  /** True if a write may have committed that has had no such message yet. In a loop, each earlier turn has had its own. */
  mayAnnounceKeptWrite(rows: readonly OutboxRow[]): boolean {
    const { announced } = this;
    return announced === null ? this.hasCommitted : rows.some((row) => !announced.has(toKind(row)));
  }

  /** Throws the error of a loss, even if the code has had it before. */
  throwLoss(): void {
    if (this.loss !== null) throw this.loss.error;
  }

  /** Fails a statement that follows a loss. Whoever has caught that error, the code may still take the write for saved. */
  refuseAfterLoss(statement: Statement): void {
    if (!mayCleanUp(statement)) this.throwLoss();
  }
}

/** One route can carry messages of several destinations and names. */
function toKind({ type, delivery = '{}' }: OutboxRow): string {
  const { destination, name } = JSON.parse(delivery) as Partial<Delivery>;
  return JSON.stringify([type, destination, name]);
}

/** True for a statement that a `finally` may need: it ends a transaction, releases a lock or resets the session. */
function mayCleanUp({ kind, reason, changes, isOfListener }: Statement): boolean {
  if (kind === 'apart') return reason === 'lock' || reason === 'session' || reason === 'setting';
  return (
    /^(?:commit|rollBack|rollBackTo|cancel)$/.test(kind) ||
    (kind === 'read' && (changes !== undefined || isOfListener === true))
  );
}
