/**
 * A hold does not cross the edge of a shared limiter. A commit that hangs inside would keep a slot from other requests,
 * and one that follows the release would let the next callback miss the write.
 */
import { listLimitersAround, runsInCallback } from '../writing/capture/shared-limiters.js';
import { isUnder, type Level, type TraceStep } from '../reading/code/steps.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { precedes } from '../rules/order.js';
import type { Fact } from '../../../core/rewrite-record.js';
import { fact } from './facts.js';

/** Returns why a limiter keeps a scope from holding its writes, or null. */
export function findLimiterObstacle(state: PlanState): Fact | null {
  const { code, steps } = state;
  for (const step of steps) {
    if (step.kind === 'await' || step.kind === 'throw') continue;
    const calls = step.kind === 'external' ? [step, ...(step.merged ?? [])] : [step];
    const limiter = calls
      .flatMap((call) => listLimitersAround(code, call))
      .find((each) => isHeldInto(state, each, step) || isHeldPast(state, each, step));
    if (limiter !== undefined)
      return fact`Other requests share the limiter ${limiter.node}, and must not wait for this commit.`;
  }
  return null;
}

function isHeldInto(state: PlanState, limiter: Level, step: TraceStep): boolean {
  const { steps } = state;
  const { writes, publishes } = indexOf(steps);
  // A stored call follows the commit, and so does other work that nothing awaits.
  if (step.kind === 'publish' ? limiter === step : flowOf(limiter, true).detached.length > 0) return false;
  const isSentBetween = (write: TraceStep): boolean =>
    publishes.after(write).some((publish) => precedes(steps, publish, step));
  return writes.all.some(
    (write) =>
      precedes(steps, write, step) &&
      !isUnder(write, limiter) &&
      !isUndoneWith(state, write, step) &&
      !isSentBetween(write),
  );
}

function isHeldPast(state: PlanState, limiter: Level, step: TraceStep): boolean {
  if (step.kind !== 'query' || step.action !== 'write') return false;
  if (!runsInCallback(state.code, step, limiter)) return true;
  const later = indexOf(state.steps).publishes.after(step);
  return later.some((publish) => !isUnder(publish, limiter) && !isUndoneWith(state, step, publish));
}
