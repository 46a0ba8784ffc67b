/**
 * Finds changes to an in-memory cache that follow a write:
 *
 *   await users.update(id, values);
 *   cache.delete(id);
 *
 * Once a scope delays the commit, the eviction comes before it, and another request could cache the old row again. A
 * filler is a function that loads rows into such a cache.
 */
import { ts } from '../../../core/typescript.js';
import { isAssignment, enclosingFunction, findIn, isFunctionNode } from '../../../editing/ast.js';
import { outlineOf, assignmentsOf } from '../../../editing/outline.js';
import { assignedNames, findVariable } from '../../../editing/scope.js';
import { mayGuess } from '../../engine/guesses.js';
import {
  clearedObjectOf,
  findFillers,
  looksLikeCache,
  filledObjectOf,
  changesSharedState,
} from '../reading/calls/memory-caches.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { isInSources } from '../reading/code/sources.js';
import { isWrite, levelsOf } from '../reading/code/steps.js';
import { parameterOf } from '../reading/values/function-values.js';
import { calleeFunctions } from '../reading/values/origins.js';
import type { PlanState } from './plan-state.js';
import type { StateChange } from './state-sites.js';

/** Returns the outermost calls, `delete` expressions and assignments inside a node. */
const actionsBelow = outlineOf(
  (node) => ts.isCallExpression(node) || ts.isDeleteExpression(node) || isAssignment(node),
);

/** Returns the nodes that evict from an in-memory cache after a write, or store a written row in one. */
export function findCacheChanges(state: PlanState): readonly StateChange[] {
  const changes = [...findChangesAfterWrite(state)]
    .filter(([node]) => changesCache(state.code, node))
    .map(([node, calls]) => ({ node, calls }));
  return [...changes, ...findMemoizedWrites(state).map((node) => ({ node, calls: [] }))];
}

/** True if a node clears or fills a cache. A function that fills one with what it has just read counts as that read, not as a change. */
function changesCache(code: Code, node: ts.Node): boolean {
  if (!mayGuess(code.context, 'unshared-state')) return true;
  const cleared = clearedObjectOf(node);
  // Another file may be the one that reads it.
  if (cleared !== null)
    return (
      findFillers(code, node).length > 0 ||
      looksLikeCache(node) ||
      isInSources(code, `${cleared.replace(/.*\./, '')}.get(`)
    );
  return looksLikeCache(node) && !findFillers(code, node).some((fn) => fn === enclosingFunction(node));
}

/** Returns nodes such as `cache.delete(id)` that change shared state after the first write, each with the calls that lead to it. */
export function findChangesAfterWrite({ code, steps }: PlanState): ReadonlyMap<ts.Node, readonly ts.Node[]> {
  const write = steps.find(isWrite);
  const { found, search } = createSearch(
    code,
    steps
      .filter((step) => step.kind === 'external' && step.merged?.some((each) => each.isUntraced) !== true)
      .map(({ node }) => node),
  );
  const levels = write === undefined ? [] : levelsOf(write);
  // Skip code inside an existing transaction: it already runs before the commit.
  for (const { frame, node } of levels.slice(levels.findLastIndex(({ frame }) => frame.kind === 'transaction') + 1))
    for (const root of frame.statements ?? [frame.fn]) search(root, node.end, []);
  return found;
}

interface Search {
  /** The changes so far, each with the calls that lead to it. */
  readonly found: ReadonlyMap<ts.Node, readonly ts.Node[]>;
  /** Searches the part of `root` that begins at the position `from`. */
  readonly search: (root: ts.Node, from: number, calls: readonly ts.Node[]) => void;
}

/**
 * Creates a search for cache changes that follows calls into the project's functions, each once. It ignores `skipped`
 * nodes.
 */
