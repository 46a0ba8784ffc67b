// The interface that each ORM's `driver` implements, and functions to inspect and replay the queries that `enlist`
// records.

import { propertyOf } from '../../common/reflection.js';
import type { Transaction as OwnTransaction } from '../../store/shared/database.js';

/** One link of a call chain: a property read, or a call if it has `args`. The name '' calls the value itself. */
export interface Step {
  readonly name: string;
  readonly args?: readonly unknown[];
}

/** A call chain on an object of the ORM, such as `prisma` with `.order`, `.create(…)`. */
export interface Query {
  readonly target: object;
  readonly steps: readonly Step[];
}

/** The scope's transaction, for code that holds a connection or commits by hand. Its own transactions are savepoints. */
export interface Session<Transaction = OwnTransaction> {
  /** False after the scope has ended. */
  isOpen(): boolean;
  /** Whether `begin` was called, and neither `commit` nor `rollBack` since. */
  isInTransaction(): boolean;
  run<T>(work: (transaction: Transaction) => PromiseLike<T>): Promise<T>;
  begin(): Promise<void>;
  commit(): Promise<void>;
  rollBack(): Promise<void>;
}

/** What a scope needs to know about the ORM. */
export interface Driver<Transaction = OwnTransaction> {
  /** Whether queries on an object can be enlisted. False for a transaction handle and for a test double. */
  isRoot(target: object): boolean;
  /** Returns the connection pool of a query, or null if the query has a transaction already. Throws if it cannot be enlisted. */
  ownerOf(query: Query): object | null;
  /** Returns the pool on which the inbox begins, or null. By default it is the owner of an empty query on a root. */
  poolOf?(target: object): object | null;
  /** Whether two pools reach the same database. By default, they have to be one object. */
  isSameDatabase?(one: object, other: object): boolean;
  /** Whether the ORM runs the query at its last call. Any other query runs when it is awaited. */
  isEager(query: Query): boolean;
  /** A read does not begin the transaction; in doubt, a query is a write. A `transaction` gets a savepoint. */
  kindOf(query: Query): 'read' | 'write' | 'transaction';
  /** Commits when `work` resolves and rolls back when it rejects. Calls `work` once. */
  transaction(
    owner: object,
    work: (transaction: Transaction) => Promise<void>,
    isReadCommitted?: boolean,
  ): PromiseLike<unknown>;
  /** Runs a query in the transaction. */
  execute(query: Query, transaction: Transaction): unknown;
  /** Runs a query as it was written. Needed only if its arguments can be enlisted queries. */
  executeOutside?(query: Query): unknown;
  /** For a client whose queries can end in a callback: what that gets after the error, made from the promise's result. */
  callbackValues?(result: unknown): readonly unknown[];
  /** Runs a statement such as `SAVEPOINT a`. Missing, or resolves to false, where there are no savepoints. */
  control?(transaction: Transaction, statement: string): PromiseLike<unknown>;
  /** Whether the server is MySQL or MariaDB, where a statement such as TRUNCATE commits the transaction without saying so. */
  isMysql?(transaction: Transaction): boolean;
  /** Without savepoints: whether the transaction is still usable after an error. */
  survives?(error: unknown): boolean;
  /** For a call that returns a connection or an open transaction, returns a function that builds its replacement. */
  sessionFor?(query: Query): ((session: Session<Transaction>) => unknown) | null;
}

/** The queries behind the values that `enlist` returns, for an ORM that takes queries as arguments. */
export const recordedQueries = new WeakMap<object, Query>();

/** Performs the steps on an object. `bind` may replace each value along the chain. */
export function replay(target: unknown, steps: readonly Step[], bind = (value: unknown): unknown => value): unknown {
  return steps.reduce<unknown>((value, { name, args }) => {
    const member = name === '' ? value : (value as Record<string, unknown>)[name];
    return bind(args === undefined ? member : Reflect.apply(member as (...all: unknown[]) => unknown, value, args));
  }, bind(target));
}

/** Returns the last step, or an empty one. */
export function lastStep({ steps }: Query): Required<Step> {
  const { name = '', args = [] } = steps[steps.length - 1] ?? {};
  return { name, args };
}

/** Returns the arguments of all calls in a chain. */
export function allArguments({ steps }: Query): unknown[] {
  return steps.flatMap(({ args = [] }) => args);
}

/** Returns the arguments with more properties in the options object at `index`. */
export function withOptions(args: readonly unknown[], index: number, more: object): unknown[] {
  const all = Array.from({ length: Math.max(args.length, index + 1) }, (_, at) => args[at]);
  all[index] = { ...(args[index] as object | undefined), ...more };
  return all;
}

/** Returns what a statement, or a query config, does to the transaction. Null for any other statement. */
export function commandOf(statement: unknown): 'begin' | 'commit' | 'rollBack' | null {
  const text = propertyOf(statement, 'text') ?? propertyOf(statement, 'sql') ?? statement;
  if (typeof text !== 'string') return null;
  if (/^\s*(?:begin|start\s+transaction)\b[\w\s,]*;?\s*$/i.test(text)) return 'begin';
  if (/^\s*(?:commit|end)(?:\s+(?:work|transaction))?\s*;?\s*$/i.test(text)) return 'commit';
  if (/^\s*(?:rollback|abort)(?:\s+(?:work|transaction))?\s*;?\s*$/i.test(text)) return 'rollBack';
  // Several statements in one string would end the scope's transaction.
  if (/^\s*(?:begin|start\s+transaction)\b[\w\s,]*;/i.test(text))
    throw unsupported('A script with its own BEGIN', 'Send its statements one by one.');
  return null;
}

/** The error for a call that cannot be part of a scope's transaction. */
export function unsupported(subject: string, advice: string): Error {
  return new Error(`${subject} cannot be used inside withOutbox. ${advice}`);
}
