// Registers the code that scopes and inboxes need once a pool is joined. Every variant of `joinPool` ends up calling
// it.

import { performance } from 'perf_hooks';
import { setImmediate, setTimeout } from 'timers';
import { installHooks } from '../../output/install.js';
import { isCopyAtOnce, repeat } from '../../store/shared/database-errors.js';
import type { Transaction } from '../../store/shared/database.js';
import { limits } from '../../core/connection/pool.js';
import { findOpenPools } from '../../core/connection/separate-connection.js';
import { areAllSwitchedOff } from '../../core/state/off-switch.js';
import { driver } from '../orm-transaction/driver.js';
import { OneWriteScope } from '../one-write/scope.js';
import { openFrame } from '../../core/state/frames.js';
import { registerJoin } from '../../core/state/join-link.js';
import { fail, hasOrmTransaction } from '../../core/state/scope.js';
import type { RecordedDelivery, Scope } from '../../core/state/scope.js';
import { findSharedFunction, shareFunctions } from '../../core/state/shared-functions.js';
import type { RecordInScope } from '../../core/state/shared-functions.js';
import { currentScope } from './current-scope.js';

type Write = (transaction: Transaction) => Promise<void>;

/** Makes a write part of the current scope. Resolves to false, with nothing written, if its pool does not join that. */
type Transact = (owner: object, write: Write, scope: Scope) => Promise<boolean>;

/** Tells scopes and inboxes that a pool is joined. */
export function activate(transact: Transact = throughOrm): void {
  if (!areAllSwitchedOff()) installHooks();
  registerJoin({
    createQuiet: (scope) => new OneWriteScope(scope, currentScope),
    afterError: waitForBranches,
    findPools: findOpenPools,
  });
  shareFunctions({
    // A shared library may enlist its queries for another service.
    enlist: findSharedFunction('enlist') ?? ((target) => target),
    recordInScope: createRecorder(transact),
  });
}

/** Returns the function by which an inbox writes its record in the transaction of a joined pool. */
function createRecorder(transact: Transact): RecordInScope {
  return async ({ id, consumer, owner }, record) => {
    const scope = openFrame()?.scope;
    if (scope === undefined || hasOrmTransaction(scope)) return null;
    let isFirst = false;
    const write: Write = async (transaction) => void (isFirst = await record(transaction));
    const canRepeat = (error: unknown): boolean => scope.failure === null && isCopyAtOnce(error);
    const isJoined = await repeat(() => transact(owner, write, scope), canRepeat).catch((error: unknown) => {
      throw fail(scope, error);
    });
    const recordAgain = (): Promise<unknown> =>
      repeat(async () => await driver.transaction(owner, write), isCopyAtOnce);
    const hold: Write = async (transaction) => {
      delivery.isHeld = await record(transaction);
      delivery.isOvertaken = !delivery.isHeld;
    };
    const resume = async (): Promise<void> => {
      await repeat(() => transact(owner, hold, scope), canRepeat).catch((error: unknown) => {
        throw fail(scope, error);
      });
      if (delivery.isOvertaken)
        throw fail(scope, new Error(`'${consumer}' has processed a copy of this message meanwhile.`));
    };
    const delivery: RecordedDelivery = {
      id,
      consumer,
      isHeld: true,
      hasFailed: false,
      isOvertaken: false,
      resume,
      recordAgain,
    };
    if (isJoined && isFirst) scope.deliveries.push(delivery);
    return isJoined ? isFirst : null;
  };
}

/**
 * When one branch of a `Promise.all` fails, another may be on its way to the pool. It has to arrive before the rollback, or its
 * write would commit by itself.
 */
async function waitForBranches(scope: Scope): Promise<void> {
  const deadline = performance.now() + limits.patienceMs;
  while (scope.isOpen && performance.now() < deadline) {
    await new Promise((resolve) => setImmediate(resolve));
    if (scope.pending.size === 0 && scope.joined?.isBusy !== true) return;
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

const notJoined = new Error('The pool of the inbox is not joined.');

/** Not every ORM shows its pool, so this looks at where the write has gone, before that commits. */
async function throughOrm(owner: object, write: Write, scope: Scope): Promise<boolean> {
  scope.isRecording = true;
  try {
    await driver.transaction(owner, async (transaction) => {
      await write(transaction);
      if (scope.joined?.hasNested !== true) throw notJoined;
    });
    return true;
  } catch (error) {
    if (error === notJoined) return false;
    throw error;
  } finally {
    scope.isRecording = false;
  }
}
