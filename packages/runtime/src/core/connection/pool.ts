// The interfaces through which scopes use any joined pool, with the scopes' limits and the checks of `joinPool`. The
// folders in `orms/` implement them.

import { processWide } from '../../common/process-wide.js';
import { propertyOf } from '../../common/reflection.js';
import type { Handle } from '../../store/run.js';
import { log } from '../../telemetry/logger.js';
import type { EarlyReason } from '../../telemetry/scope-reports.js';

/** A joined pool or client, as a scope needs it. */
export interface Pool<Real extends Connection = Connection> {
  readonly dialect: 'postgresql' | 'mysql' | 'mongodb';
  /** The same object for all pools that lead to one database, such as those of a cluster. */
  readonly database: object;
  /** Whether any other pool of that database can run its statements. A replica cannot. */
  readonly isInterchangeable?: boolean;
  /** True if application code runs at the checkout of real connections only, so that borrowers cannot share one. */
  readonly hasHiddenHooks?: boolean;
  /** True if the library may resolve a commit that has failed, as Knex's `commit()` does. */
  readonly hidesFailedCommits?: boolean;
  /** The most connections that it opens. Missing if a borrower has none between its statements. */
  readonly size?: number;
  /** True if `acquire` resolves at once, and each statement then waits for a connection. */
  readonly isLazy?: boolean;
  acquire(): Promise<Real>;
  /** Opens a connection beyond the pool's size, which its release closes. Returns null if the pool has room, or cannot. */
  acquireExtra?(): Promise<Real> | null;
  /** False while a poll of recovery would open a connection that keeps a script from ending. */
  mayPoll?(): boolean;
  /** Runs statements of recovery, and then closes their connection if it would do so. */
  visit?(work: () => Promise<void>): Promise<void>;
}

/** One real connection. For Prisma and MongoDB it stands for one transaction of the client. */
export interface Connection {
  readonly handle: Handle;
  begin(isReadCommitted: boolean): Promise<unknown>;
  /** Rejects unless the database has committed. If it `isPatient`, the client's timeout does not apply. */
  commit(isPatient?: boolean): Promise<unknown>;
  rollBack(): Promise<unknown>;
  /** Returns a function that runs statements and commits in one round trip, or null if the client cannot do that now. */
  findBatchCommit?(): ((statements: readonly Batched[]) => Promise<unknown>) | null;
  /** On MongoDB, in place of savepoints: commits a held write, with `last` if that succeeds. Resolves to its error otherwise. */
  commitHeld?(last: ((handle: Handle) => Promise<void>) | null): Promise<{ readonly error: unknown } | null>;
  release(isBroken: boolean): void;
  /** Returns true, and follows it from now on, if an earlier borrower has left a transaction open, as tests do that roll back. */
  resumeTransaction?(): boolean;
  /** Returns true if other requests use it too, so that a transaction would take in their statements. */
  isShared?(): boolean;
  /** Missing for MongoDB. */
  readonly sql?: Sql;
}

/** A statement whose values are strings, and whose result is not needed. */
export interface Batched {
  readonly text: string;
  readonly values: readonly unknown[];
}

export interface Sql {
  /** Runs statements without parameters, such as SAVEPOINT. Resolves to false if the client cannot send them. */
  control(statements: readonly string[]): Promise<boolean>;
  select<Row>(statement: string, values: readonly unknown[]): Promise<readonly Row[]>;
}

