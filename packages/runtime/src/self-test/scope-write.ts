// Makes the write of a self-test's handler inside a scope.

import { openFrame } from '../core/state/frames.js';
import { ormTransactionOf } from '../core/state/scope.js';
import { driver } from '../scope/orm-transaction/driver.js';
import type { ScopeTransaction } from '../scope/orm-transaction/transaction.js';
import type { Transaction } from '../store/shared/database.js';
import type { Context } from './kit.js';
import { insert } from './tables.js';

/** Inserts a row into the check's table, as a handler's query would. */
export async function write({ database, name, isJoined }: Context): Promise<unknown> {
  return insert(database, name, isJoined ? undefined : await scopeTransaction(database));
}

/** Without a joined pool, a handler's queries run in this transaction through `enlist`. */
async function scopeTransaction(target: object): Promise<Transaction | undefined> {
  const owner = driver.poolOf?.(target) ?? driver.ownerOf({ target, steps: [] }) ?? target;
  const scope = openFrame()?.scope;
  if (scope === undefined) return undefined;
  const transaction: ScopeTransaction = ormTransactionOf(scope);
  return (await transaction.open(owner)).handle;
}
