// MongoDB's variant of `store/run`. It has only the types, because there is no SQL to run.

import type { Transaction } from '../../orms/mongodb/database.js';

/** A connection that takes SQL. MongoDB has none. */
export interface Runner {
  runStatement<Row>(statement: string, values: readonly unknown[]): Promise<{ readonly rows: readonly Row[] }>;
}

/** What the commands on the outbox and the inbox run in. */
export type Handle = Transaction;
