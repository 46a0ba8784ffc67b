/**
 * A helper that has a scope of one write is planned as if it had none, because the runtime lets the caller's scope decide. So
 * the order of their rewrites does not matter. This file has the exceptions.
 */
import type { ts } from '../../../core/typescript.js';
import { serviceOf } from '../../../workspace/services.js';
import { findResultUses } from '../writing/capture/result-rules.js';
import type { Code } from '../reading/code/code.js';
import { findFrameScope, findScopeOption, isOneWriteScope } from '../reading/code/scope-syntax.js';
import { fileOf, isInFrame, levelsOf, type Level, type PublishStep, type TraceFrame } from '../reading/code/steps.js';
import type { PlanState } from '../rules/plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';

/** Returns the scopes inside a region that a step runs in. */
export function listInnerScopes(step: Level): readonly ts.CallExpression[] {
  return levelsOf(step).flatMap(({ frame }) => findFrameScope(frame) ?? []);
}

/** True if a step runs in a scope that its caller has no say in: one of one transaction, or of another service. */
export function isInSeparateScope({ context: { service, services } }: Code, step: Level): boolean {
  return listInnerScopes(step).some(
    (scope) => !isOneWriteScope(scope) || (serviceOf(services, fileOf(scope)) ?? service).root !== service.root,
  );
}

/** True if a helper's scope makes a send by its own end, whatever the caller's `defer` says. */
export function isSentByHelper(code: Code, step: PublishStep): boolean {
  const withdraws = (scope: ts.CallExpression): boolean => findScopeOption(scope, 'withdraw') === 'true';
  return isInSeparateScope(code, step) || listInnerScopes(step).some(withdraws);
}

/** True if a helper writes, and returns the result of its send to some caller that uses it. Its scope will get `withdraw`. */
export function isAnswerOfHelper({ code, steps }: PlanState, step: PublishStep): boolean {
  const write = indexOf(steps).writes.before(step).at(-1);
  const helper = levelsOf(step).find(({ frame }) => write !== undefined && isInFrame(write, frame))?.frame;
  if (helper === undefined || helper.parent === null) return false;
  const alone = { ...step, frame: withRoot(step.frame, helper) };
  if (flowOf(alone, step.bus.isAsync).reader?.frame.kind !== 'root') return false;
  const { realAnswerUses, jobIdReads, doubtfulUses } = findResultUses(code, alone, { isInBlock: false });
  return realAnswerUses.length + jobIdReads.length + doubtfulUses.length > 0;
}

/** Returns a call stack without the callers of `root`. */
function withRoot(frame: TraceFrame, root: TraceFrame): TraceFrame {
  if (frame === root || frame.parent === null) return { parent: null, site: null, kind: 'root', fn: frame.fn };
  return { ...frame, parent: withRoot(frame.parent, root) };
}
