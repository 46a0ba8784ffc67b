import { ts } from '../../../core/typescript.js';
import { isFunctionNode } from '../../../editing/ast.js';
import { alwaysFails, hasExit } from '../reading/code/uses.js';

/** Returns the statements of a call's function that run in each run after it, up to the first that may return or jump. */
export function listCertainAfter(call: ts.Node): readonly ts.Statement[] {
  const certain: ts.Statement[] = [];
  for (let node = call; !ts.isSourceFile(node) && !isFunctionNode(node); node = node.parent) {
    const { parent } = node;
    if (ts.isReturnStatement(node)) break;
    if (!ts.isBlock(parent) && !ts.isCaseOrDefaultClause(parent)) continue;
    const rest = parent.statements.filter(({ pos }) => pos >= call.end);
    const exit = rest.findIndex((each) => hasExit(each) && !alwaysFails(each));
    // In `return fail()`, the call still runs.
    if (exit >= 0)
      return [...certain, ...rest.slice(0, exit), ...rest.slice(exit, exit + 1).filter(ts.isReturnStatement)];
    certain.push(...rest);
  }
  return certain;
}
