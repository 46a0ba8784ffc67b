/**
 * Recognises code that only reports the outcome of a send: it logs, counts, or tells an error tracker.
 *
 *   catch (error) { this.failures += 1; this.report(error); return false; }
 *
 * Such code undoes nothing, and no other code depends on its having run.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isAssignment, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { mayGuess } from '../../engine/guesses.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { effectOfCall } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { actionsBelow, actionsIn, readCall, readForeignCall } from '../reading/trace/actions.js';
import { calleeFunctions, endsOf } from '../reading/values/origins.js';

/** How many calls deep the project's own reporters are read. */
const MAX_DEPTH = 3;

const COUNTS = /^(?:h?incr(?:by)?|increment\w*|count\w*|record\w*|track\w*)$/i;
/** What a counter of failures is named after, unlike one of stock or credit. */
const STATISTICS = /fail|error|retr(?:y|ies)|metric|stat(?:s|istic)|monitor/i;
const REPORTS = /(?:^|\.)(?:report|notice|notify|capture|track|record|log|warn|error|critical)\w*$/i;
const CHANGES_COLLECTION = /^(?:push|unshift|enqueue|add|set|delete|clear|splice|shift|pop|assign)$/;

/** True if a block, a statement or a callback does nothing but report, return and throw. */
export function onlyReports(code: Code, root: ts.Node, depth = 0): boolean {
  if (depth > MAX_DEPTH) return false;
  if (isFunctionNode(root)) return root.body !== undefined && onlyReports(code, root.body, depth);
  const isHarmless = (action: ts.Node): boolean => {
    if (!ts.isCallExpression(action) && !ts.isAwaitExpression(action) && !ts.isThrowStatement(action)) return false;
    return (
      (!ts.isCallExpression(action) || isHarmlessCall(code, action, depth)) && actionsBelow(action).every(isHarmless)
    );
  };
  const changesState = (node: ts.Node): boolean => {
    if (ts.isDeleteExpression(node)) return true;
    if (ts.isPostfixUnaryExpression(node)) return !isStatistic(code, node.operand);
    if (!ts.isBinaryExpression(node) || !isAssignment(node) || isCount(code, node)) return false;
    return !ts.isIdentifier(node.left) || !isInside(findVariable(node, node.left.text) ?? root.parent, root);
  };
  return findIn(root, changesState) === undefined && actionsIn(root).every(isHarmless);
}

/** Like `onlyReports`, for the callback of a promise, which may be passed by name. */
export function callbackOnlyReports(code: Code, callback: ts.Node): boolean {
  if (!ts.isIdentifier(callback) && !ts.isPropertyAccessExpression(callback)) return onlyReports(code, callback);
  const values = endsOf(code, callback);
  return values.length > 0 && values.every((value) => isFunctionNode(value) && onlyReports(code, value));
}

function isHarmlessCall(code: Code, call: ts.CallExpression, depth: number): boolean {
  if (onlyObserves(code, call)) return true;
  const functions = calleeFunctions(code, call);
  if (functions.length > 0) return functions.every((fn) => onlyReports(code, fn, depth + 1));
  const { chain, generated } = readCall(code, call);
  const { usual, hasEffects } = readForeignCall(code, call);
  if (chain !== null || generated !== null || hasEffects) return false;
  const callbacks = call.arguments.map(unwrap).filter(isFunctionNode);
  if (!callbacks.every((fn) => onlyReports(code, fn, depth + 1))) return false;
  const settles = ts.isIdentifier(call.expression) && /^(?:resolve|reject)$/.test(call.expression.text);
  return isReport(code, call) || (usual === null && !settles && !CHANGES_COLLECTION.test(methodOf(call)));
}

/** True for `failures += 1` on a field or a module's variable. A local one may decide what its function does next. */
export function isCount(code: Code, node: ts.Node): boolean {
  if (!ts.isBinaryExpression(node)) return false;
  if (node.operatorToken.kind !== ts.SyntaxKind.PlusEqualsToken || !isStatistic(code, node.left)) return false;
  const variable = findVariable(node, /^[\w$]*/.exec(node.getText())?.[0] ?? '');
  return variable === null || enclosingFunction(variable) === null;
}

/** True for a library's call that counts a failure, or whose name says that it reports the error that it is given. */
export function isReport(code: Code, call: ts.Node): boolean {
  if (!ts.isCallExpression(call)) return false;
  if (COUNTS.test(methodOf(call)) && isStatistic(code, call)) return true;
  const [first] = call.arguments;
  const isGivenError = first !== undefined && /^(?:e|ex|err\w*|\w*Error|exception)$/.test(unwrap(first).getText());
  return (
    isGivenError &&
    REPORTS.test(call.expression.getText()) &&
    effectOfCall(code, call) === 'unknown' &&
    mayGuess(code.context, 'metric-call')
  );
}

function isStatistic(code: Code, node: ts.Node): boolean {
  return STATISTICS.test(node.getText()) && mayGuess(code.context, 'metric-call');
}
