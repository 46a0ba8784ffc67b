// What the explicit form needs of a database. The files in `guards/` implement it.
import type { LockLimit } from '../core/connection/lock-timeout.js';
import type { Batched } from '../core/connection/pool.js';
import type { Work } from '../core/connection/separate-connection.js';
import type { Handle } from '../store/run.js';

export interface OpenTransaction {
  readonly handle: Handle;
  /** The same value for all stores in one attempt of the transaction, and if possible for no other. */
  readonly attempt: unknown;
  /** True if the client can send two statements at once, and leaves a rollback to a savepoint to its caller. */
  readonly takesScripts?: boolean;
  /** True if the client has seen a write since the first `enter`. */
  readonly hasWritten?: (() => boolean) | undefined;
}

/** Runs statements and commits, in one round trip. After an error, the rest is skipped. */
export type CommitWith = (statements: readonly Batched[]) => Promise<void>;

/** Whether a transaction has written before its `store`. No hook sees the application's statements, so the database is asked. */
export type WriteState = 'written' | 'empty' | 'unknown';

/** `transactionId` is missing except on PostgreSQL. */
export type Insertion =
  | { readonly kind: 'stored'; readonly transactionId?: string; readonly written?: WriteState }
  | { readonly kind: 'failed'; readonly transactionId?: string; readonly error: unknown }
  /** Nothing is inserted, because no transaction is open, or because that has written nothing. */
  | { readonly kind: 'no-transaction' | 'empty'; readonly transactionId?: string };

/** What an event remembers across its stores, and the attempts of its transaction. */
export interface Refusal {
  /** When an insert first failed for another reason than its data. */
  since?: number;
  /** Set once a further attempt is not to insert. */
  failure?: { readonly error: unknown };
  /** The attempt that had written nothing. The rows of its first store must not count as a write for the next. */
  emptyAttempt?: unknown;
}

export interface Conditions {
  readonly limit: LockLimit;
  readonly refusal: Refusal;
  /** Asks for `empty` if the transaction has written nothing. Only PostgreSQL can tell at that point. */
  readonly needsWrite: boolean;
}

export interface Guard {
  /** Runs one insert. Rejects only if the transaction cannot commit any more. */
  insert(transaction: OpenTransaction, insert: Work, conditions: Conditions): Promise<Insertion>;
  /**
   * A quicker insert for the end of a transaction, where no other statement can run. With `commitWith`, it commits too. Resolves
   * to null after a success, to the error if the insert was undone, and to nothing if it was not tried.
   */
  insertLast?(
    transaction: OpenTransaction,
    insert: Work,
    limit: LockLimit,
    commitWith?: CommitWith,
  ): Promise<{ error: unknown } | null | undefined>;
  /** Called at the start of a transaction that runs `work`. Neither function rejects. */
  watchWrites?(transaction: OpenTransaction, work: unknown): Promise<(() => Promise<WriteState>) | undefined>;
  findWriteState?(transaction: OpenTransaction): WriteState;
  /** By this id, the outcome of a transaction without a row can be looked up. Rejects if that is aborted. */
  readTransactionId?(transaction: OpenTransaction): Promise<string>;
}
