// Chooses the kind of scope that a statement on a joined pool takes part in.
import type { PoolScope } from '../connection/pool-scope.js';
import { OneTransactionScope } from '../one-transaction/one-transaction-scope.js';
import { openFrame } from '../../core/state/frames.js';
import { getOneWrite } from '../../core/state/join-link.js';
import { hasOrmTransaction } from '../../core/state/scope.js';

/** Returns the caller's scope, or null if there is none that a joined pool serves. */
export function currentScope(): PoolScope | null {
  const scope = openFrame()?.scope;
  if (scope === undefined || hasOrmTransaction(scope) || scope.options.isUnjoined === true) return null;
  if (scope.quiet !== undefined) return getOneWrite(scope) as unknown as PoolScope | null;
  return (scope.joined ??= new OneTransactionScope(scope)) as OneTransactionScope;
}

/** Whether the caller's scope has written, so that a read from a replica would miss that. */
export function isWriting(): boolean {
  const scope = openFrame()?.scope;
  return (scope?.quiet === undefined ? scope?.joined : currentScope())?.hasBegun === true;
}
