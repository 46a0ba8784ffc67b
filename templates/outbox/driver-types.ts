import type { Transaction } from './database.js';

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

/** What a scope needs to know about the ORM. */
export interface Driver {
  /** Returns the connection pool behind an object, or null if the object belongs to a transaction already. */
  ownerOf(target: object): object | null;
  /** Whether two pools reach the same database. By default, they have to be one object. */
  isSameDatabase?(one: object, other: object): boolean;
  /** Whether the ORM runs the query at its last call. Any other query runs when it is awaited. */
  isEager(query: Query): boolean;
  /** A read does not begin the transaction. A `transaction` becomes a savepoint in the scope's. */
  kindOf(query: Query): 'read' | 'write' | 'transaction';
  /** Commits when `work` resolves and rolls back when it rejects. Calls `work` once. */
  transaction(owner: object, work: (transaction: Transaction) => Promise<void>): Promise<void>;
  /** Runs a query in the transaction. */
  execute(query: Query, transaction: Transaction): unknown;
  /** Runs `work` so that its failure leaves the transaction usable. Missing if the database has no savepoints. */
  savepoint?<T>(transaction: Transaction, work: () => Promise<T>): Promise<T>;
}

/** Performs the steps on an object. */
export function replay(target: object, steps: readonly Step[]): unknown {
  return steps.reduce<unknown>((value, { name, args }) => {
    const member = name === '' ? value : (value as Record<string, unknown>)[name];
    return args === undefined ? member : Reflect.apply(member as (...all: unknown[]) => unknown, value, args);
  }, target);
}
