/**
 * Finds a variable that says "saved" before the commit. It keeps its value if that commit fails:
 *
 *   try { await orders.insert(order); isSaved = true; await queue.add('placed', { id }); } catch (error) { log(error); }
 *   if (isSaved) channel.ack(message);
 *
 * So does a property of an argument that the caller reads, and shared state by which the code skips a retry or
 * acknowledges later, such as `lastId = id` after `if (id === lastId) return`.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isFunctionNode, isInside } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { ancestorsOf, isInFailurePath, levelsOf, nodeIn, type Level } from '../reading/code/steps.js';
import { alwaysFails } from '../reading/code/uses.js';
import { assignedBy, changedBy, findLater } from '../rules/changed-values.js';
import { listPaths, overlaps, toPathText } from '../rules/changing-state.js';
import { isDelivery } from '../rules/deliveries.js';
import type { Hold } from './holds.js';
import { findLocal, isInLog } from './late-guards.js';
import { mentionsMemoryCache } from '../reading/code/usual-names.js';

/** What a change sets: its path as text, and the local variable with which that begins. */
interface Flag {
  readonly path: string;
  readonly variable: ReturnType<typeof findLocal>;
}

const MAX_CALLERS = 3;

/** Returns such a change between a held write and the last publish. */
export function findSavedFlag({ state: { code }, writes, sends }: Hold): ts.Node | undefined {
  const levels = writes.filter((write) => !isInFailurePath(write)).flatMap(levelsOf);
  // In a transaction of the code's own, the assignment has always preceded the commit.
  const isInTransaction = (level: Level): boolean => levelsOf(level).some(({ frame }) => frame.kind === 'transaction');
  for (const level of levels.filter((each) => !isInTransaction(each))) {
    const starts = sends.flatMap(({ step }) => nodeIn(step, level.frame)?.pos ?? []);
    const isFlag = (node: ts.Node): boolean => {
      const target = changedBy(node);
      if (target === null || (starts.length > 0 && starts.every((start) => start < node.end))) return false;
      const flag = { path: toPathText(target), variable: findLocal(target) };
      const owner = flag.variable && enclosingFunction(flag.variable);
      const isShared = !levelsOf(level).some(({ frame }) => frame.fn === owner);
      if (isShared && keepsDelivery(code, node)) return true;
      if (ts.isCallExpression(node)) return false;
      return isReadAfterError(code, flag, target) || (isShared && isTested(code, flag, node, level.node));
    };
    const flag = ancestorsOf(level).find(isFlag) ?? findLater(level, isFlag);
    if (flag !== undefined) return flag;
  }
  return undefined;
}

function listReads(code: Code, root: ts.Node, { path, variable }: Flag): readonly ts.Node[] {
  return listPaths(root).filter(
    (each) =>
      overlaps(toPathText(each), path) &&
      assignedBy(each.parent) !== each &&
      findLocal(each) === variable &&
      !isInLog(code, each),
  );
}

/** True if the code that runs after an error of `place` reads the flag, in its function or in a caller. */
function isReadAfterError(code: Code, flag: Flag, place: ts.Node, depth = 0): boolean {
  const isRead = (root: ts.Node | undefined): boolean => root !== undefined && listReads(code, root, flag).length > 0;
  const readsIt = (host: ts.Node): boolean => {
    if (ts.isCallExpression(host) && isInside(place, host.expression))
      return /^(?:catch|finally)$/.test(methodOf(host)) && host.arguments.some(isRead);
    if (!ts.isTryStatement(host) || !isInside(place, host.tryBlock)) return false;
    // The error of a commit arrives where the code waits or publishes.
    const mayGetError = (each: ts.Node): boolean =>
      ts.isAwaitExpression(each) || code.resolved(each)?.effects.publish === true;
    if (findIn(host.tryBlock, mayGetError) === undefined) return false;
    const handler = host.catchClause?.block;
    if (isRead(handler) || isRead(host.finallyBlock)) return true;
    if (handler === undefined || alwaysFails(handler) || handler.statements.some(ts.isReturnStatement)) return false;
    const fn = enclosingFunction(host) ?? host;
    const loop = ts.findAncestor(host, (each) => (each === fn ? 'quit' : ts.isIterationStatement(each, false)));
    const outlivesRound = !isInside(flag.variable ?? fn, loop);
    return listReads(code, fn, flag).some(
      (read) => read.pos >= host.end || (outlivesRound && isInside(read, loop) && read.end <= host.pos),
    );
  };
  if (ts.findAncestor(place, readsIt) !== undefined) return true;
  return depth < MAX_CALLERS && isReadByCaller(code, flag, place, depth);
}

