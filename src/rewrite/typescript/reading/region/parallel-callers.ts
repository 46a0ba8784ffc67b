// Finds a caller that runs a function several times at once, in one request.
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, type FunctionNode } from '../../../../editing/ast.js';
import { isTestFile } from '../../../../editing/project.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { fileOf } from '../code/steps.js';

const STARTS_ALL = /^(?:all|allSettled|map|flatMap|forEach)$/;

/** Returns a call that leads to `fn`, and stands in `Promise.all` or in the callback of a list's `map` or `forEach`. */
export function findParallelCaller(
  code: Code,
  fn: FunctionNode,
  seen = new Set<FunctionNode>(),
): ts.CallExpression | undefined {
  if (seen.has(fn)) return undefined;
  seen.add(fn);
  for (const call of code.callersOf(fn).filter((each) => !isTestFile(fileOf(each)))) {
    if (ts.findAncestor(call, startsAll) !== undefined) return call;
    const caller = enclosingFunction(call);
    const above = caller === null ? undefined : findParallelCaller(code, caller, seen);
    if (above !== undefined) return above;
  }
  return undefined;
}

function startsAll(node: ts.Node): boolean {
  return ts.isCallExpression(node) && STARTS_ALL.test(methodOf(node));
}
