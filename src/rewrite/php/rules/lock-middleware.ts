/**
 * Finds a Messenger middleware of the project that holds a lock while a message is handled. If a scope wraps a dispatch
 * whose handler writes, the middleware would release its lock before that write commits, and the next process would get
 * the lock and not see the write.
 */
import { ownMiddleware, traceAtDispatch } from '../reading/trace/middleware.js';
import { isWrite, levelsOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from './plan-state.js';

/**
 * Returns the middleware's step that locks or unlocks. Undefined if there is none, or if the region has no write that
 * is reached through a dispatch.
 */
export function findMiddlewareRelease({ code, steps }: ScopePlan): TraceStep | undefined {
  const isDispatch = (level: Level): boolean => {
    const callee = code.resolved(level)?.callee;
    return callee?.kind === 'external' && callee.module.includes('\\Messenger\\');
  };
  const isDispatchedWrite = (step: TraceStep): boolean =>
    isWrite(step) && step.transactions.every(isDispatch) && levelsOf(step).some(isDispatch);
  if (!steps.some(isDispatchedWrite)) return undefined;
  return ownMiddleware(code)
    .flatMap((handle) => traceAtDispatch(code, handle))
    .find(({ kind }) => kind === 'lock' || kind === 'unlock');
}
