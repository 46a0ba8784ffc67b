/** Finds output that the runtime cannot hold, such as a file or a child process. A write has to commit before it. */
import { unseenOutputPackages } from '../../../adapters/outside-effects.js';
import type { ts } from '../../../core/typescript.js';
import { callsIn } from '../../../editing/ast.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { effectOfCall, findPackage } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import type { ExternalStep } from '../reading/code/steps.js';
import { startsWorker } from '../writing/capture/shared-limiters.js';
import { parameterOf } from '../reading/values/function-values.js';
import { calleeFunctions } from '../reading/values/origins.js';

export function hasUnseenOutput(code: Code, step: ExternalStep): boolean {
  const { node, parts = [node], merged = [], wait } = step;
  if ([step, ...merged].some((call) => startsWorker(code, call))) return true;
  return wait === undefined && parts.some((part) => findUnseenOutput(code, part) !== null);
}

/** Searches a call or a function, and the functions and listeners that it reaches. It needs no trace. */
export const findUnseenOutput = oncePerView((code, root: ts.Node): ts.Node | null => {
  const reached = new Set([root]);
  // The loop also visits the functions that it adds.
  for (const node of reached) {
    const { output, callees } = readCalls(code, node);
    if (output !== undefined) return output;
    for (const callee of callees) reached.add(callee);
  }
  return null;
});

const readCalls = oncePerView((code, root: ts.Node) => {
  const calls = callsIn(root).filter((call) => !onlyObserves(code, call));
  const isOutput = (call: ts.CallExpression): boolean =>
    /^process\.send\b/.test(call.expression.getText()) ||
    (unseenOutputPackages.test(findPackage(code, call) ?? '') && effectOfCall(code, call) !== 'read');
  const listCallees = (call: ts.CallExpression): readonly ts.Node[] => {
    // The callbacks that other callers pass to a helper do not run here.
    if (parameterOf(call.expression) !== null) return [];
    const listeners = code.resolved(call)?.deliveries?.flatMap((each) => each.listeners) ?? [];
    return [...calleeFunctions(code, call), ...listeners.flatMap(({ span }) => code.functionAt(span) ?? [])];
  };
  return { output: calls.find(isOutput), callees: calls.flatMap(listCallees) };
});
