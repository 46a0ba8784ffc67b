import type { OrmId } from '../../src/core/config.js';
import type { InstalledTool } from '../tools/link.js';
import type { Runtime } from './runtime.js';
import type { TestDatabase } from './server.js';

export type Insert = (id: string) => PromiseLike<unknown>;

/** A transaction that the code ends by hand. */
export interface Unmanaged {
  readonly insert: Insert;
  commit(): PromiseLike<unknown>;
  rollBack(): PromiseLike<unknown>;
}

/** Queries as the rewrite leaves them, on a pool of ONE connection: a query that misses the transaction stalls. */
export interface Queries {
  readonly insert: Insert;
  /** Like `insert`, through the ORM's unit of work. */
  readonly save?: Insert;
  count(): Promise<number>;
  transaction?(work: (insert: Insert) => Promise<unknown>): PromiseLike<unknown>;
  /** On MongoDB, a transaction of the application's own. */
  inSession?(work: (insert: Insert) => Promise<unknown>): PromiseLike<unknown>;
  begin?(): Promise<Unmanaged>;
  /** Empties the table `parts` by TRUNCATE. */
  truncate?(): PromiseLike<unknown>;
  /** Every way to write a query. Each has to do the same inside a scope as outside. The item 'seed' exists. */
  readonly forms: Readonly<Record<string, () => unknown>>;
  /** Calls that have to fail with this message, before they write. */
  readonly refused?: Readonly<Record<string, () => unknown>>;
  /** What `database` of `withInbox` may return. */
  readonly roots: readonly unknown[];
  close(): PromiseLike<unknown>;
}

export interface Stack {
  readonly name: string;
  readonly orm: OrmId;
  readonly tool?: InstalledTool;
  readonly hasPostgresJs?: boolean;
  connect(runtime: Runtime, database: TestDatabase): Promise<Queries>;
}
