/** Finds where Messenger's middleware releases a lock. */
import { ownMiddleware } from '../trace/middleware.js';
import { isWrite, levelsOf, type Level, type TraceStep } from '../trace/steps.js';
import { traceBody } from '../trace/traces.js';
import type { ScopePlan } from './plan-state.js';

/** A middleware that locks does so around the handlers that a dispatch runs at once. */
export function findMiddlewareRelease({ code, steps }: ScopePlan): TraceStep | undefined {
  const isDispatch = (level: Level): boolean => {
    const callee = code.resolved(level)?.callee;
    return callee?.kind === 'external' && callee.module.includes('\\Messenger\\');
  };
  const isDispatchedWrite = (step: TraceStep): boolean =>
    isWrite(step) && step.transactions.every(isDispatch) && levelsOf(step).some(isDispatch);
  if (!steps.some(isDispatchedWrite)) return undefined;
  // A middleware that looks for these stamps is taken to act only in a worker.
  return ownMiddleware(code)
    .filter(({ file }) => !/\b(?:Received|ConsumedByWorker)Stamp::class/.test(file.text))
    .flatMap((handle) => traceBody(code, handle))
    .find(({ kind }) => kind === 'lock' || kind === 'unlock');
}
