// Records which sessions a scope of one write starts, and what its open transaction has written.

import { processWide } from '../../common/process-wide.js';
import { propertyOf } from '../../common/reflection.js';
import type { PoolScope } from '../../scope/connection/pool-scope.js';
import type { Connection } from '../../core/connection/pool.js';
import { currentScope } from '../../scope/join/current-scope.js';
import type { Transaction } from './database.js';

export interface SessionConnection extends Connection {
  readonly handle: Transaction;
}

const starters = processWide('mongodbStarters', new WeakMap<object, PoolScope>());

/** The collections that the open transaction of each scope of one write has written. */
export const written = processWide('mongodbWritten', new WeakMap<PoolScope, ReadonlySet<string>>());

export function watchSessions(clientPrototype: object): void {
  const start = propertyOf(clientPrototype, 'startSession') as (...args: unknown[]) => object;
  Reflect.set(clientPrototype, 'startSession', function (this: object, ...args: unknown[]): object {
    const session = start.apply(this, args);
    const scope = currentScope();
    if (scope?.isQuiet === true) starters.set(session, scope);
    return session;
  });
}

/** True if the session's transactions are the handler's own, and not a caller's. */
export function isStartedBy(scope: PoolScope, session: Transaction): boolean {
  return starters.get(session) === scope;
}
