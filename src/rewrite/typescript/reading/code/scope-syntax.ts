/**
 * Recognises the scopes that rewrites have written, as calls and as decorators, in both spellings:
 *
 *     dualPublish(route, work)               @DualPublish(() => route)
 *     withOutbox({ stage, events }, work)    @WithOutbox({ stage, events })
 */
import { findImpliedStage, SCOPE_NAMES } from '../../../../core/scope-names.js';
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { propertyNameOf } from '../../../../editing/reachable.js';
import type { TraceFrame } from './steps.js';

/** True for a call that opens a scope. A project may have a `dualPublish` of its own, which takes no callback. */
export function isScopeCall(node: ts.Node): boolean {
  if (!ts.isCallExpression(node) || ts.isDecorator(node.parent) || !ts.isIdentifier(node.expression)) return false;
  const name = node.expression.text;
  return findImpliedStage(name) === null ? SCOPE_NAMES.includes(name) : node.arguments.slice(1).some(isFunctionNode);
}

/** Returns the call in a method's decorator that runs its body in a scope. Null if it has none. */
export function findScopeDecorator(node: ts.Node): ts.CallExpression | null {
  return decoratorsOf(node).flatMap((each) => readDecorator(each) ?? [])[0] ?? null;
}

/** Returns the call or the decorator of the scope whose work a frame runs. Null if there is none, and for the root. */
export function findFrameScope({ fn, site }: TraceFrame): ts.CallExpression | null {
  if (site === null) return null;
  return ts.isCallExpression(site) && fn.parent === site && isScopeCall(site) ? site : findScopeDecorator(fn);
}

/** Returns the text of a scope's option without its quotes, or null if the scope does not have it. */
export function findScopeOption(scope: ts.CallExpression, name: string): string | null {
  const options = scope.arguments.map(unwrap).filter(ts.isObjectLiteralExpression);
  const option = options.flatMap(({ properties }) => [...properties]).find((each) => propertyNameOf(each) === name);
  if (option === undefined) return null;
  if (!ts.isPropertyAssignment(option)) return option.getText();
  return ts.isStringLiteralLike(option.initializer) ? option.initializer.text : option.initializer.getText();
}

/** Returns the decorators of a function that open no scope. */
export function otherDecoratorsOf(node: ts.Node): readonly ts.Decorator[] {
  return decoratorsOf(node).filter((each) => readDecorator(each) === null);
}

/** True if a scope's call or decorator opens a scope of one write. */
export function isOneWriteScope(scope: ts.CallExpression): boolean {
  const { expression } = scope;
  const name = ts.isPropertyAccessExpression(expression) ? expression.name : expression;
  return findImpliedStage(name.getText()) !== null || (findScopeOption(scope, 'quiet') ?? 'false') !== 'false';
}

/** A decorator with such a name and other arguments is the project's own, and gives null. */
function readDecorator({ expression: call }: ts.Decorator): ts.CallExpression | null {
  if (!ts.isCallExpression(call)) return null;
  const name = call.expression.getText();
  const [first] = call.arguments;
  if (first === undefined) return null;
  if (findImpliedStage(name) !== null) return isFunctionNode(first) ? call : null;
  if (name !== 'WithOutbox' || !ts.isObjectLiteralExpression(first)) return null;
  return first.properties.some((each) => each.name?.getText() === 'stage') ? call : null;
}
