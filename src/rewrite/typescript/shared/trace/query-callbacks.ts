/**
 * Recognises queries in callback style that a transaction can still wait for, because a promise settles with them:
 *
 *     await new Promise((resolve, reject) => {
 *       pool.query(sql, (error, rows) => (error ? reject(error) : resolve(rows)));
 *     });
 *
 * The callback of `new Promise` is called its executor.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, type FunctionNode } from '../../../../editing/ast.js';
import { referencedNames } from '../../../../editing/scope.js';
import { isNewPromise, readMethodCall } from './bluebird.js';
import type { Code } from './code.js';
import { findChain, type Chain } from './queries.js';
import type { TraceFrame } from './trace.js';
import { alwaysFails, isRejection, isTail } from './uses.js';

const QUERY_METHOD = /^(?:query|execute)$/;

/**
 * Returns the callback of `pool.query(sql, callback)` if it runs in its caller's transaction: on a pg or mysql2 pool
 * passed to `joinPool`.
 */
export function callbackOfQuery(code: Code, { node, orm, links }: Chain): FunctionNode | null {
  const last = ts.isCallExpression(node) ? node.arguments.at(-1) : undefined;
  const isOnPool = /^(?:pg|mysql2)$/.test(orm.id) && links.length === 1 && links[0].type === 'Pool';
  const keepsTransaction = code.isJoined && isOnPool && /^(?:query|execute)$/.test(links[0].method);
  if (!keepsTransaction) return null;
  if (last === undefined || !isFunctionNode(last)) return null;
  return last;
}

/** True if a query's callback settles the promise whose executor the frame belongs to, as in the example above. */
export function settlesPromise(callback: FunctionNode, frame: TraceFrame): boolean {
  const executor = findExecutor(frame);
  return executor !== null && settles(callback, executor);
}

/**
 * Returns the executor of the promise that a frame settles: its own function, or the one around the callbacks of
 * queries.
 */
export function findExecutor({ kind, fn, site, parent }: TraceFrame): FunctionNode | null {
  if (kind === 'executor') return fn;
  // The tracer enters a query's callback as a frame of kind 'then'.
  const isOfQuery = kind === 'then' && site !== null && QUERY_METHOD.test(readMethodCall(site)?.name ?? '');
  if (!isOfQuery || parent === null) return null;
  return findExecutor(parent);
}

/**
 * Returns the `new Promise` that waits for a function: its executor, or a callback of a query in that. Otherwise null.
 */
export function findWaitingPromise(code: Code, fn: FunctionNode): ts.NewExpression | null {
  const { parent } = fn;
  if (isNewPromise(parent)) return parent;
  const chain = ts.isCallExpression(parent) ? findChain(code, parent) : null;
  const outer = enclosingFunction(fn);
  if (chain === null || outer === null || callbackOfQuery(code, chain) !== fn) return null;
  const promise = findWaitingPromise(code, outer);
  const executor = promise?.arguments?.find(isFunctionNode);
  if (executor === undefined || !isFunctionNode(executor)) return null;
  if (!settles(fn, executor)) return null;
  return promise;
}

/**
 * True if the callback's query is the last thing that its function does, and the callback mentions `resolve` and fails
 * on an error.
 */
function settles(callback: FunctionNode, executor: FunctionNode): boolean {
  const error = callback.parameters[0]?.name.getText() ?? '';
  const rejects = (node: ts.Node): boolean => {
    const failure = findFailureBranch(node, error);
    if (failure === undefined) return false;
    return ts.isStatement(failure) ? alwaysFails(failure) : isRejection(failure);
  };
  return (
    isTail(callback.parent, enclosingFunction(callback) ?? executor) &&
    referencedNames(callback).has(executor.parameters[0]?.name.getText() ?? '') &&
    findIn(callback, rejects) !== undefined
  );
}

/** Returns the branch that runs if a variable holds an error. */
function findFailureBranch(node: ts.Node, error: string): ts.Node | undefined {
  const choose = (test: ts.Node, whenTrue: ts.Node, whenFalse: ts.Node | undefined): ts.Node | undefined => {
    if (test.getText() === error) return whenTrue;
    return test.getText() === `!${error}` ? whenFalse : undefined;
  };
  if (ts.isIfStatement(node)) return choose(node.expression, node.thenStatement, node.elseStatement);
  if (ts.isConditionalExpression(node)) return choose(node.condition, node.whenTrue, node.whenFalse);
  return undefined;
}
