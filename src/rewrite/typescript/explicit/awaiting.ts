/**
 * Reads the statement that awaits a write or a transaction, and does no more than keep its result or replace its error:
 *
 *   const order = await insert(input);
 *   [order] = await insert(input);
 *   order = (await insert(input)).rows[0];
 *   await insert(input).catch((cause) => { throw new OrderError(cause); });
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { bindingNames, findVariable, identifiersIn, isReference, referencedNames } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe } from '../reading/code/steps.js';
import { alwaysFails, isRejection } from '../reading/code/uses.js';

export type Target = ts.BindingName | ts.ArrayLiteralExpression | ts.ObjectLiteralExpression;

export interface AwaitingStatement {
  /** What is awaited, without its `catch`. */
  readonly value: ts.Expression;
  /** The call of `catch` on it, whose callback always throws. */
  readonly catching: ts.CallExpression | null;
  /** What receives the result. */
  readonly target: Target | null;
  /** The variables of the target. */
  readonly names: readonly string[];
  readonly isAssignment: boolean;
  /** The target gets only a part of the result. */
  readonly takesPart: boolean;
}

/** The parts of a result that are missing only if no row was written. */
const PART = /^(?:\.rows)?(?:\[0\])?(?:\.(?:_?id|count|rowCount))?$/;

/** Returns null for any other statement. */
export function readAwaiting(statement: ts.Statement): AwaitingStatement | null {
  if (ts.isVariableStatement(statement)) {
    const [only, other] = statement.declarationList.declarations;
    const isVar = (statement.declarationList.flags & (ts.NodeFlags.Let | ts.NodeFlags.Const)) === 0;
    if (only?.initializer === undefined || other !== undefined || isVar) return null;
    return readValue(only.initializer, { target: only.name, names: bindingNames(only.name), isAssignment: false });
  }
  if (!ts.isExpressionStatement(statement)) return null;
  const expression = unwrap(statement.expression);
  if (!ts.isBinaryExpression(expression))
    return readValue(expression, { target: null, names: [], isAssignment: false });
  const { left: target, operatorToken, right } = expression;
  const isTarget =
    ts.isIdentifier(target) || ts.isArrayLiteralExpression(target) || ts.isObjectLiteralExpression(target);
  const names = listAssigned(target);
  if (operatorToken.kind !== ts.SyntaxKind.EqualsToken || !isTarget || !names.every((name) => name !== null))
    return null;
  return readValue(right, { target, names, isAssignment: true });
}

/** Refuses an assignment that a function may read. Called by the moved publish, it would run before the variable has its value. */
export function checkCapturedTargets(statement: ts.Statement, { isAssignment, names }: AwaitingStatement): void {
  const own = enclosingFunction(statement);
  for (const name of isAssignment ? names : []) {
    const variable = findVariable(statement, name);
    const scope = (variable && enclosingFunction(variable)) ?? statement.getSourceFile();
    const isEarlierReader = (use: ts.Identifier): boolean => {
      const reader = ts.findAncestor(use, (node) => isFunctionNode(node) && enclosingFunction(node) === own);
      if (own === null || !isInside(use, own)) return enclosingFunction(use) !== enclosingFunction(variable ?? scope);
      return reader !== undefined && (reader.end <= statement.pos || ts.isFunctionDeclaration(reader));
    };
    const use = identifiersIn(scope).find(
      (each) =>
        each.text === name && isReference(each) && findVariable(each, name) === variable && isEarlierReader(each),
    );
    if (use !== undefined)
      refuse(
        'reassigned-variable',
        `${describe(statement)} sets a variable that another function reads: ${describe(use)}.`,
      );
  }
}

/** Refuses an assignment inside the transaction that a `catch` or `finally` reads: after a failed commit, it would see a row that is gone. */
export function checkFailureReaders(statement: ts.Statement, { names, catching }: AwaitingStatement): void {
  const readers: (ts.Node | undefined)[] = [catching?.arguments[0]];
  for (let node: ts.Node = statement; !isFunctionNode(node) && !ts.isSourceFile(node); node = node.parent)
    if (ts.isTryStatement(node.parent) && node.parent.tryBlock === node)
      readers.push(node.parent.catchClause, node.parent.finallyBlock);
  const reader = readers.find((each) => each !== undefined && names.some((name) => referencedNames(each).has(name)));
  if (reader !== undefined)
    refuse(
      'reassigned-variable',
      `If the commit fails, ${describe(reader)} would read the result of ${describe(statement)}.`,
    );
}

/** Returns the variables of a pattern, and null for each part that a declaration could not have, or that computes. */
function listAssigned(node: ts.Node): readonly (string | null)[] {
  if (ts.isIdentifier(node)) return [node.text];
  if (ts.isOmittedExpression(node)) return [];
  if (ts.isArrayLiteralExpression(node)) return node.elements.flatMap(listAssigned);
  if (ts.isObjectLiteralExpression(node)) return node.properties.flatMap(listAssigned);
  if (ts.isPropertyAssignment(node) && !ts.isComputedPropertyName(node.name)) return listAssigned(node.initializer);
  const isShorthand = ts.isShorthandPropertyAssignment(node) && node.objectAssignmentInitializer === undefined;
  return [isShorthand ? node.name.text : null];
}

function readValue(
  written: ts.Expression,
  receiver: Pick<AwaitingStatement, 'target' | 'names' | 'isAssignment'>,
): AwaitingStatement | null {
  const whole = unwrap(written);
  let start = whole;
  while (ts.isPropertyAccessExpression(start) || ts.isElementAccessExpression(start)) start = start.expression;
  const awaiting = unwrap(start);
  if (!ts.isAwaitExpression(awaiting) || !PART.test(whole.getText().slice(start.getWidth()))) return null;
  const { expression } = awaiting;
  const read = { ...receiver, takesPart: start !== whole };
  const isCaught = ts.isCallExpression(expression) && ts.isPropertyAccessExpression(expression.expression);
  return isCaught && replacesError(expression) && !read.takesPart
    ? { ...read, value: expression.expression.expression, catching: expression }
    : { ...read, value: expression, catching: null };
}

function replacesError(call: ts.CallExpression): boolean {
  const [callback, other] = call.arguments;
  if (methodOf(call) !== 'catch' || callback === undefined || other !== undefined || !isFunctionNode(callback))
    return false;
  const { body } = callback;
  return body !== undefined && (ts.isBlock(body) ? alwaysFails(body) : isRejection(body));
}
