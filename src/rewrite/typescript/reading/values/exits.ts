/**
 * Finds the exits of a list of statements: each `return`, `break` and `continue` that leaves it. When the statements
 * move into the callback of a scope, a `return` would leave only that callback, and a `break` would not compile, so the
 * rewrite has to carry each exit over. For that it also has to know whether a `return` passes on a promise.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isAsync,
  isInside,
  unwrap,
  walk,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { isPromise } from '../code/bluebird.js';
import { findChain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { isContinuation } from '../code/uses.js';

export type Exit = ts.ReturnStatement | ts.BreakOrContinueStatement;

/** Returns each `return`, `break` and `continue` of `fn` that jumps out of `statements`. */
export function findExits(fn: FunctionNode, statements: readonly ts.Node[]): readonly Exit[] {
  const exits: Exit[] = [];
  const visit = (node: ts.Node): void => {
    const isJump = ts.isBreakOrContinueStatement(node) && !statements.some((each) => isInside(targetOf(node), each));
    if ((isJump || ts.isReturnStatement(node)) && enclosingFunction(node) === fn) exits.push(node);
  };
  for (const statement of statements) {
    visit(statement);
    walk(statement, visit);
  }
  return exits;
}

/** Returns the `return` statements of a function, in their order. */
export const listReturns = oncePerObject((fn: FunctionNode): readonly ts.ReturnStatement[] =>
  findExits(fn, fn.body === undefined ? [] : [fn.body]).filter(ts.isReturnStatement),
);

/** Returns the loop, `switch` or labelled statement that a `break` or `continue` refers to. */
export function targetOf(jump: ts.BreakOrContinueStatement): ts.Node {
  const isTarget = (node: ts.Node): boolean => {
    if (jump.label === undefined)
      return ts.isIterationStatement(node, false) || (ts.isBreakStatement(jump) && ts.isSwitchStatement(node));
    return ts.isLabeledStatement(node) && node.label.text === jump.label.text;
  };
  return ts.findAncestor(jump, isTarget) ?? jump.getSourceFile();
}

/** Whether no path reaches the end of a statement. */
export function alwaysExits(statement: ts.Statement | undefined): boolean {
  if (statement === undefined) return false;
  if (ts.isBlock(statement)) return alwaysExits(statement.statements.at(-1));
  if (ts.isIfStatement(statement)) return [statement.thenStatement, statement.elseStatement].every(alwaysExits);
  if (ts.isSwitchStatement(statement)) {
    const { clauses } = statement.caseBlock;
    const breaks = findIn(statement, (node) => ts.isBreakStatement(node) && targetOf(node) === statement);
    return clauses.some(ts.isDefaultClause) && breaks === undefined && alwaysExits(clauses.at(-1)?.statements.at(-1));
  }
  if (ts.isTryStatement(statement))
    return [statement.tryBlock, statement.catchClause?.block ?? statement.tryBlock].every(alwaysExits);
  return ts.isReturnStatement(statement) || ts.isThrowStatement(statement) || ts.isBreakOrContinueStatement(statement);
}

/** True if an exit may return a promise without awaiting it, as `return save(order)` does. */
export function returnsPromise(code: Code, exit: Exit): boolean {
  return ts.isReturnStatement(exit) && exit.expression !== undefined && mayBePromise(code, exit.expression, []);
}

/**
 * Guesses whether a value is a promise. `enteredFunctions` are the callees followed so far; inside one, a value of
 * unknown origin counts as a promise.
 */
function mayBePromise(code: Code, expression: ts.Expression, enteredFunctions: readonly ts.Node[]): boolean {
  const node = unwrap(expression);
  const test = (inner: ts.Expression): boolean => mayBePromise(code, inner, enteredFunctions);
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].some(test);
  if (ts.isBinaryExpression(node))
    return /^(?:&&|\|\||\?\?|,|=)$/.test(node.operatorToken.getText()) && [node.left, node.right].some(test);
  if (ts.isNewExpression(node)) return /Promise$|^Bluebird$/.test(node.expression.getText());
  if (ts.isCallExpression(node)) return isPromise(node) || callMayBePromise(code, node, enteredFunctions);
  if (ts.isIdentifier(node)) {
    const value = findVariable(node, node.text)?.initializer;
    if (value !== undefined && value.end <= node.pos) return test(value);
    return enteredFunctions.length > 0 && node.text !== 'undefined';
  }
  const isMember = ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node);
  return ts.isTaggedTemplateExpression(node) || (isMember && enteredFunctions.length > 0);
}

function callMayBePromise(code: Code, node: ts.CallExpression, enteredFunctions: readonly ts.Node[]): boolean {
  const callee = code.resolved(node)?.callee;
  const text = node.expression.getText();
  if (/^(?:Promise|Bluebird)\./.test(text)) return true;
  if (isContinuation(methodOf(node))) return true;
  if (findChain(code, node) !== null) return true;
  // Any library call may return a promise, except those on the HTTP response or on a class or global such as `JSON`,
  // conversions and `next`.
  if (callee?.kind !== 'project')
    return !/^(?:(?:res|response|reply|[A-Z]\w*)\.|(?:String|Number|Boolean|next)$)/.test(text);
  return callee.functions.some(({ span }) => {
    const fn = code.functionAt(span);
    if (fn?.body === undefined || isAsync(fn) || enteredFunctions.includes(fn)) return true;
    const values = ts.isBlock(fn.body) ? findExits(fn, [fn.body]).flatMap(returnedValuesOf) : [fn.body];
    return values.some((value) => mayBePromise(code, value, [...enteredFunctions, fn]));
  });
}

function returnedValuesOf(exit: Exit): readonly ts.Expression[] {
  return ts.isReturnStatement(exit) && exit.expression !== undefined ? [exit.expression] : [];
}
