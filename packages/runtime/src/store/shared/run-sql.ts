// Runs the runtime's own SQL, either through the ORM or directly on a joined pool's connection.

import { run as runThroughOrm } from './database.js';
import type { Transaction } from './database.js';
import type { Result } from './types.js';

/** A connection below the ORM, as a joined pool has it. */
export interface Runner {
  runStatement<Row>(statement: string, values: readonly unknown[]): Promise<Result<Row>>;
}

/** What the statements on the outbox and the inbox run on. */
export type Handle = Transaction | Runner;

export function run<Row>(handle: Handle, statement: string, values: readonly unknown[] = []): Promise<Result<Row>> {
  return isRunner(handle) ? handle.runStatement<Row>(statement, values) : runThroughOrm<Row>(handle, statement, values);
}

function isRunner(handle: Handle): handle is Runner {
  return 'runStatement' in handle;
}
