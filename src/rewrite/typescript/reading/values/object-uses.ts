/**
 * Tells whether the object in a variable is still as it was made, because the code has only looked at it:
 *
 *     log.info(JSON.stringify(notice));
 *     if ('tag' in notice) forget(notice.tag);   // unchanged here
 *     send(notice);                              // may change it
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isAssignment, isInside } from '../../../../editing/ast.js';
import { assignedNames, findVariable, identifiersIn, isReference } from '../../../../editing/scope.js';
import { mayGuess } from '../../../engine/guesses.js';
import { oncePerView, type Code } from '../code/code.js';

/**
 * True if no use of a parameter or local variable can have changed its object when `use` reads it. A `use` that passes
 * the object on may be followed by a read at any time, so later uses count too.
 */
export const isUnchangedAt = oncePerView((code, use: ts.Identifier): boolean =>
  hasOnlyReads(code, use, !onlyReads(code, use)),
);

/** The same for a use that is known to end at once, such as the argument of a test. */
export function isUnchangedBefore(code: Code, use: ts.Identifier): boolean {
  return hasOnlyReads(code, use, false);
}

function hasOnlyReads(code: Code, use: ts.Identifier, countsLaterUses: boolean): boolean {
  const variable = findVariable(use, use.text);
  const fn = variable === null ? null : enclosingFunction(variable);
  if (variable === null || fn === null || assignedNames(fn).has(use.text)) return false;
  const isRepeated = (node: ts.Node): boolean | 'quit' =>
    isInside(variable, node) ? 'quit' : ts.isIterationStatement(node, false);
  const hasOrder = !countsLaterUses && enclosingFunction(use) === fn && ts.findAncestor(use, isRepeated) === undefined;
  const mayChangeIt = (other: ts.Identifier): boolean => {
    if (other.text === 'arguments') return true;
    if (other.text !== use.text || other === use || other === variable.name || !isReference(other)) return false;
    const isLater = hasOrder && other.pos >= use.end && enclosingFunction(other) === fn;
    return !isLater && findVariable(other, other.text) === variable && !onlyReads(code, other);
  };
  return !identifiersIn(fn).some(mayChangeIt);
}

const READING_CALL = /^(?:JSON\.stringify|Object\.(?:keys|values|entries)|Array\.isArray|console\.\w+)$/;
const LOG_CALL = /(?:^|\.)_?(?:log|\w*[lL]ogger)\.(?:log|info|debug|verbose|trace|warn|error)$/;

/** True for a use that neither changes the object's own properties nor gives the object to other code. */
function onlyReads(code: Code, use: ts.Node): boolean {
  const { parent } = use;
  if (ts.isParenthesizedExpression(parent) || ts.isAsExpression(parent) || ts.isNonNullExpression(parent))
    return onlyReads(code, parent);
  if (ts.isPropertyAccessExpression(parent) || ts.isElementAccessExpression(parent)) return isPropertyRead(parent);
  if (ts.isBinaryExpression(parent)) {
    const operator = parent.operatorToken.getText();
    return /^(?:in|[=!]==?)$/.test(operator) || (operator === '&&' && parent.left === use);
  }
  if (ts.isVariableDeclaration(parent)) return ts.isObjectBindingPattern(parent.name);
  if (ts.isConditionalExpression(parent)) return parent.condition === use;
  if (ts.isShorthandPropertyAssignment(parent) || ts.isPropertyAssignment(parent)) return isShown(code, parent.parent);
  return (
    ts.isIfStatement(parent) ||
    ts.isPrefixUnaryExpression(parent) ||
    ts.isTypeOfExpression(parent) ||
    ts.isSpreadAssignment(parent) ||
    isShown(code, use)
  );
}

/** True for an argument of a log, or of a built-in function that only reads it. */
function isShown(code: Code, { parent: call }: ts.Node): boolean {
  const callee = ts.isCallExpression(call) ? call.expression.getText() : '';
  return READING_CALL.test(callee) || (LOG_CALL.test(callee) && mayGuess(code.context, 'logger-call'));
}

/** False for the target of an assignment, also in a pattern, and for a method that is called. */
function isPropertyRead(member: ts.Node): boolean {
  const { parent } = member;
  if (ts.isParenthesizedExpression(parent) || ts.isAsExpression(parent) || ts.isNonNullExpression(parent))
    return isPropertyRead(parent);
  if (ts.isCallExpression(parent)) return parent.expression !== member;
  if (ts.isPrefixUnaryExpression(parent)) return parent.operator === ts.SyntaxKind.ExclamationToken;
  if (ts.isPostfixUnaryExpression(parent) || ts.isDeleteExpression(parent)) return false;
  if (ts.isForOfStatement(parent) || ts.isForInStatement(parent)) return parent.expression === member;
  if (ts.isPropertyAccessExpression(parent)) return true;
  const isTarget = (node: ts.Node): boolean | 'quit' => {
    if (ts.isStatement(node)) return 'quit';
    return ts.isBinaryExpression(node) && isAssignment(node) && isInside(member, node.left);
  };
  return !ts.isTaggedTemplateExpression(parent) && ts.findAncestor(parent, isTarget) === undefined;
}
