/**
 * Recognizes the statements that the explicit form's handler and inbox codemods both need: those that only log or read,
 * `return` statements, and TypeORM's two kinds of transaction, a callback and a query runner.
 */
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  isAsync,
  isStatementList,
  unwrap,
  walk,
  type FunctionNode,
  type StatementList,
} from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { isLogging } from '../reading/calls/observing-calls.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe } from '../reading/code/steps.js';
import { checkMovable } from '../writing/edits/wrap.js';
import { findExits } from '../reading/values/exits.js';
import { enforce } from './judge.js';

export function isLogStatement(statement: ts.Statement | undefined): boolean {
  if (statement === undefined || !ts.isExpressionStatement(statement)) return false;
  return ts.isCallExpression(statement.expression) && isLogging(statement.expression);
}

/** Returns the `return` statements of a node's own function. */
export function returnsIn(root: ts.Node): readonly ts.ReturnStatement[] {
  if (ts.isReturnStatement(root)) return [root];
  const found: ts.ReturnStatement[] = [];
  walk(root, (node) => {
    if (ts.isReturnStatement(node)) found.push(node);
    return !ts.isFunctionLike(node);
  });
  return found;
}

/** Refuses statements whose meaning would change in a callback, or that would then be awaited. */
export function guardMovable(fn: FunctionNode, list: StatementList, [first, ...rest]: readonly ts.Statement[]): void {
  const verdict = new Verdict({});
  if (first === undefined) return;
  const promises = findExits(fn, [first, ...rest]).filter(
    (exit) =>
      ts.isReturnStatement(exit) && exit.expression !== undefined && ts.isCallExpression(unwrap(exit.expression)),
  );
  checkMovable({ fn, list, statements: [first, ...rest], isReturned: false, promises }, verdict);
  enforce(verdict);
}

/** A statement of the shape `[const x = |return ][await] manager.transaction(async (manager) => { … })`. */
export interface CallbackTransaction {
  readonly call: ts.CallExpression;
  readonly callback: FunctionNode;
  readonly body: ts.Block;
  readonly statement: ts.Statement;
  /** The block that the statement is in. */
  readonly list: StatementList;
}

/** Reads a `transaction(…)` call, and refuses any other shape than the above. */
export function readCallbackTransaction(call: ts.CallExpression): CallbackTransaction {
  const named = describe(call.expression);
  const callback = call.arguments.at(-1);
  const isInPlace = callback !== undefined && (ts.isArrowFunction(callback) || ts.isFunctionExpression(callback));
  if (!isInPlace || !ts.isBlock(callback.body) || !isAsync(callback))
    refuse('transaction-shape', `${named} gets no async function with a body in braces.`);
  const isWrap = (node: ts.Node): boolean => ts.isAwaitExpression(node) || ts.isParenthesizedExpression(node);
  const value = ts.findAncestor(call, ({ parent }) => !isWrap(parent)) as ts.Expression;
  const holder = value.parent;
  const isOnlyVariable =
    ts.isVariableDeclaration(holder) &&
    ts.isVariableDeclarationList(holder.parent) &&
    holder.parent.declarations.length === 1;
  const statement = isOnlyVariable ? holder.parent.parent : holder;
  if (!ts.isExpressionStatement(statement) && !ts.isReturnStatement(statement) && !ts.isVariableStatement(statement))
    refuse('transaction-shape', `The result of ${named} is used in an expression. Put it into a constant first.`);
  if (!ts.isReturnStatement(statement) && !ts.isAwaitExpression(unwrap(value)))
    refuse('write-not-awaited', `${named} is not awaited where it is opened. Await it there.`);
  if (!isStatementList(statement.parent))
    refuse('transaction-shape', `${named} is the only statement of a branch without braces.`);
  return { call, callback, body: callback.body, statement, list: statement.parent };
}

/** Returns the name of the callback's manager parameter. Refuses if it has none. */
export function managerParameter({ call, callback }: CallbackTransaction): string {
  const name = callback.parameters[0]?.name;
  if (name === undefined || !ts.isIdentifier(name))
    refuse(
      'transaction-shape',
      `The callback of ${describe(call.expression)} does not take the manager of its transaction, so its writes do not run in it.`,
    );
  return name.text;
}

/**
 * Returns the declaration that holds the value of a transaction, if there is one. The rewrite changes the type of that
 * value.
 */
export function resultDeclaration({ statement }: CallbackTransaction): ts.VariableDeclaration | undefined {
  const declaration = ts.isVariableStatement(statement) ? statement.declarationList.declarations[0] : undefined;
  if (declaration?.type !== undefined)
    refuse(
      'transaction-shape',
      `${describe(declaration.name)} holds the transaction's value and has a declared type. Remove it: it follows from the callback.`,
    );
  return declaration;
}

/** A statement such as `await runner.commitTransaction();`. `runner` is the name of the variable. */
export interface RunnerStatement {
  readonly runner: string;
  readonly statement: ts.Statement;
  readonly list: StatementList;
}

/** Returns the function's one call of a query runner's `method`. Refuses if there are none or several. */
export function readRunnerStatement(fn: FunctionNode, method: string): RunnerStatement {
  const calls = callsIn(fn).filter((call) => methodOf(call) === method);
  const statement = calls.length === 1 ? calls[0]?.parent.parent : undefined;
  const runner = /^await ([\w$]+)\./.exec(statement?.getText() ?? '')?.[1];
  if (runner === undefined || !statement || !ts.isExpressionStatement(statement) || !isStatementList(statement.parent))
    refuse(
      'transaction-shape',
      `${describe(fn.name ?? fn)} needs one plain 'await queryRunner.${method}();' of its own.`,
    );
  return { runner, statement, list: statement.parent };
}

/** Returns where a node ends, with the comment that follows it on its line. */
export function endWithComment(node: ts.Node): number {
  return ts.getTrailingCommentRanges(node.getSourceFile().text, node.end)?.at(-1)?.end ?? node.end;
}
