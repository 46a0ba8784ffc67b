/** What code does with the error of a send. */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, isInside, unwrap } from '../../../editing/ast.js';
import { onlyLogs } from '../shared/rules/deferral.js';
import { isLogging, methodOf } from '../shared/trace/external-calls.js';
import { ancestorsOf, levelsOf, type Level } from '../shared/trace/trace.js';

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

export function catchesAt(level: Level): readonly Catch[] {
  return ancestorsOf(level).flatMap((node) => {
    const body = findCatchBody(node, level.node);
    if (body === undefined) return [];
    return { frame: level.frame, node, body };
  });
}

/** Returns the code of `host` that runs when `inner` fails. */
function findCatchBody(host: ts.Node, inner: ts.Node): ts.Node | undefined {
  if (ts.isTryStatement(host) && isInside(inner, host.tryBlock)) return host.catchClause?.block;
  if (ts.isCallExpression(host) && isInside(inner, host.expression)) return rejectionCallbackOf(host);
  return undefined;
}

function rejectionCallbackOf(call: ts.CallExpression): ts.Node | undefined {
  const given = { catch: call.arguments.at(-1), tapCatch: call.arguments.at(-1), then: call.arguments[1] }[
    methodOf(call)
  ];
  if (given === undefined) return undefined;
  return unwrap(given);
}

function statementsOf({ body }: Catch): readonly ts.Node[] {
  const inner = isFunctionNode(body) ? (body.body ?? body) : body;
  return ts.isBlock(inner) ? inner.statements : [inner];
}

/** True for `catch (error) { log(error); }`, also with a bare `return` at its end. */
export function isLogOnly(each: Catch): boolean {
  if (/^(?:console|\w*[lL]ogger)\.\w+$|^noop$/.test(each.body.getText())) return true;
  const isBareReturn = (node: ts.Node): boolean => ts.isReturnStatement(node) && node.expression === undefined;
  // A `return` counts only in a helper: in the handler's own frame it would skip the rest of the handler.
  return statementsOf(each).every((node) => isLog(node) || (each.frame.parent !== null && isBareReturn(node)));
}

/** True for `catch (error) { log(error); throw error; }`. */
export function passesOn(each: Catch): boolean {
  const statements = statementsOf(each);
  const last = statements.at(-1);
  if (last === undefined || !ts.isThrowStatement(last)) return false;
  return last.expression.getText() === findErrorName(each) && statements.slice(0, -1).every(isLog);
}

function findErrorName({ body }: Catch): string | undefined {
  if (ts.isCatchClause(body.parent)) return body.parent.variableDeclaration?.name.getText();
  if (isFunctionNode(body)) return body.parameters[0]?.name.getText();
  return undefined;
}

/** Also true for a declaration that only prepares a log line, such as `const text = error.message;`. */
export function isLog(node: ts.Node): boolean {
  if (!ts.isVariableStatement(node)) return onlyLogs(node);
  const acts = (each: ts.Node): boolean =>
    ts.isAwaitExpression(each) ||
    (ts.isCallExpression(each) && !isLogging(each) && !/^(?:String|JSON\.stringify)$/.test(each.expression.getText()));
  return findIn(node, acts) === undefined;
}
