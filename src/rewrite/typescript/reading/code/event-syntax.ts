/** Recognises the calls of the explicit form: `const event = outboxEvent(…)`, `event.store(…)` and `event.send()`. */
import { ts } from '../../../../core/typescript.js';
import { callsIn, enclosingFunction, isFunctionNode, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable, moduleNames } from '../../../../editing/scope.js';

export function isEventCall(node: ts.Node): node is ts.CallExpression {
  return ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === 'outboxEvent';
}

/** True for a call of `transaction` in a patch by hand that has no imports yet. */
export function isUnimportedTransaction(node: ts.Node): boolean {
  const name = 'transaction';
  const isNamed = ts.isCallExpression(node) && ts.isIdentifier(node.expression) && node.expression.text === name;
  return isNamed && findVariable(node, name) === null && !moduleNames(node.getSourceFile()).has(name);
}

/** If a call is this method of an event, returns the call of `outboxEvent` that has made it. Otherwise null. */
export function findEventOf(
  { expression }: ts.CallExpression,
  method: 'store' | 'send' | 'discard',
): ts.CallExpression | null {
  if (!ts.isPropertyAccessExpression(expression) || expression.name.text !== method) return null;
  const { expression: receiver } = expression;
  const value = ts.isIdentifier(receiver) ? findVariable(receiver, receiver.text)?.initializer : undefined;
  return value !== undefined && isEventCall(value) ? value : null;
}

/** Returns the publishers that are passed to the `store` calls of an event. */
export function listStoredPublishers(event: ts.CallExpression): readonly FunctionNode[] {
  return callsIn(enclosingFunction(event) ?? event)
    .filter((call) => findEventOf(call, 'store') === event)
    .flatMap((call): readonly ts.Node[] => call.arguments)
    .filter(isFunctionNode);
}
