/**
 * Tells whether code depends on the result of a database read. In a transaction, a read misses what concurrent requests
 * have not committed yet. That matters if the code decides something by it, and not if it only logs or returns it:
 *
 *     await seats.insert(seat);
 *     if (await seats.findOne({ where: duplicate })) await cancel();
 */
import { ts } from '../../../../core/typescript.js';
import { findIn, isAssignment } from '../../../../editing/ast.js';
import { identifiersIn } from '../../../../editing/scope.js';
import { isLogging } from '../calls/observing-calls.js';
import { levelsOf, type Level, type TraceStep } from '../code/steps.js';

const MAX_DEPTH = 40;
/** Reads such as `findOneOrFail`, which check their own result. */
const THROWS_IF_EMPTY = /or(?:Fail|Throw)|rejectOnEmpty|throwIfNotFound|\.one(?:OrNone)?\(/i;

/** True if the handler does more with a read's result than return or log it, or if that is unknown. */
export function isInspected(read: TraceStep): boolean {
  return THROWS_IF_EMPTY.test(read.node.getText()) || isUsed(read.node, levelsOf(read), 0);
}

/**
 * Follows a value through variables, object literals and returns. `levels` is the call stack, innermost first. True
 * when unsure.
 */
function isUsed(value: ts.Node, levels: readonly Level[], depth: number): boolean {
  const { parent } = value;
  const [level, caller] = levels;
  if (level === undefined || depth > MAX_DEPTH) return true;
  if (ts.isExpressionStatement(parent) || (ts.isCallExpression(parent) && isLogging(parent))) return false;
  if (ts.isForOfStatement(parent)) return !onlyLogs(parent.statement);
  if (ts.isReturnStatement(parent) || ts.isArrowFunction(parent)) {
    if (ts.findAncestor(parent, ts.isFunctionLike) !== level.frame.fn) return true;
    return caller !== undefined && isUsed(caller.node, levels.slice(1), depth + 1);
  }
  if (ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name)) {
    const { name } = parent;
    return identifiersIn(level.frame.fn).some(
      (each) => each !== name && each.text === name.text && isUsed(each, levels, depth + 1),
    );
  }
  if (
    ts.isBinaryExpression(parent) &&
    isAssignment(parent) &&
    ts.isPropertyAccessExpression(parent.left) &&
    parent.right === value
  ) {
    // `order.items = value` counts as a use if the target is a field of `this`, or if a function on the stack mentions
    // `items` again.
    const { name } = parent.left;
    const readsProperty = (node: ts.Node): boolean => node !== name && ts.isMemberName(node) && node.text === name.text;
    return (
      parent.left.getText().startsWith('this.') ||
      levels.some(({ frame }) => findIn(frame.fn, readsProperty) !== undefined)
    );
  }
  return !carriesValue(parent) || isUsed(parent, levels, depth + 1);
}

function onlyLogs(body: ts.Statement): boolean {
  if (ts.isBlock(body)) return body.statements.every(onlyLogs);
  return ts.isExpressionStatement(body) && ts.isCallExpression(body.expression) && isLogging(body.expression);
}

/** True for a node whose value is, or contains, that of its child. */
function carriesValue(node: ts.Node): boolean {
  return [
    ts.isAwaitExpression,
    ts.isParenthesizedExpression,
    ts.isAsExpression,
    ts.isObjectLiteralElementLike,
    ts.isObjectLiteralExpression,
  ].some((test) => test(node));
}
