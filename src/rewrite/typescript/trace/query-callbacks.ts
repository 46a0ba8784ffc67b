import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { referencedNames } from '../../../editing/scope.js';
import type { Code } from './code.js';
import type { Chain } from './queries.js';
import type { Frame } from './trace.js';
import { alwaysFails, isRejection, isTail } from './uses.js';

/** Returns the callback of `pool.query(sql, callback)` if it runs in its caller's transaction: on a pg or mysql2 pool passed to `joinPool`. */
export function callbackOfQuery(code: Code, { node, orm, links }: Chain): FunctionNode | null {
  const last = ts.isCallExpression(node) ? node.arguments.at(-1) : undefined;
  const isOnPool = /^(?:pg|mysql2)$/.test(orm.id) && links.length === 1 && links[0].type === 'Pool';
  const keepsTransaction = code.isJoined && isOnPool && /^(?:query|execute)$/.test(links[0].method);
  return keepsTransaction && last !== undefined && isFunctionNode(last) ? last : null;
}

/** True for `new Promise((resolve, reject) => pool.query(sql, (error, rows) => error ? reject(error) : resolve(rows)))`, or the same with `if`. */
export function settlesPromise(callback: FunctionNode, { kind, fn }: Frame): boolean {
  const error = callback.parameters[0]?.name.getText();
  const rejects = (node: ts.Node): boolean =>
    (ts.isIfStatement(node) && node.expression.getText() === error && alwaysFails(node.thenStatement)) ||
    (ts.isConditionalExpression(node) && node.condition.getText() === error && isRejection(node.whenTrue));
  return (
    kind === 'executor' &&
    isTail(callback.parent, fn) &&
    referencedNames(callback).has(fn.parameters[0]?.name.getText() ?? '') &&
    findIn(callback, rejects) !== undefined
  );
}