function createSearch(code: Code, skipped: readonly ts.Node[]): Search {
  const seen = new Set<ts.Node>(skipped);
  const found = new Map<ts.Node, readonly ts.Node[]>();
  const isChange = (node: ts.Node): boolean => {
    if (!changesSharedState(node) || (ts.isCallExpression(node) && findChain(code, node) !== null)) return false;
    if ((clearedObjectOf(node) ?? filledObjectOf(node)) !== null) return true;
    const isSend = code.resolved(node)?.effects.publish === true;
    return !isSend && !mayGuess(code.context, 'unshared-state');
  };
  // A function that is given a callback is searched once for each call, since what it runs depends on that call.
  const wrappersByCall = new Map<ts.Node, Set<ts.Node>>();
  const isFirstVisit = (call: ts.Node, fn: ts.Node): boolean => {
    const passesCallback = ts.isCallExpression(call) && call.arguments.some(isFunctionNode);
    const visited = passesCallback ? wrappersByCall.getOrInsertComputed(call, () => new Set<ts.Node>()) : seen;
    if (visited.has(fn)) return false;
    visited.add(fn);
    return true;
  };
  const search: Search['search'] = (root, from, calls) => {
    for (const node of actionsBelow(root)) {
      if (node.pos >= from && !seen.has(node)) {
        if (code.generatedName(node) === 'afterCommit') continue;
        const functions = calleeFunctions(code, node);
        if (functions.length === 0 && isChange(node)) found.set(node, calls);
        const callees = runsInlineCallback(code, node, calls.at(-1)) ? [] : functions;
        for (const fn of callees.filter((each) => isFirstVisit(node, each))) search(fn, 0, [...calls, node]);
      }
      search(node, from, calls);
    }
  };
  return { found, search };
}

/**
 * True for `work()` in a wrapper that `caller` gives an inline callback. The search reads that callback where it is
 * written. The analysis also lists those of all other callers, which do not run here.
 */
function runsInlineCallback(code: Code, call: ts.Node, caller: ts.Node | undefined): boolean {
  if (!ts.isCallExpression(call) || caller === undefined || !ts.isCallExpression(caller)) return false;
  const parameter = parameterOf(call.expression);
  if (parameter === null || caller.arguments.some(ts.isSpreadElement)) return false;
  const wrapper = parameter.parent;
  if (!calleeFunctions(code, caller).some((fn) => fn === wrapper)) return false;
  const argument = caller.arguments[wrapper.parameters.indexOf(parameter)];
  return argument !== undefined && isFunctionNode(argument) && !assignedNames(wrapper).has(parameter.name.getText());
}

/** Returns assignments that may memoize a write's result in a field or module variable, such as `this.id ??= await insert()`. */
export function findMemoizedWrites(state: PlanState): readonly ts.Node[] {
  const memoizes = (node: ts.BinaryExpression, write: ts.Node): boolean => {
    if (node.end < write.end) return false;
    const target = node.left.getText();
    const name = /^[\w$]*/.exec(target)?.[0] ?? '';
    const variable = findVariable(node, name);
    const isShared = name === 'this' || (variable !== null && enclosingFunction(variable) === null);
    // As in `if (!this.id)` or `if (this.id === undefined)` before the write.
    const testsTarget = (each: ts.Node): boolean =>
      ts.isIfStatement(each) &&
      each.pos <= write.pos &&
      each.expression.getText().replace(/^!| [!=]==? (?:null|undefined)$/, '') === target;
    if (!isShared) return false;
    const assignsIfUnset = /^(?:\?\?|\|\|)=$/.test(node.operatorToken.getText());
    return assignsIfUnset || findIn(enclosingFunction(node) ?? node, testsTarget) !== undefined;
  };
  return state.steps
    .filter(isWrite)
    .flatMap(levelsOf)
    .flatMap(({ frame, node }) =>
      (frame.statements ?? [frame.fn]).flatMap(
        (root) => assignmentsOf(root).find((each) => memoizes(each, node)) ?? [],
      ),
    );
}
