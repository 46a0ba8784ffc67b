/**
 * Finds a variable that says "saved" before the commit. It keeps its value if that commit fails:
 *
 *   try { await orders.insert(order); isSaved = true; await queue.add('placed', { id }); } catch (error) { log(error); }
 *   if (isSaved) channel.ack(message);
 *
 * So does shared state by which the code skips a retry, such as `lastId = id` after `if (id === lastId) return`.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isInside } from '../../../editing/ast.js';
import type { Code } from '../shared/code/code.js';
import { methodOf } from '../shared/code/method-name.js';
import { ancestorsOf, isInFailurePath, levelsOf, nodeIn, type Level } from '../shared/code/steps.js';
import { alwaysFails } from '../shared/code/uses.js';
import { assignedBy, findLater } from '../shared/rules/changed-values.js';
import { listPaths, overlaps, toPathText } from './changing-state.js';
import type { Hold } from './holds.js';
import { findLocal, isInLog } from './late-guards.js';

/** Returns such an assignment between a held write and the last publish. */
export function findSavedFlag({ state: { code }, writes, sends }: Hold): ts.Node | undefined {
  const levels = writes.filter((write) => !isInFailurePath(write)).flatMap(levelsOf);
  // In a transaction of the code's own, the assignment has always preceded the commit.
  const isInTransaction = (level: Level): boolean => levelsOf(level).some(({ frame }) => frame.kind === 'transaction');
  for (const level of levels.filter((each) => !isInTransaction(each))) {
    const starts = sends.flatMap(({ step }) => nodeIn(step, level.frame)?.pos ?? []);
    const isFlag = (node: ts.Node): boolean => {
      const target = assignedBy(node);
      if (target === null || (starts.length > 0 && starts.every((start) => start < node.end))) return false;
      return isReadAfterError(code, target) || guardsWrite(code, target, level.node);
    };
    const flag = ancestorsOf(level).find(isFlag) ?? findLater(level, isFlag);
    if (flag !== undefined) return flag;
  }
  return undefined;
}

function listReads(code: Code, root: ts.Node, target: ts.Node): readonly ts.Node[] {
  const [text, variable] = [toPathText(target), findLocal(target)];
  return listPaths(root).filter(
    (path) =>
      overlaps(toPathText(path), text) &&
      assignedBy(path.parent) !== path &&
      findLocal(path) === variable &&
      !isInLog(code, path),
  );
}

function isReadAfterError(code: Code, target: ts.Node): boolean {
  const isRead = (root: ts.Node | undefined): boolean => root !== undefined && listReads(code, root, target).length > 0;
  const readsIt = (host: ts.Node): boolean => {
    if (ts.isCallExpression(host) && isInside(target, host.expression))
      return /^(?:catch|finally)$/.test(methodOf(host)) && host.arguments.some(isRead);
    if (!ts.isTryStatement(host) || !isInside(target, host.tryBlock)) return false;
    const handler = host.catchClause?.block;
    if (isRead(handler) || isRead(host.finallyBlock)) return true;
    if (handler === undefined || alwaysFails(handler) || handler.statements.some(ts.isReturnStatement)) return false;
    const fn = enclosingFunction(host) ?? host;
    const loop = ts.findAncestor(host, (each) => (each === fn ? 'quit' : ts.isIterationStatement(each, false)));
    const outlivesRound = !isInside(findLocal(target) ?? fn, loop);
    return listReads(code, fn, target).some(
      (read) => read.pos >= host.end || (outlivesRound && isInside(read, loop) && read.end <= host.pos),
    );
  };
  return ts.findAncestor(target, readsIt) !== undefined;
}

/** True for state beyond the function that a condition before the write reads. A change to a cache has its own rule. */
function guardsWrite(code: Code, target: ts.Node, write: ts.Node): boolean {
  if (findLocal(target) !== null || /cache|memo/i.test(target.getText())) return false;
  const isGuard = (node: ts.Node): boolean =>
    ts.isIfStatement(node) && node.expression.end <= write.pos && listReads(code, node.expression, target).length > 0;
  for (let fn = enclosingFunction(write); fn !== null; fn = enclosingFunction(fn))
    if (findIn(fn, isGuard) !== undefined) return true;
  return false;
}
