/**
 * Recognizes, by names and code patterns, locks and progress markers that live outside the database:
 *
 *   if (busy.has(id)) return;
 *   busy.add(id); await save(); busy.delete(id);
 *
 * A scope delays the commit, so such a lock could be released while the write is still invisible to its next holder.
 * This file only classifies single calls and assignments; shared-state.ts draws the conclusions.
 */
import { oncePerObject } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isFunctionNode,
  isInside,
  nodesBelow,
  unwrap,
  walk,
  type FunctionNode,
} from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { mayGuess } from '../../engine/guesses.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { fileOf } from '../reading/code/steps.js';
import { endsOf } from '../reading/values/origins.js';
import { mentionsMemoryCache, mentionsTransaction } from '../reading/code/usual-names.js';

/** Names that suggest a lock. `block`, `clock` and `Locker` do not match. */
const LOCK =
  /(?<![bBcC])lock|Lock(?!er)|LOCK|[mM]utex|[sS]emaphore|\b[sS]ema?\b|\blease|Lease|[sS]ynchroni[sz]ed|[eE]xclusive/;
const ACQUIRE = /^_?(?:acquire|obtain|lock|tryLock|tryAcquire|take|enter|waitFor\w+)/;
const RELEASE = /^_?(?:release|unlock|unLock|relinquish)/;
/** Methods that release a lock if the callee's name or an argument mentions one, as in `redis.del(lockKey)`. */
const DROP = /^_?(?:del|delete|remove|unlink|free|drop|clear|leave|eval|evalsha|evalSha)(?:[A-Z_]|$)/;
/** Receivers whose `release()` returns a connection or the like, not a lock. */
const CONNECTION = /(?:client|conn(?:ection)?|runner|session|pool|db|tx|trx|reader|writer)[!?]?$/i;
const CLOSE = /^(?:close|end|disconnect|destroy|quit|dispose|cleanup|stop|unsubscribe|abort|rollback|commit)/;

/** True if a call seems to release a lock: by name, as in `mutex.release()`, or as the counterpart of an earlier awaited call. */
export function releasesLock(code: Code, call: ts.CallExpression): boolean {
  const callee = unwrap(call.expression);
  const method = methodOf(call);
  const receiver = ts.isPropertyAccessExpression(callee) ? unwrap(callee.expression) : null;
  if (receiver !== null && !RELEASE.test(method) && !DROP.test(method) && !isInFinally(call)) return false;
  if (onlyObserves(code, call) || (receiver !== null && isPooledConnection(code, receiver))) return false;
  const names = [
    callee.getText().replace(/un[lL]ock/, ''),
    ...call.arguments
      .slice(0, 3)
      .filter((each) => !isFunctionNode(each))
      .map((each) => each.getText()),
  ];
  if ((RELEASE.test(method) || DROP.test(method)) && LOCK.test(names.join())) return true;
  // From here on, a release that has no lock's name is taken for none.
  if (RELEASE.test(method) && !mayGuess(code.context, 'unshared-state')) return true;
  if (receiver !== null && CONNECTION.test(receiver.getText())) return false;
  if (/^_?(?:release|unlock|unLock)$/.test(method) && call.arguments.length === 0) return true;
  if (receiver === null) return call.arguments.length === 0 && ts.isIdentifier(callee) && isReleaseCallback(callee);
  const acquire = findAcquireCall(call, receiver);
  if (acquire === null) return false;
  return (
    (RELEASE.test(method) && ACQUIRE.test(methodOf(acquire))) ||
    (isInFinally(call) && !CLOSE.test(method) && !hasOtherKey(acquire, call))
  );
}

/** True for the result of a call such as `pool.connect()`. */
function isPooledConnection(code: Code, value: ts.Expression): boolean {
  const opensSession = (end: ts.Node): boolean =>
    ts.isCallExpression(end) && findChain(code, end)?.orm.opensSession?.test(methodOf(end)) === true;
  const ends = endsOf(code, value);
  return ends.length > 0 && ends.every(opensSession);
}

