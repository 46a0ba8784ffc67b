// What the explicit form needs of a database library. The folders in `orms/` implement it, and hook none of its queries.
import { propertyOf } from '../common/reflection.js';
import type { Handle } from '../store/run.js';
import type { RowState } from '../store/shared/row-state.js';
import type { Result } from '../store/shared/types.js';
import type { Pool } from '../core/connection/pool.js';
import type { CommitWith, OpenTransaction } from './guard-types.js';

export type Dialect = Pool['dialect'];

/** `isNew` is false if the transaction was open already, so that somebody else ends it. */
export type Body = (transaction: unknown, isNew: boolean, commitWith?: CommitWith) => Promise<void>;

/** A transaction of the application, as the outbox's statements need it. */
export interface Entered extends OpenTransaction {
  /** Returns what has become of this attempt, or null if only the database can tell. */
  readonly findState?: (() => RowState | null) | undefined;
  /** Asked after the commit: whether the code still has this connection of the pool. */
  readonly isHeld?: () => boolean;
  /** After this long, the client gives a statement or the transaction up. */
  readonly timeoutMs?: number | undefined;
}

/** A connection outside any transaction of the application. */
export interface Borrowed {
  readonly handle: Handle;
  release?(): void;
}

/** `Given` is a pool, a client or a transaction of the library. */
export interface Library<Given = unknown> {
  /** Returns null for anything else, such as a mock, and for a database that has no outbox, such as SQLite. */
  dialectOf(given: unknown): Dialect | null;
  /** Called once, when it is registered. */
  prepare?(database: Given): void;
  /** An `idle` one has no connection now, and opens one when it is used. A `closed` one must be left alone. */
  stateOf(database: Given): 'connected' | 'idle' | 'closed';
  /** For a library that may make its pool at the first query, where set-up registers that. */
  makePool?(database: Given): Promise<unknown>;
  /** Resolves to the reason if no transaction can be opened on it. */
  findObstacle?(database: Given): Promise<string | null> | string | null;
  /** Commits when `body` resolves, and rolls back when it rejects. Only on MongoDB is `body` called again. */
  transact(database: Given, body: Body): PromiseLike<unknown>;
  /** For a library whose parallel callers would share a transaction: returns an object that nobody else uses. */
  isolate?(database: Given): unknown;
  /** Returns what a write gets in place of a transaction. */
  withoutTransaction(database: Given): unknown;
  /** Returns null if it is known to have no open transaction. */
  enter(transaction: Given): Entered | null;
  borrow(database: Given): Borrowed;
  /** Closes the connections that nobody is using. The pool stays usable. */
  closeIdle?(database: Given): unknown;
  /** Opens a connection beyond the size of a pool. Returns null if that has room. */
  openExtra?(database: Given): Promise<Extra> | null;
}

/** A connection beyond the size of a pool. */
export interface Extra {
  readonly client: unknown;
  /** That of the client, which may be the driver below an ORM. */
  readonly library: Library;
  readonly close: () => void;
}

export interface Recognized {
  readonly library: Library;
  readonly dialect: Dialect;
}

export type Runs = (statement: string, values: readonly unknown[]) => Promise<Result<unknown>>;

/** Returns a handle on which the outbox's SQL runs through this function. */
export function toHandle(run: Runs): Handle {
  const runner: unknown = { runStatement: run };
  return runner as Handle;
}

/** Returns pg's `query_timeout`, from the first of these settings that has one. */
export function findQueryTimeout(...settings: readonly unknown[]): number | undefined {
  return settings.map((each) => Number(propertyOf(each, 'query_timeout'))).find((ms) => ms > 0);
}

/** Returns the dialect for a library's own name of it. */
export function toDialect(name: unknown): Dialect | null {
  if (typeof name !== 'string') return null;
  if (/postgres|cockroach/i.test(name)) return 'postgresql';
  return /mysql|mariadb/i.test(name) ? 'mysql' : null;
}

/** A library's default level must not apply to a write that had no transaction, so it gets the database's usual one. */
export function usualLevel(dialect: Dialect | null): 'READ COMMITTED' | 'REPEATABLE READ' {
  return dialect === 'mysql' ? 'REPEATABLE READ' : 'READ COMMITTED';
}

/** For the pools of pg and mysql2, which compare their size with a setting as soon as they are asked. */
export function beyondSize<T>(settings: object, limit: string, acquire: () => T): T {
  const size: unknown = Reflect.get(settings, limit);
  Reflect.set(settings, limit, Infinity);
  try {
    return acquire();
  } finally {
    Reflect.set(settings, limit, size);
  }
}
