// What a joined pool asks of a scope. The scope of one write and the scope of one transaction both implement it.
import type { EarlyReason } from '../../telemetry/scope-reports.js';
import type { OuterTransaction } from './outer-transaction.js';
import type { Answer, Connection, Pool, Send, Statement } from '../../core/connection/pool.js';

/** A scope, as a joined pool sees it. */
export interface PoolScope {
  readonly isQuiet: boolean;
  /** Whether it has writes that other connections cannot see. */
  readonly hasBegun: boolean;
  isBegunOn(pool: Pool): boolean;
  /** Returns null if the caller has to get a real connection. */
  borrow<Real extends Connection>(pool: Pool<Real>, beforeRelease?: () => void): Borrowed<Real> | null;
  /** Prepares for a statement on a real connection, which may have a transaction of its own. */
  meet(statement: Statement, pool: Pool, outer: OuterTransaction | null): Promise<void>;
  /** Prepares for a call that has no lease and cannot be part of the transaction. It may commit early. */
  stepAside(reason: EarlyReason): Promise<void>;
  /** Called after a savepoint of an outer transaction. */
  markMessages(outer: OuterTransaction): void;
}

export interface Borrowed<Real> {
  readonly lease: Loan<Real>;
  readonly shared: { connect(): Promise<Real> };
}

/** One checkout from a joined pool. The lease classes of both kinds of scope implement it. */
export interface Loan<Real> {
  /** Null if the borrower has moved to a real connection. Ask that connection instead. */
  readonly isInTransaction: boolean | null;
  /** Runs a statement after the borrower's earlier ones. */
  run<T>(statement: Statement, send: Send<Real, T>): Promise<T | Answer>;
  release(isBroken: boolean): void;
}
