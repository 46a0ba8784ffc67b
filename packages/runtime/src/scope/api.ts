// The functions by which a handler opens and controls a scope.
import { AsyncResource } from 'async_hooks';
import { findOrigin } from '../prove/trace-text.js';
import type { Origin } from '../prove/trace-text.js';
import { inTrace, isTraceOn } from '../prove/trace.js';
import { commitScope } from './one-transaction/run.js';
import { openScope } from './open.js';
import { keepOpen } from '../core/state/levels.js';
import { openFrame, outside } from '../core/state/frames.js';
import { getOneWrite } from '../core/state/join-link.js';
import { toScopeOptions } from '../core/state/options.js';
import type {
  HandlerOptions,
  IfDeclared,
  LevelOptions,
  QuietScopeOptions,
  Routes,
  ScopeOptions,
  SendMode,
  TransactionScopeOptions,
} from '../core/state/options.js';
import { findOneWrite, isQuiet, track } from '../core/state/scope.js';
import { shareFunctions } from '../core/state/shared-functions.js';

export type { HandlerOptions, QuietScopeOptions, Routes, ScopeOptions, SendMode, TransactionScopeOptions };

/**
 * Runs `work` in one transaction, so that its writes and its captured messages commit together or not at all. Queries
 * take part through `joinPool` or `enlist`. The transaction begins at the first write, and messages are sent in order
 * after the commit. A nested scope joins it. With `quiet: true`, it opens a scope of one write instead, as `dualPublish` does:
 * nothing is rolled back, and a synchronous error of `work` is thrown synchronously. An option of the other kind of
 * scope does not compile.
 */
export function withOutbox<T>(options: QuietScopeOptions | TransactionScopeOptions, work: Work<T>): Promise<T>;
export function withOutbox<T, Given extends ScopeOptions = ScopeOptions>(
  options: IfDeclared<Given>,
  work: Work<T>,
): Promise<T>;
export function withOutbox<T>(options: ScopeOptions, work: Work<T>): Promise<T> {
  return openScope(withOrigin(options, withOutbox, work), work);
}

type Work<T> = () => PromiseLike<T>;

/**
 * Runs a handler. Each message that `work` publishes through `capture` is stored in the same transaction as the write
 * before it, and is then published directly. If recovery is started, it sends the message after a crash or a broker
 * outage, and `work` gets no error for the outage unless `withdraw` is set. No write is rolled back. It needs
 * `joinPool`.
 */
export function dualPublish<T>(routes: Routes, work: Work<T>): Promise<T>;
export function dualPublish<T>(routes: Routes, options: HandlerOptions, work: Work<T>): Promise<T>;
export function dualPublish<T>(routes: Routes, second: HandlerOptions | Work<T>, third?: Work<T>): Promise<T> {
  return runHandler('dual-publish', routes, second, third);
}

/** Like `dualPublish`, but only stores each message. The relay sends it, and the publish returns a placeholder. */
export function storeOnly<T>(routes: Routes, work: Work<T>): Promise<T>;
export function storeOnly<T>(routes: Routes, options: HandlerOptions, work: Work<T>): Promise<T>;
export function storeOnly<T>(routes: Routes, second: HandlerOptions | Work<T>, third?: Work<T>): Promise<T> {
  return runHandler('outbox-only', routes, second, third);
}

function runHandler<T>(
  stage: ScopeOptions['stage'],
  routes: Routes,
  second: HandlerOptions | Work<T>,
  third: Work<T> | undefined,
): Promise<T> {
  const called = stage === 'dual-publish' ? dualPublish : storeOnly;
  const work = third ?? second;
  if (typeof work !== 'function') throw new TypeError(`The last argument of ${called.name} must be a function.`);
  const options = toScopeOptions(stage, routes, typeof second === 'function' ? {} : second);
  return openScope(withOrigin(options, called, work), work);
}

/** By a scope's first event and the source text of its work. These tell its place without a stack trace at each call. */
const origins = new Map<string, Origin>();

/** Adds the place from which the application has called a function of this file. */
function withOrigin(options: LevelOptions, called: (...args: never[]) => unknown, work: Work<unknown>): LevelOptions {
  if (options.origin !== undefined) return options;
  if (isTraceOn()) return { ...options, origin: findOrigin(called) };
  const key = `${options.events[0]?.type ?? ''} ${String(work)}`;
  const origin = origins.get(key) ?? findOrigin(called);
  if (origins.size < 10_000) origins.set(key, origin);
  return Object.assign({}, options, { origin });
}

/**
 * Commits the scope's writes and messages so far, and sends the messages. Call it before a slow outside call, such as a
 * payment, so that no rows stay locked meanwhile. It needs a joined pool. It does nothing outside a scope, or in a default
 * scope that is nested in an inbox or in a scope of one transaction. With `ifQuiet: true`, it commits only a default
 * scope. With `holds: 'none'`, the handler's further writes commit by themselves until its next message.
 */
export async function commitSoFar(options?: { readonly ifQuiet?: boolean; readonly holds?: 'none' }): Promise<void> {
  const frame = openFrame();
  if (frame === null) return;
  if (options?.holds === 'none' && frame.level !== undefined)
    frame.level.unheldAt = findOneWrite(frame.scope)?.messageCount ?? 0;
  if (isQuiet(frame.scope)) await findOneWrite(frame.scope)?.commitSoFar();
  else if (frame.options.quiet !== true && options?.ifQuiet !== true) await commitScope(frame.scope);
}

/**
 * Keeps the scope open for work that the handler does not await. Pass a promise, or a callback such as that of
 * `forEach`, and use the result in its place. If that work fails, a scope of one transaction rolls back; a scope of one write
 * does not.
 */
export function waitFor<T>(work: T): T {
  const scope = openFrame()?.scope;
  if (scope === undefined) return work;
  if (typeof work === 'function' && Reflect.get(work, 'then') === undefined) {
    return function (this: unknown, ...args: unknown[]): unknown {
      return waitFor<unknown>(Reflect.apply(work, this, args));
    } as unknown as T;
  }
  if (isQuiet(scope)) return keepOpen(scope, work);
  const watched = Promise.resolve(work).catch((error: unknown) => {
    scope.failure ??= { error };
  });
  void track(scope, watched);
  return work;
}

/**
 * Runs a call after the commit, in order with the messages, and not at all if that fails or after a rollback. Outside a
 * scope it runs at once. So does an `unawaited` call if a scope of one write has nothing to commit. Once such a call has
 * waited 25 ms, the scope commits before its next statement. Its error stops no message: a rejection is logged, and what
 * it throws at once, the scope throws at its end.
 */
export function afterCommit<T>(call: () => T, mode: SendMode = 'awaited'): T | undefined {
  const frame = openFrame();
  const run = (): T => inTrace(undefined, call);
  if (frame === null) return run();
  const quiet = getOneWrite(frame.scope);
  if (mode === 'unawaited' && quiet?.isSettled === true && !quiet.isInTransaction(frame)) return outside(call);
  if (quiet !== null) {
    const inContext = new AsyncResource('OutboxCall');
    const runLater = (): T => inContext.runInAsyncScope(() => outside(call));
    quiet.add({ rows: [], mode, frame, run: runLater, isDeferred: true, isCall: true });
  } else if (isQuiet(frame.scope)) return run();
  else frame.scope.deferred.push({ rows: [], mode, frame, run });
  return undefined;
}

shareFunctions({ waitFor, afterCommit });