/** True if the function that releases a lock also acquires it. */
export const isAcquiredInSameFunction = oncePerObject((release: ts.Node): boolean => {
  if (!ts.isCallExpression(release)) return true;
  const callee = unwrap(release.expression);
  const isAcquire = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && node.end <= release.pos && ACQUIRE.test(methodOf(node));
  if (findIn(enclosingFunction(release) ?? release, isAcquire) !== undefined) return true;
  if (ts.isPropertyAccessExpression(callee)) return findAcquireCall(release, unwrap(callee.expression)) !== null;
  return ts.isIdentifier(callee) && isReleaseCallback(callee);
});

/** True for a release callback: `const done = await gate.enter()`, or `let done; new Promise((resolve) => (done = resolve))`. */
function isReleaseCallback(name: ts.Identifier): boolean {
  const declaration = findVariable(name, name.text);
  const fn = declaration === null ? null : enclosingFunction(declaration);
  if (declaration === null || fn === null || ts.isParameter(declaration)) return false;
  if (declaration.initializer !== undefined && /^await |withResolvers\(/.test(declaration.initializer.getText()))
    return true;
  const isAssigned = (node: ts.Node): boolean =>
    ts.isBinaryExpression(node) &&
    node.operatorToken.kind === ts.SyntaxKind.EqualsToken &&
    node.left.getText() === name.text &&
    (ts.isAwaitExpression(node.right) || ts.findAncestor(node, ts.isNewExpression)?.expression.getText() === 'Promise');
  return findIn(fn, isAssigned) !== undefined;
}

/** Returns an earlier awaited call in the same function that has the same receiver, or that returned this receiver. */
function findAcquireCall(call: ts.CallExpression, receiver: ts.Expression): ts.CallExpression | null {
  const fn = enclosingFunction(call);
  const text = receiver.getText();
  const isOpening = (node: ts.Node): boolean => {
    if (!ts.isCallExpression(node) || node.end > call.pos || !ts.isAwaitExpression(node.parent)) return false;
    if (findAssignedTarget(node.parent)?.getText() === text) return true;
    return text !== 'this' && node.expression.getText() === `${text}.${methodOf(node)}`;
  };
  const found = fn === null ? undefined : findIn(fn, isOpening);
  if (found === undefined || !ts.isCallExpression(found)) return null;
  return found;
}

/** Returns `lock` for the value in `const lock = value` or `lock = value`. */
function findAssignedTarget({ parent }: ts.Node): ts.Node | null {
  if (ts.isVariableDeclaration(parent)) return parent.name;
  return ts.isBinaryExpression(parent) ? parent.left : null;
}

/** True if the first arguments differ: the calls are then unrelated, such as two requests, and not an acquire and a release. */
function hasOtherKey(opening: ts.CallExpression, closing: ts.CallExpression): boolean {
  const closingKey = closing.arguments[0]?.getText();
  return closingKey !== undefined && closingKey !== opening.arguments[0]?.getText();
}

export function isInFinally(node: ts.Node): boolean {
  const fn = enclosingFunction(node);
  const isBlock = (each: ts.Node): boolean => ts.isTryStatement(each.parent) && each.parent.finallyBlock === each;
  const isCallback = fn !== null && ts.isCallExpression(fn.parent) && methodOf(fn.parent) === 'finally';
  return (
    isCallback ||
    ts.findAncestor(node, (each) => (each === fn || ts.isSourceFile(each) ? 'quit' : isBlock(each))) !== undefined
  );
}

/** True for a decorator such as `@Lock()`, or `using lock = …`. Both release the lock at the end of their function or block. */
export function holdsLock(node: ts.Node): boolean {
  if (ts.isDecorator(node)) return LOCK.test(node.getText().replace(/\([^]*/, ''));
  const isUsing = ts.isVariableStatement(node) && (node.declarationList.flags & ts.NodeFlags.Using) !== 0;
  return isUsing && (LOCK.test(node.getText()) || /\bacquire/.test(node.getText()));
}

/** An access to a set, flag or key that requests share, such as `busy.has(id)`, `busy.add(id)` or `this.running = false`. */
export interface StateAccess {
  /** `test` reads it, `take` claims it so that others are kept out, `put` writes it, `drop` gives it up, and `wait` sleeps until it changes. */
  readonly action: 'test' | 'take' | 'put' | 'drop' | 'wait';
  /** Identifies the accessed state by its file and source text, as in `jobs.ts:this.busy`. */
  readonly state: string;
  /** The function that declares the state's variable. Null for a field, a module's variable or a client that is passed in. */
  readonly owner: FunctionNode | null;
  /** The source text of the key, such as `id` in `busy.add(id)`, or an empty string. */
  readonly key: string;
}

/** Returns the access to shared state that a call, an assignment, `++`, `--` or `delete` makes, or null. */
export function accessOf(node: ts.Node): StateAccess | null {
  const found = ts.isCallExpression(node) ? accessByCall(node) : accessByOperator(node);
  if (found === null) return null;
  return toStateAccess(node, found);
}

/** Returns the state that a loop polls, or the list in which a promise stores its `resolve`. The caller excludes loops that write. */
export function waitsOf(node: ts.Node): readonly StateAccess[] {
  const isLoop =
    ts.isWhileStatement(node) || ts.isDoStatement(node) || (ts.isForStatement(node) && node.incrementor === undefined);
  const executor =
    ts.isNewExpression(node) && node.expression.getText() === 'Promise' ? node.arguments?.[0] : undefined;
  if (!isLoop && executor === undefined) return [];
  const targets: ts.Expression[] = [];
  const addPaths = (each: ts.Node): void => {
    if (ts.isIdentifier(each) || ts.isPropertyAccessExpression(each)) targets.push(each);
    if (ts.isPropertyAccessExpression(each)) addPaths(each.expression);
    else each.forEachChild(addPaths);
  };
  const addCondition = (each: ts.Node): void => {
    const condition = conditionOf(each);
    if (condition !== undefined) addPaths(condition);
  };
  if (isLoop && findIn(node.statement, ts.isAwaitExpression) !== undefined) {
    addCondition(node);
    walk(node, addCondition);
  } else if (executor !== undefined && isFunctionNode(executor))
    walk(executor, (each) => {
      const resolve = executor.parameters[0]?.name.getText();
      const isResolve = (name: ts.Node): boolean => ts.isIdentifier(name) && name.text === resolve;
      const access = ts.isCallExpression(each) && findIn(each, isResolve) !== undefined ? accessByCall(each) : null;
      if (access?.action === 'put' || access?.action === 'take') targets.push(access.target);
    });
  return targets.flatMap((target) => toStateAccess(node, { action: 'wait', target }) ?? []);
}

function toStateAccess(node: ts.Node, { action, target, key }: Access): StateAccess | null {
  const root = rootOf(target);
  if (root === null || (mentionsMemoryCache(target.getText()) && !LOCK.test(node.getText()))) return null;
  const declaration = ts.isIdentifier(root) ? findVariable(root, root.text) : null;
  const isClient = declaration !== null && ts.isParameter(declaration) && /redis|store/i.test(target.getText());
  const owner = declaration === null || isClient ? null : enclosingFunction(declaration);
  return { action, state: `${fileOf(node)}:${target.getText()}`, owner, key: key?.getText() ?? '' };
}

interface Access {
  readonly action: StateAccess['action'];
  readonly target: ts.Expression;
  readonly key?: ts.Node | undefined;
}

/** Classifies a call by its method name, which covers `Set`, `Map`, arrays and Redis. Null for any other call. */
function accessByCall(call: ts.CallExpression): Access | null {
  const callee = unwrap(call.expression);
  if (!ts.isPropertyAccessExpression(callee)) return null;
  const method = callee.name.text.toLowerCase();
  const [key, ...rest] = call.arguments;
  const access = { target: unwrap(callee.expression), key };
  if (/^(?:has|get|exists|includes|indexof|sismember|hget|hexists)$/.test(method)) return { ...access, action: 'test' };
  // Popping from a stack or a work queue releases no lock.
  if (/^(?:pop|shift)$/.test(method) && !isBusyList(access.target)) return { ...access, action: 'put' };
  if (/^(?:delete|del|unlink|remove|srem|hdel|zrem|decr|splice|shift|pop|eval|evalsha)$/.test(method))
    return { ...access, action: 'drop' };
  const isExclusive = /nx$|^incr$/.test(method) || rest.some((each) => /\bNX\b/i.test(each.getText()));
  if (isExclusive) return { ...access, action: 'take' };
  if (!/^(?:add|set|setex|sadd|hset|push|put)$/.test(method)) return null;
  const isClaim = isTested(call) || isUsedAsLock(access.target);
  return { ...access, action: isClaim ? 'take' : 'put' };
}

/**
 * Classifies `busy = true`, `running--` or `delete locks[id]`. Null unless the state is used as a lock or holds a
 * transaction.
 */
function accessByOperator(node: ts.Node): Access | null {
  const change = changeOf(node);
  if (change === null) return null;
  const { isDrop, changed } = change;
  const isKeyed = ts.isElementAccessExpression(changed);
  const target = isKeyed ? changed.expression : changed;
  if (!isKeyed && holdsTransaction(target)) return { action: 'put', target };
  if (!isUsedAsLock(target)) return null;
  return { action: isDrop ? 'drop' : 'take', target, key: isKeyed ? changed.argumentExpression : undefined };
}

/** True for a field that holds a transaction. A unit of work tests it to detect misuse, not as a lock. */
function holdsTransaction(target: ts.Expression): boolean {
  const text = target.getText();
  const opens = (node: ts.Node): boolean =>
    ts.isBinaryExpression(node) &&
    node.left.getText() === text &&
    node.operatorToken.kind === ts.SyntaxKind.EqualsToken &&
    namesTransaction(/^(?:await )?[\w$.]*\(/.exec(node.right.getText())?.[0] ?? '');
  if (/^this\.[_#]?(?:current|active)?(?:transaction|trx|txn?|queryRunner)$/i.test(text)) return true;
  return text.startsWith('this.') && isUsedAsLock(target) && findIn(target.getSourceFile(), opens) !== undefined;
}

/** True if the file tests a list for an element or for being non-empty, as in `if (busy.includes(id)) return`. */
function isBusyList(list: ts.Expression): boolean {
  const tests = (node: ts.IfStatement): readonly string[] => node.expression.getText().split(list.getText());
  return branchesIn(list.getSourceFile())
    .filter(ts.isIfStatement)
    .map(tests)
    .some(
      ([before = '', after = '']) =>
        !before.endsWith('!') && /^\.(?:includes|indexOf|some|length(?: > 0| !== 0| >= 1)?$)/.test(after),
    );
}

/** Returns the target of an assignment, `++`, `--` or `delete`. `isDrop`: it is cleared or decreased, as in `busy = false`. */
function changeOf(node: ts.Node): { readonly changed: ts.Expression; readonly isDrop: boolean } | null {
  if (ts.isDeleteExpression(node)) return { changed: node.expression, isDrop: true };
  if (ts.isPostfixUnaryExpression(node) || ts.isPrefixUnaryExpression(node)) {
    const isDrop = node.operator === ts.SyntaxKind.MinusMinusToken;
    if (isDrop || node.operator === ts.SyntaxKind.PlusPlusToken) return { changed: node.operand, isDrop };
    return null;
  }
  if (!ts.isBinaryExpression(node) || !/^[-+]?=$/.test(node.operatorToken.getText())) return null;
  const isDrop =
    node.operatorToken.getText() === '-=' || /^(?:false|null|undefined|0)$|\.filter\(/.test(node.right.getText());
  return { changed: node.left, isDrop };
}

/** The variable or `this` that a path of properties starts from. */
function rootOf(target: ts.Expression): ts.Expression | null {
  if (ts.isPropertyAccessExpression(target) || ts.isNonNullExpression(target)) return rootOf(target.expression);
  const isRoot = ts.isIdentifier(target) || target.kind === ts.SyntaxKind.ThisKeyword;
  return isRoot ? target : null;
}

/** Whether a call's result decides a branch, at once or through a variable. */
function isTested(call: ts.CallExpression): boolean {
  const holder = ts.findAncestor(call, (node) => ts.isStatement(node) || ts.isVariableDeclaration(node));
  if (holder === undefined || ts.isExpressionStatement(holder) || ts.isReturnStatement(holder)) return false;
  if (ts.isVariableDeclaration(holder)) return /^(?:add|sadd)$/i.test(methodOf(call)) && isUsedAsLock(holder.name);
  return conditionOf(holder) !== undefined;
}

/** True if a branch on this state throws, waits or exits, as in `if (busy) return`. Returning the state itself suggests a cache instead. */
const isUsedAsLock = oncePerObject((target: ts.Node): boolean => {
  const text = target.getText();
  const mentions = (root: ts.Node): boolean =>
    findIn(root, (node) => node.kind === target.kind && node.getText() === text) !== undefined;
  const isGuard = (node: ts.Node): boolean => {
    const condition = conditionOf(node);
    if (condition === undefined || !condition.getText().includes(text) || !mentions(condition)) return false;
    if (!ts.isSourceFile(node.parent) && waitsOf(node.parent.parent).length > 0) return true;
    if (condition.getText() === `!${text}` && isNullCheck(node)) return false;
    const stops = (each: ts.Node): boolean =>
      !isInside(each, condition) &&
      (ts.isThrowStatement(each) ||
        ts.isAwaitExpression(each) ||
        ts.isContinueStatement(each) ||
        (ts.isReturnStatement(each) && !mentions(each)));
    return findIn(node, stops) !== undefined;
  };
  return branchesIn(target.getSourceFile()).some(isGuard);
});

/** True for a null check such as `if (!this.channel) throw …`. A lock does the opposite: it rejects while the field is set. */
function isNullCheck(node: ts.Node): boolean {
  const isPlain = ts.isIfStatement(node) && node.elseStatement === undefined;
  return isPlain && /^[{\s]*(?:throw\b|return (?:\{\}|\[\]))/.test(node.thenStatement.getText());
}

const branchesIn = oncePerObject((source: ts.SourceFile): readonly ts.Node[] =>
  nodesBelow(source).filter((node) => conditionOf(node) !== undefined),
);

/** Returns the condition of an `if` or of a loop that may poll. A counting `for` has none. */
function conditionOf(node: ts.Node): ts.Expression | undefined {
  if (ts.isForStatement(node)) return node.incrementor === undefined ? node.condition : undefined;
  if (ts.isIfStatement(node) || ts.isWhileStatement(node) || ts.isDoStatement(node)) return node.expression;
  return undefined;
}

const PROGRESS =
  /^(?:updateData|checkpoint|(?:save|store|record|set|update|write|commit)\w*(?:Step|Stage|Phase|Checkpoint|Cursor|Offset|Watermark)|(?:mark|set|record|flag)\w*(?:Done|Processed|Handled|Seen|Completed?))$/;

/** True if a call's name suggests that it saves a checkpoint, as in `saveCursor(…)`, `markProcessed(…)` or `job.updateData(…)`. */
export function recordsProgress(call: ts.CallExpression): boolean {
  const method = methodOf(call);
  const callee = unwrap(call.expression);
  if (PROGRESS.test(method)) return true;
  if (!ts.isPropertyAccessExpression(callee)) return false;
  const job = callee.expression.getText();
  if (!/job$/i.test(job)) return false;
  if (method === 'update') return true;
  // Most jobs only report their progress, and never read it.
  const isRead = (node: ts.Node): boolean =>
    ts.isPropertyAccessExpression(node) &&
    node.getText() === `${job}.progress` &&
    !(ts.isCallExpression(node.parent) && node.parent.expression === node && node.parent.arguments.length > 0);
  return (
    /^(?:updateProgress|progress)$/.test(method) &&
    call.arguments.length > 0 &&
    findIn(call.getSourceFile(), isRead) !== undefined
  );
}

function namesTransaction(call: string): boolean {
  return mentionsTransaction(call) || /queryRunner|startSession/i.test(call);
}
