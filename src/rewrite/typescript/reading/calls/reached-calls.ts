/** Searches the calls that a call reaches through the project's own functions. It needs no trace. */
import type { ts } from '../../../../core/typescript.js';
import { callsIn } from '../../../../editing/ast.js';
import { oncePerView, type Code } from '../code/code.js';
import { calleeFunctions } from '../values/origins.js';

const MAX_DEPTH = 4;

/** Builds a memoized search for the calls that pass a test, among a call and those that it reaches. */
export function amongReachedCalls(
  test: (code: Code, call: ts.CallExpression) => boolean,
): (code: Code, start: ts.CallExpression) => readonly ts.CallExpression[] {
  const listIn = oncePerView((code, fn: ts.Node) => callsIn(fn).filter((call) => test(code, call)));
  return oncePerView((code, start: ts.CallExpression) => {
    const functions = new Set<ts.Node>(calleeFunctions(code, start));
    for (let depth = 1; depth < MAX_DEPTH; depth += 1)
      for (const fn of [...functions]) for (const callee of listCallees(code, fn)) functions.add(callee);
    const own = test(code, start) ? [start] : [];
    return [...new Set([...own, ...[...functions].flatMap((fn) => listIn(code, fn))])];
  });
}

const listCallees = oncePerView((code, fn: ts.Node): readonly ts.Node[] => [
  ...new Set(callsIn(fn).flatMap((call) => calleeFunctions(code, call))),
]);
