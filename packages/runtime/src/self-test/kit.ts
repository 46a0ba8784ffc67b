// The types and assertions that the self-test's suites share.

import { deepStrictEqual } from 'assert';
import type { Database } from '../store/shared/database.js';

export interface Context {
  readonly url: string;
  readonly database: Database;
  /** Unique to this check: the name of its table, its message type and its consumer. */
  readonly name: string;
  /** Inserts a row into that table, as a handler's query would. */
  write(): Promise<unknown>;
}

export interface Check {
  (context: Context): Promise<void>;
  /** The check is left out for a service without a joined pool. */
  readonly needsJoin?: boolean;
}

export type Checks = Readonly<Record<string, Check>>;

export function withJoin(check: Check): Check {
  return Object.assign((context: Context) => check(context), { needsJoin: true });
}

export function expectEqual(found: object, expected: object): void {
  deepStrictEqual(found, expected, `expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`);
}
