/**
 * Resolves a callee or an argument to the functions that it can be on the current call stack. The analysis merges all
 * callers of a helper, so it lists every callback that anyone passes. The tracer must enter only this caller's:
 *
 *     const withRetry = (work) => work();   // the analysis lists both callbacks for `work()`
 *     withRetry(() => save(order));
 *     withRetry(() => sendMail(user));
 *
 * `frame.kind === 'call'` means that the frame's function was called directly, and not as a library's callback, so
 * `frame.site` shows its arguments.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, isInside, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { assignedNames, findVariable } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { fileOf, type TraceFrame } from '../code/steps.js';
import { follow } from './constants.js';
import { findConstructorArgument } from './constructor-arguments.js';
import { makersOf } from './makers.js';
import { calleeFunctions, endsOf } from './origins.js';

/** Returns the functions behind a literal, a name, a parameter, `method.bind(this)` or a call that returns one. */
export function functionsOf(code: Code, value: ts.Expression, frame: TraceFrame): readonly FunctionNode[] {
  const { node } = follow(code, { node: value, frame });
  if (ts.isCallExpression(node) && methodOf(node) === 'bind' && ts.isPropertyAccessExpression(node.expression))
    return endsOf(code, node.expression.expression).filter(isFunctionNode);
  const returned = ts.isCallExpression(node) ? makersOf(code, { node, frame }).map((each): ts.Node => each.node) : [];
  if (returned.length > 0 && returned.every(isFunctionNode)) return returned;
  return endsOf(code, node)
    .filter(isFunctionNode)
    .filter((fn) => !ts.isGetAccessor(fn));
}

/** Returns the parameter that an expression names, or null if it is anything else. */
export const parameterOf = oncePerObject((expression: ts.Expression): ts.ParameterDeclaration | null => {
  const node = unwrap(expression);
  const declaration = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (declaration === null || !ts.isParameter(declaration)) return null;
  return declaration;
});

/** True for `undefined`, `null`, or a parameter without a default that the current call site omits. */
export function isOmitted(code: Code, expression: ts.Expression, frame: TraceFrame): boolean {
  const { node, frame: holder } = follow(code, { node: expression, frame });
  const parameter = parameterOf(node);
  if (parameter === null) return /^(?:undefined|null)$/.test(node.getText());
  const { fn, site, kind } = holder ?? frame;
  if (fn !== parameter.parent || kind !== 'call' || site === null || !ts.isCallExpression(site)) return false;
  return (
    parameter.initializer === undefined &&
    !assignedNames(fn).has(node.getText()) &&
    !site.arguments.some(ts.isSpreadElement) &&
    site.arguments.length <= fn.parameters.indexOf(parameter)
  );
}

/**
 * Narrows a call's possible callees, which the analysis merges over all callers, to those of the current call stack.
 * `listed` are the analysis's callees.
 */
export function calleesOf(
  code: Code,
  call: ts.CallExpression,
  frame: TraceFrame,
  listed: readonly FunctionNode[],
): readonly FunctionNode[] {
  const { expression } = call;
  if (parameterOf(expression) !== null) {
    if (isGuardedByOmittedArgument(code, call, frame)) return [];
    const bound = functionsOf(code, expression, frame);
    if (bound.length > 0 || isOmitted(code, expression, frame)) return bound;
  }
  const given = listed.length > 1 ? findConstructorArgument(code, expression, frame) : null;
  const callback = given && follow(code, given).node;
  if (callback !== null && isFunctionNode(callback)) return [callback];
  const reachable = listed.filter((fn) => mayBePassedOnStack(fn, frame));
  return reachable.length < listed.length && comesFromCaller(code, expression, frame) ? reachable : listed;
}

/** True for `work(outer)` in `outer ? work(outer) : db.transaction(work)` if the current caller omits `outer`. */
function isGuardedByOmittedArgument(code: Code, call: ts.CallExpression, frame: TraceFrame): boolean {
  const [outer] = call.arguments;
  const isGuard = (node: ts.Node): boolean => {
    if (ts.isIfStatement(node))
      return isInside(call, node.thenStatement) && node.expression.getText() === outer?.getText();
    return (
      ts.isConditionalExpression(node) && isInside(call, node.whenTrue) && node.condition.getText() === outer?.getText()
    );
  };
  return outer !== undefined && isOmitted(code, outer, frame) && ts.findAncestor(call, isGuard) !== undefined;
}

/** Whether a call runs callbacks that other code has registered before. */
export function callsListeners(code: Code, call: ts.CallExpression, frame: TraceFrame): boolean {
  const isRegistered = (fn: ts.Node): boolean => isFunctionNode(fn) && !mayBePassedOnStack(fn, frame);
  return calleeFunctions(code, call).some(isRegistered) && !comesFromCaller(code, call.expression, frame);
}

/**
 * True if the callee comes from a caller's argument. Any other, such as an element of a listener list, may be any
 * function ever stored there.
 */
function comesFromCaller(code: Code, callee: ts.Expression, frame: TraceFrame): boolean {
  let base = follow(code, { node: callee, frame }).node;
  while (ts.isPropertyAccessExpression(base) || ts.isElementAccessExpression(base)) base = unwrap(base.expression);
  const declaration = ts.isIdentifier(base) ? findVariable(base, base.text) : null;
  if (declaration === null) return false;
  const holder = ts.findAncestor(declaration, (node) => ts.isParameter(node) || ts.isVariableDeclaration(node));
  if (holder === undefined || !ts.isParameter(holder)) return false;
  for (let current: TraceFrame | null = frame; current !== null; current = current.parent)
    if (current.fn === holder.parent) return current.kind === 'call';
    // The trace began inside that function, as in the work of a scope, so its callers are unknown.
    else if (current.parent === null && ts.findAncestor(current.fn, (node) => node === holder.parent)) return false;
  // The parameter belongs to a function that has already returned, such as a decorator that wraps methods.
  return true;
}

/**
 * False only for an inline callback written in a function that is not on the call stack, which therefore belongs to
 * another caller.
 */
function mayBePassedOnStack(fn: FunctionNode, frame: TraceFrame): boolean {
  if (!ts.isCallExpression(fn.parent) || !fn.parent.arguments.includes(fn as ts.Expression)) return true;
  if (ts.findAncestor(fn.parent, isFunctionNode) === undefined) return true;
  for (let current: TraceFrame | null = frame; current !== null; current = current.parent)
    if (isInside(fn, current.fn) && fileOf(current.fn) === fileOf(fn)) return true;
  return false;
}

/** Returns the functions inside the callee of `const load = memoize(async () => …); load()`. */
export function wrappedFunctionsOf(code: Code, { expression }: ts.CallExpression): readonly FunctionNode[] {
  return endsOf(code, expression)
    .filter(ts.isCallExpression)
    .flatMap((wrapper) => wrapper.arguments.flatMap((argument) => endsOf(code, argument)))
    .filter(isFunctionNode);
}
