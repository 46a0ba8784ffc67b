/**
 * Recognises code that clears or fills a cache in memory: a field, or a variable of a module.
 *
 *     await users.update(id, values);
 *     this.cachedUsers.delete(id);
 *
 * Inside a transaction, this eviction precedes the commit, so another request can put the old row back. An object is
 * identified by its source text, here `this.cachedUsers`, which the code below calls the holder.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, isAssignment, walk, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable } from '../../../../editing/scope.js';
import { oncePerView } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { rangeOf } from '../code/steps.js';
import { mentionsMemoryCache } from '../code/usual-names.js';

const EMPTY_VALUE = /^(?:null|undefined|\{\s*\}|\[\s*\]|new (?:Map|Set)\b.*\(\))$/;

/**
 * For `cache.delete(id)`, `delete cache[id]` or `cache = null` on state that requests share, returns `cache`. Otherwise
 * null.
 */
export const clearedObjectOf = oncePerObject((node: ts.Node): string | null => {
  if (ts.isCallExpression(node))
    return findSharedHolder(node, /^(.*?)\??\.(?:delete|clear)$/.exec(node.expression.getText())?.[1]);
  if (ts.isDeleteExpression(node)) return findSharedHolder(node, node.expression.getText());
  const isReset =
    ts.isBinaryExpression(node) && node.operatorToken.getText() === '=' && EMPTY_VALUE.test(node.right.getText());
  if (!isReset) return null;
  return findSharedHolder(node, node.left.getText());
});

/** Like `clearedObjectOf`, for `cache.set(id, row)` and `cache[id] = row`. */
export const filledObjectOf = oncePerObject((node: ts.Node): string | null => {
  if (ts.isCallExpression(node)) return findSharedHolder(node, /^(.*?)\??\.set$/.exec(node.expression.getText())?.[1]);
  const isStore = ts.isBinaryExpression(node) && isAssignment(node) && ts.isElementAccessExpression(node.left);
  if (!isStore) return null;
  return findSharedHolder(node, node.left.getText());
});

/** True for any change of state that requests share, such as `this.running -= 1` or `seen.add(id)`. */
export const changesSharedState = oncePerObject((node: ts.Node): boolean => {
  if (ts.isCallExpression(node)) {
    const receiver = /^(.*?)\??\.(?:set|add|delete|clear|push|pop|shift|splice)$/.exec(node.expression.getText())?.[1];
    return findSharedHolder(node, receiver) !== null;
  }
  if (ts.isDeleteExpression(node)) return findSharedHolder(node, node.expression.getText()) !== null;
  return ts.isBinaryExpression(node) && isAssignment(node) && findSharedHolder(node, node.left.getText()) !== null;
});

/**
 * Returns the object that `target` names or indexes, if it starts at `this`, a module's variable or a capitalised name
 * that is no variable.
 */
function findSharedHolder(node: ts.Node, target: string | undefined): string | null {
  // For `this.cache[id]`, `holder` is `this.cache` and `name` is `this`.
  const [, holder, name] = /^(([\w$]+)[\w$#.?]*)(?:\[|$)/.exec(target ?? '') ?? [];
  if (holder === undefined || name === undefined) return null;
  const variable = findVariable(node, name);
  const isShared = variable === null ? name === 'this' || /^[A-Z]/.test(name) : enclosingFunction(variable) === null;
  if (!isShared) return null;
  return holder;
}

/**
 * Returns the functions that fill the object that `eviction` clears, and read the database without writing. If any
 * exist, it caches rows.
 */
export const findFillers = oncePerView((code, eviction: ts.Node): readonly FunctionNode[] => {
  const holder = clearedObjectOf(eviction) ?? filledObjectOf(eviction) ?? '';
  const fills = (node: ts.Node): boolean => {
    if (ts.isCallExpression(node)) return methodOf(node) === 'set' && node.expression.getText() === `${holder}.set`;
    return (
      ts.isBinaryExpression(node) &&
      isAssignment(node) &&
      node.left.getText().replace(/\[[^]*/, '') === holder &&
      clearedObjectOf(node) === null
    );
  };
  const found: FunctionNode[] = [];
  walk(eviction.getSourceFile(), (node) => {
    const fn = fills(node) ? enclosingFunction(node) : null;
    if (fn === null) return;
    const effects = code.context.analysis.callsIn(rangeOf(fn)).map((call) => call.effects);
    const onlyReads =
      effects.some(({ read }) => read) && !effects.some(({ write, transaction }) => write || transaction);
    if (onlyReads) found.push(fn);
  });
  return found;
});

/** True if the object that `change` clears or fills is read by key, as in `users.get(id)`, or is named like a cache. */
export const looksLikeCache = oncePerObject((change: ts.Node): boolean => {
  const holder = clearedObjectOf(change) ?? filledObjectOf(change) ?? '';
  const isLookup = (node: ts.Node): boolean => {
    if (ts.isCallExpression(node)) return node.expression.getText() === `${holder}.get`;
    return (
      ts.isElementAccessExpression(node) &&
      node.expression.getText() === holder &&
      (ts.isReturnStatement(node.parent) || ts.isArrowFunction(node.parent))
    );
  };
  return mentionsMemoryCache(holder) || findIn(change.getSourceFile(), isLookup) !== undefined;
});
