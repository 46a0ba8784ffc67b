/** Finds the analysed calls in a piece of code, and tells whether they use the database or a given handle. */
import type { Finding } from '../../../core/finding.js';
import type { ResolvedCall } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { findCall, isInside, unwrap } from '../../../editing/ast.js';
import { findVariable, referencedNames } from '../../../editing/scope.js';
import type { CodemodContext } from '../../engine/codemod.js';
import { rangeOf } from '../reading/code/steps.js';

/** A call of the analysis with its node. */
export interface LocatedCall {
  readonly call: ResolvedCall;
  readonly node: ts.CallExpression;
}

/** Returns the calls below some nodes, those in closures included. */
export function callsOf(roots: readonly ts.Node[], { analysis }: CodemodContext): readonly LocatedCall[] {
  return roots.flatMap((root) =>
    analysis.callsIn(rangeOf(root)).flatMap((call) => {
      const node = findCall(root.getSourceFile(), call.span);
      if (node === null || !isInside(node, root)) return [];
      return [{ call, node }];
    }),
  );
}

/** Whether the call, or what it calls, uses the database. */
export function usesDatabase({ effects }: ResolvedCall): boolean {
  return effects.write || effects.read;
}

/**
 * Whether an expression uses a handle (a variable such as a transaction's manager), directly or through local
 * variables. A row that was read or created through it does not count.
 */
export function mentionsHandle(node: ts.Node, handle: string, depth = 0): boolean {
  const names = referencedNames(node);
  if (names.has(handle)) return true;
  if (depth > 3) return false;
  return [...names].some((name) => {
    const declaration = findVariable(node, name);
    const value = declaration !== null && ts.isVariableDeclaration(declaration) ? declaration.initializer : undefined;
    return value !== undefined && !isData(unwrap(value)) && mentionsHandle(value, handle, depth + 1);
  });
}

/** Whether a value is a result, such as `await manager.find(…)` or `manager.create(…)`, and so is no handle. */
function isData(value: ts.Expression): boolean {
  return (
    ts.isAwaitExpression(value) ||
    (ts.isCallExpression(value) && /\.(?:create|merge|map)$/.test(value.expression.getText()))
  );
}

/** Returns the offset at which the handler publishes, or calls the helper that does. */
export function callSite({ publish }: Finding): number {
  return (publish.path[0] ?? publish).span.start;
}