/** Follows a property of a parameter to the argument that each caller passes. */
function isReadByCaller(code: Code, { path, variable }: Flag, place: ts.Node, depth: number): boolean {
  const fn = variable?.parent;
  const property = /\..*/.exec(path)?.[0];
  if (property === undefined || fn === undefined || !isFunctionNode(fn)) return false;
  const at = fn.parameters.findIndex((parameter) => parameter === variable);
  const hidesError = (host: ts.Node): boolean =>
    ts.isTryStatement(host) &&
    isInside(place, host.tryBlock) &&
    host.catchClause !== undefined &&
    !alwaysFails(host.catchClause.block);
  const isHidden = isInside(ts.findAncestor(place, hidesError) ?? place.getSourceFile(), fn);
  return code.callersOf(fn).some((call) => {
    const argument = call.arguments[at];
    if (argument === undefined || toPathText(argument) !== argument.getText()) return false;
    const flag = { path: argument.getText() + property, variable: findLocal(argument) };
    const isLaterRead = (read: ts.Node): boolean => read.pos >= call.end && toPathText(read).startsWith(flag.path);
    if (isHidden && listReads(code, enclosingFunction(call) ?? call, flag).some(isLaterRead)) return true;
    return isReadAfterError(code, flag, call, depth + 1);
  });
}

/** True for `newest = message` or `finished.push(message)`. Other code may acknowledge it before the commit. */
function keepsDelivery(code: Code, change: ts.Node): boolean {
  if (ts.isBinaryExpression(change)) return isDelivery(code, change.right);
  const isKept = ts.isCallExpression(change) && /^(?:push|add|set)$/.test(methodOf(change));
  return (
    isKept && code.resolved(change)?.effects.publish !== true && change.arguments.some((each) => isDelivery(code, each))
  );
}

/** True if a condition in the file reads the flag, also from a copy. A change to a cache has its own rule. */
function isTested(code: Code, flag: Flag, change: ts.Node, write: ts.Node): boolean {
  if (mentionsMemoryCache(flag.path) || /^[^=]*(?:\?\?|\|\|)=/.test(change.getText())) return false;
  const tests = (node: ts.Node, tested: Flag): boolean => {
    const condition = findCondition(node);
    // A condition at the top of a module has run before any request.
    return condition !== undefined && enclosingFunction(node) !== null && listReads(code, condition, tested).length > 0;
  };
  // As in `if (!channel) channel = await connect()`, the change does not depend on the write.
  const isFirstUse = (host: ts.Node): boolean => host.pos >= write.end && tests(host, flag);
  if (ts.findAncestor(change, isFirstUse) !== undefined) return false;
  const isTestedCopy = (node: ts.Node): boolean => {
    if (!ts.isVariableDeclaration(node) || node.initializer === undefined) return false;
    if (listReads(code, node.initializer, flag).length === 0 || isFunctionNode(node.initializer)) return false;
    const copy = { path: node.name.getText(), variable: node };
    return findIn(enclosingFunction(node) ?? node, (each) => tests(each, copy)) !== undefined;
  };
  return findIn(change.getSourceFile(), (node) => tests(node, flag) || isTestedCopy(node)) !== undefined;
}

function findCondition(node: ts.Node): ts.Node | undefined {
  if (ts.isIfStatement(node) || ts.isWhileStatement(node)) return node.expression;
  if (ts.isConditionalExpression(node)) return node.condition;
  const isAnd = ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken;
  return isAnd ? node.left : undefined;
}
