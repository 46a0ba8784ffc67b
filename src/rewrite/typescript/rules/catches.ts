/**
 * Finds the `catch` blocks and rejection callbacks that receive the error of a step, and classifies them.
 *
 * A scope of one write may make a send later than the code did, so that its error misses a `catch`. That is harmless if the
 * `catch` only logs or rethrows.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { mayGuess } from '../../engine/guesses.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { ancestorsOf, levelsOf, type Level } from '../reading/code/steps.js';
import { onlyLogs } from './deferral.js';

/** Code that gets an error: the `catch` of a `try`, or a callback of a promise. */
export interface Catch extends Level {
  /** The `try` statement, or the call of `catch` or `then`. */
  readonly node: ts.Node;
  /** The block or the callback that runs. */
  readonly body: ts.Node;
}

/** Returns the catches around a step, innermost first. */
export function catchesAround(step: Level): readonly Catch[] {
  return levelsOf(step).flatMap(catchesAt);
}

/** Returns the catches around a node within its own function, innermost first. */
export function catchesAt(level: Level): readonly Catch[] {
  return ancestorsOf(level).flatMap((node) => {
    const body = findCatchBody(node, level.node);
    if (body === undefined) return [];
    return { frame: level.frame, node, body };
  });
}

/** Returns the code of `host` that runs when `inner` fails. */
function findCatchBody(ancestor: ts.Node, inner: ts.Node): ts.Node | undefined {
  if (ts.isTryStatement(ancestor) && isInside(inner, ancestor.tryBlock)) return ancestor.catchClause?.block;
  if (ts.isCallExpression(ancestor) && isInside(inner, ancestor.expression)) return rejectionCallbackOf(ancestor);
  return undefined;
}

/** Returns `onError` of `.catch(onError)`, Bluebird's `.tapCatch(onError)` or `.then(onValue, onError)`. */
function rejectionCallbackOf(call: ts.CallExpression): ts.Node | undefined {
  const callback = { catch: call.arguments.at(-1), tapCatch: call.arguments.at(-1), then: call.arguments[1] }[
    methodOf(call)
  ];
  if (callback === undefined) return undefined;
  return unwrap(callback);
}

export function statementsOf({ body }: Catch): readonly ts.Node[] {
  const inner = isFunctionNode(body) ? (body.body ?? body) : body;
  return ts.isBlock(inner) ? inner.statements : [inner];
}

/** True for `catch (error) { log(error); }`, also with a bare `return` at its end. */
export function isLogOnly(code: Code, handler: Catch): boolean {
  // A callback that is passed by name, as in `.catch(console.error)`.
  const name = handler.body.getText();
  if (/^console\.\w+$/.test(name)) return true;
  if (/^\w*[lL]ogger\.\w+$|^noop$/.test(name)) return mayGuess(code.context, 'logger-call');
  const isBareReturn = (node: ts.Node): boolean => ts.isReturnStatement(node) && node.expression === undefined;
  // A `return` counts only in a helper: in the handler's own frame it would skip the rest of the handler.
  return statementsOf(handler).every(
    (node) => isLog(code, node) || (handler.frame.parent !== null && isBareReturn(node)),
  );
}

/** True for `catch (error) { log(error); throw error; }`. */
export function passesOn(code: Code, handler: Catch): boolean {
  const statements = statementsOf(handler);
  const last = statements.at(-1);
  if (last === undefined || !ts.isThrowStatement(last)) return false;
  return (
    last.expression.getText() === findErrorName(handler) && statements.slice(0, -1).every((each) => isLog(code, each))
  );
}

export function findErrorName({ body }: Catch): string | undefined {
  if (ts.isCatchClause(body.parent)) return body.parent.variableDeclaration?.name.getText();
  if (isFunctionNode(body)) return body.parameters[0]?.name.getText();
  return undefined;
}

/** True for a log statement, or a declaration that only prepares one, such as `const text = error.message;`. */
export function isLog(code: Code, node: ts.Node): boolean {
  if (!ts.isVariableStatement(node)) return onlyLogs(code, node);
  const hasSideEffect = (inner: ts.Node): boolean =>
    ts.isAwaitExpression(inner) ||
    (ts.isCallExpression(inner) &&
      !onlyObserves(code, inner) &&
      !/^(?:String|JSON\.stringify)$/.test(inner.expression.getText()));
  return findIn(node, hasSideEffect) === undefined;
}