/** What a statement of the application means for a transaction. */
export interface Statement {
  /**
   * `level` sets the isolation of the next or current transaction. `apart` cannot run in a savepoint. `cancel` stops
   * the statement of another connection.
   */
  readonly kind:
    'read' | 'write' | 'begin' | 'level' | 'commit' | 'rollBack' | 'savepoint' | 'rollBackTo' | 'apart' | 'cancel';
  /** Only in a trace: the statement without its values. */
  readonly text?: string;
  /** Its text, or the name of the model or collection that it reads. It waits for another scope's write to such a table. */
  readonly subject?: string;
  /** The tables that it writes, as far as they are known. */
  readonly tables?: readonly string[];
  /** Of a savepoint. */
  readonly name?: string;
  /** For `begin` and `level`: the modes in lower case, such as 'isolation level serializable'. */
  readonly modes?: string;
  /** For `begin`: the time after which the library rolls the transaction back, as Prisma does. */
  readonly limitMs?: number;
  /** For `apart`. */
  readonly reason?: EarlyReason;
  /** For `apart`: it begins or ends a transaction by itself. */
  readonly isScript?: boolean;
  /** The table whose rows it locks. */
  readonly locks?: string;
  /** It takes its lock on purpose, as `FOR UPDATE` does. */
  readonly isLockingRead?: boolean;
  /** The settings that it changes until the end of its transaction. */
  readonly settings?: readonly string[];
  /** The settings that it changes for the rest of the session. */
  readonly changes?: readonly string[] | 'all' | 'unknown';
  /** True if a listener of the pool sends it at a checkout. */
  readonly isOfListener?: boolean;
  /** True for a SELECT that only calls a function of the application. */
  readonly isBareCall?: boolean;
  /** True for a SELECT that counts as a write only because it calls a function. */
  readonly isCall?: boolean;
  /** True if those are all functions of the database that only read. A scope of one write takes it for a read. */
  readonly callsBuiltIns?: boolean;
  /** True if it returns or compares PostgreSQL's `now()`, which is the start of the transaction. */
  readonly readsClock?: boolean;
  /** True if the client may stop waiting for it, by the statement's option or by the pool's. */
  readonly mayTimeOut?: boolean;
  /** On MongoDB: a read that the server may reject, which would end the transaction. */
  readonly mayAbort?: boolean;
  /** A write that is not held, since only its commit would get an error that the code expects of it, as of MongoDB's write concern. */
  readonly mayFailAtCommit?: boolean;
  /** On MySQL: a write with a subquery or a join. */
  readonly readsRows?: boolean;
  /** On MongoDB: a read of a collection that a scope of one write has not written. It runs without the transaction. */
  readonly isUnaffected?: boolean;
}

/** Sends a statement of the application. */
export type Send<Real, T> = (connection: Real) => Promise<T>;

/** The result of a BEGIN, COMMIT or ROLLBACK that did not go to the database as it was written. */
export class Answer {
  readonly isOutboxAnswer = true;

  readonly command: string;

  constructor(command: string) {
    this.command = command;
  }
}

/** An answer may come from another copy of the runtime, so `instanceof` would not do. */
export function isAnswer(result: unknown): result is Answer {
  return propertyOf(result, 'isOutboxAnswer') === true;
}

/** The pools, clients and prototypes that any copy of the runtime has joined. */
export const joined = processWide('joined', new WeakSet<object>());

/** Times are in milliseconds. */
export const limits = {
  /** A scope of one write commits when this many timers of 1 ms have passed without a statement. */
  idleTicks: 10,
  /** While its own output waits, it commits after this many turns of the event loop without a statement. */
  outputTurns: 3,
  /** The most reads after the write that a scope of one write holds. */
  reads: 100,
  /** A read that has waited this long for a scope of one write's connection goes on with one of its own. */
  queuedMs: 500,
  /** How long a scope of one write trusts what it has read about a PostgreSQL database. */
  traitsMs: 10_000,
  /** Without a statement for this long, a scope commits early, unless it has `idleMs`, and the transaction of a finished request counts as left open. */
  idleMs: 5_000,
  /** After this long, any transaction counts as left open, since its code may be waiting for the message's effect. */
  leftOpenMs: 120_000,
  /** A statement waits for another transaction of its scope until that has paused for this long. */
  pauseMs: 10,
  /** The same if the two began in parallel or lock one table. */
  patienceMs: 2_000,
  /** At its end, a scope waits for a transaction of its work until that has paused for this long. */
  openMs: 30_000,
  /** The runtime gives up a statement of its own outside a scope, and its connection, after this long. */
  statementMs: 30_000,
};

/** The start of a chain of promises. */
export const resolved: Promise<void> = Promise.resolve();

export function ignore(): void {
  // Intentionally empty: the error is reported elsewhere, or does not matter.
}

/** Returns the pool below the database object of Drizzle or pg-promise, or else its argument. */
export function poolBelow(given: unknown): unknown {
  return (
    propertyOf(given, '$client') ??
    propertyOf(propertyOf(given, 'session'), 'client') ??
    propertyOf(given, '$pool') ??
    given
  );
}

/** Returns its first argument. Tests pass mocks and other databases, so what cannot be joined is no error. */
export function isJoinable(isExpected: boolean, expected: string): boolean {
  if (!isExpected && process.env['NODE_ENV'] !== 'test')
    log.warn(
      `joinPool takes ${expected} on the database of the outbox, and got something else. Scopes will send their messages without storing them.`,
    );
  return isExpected;
}

/** Checks at start-up that a library still has a member that the join relies on. */
export function requireMember(isThere: boolean, member: string): void {
  if (!isThere)
    throw new TypeError(
      `joinPool needs '${member}', which this version of the library lacks. Go back to the earlier version, or run 'outboxify update --write' with the latest outboxify.`,
    );
}
