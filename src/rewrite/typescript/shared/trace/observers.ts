/**
 * Inspects the callbacks in `client.emit(…).subscribe({ next, error })`. An executor is the callback of `new Promise`.
 * Its parameters `resolve` and `reject` are the settlers.
 */
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { isLogging, isTelemetry } from './external-calls.js';
import type { TraceFrame } from './trace.js';
import { isTail } from './uses.js';

type Observer = Readonly<Record<'next' | 'error' | 'complete', ts.Node | undefined>>;

/** Returns the callbacks of a `subscribe` call, passed by position or in an object. Null if that object has other members. */
export function observerOf({ arguments: [first, error, complete] }: ts.CallExpression): Observer | null {
  if (first === undefined || !ts.isObjectLiteralExpression(first)) return { next: first, error, complete };
  if (first.properties.some(({ name }) => !/^(?:next|error|complete)$/.test(name?.getText() ?? ''))) return null;
  const callback = (name: string): ts.Node | undefined => {
    const member = first.properties.find((each) => each.name?.getText() === name);
    return member !== undefined && ts.isPropertyAssignment(member) ? unwrap(member.initializer) : member;
  };
  return { next: callback('next'), error: callback('error'), complete: callback('complete') };
}

/** True if a callback does nothing but log, record telemetry, or call the `resolve` or `reject` of the frame's executor. */
export function onlyReports(callback: ts.Node, frame: TraceFrame): boolean {
  if (!isFunctionNode(callback))
    return isNullish(callback) || settlerOf(callback, frame) !== null || /^console\.\w+$/.test(callback.getText());
  const isPlain = (argument: ts.Node): boolean =>
    (!ts.isCallExpression(argument) ||
      /^(?:JSON\.stringify|String)$|\.toString$/.test(argument.expression.getText())) &&
    argument.forEachChild((child) => !isPlain(child)) !== true;
  const reports = (node: ts.Node | undefined): boolean => {
    if (node === undefined || isNullish(node)) return true;
    if (ts.isBlock(node)) return node.statements.every(reports);
    if (ts.isExpressionStatement(node) || ts.isReturnStatement(node)) return reports(node.expression);
    if (ts.isIfStatement(node))
      return isPlain(node.expression) && reports(node.thenStatement) && reports(node.elseStatement);
    if (ts.isConditionalExpression(node))
      return isPlain(node.condition) && reports(node.whenTrue) && reports(node.whenFalse);
    if (ts.isParenthesizedExpression(node)) return reports(node.expression);
    if (!ts.isCallExpression(node)) return false;
    return (
      (isLogging(node) || isTelemetry(node) || settlerOf(node.expression, frame) !== null) &&
      node.arguments.every(isPlain)
    );
  };
  return reports(callback.body);
}

/** True if a `.then(…)` or `.subscribe(…)` does not settle the enclosing `new Promise`, or does so last, in a form that `flowOf` can follow. */
export function canFollowSettling(continuation: ts.CallExpression, frame: TraceFrame): boolean {
  const names = identifiersIn(continuation).map((name) => settlerOf(name, frame));
  if (names.every((name) => name === null)) return true;
  const isObserver = continuation.expression.getText().endsWith('subscribe');
  const isNamed = isObserver || (frame.fn.parameters[1]?.name.getText() ?? 'reject') === 'reject';
  return isNamed && names.includes('resolve') && isTail(continuation, frame.fn);
}

/** Returns which parameter of the frame's `new Promise` a node names. */
export function settlerOf(node: ts.Node, { kind, fn }: TraceFrame): 'resolve' | 'reject' | null {
  const declaration = kind === 'executor' && ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (declaration === fn.parameters[0]) return 'resolve';
  if (declaration === fn.parameters[1]) return 'reject';
  return null;
}

export function isNullish(node: ts.Node | undefined): boolean {
  return node === undefined || /^(?:undefined|null)$/.test(node.getText());
}
