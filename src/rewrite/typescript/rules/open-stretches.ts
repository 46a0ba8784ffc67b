/** Lists the code that runs between a publish and the commit of the transaction around it, in the handler and its callers. */
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, type FunctionNode } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { levelsOf, type Level } from '../reading/code/steps.js';
import { readDecorators } from '../reading/trace/actions.js';

/** The part of a function from `site`, which is the publish or leads to it, up to the offset `end`. */
export interface Stretch {
  readonly fn: FunctionNode;
  readonly site: ts.Node;
  readonly end: number;
}

/** The innermost comes first. */
export function listOpenStretches(code: Code, publish: Level): readonly Stretch[] {
  const stack = levelsOf(publish).map(({ node }) => node);
  const sites = new Set(stack.slice(0, 1));
  const stretches: Stretch[] = [];
  for (const site of sites) {
    const fn = enclosingFunction(site);
    if (fn === null) continue;
    const commit = callsIn(fn).findLast((call) => call.pos >= site.end && endsTransaction(call, 'commit'));
    stretches.push({ fn, site, end: commit?.pos ?? fn.end });
    if (commit !== undefined || isTransactionBody(code, fn)) continue;
    for (const caller of listCallers(code, stack, site, fn)) sites.add(caller);
  }
  return stretches;
}

/** Returns the calls that run `fn`, which has `site`. The trace's `stack` knows them up to the region. Beyond it, all count. */
export function listCallers(
  code: Code,
  stack: readonly ts.Node[],
  site: ts.Node,
  fn: FunctionNode,
): readonly ts.Node[] {
  const traced = stack.includes(site) ? stack[stack.indexOf(site) + 1] : undefined;
  const host = traced ?? (ts.isCallOrNewExpression(fn.parent) ? fn.parent : undefined);
  const callers: readonly ts.Node[] = host === undefined ? code.callersOf(fn) : [host];
  return callers.filter((caller) => !code.isGenerated(caller.getSourceFile().fileName));
}

const ENDS = {
  commit: { method: /^commit(?:Transaction)?$/, statement: /^['"`]commit\b/i },
  rollback: { method: /^rollback(?:Transaction)?$|^abortTransaction$/, statement: /^['"`]rollback\b/i },
};

export function endsTransaction(call: ts.CallExpression, how: keyof typeof ENDS): boolean {
  const { method, statement } = ENDS[how];
  return method.test(methodOf(call)) || statement.test(call.arguments[0]?.getText() ?? '');
}

function isTransactionBody(code: Code, fn: FunctionNode): boolean {
  if (readDecorators(fn).isTransactional) return true;
  if (!ts.isCallExpression(fn.parent)) return false;
  return code.generatedName(fn.parent) === null && code.resolved(fn.parent)?.effects.transaction === true;
}
