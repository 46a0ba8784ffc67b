// The levels of a quiet scope. Its transaction is in `pool/quiet-scope`, which only `joinPool` loads.
import { setImmediate } from 'timers';
import type { LateCall } from './capture.js';
import { hasMethod } from './driver-types.js';
import type { OnSent } from './legacy-send.js';
import { log } from './logger.js';
import type { Deferred, Frame, Scope } from './scope.js';

/** A send, or a call of `afterCommit`, in a quiet scope. */
export interface QuietMessage extends Deferred {
  /** It waits for the next commit instead of causing one. */
  readonly isDeferred: boolean;
  /** A test's double gets its call at both stages. */
  readonly isAlwaysSent?: boolean;
  /** The client has been called already. */
  readonly isMade?: boolean;
  /** A call of `afterCommit`. */
  readonly isCall?: boolean;
  /** Set if the code gets the client's own result. `run` then passes that on, and throws only an error that no code can wait for. */
  readonly caller?: Caller;
  run(onSent?: OnSent, withdraw?: LateCall['withdraw']): unknown;
}

/** Answers the code for a send that is not made. */
export interface Caller {
  resolve(): void;
  reject(error: unknown): void;
  /** A publisher that is not async drops the promise, so the scope has to throw the error too. */
  readonly mayDropError?: boolean;
}

/** The transaction and the messages of a quiet scope. */
export interface Quiet {
  /** Whether the work has sent a statement or stored a message. */
  readonly usesDatabase: boolean;
  /** Whether there is a pool in which a message can be stored. */
  readonly hasPool: boolean;
  /** Whether a write or a message waits for the commit. */
  readonly isUncommitted: boolean;
  /** Whether a write waits for the commit, and no message has been published. */
  readonly hasWriteWithoutMessage: boolean;
  readonly messageCount: number;
  /** Whether a message has to wait for the commit of a transaction that the code ends itself. */
  isInTransaction(frame: Frame): boolean;
  add(message: QuietMessage): void;
  /** Resolves at the next commit. */
  nextCommit(): Promise<void>;
  /** Commits and sends. It rejects with an error that the code has not seen yet. */
  commitSoFar(): Promise<void>;
  /** Like `commitSoFar`. Unless `mustCommit`, writes without a message stay open for the level around. */
  endLevel(mustCommit: boolean): Promise<void>;
}

/** The state of a quiet scope that needs no pool. */
export interface QuietLevels {
  /** The `idleMs` of each level that is running. */
  readonly running: (number | undefined)[];
  /** Whether the outermost level has returned. */
  hasReturned: boolean;
  /** Made at the first statement or message. */
  transaction: Quiet | null;
}

type QuietScope = Scope & { readonly quiet: QuietLevels };

export function isQuiet(scope: Scope | undefined): scope is QuietScope {
  return scope?.quiet !== undefined;
}

/** Runs one level. An error of its commit or of a deferred send precedes the work's own, which the legacy code would not have reached. */
export async function runLevel<T>({ scope, options, parent }: Frame, work: () => Promise<T>): Promise<T> {
  const { quiet, pending } = scope as QuietScope;
  quiet.running.push(options.idleMs);
  try {
    return await work();
  } finally {
    const { transaction } = quiet;
    // An emitter may start its listeners in the next turn of the event loop.
    if (parent === null && transaction?.hasWriteWithoutMessage === true)
      await new Promise((resolve) => setImmediate(resolve));
    // Work that is not awaited may be about to publish. The caller does not wait for it beyond the commit.
    if (parent === null && pending.size > 0 && transaction?.isUncommitted === true)
      await Promise.race([Promise.allSettled(Array.from(pending)), transaction.nextCommit()]);
    quiet.running.splice(quiet.running.indexOf(options.idleMs), 1);
    quiet.hasReturned ||= parent === null;
    await leave(scope as QuietScope);
  }
}

async function leave(scope: QuietScope): Promise<void> {
  const { running, hasReturned } = scope.quiet;
  if (running.length === 0 && scope.pending.size === 0) scope.isOpen = false;
  await scope.quiet.transaction?.endLevel(hasReturned);
}

/** Keeps the scope open until a promise has settled. Returns a new one, so that a rejection which nobody handles is still reported. */
export function keepOpen<T>(scope: QuietScope, work: T): T {
  if (!hasMethod(work, 'then')) return work;
  const promise: Promise<unknown> = Promise.resolve(work);
  scope.pending.add(promise);
  const result: unknown = promise.finally(() => {
    scope.pending.delete(promise);
    if (scope.quiet.hasReturned)
      leave(scope).catch((error: unknown) => log.error('work that outlived its scope has failed.', error));
  });
  return result as T;
}
