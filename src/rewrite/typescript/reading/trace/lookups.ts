/**
 * Finds the lookups of an outside call: the reads outside the database that decide whether it runs, or which keys it
 * clears.
 *
 *     if (await cache.has(key)) await cache.del(key);   // `has` is a lookup of `del`
 *
 * If a rewrite moved only the `del` behind the commit, it would act on a stale answer. Reads and evictions are
 * recognised by the words in their method names.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isInside, isStatementList, callsIn } from '../../../../editing/ast.js';
import { assignedTo } from '../../../../editing/outline.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { findChain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { ancestorsOf, levelsOf, type ExternalStep, type Level, type TraceStep } from '../code/steps.js';
import { findExits } from '../values/exits.js';
import { calleeFunctions } from '../values/origins.js';
import { stepsUnder } from './step-index.js';

const READ_WORDS =
  /\b(?:[hm]?get(?:all)?|has|is|h?exists?|contains|h?keys|[hsz]?scan|smembers|sismember|[lz]range|p?ttl|peek|find|list|read|load|lookup|search|head|check)\b/;
const EVICTION_WORDS = /\b(?:[hm]?del|delete|unlink|remove|[szl]rem|clear|evict|invalidate|purge|expire|forget|bust)\b/;
const CACHE = /cache|redis|keyv|\blru/i;

/** Returns the name of a called function as words: `cache get` for `cacheGet`. */
function wordsOf(call: ts.CallExpression): string {
  return methodOf(call)
    .replace(/_|(?<=[a-z])(?=[A-Z])/g, ' ')
    .toLowerCase();
}

/** Returns a step's call and, if that is a project helper, the external calls that the helper makes (`parts`). */
function callsOf({ node, parts = [] }: ExternalStep): readonly ts.CallExpression[] {
  return [node, ...parts].filter(ts.isCallExpression);
}

function isOnCache(code: Code, call: ts.CallExpression): boolean {
  const callee = code.resolved(call)?.callee;
  return CACHE.test(call.expression.getText()) || (callee?.kind === 'external' && CACHE.test(callee.module));
}

export function usesCache(code: Code, step: ExternalStep): boolean {
  return callsOf(step).some((call) => isOnCache(code, call));
}

/**
 * True if an external step only reads. A read may be stale after the commit, unlike the result of an effect such as a
 * payment.
 */
function isRead(code: Code, step: ExternalStep): boolean {
  const reads = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    (READ_WORDS.test(wordsOf(node)) ||
      (methodOf(node) === 'fetch' && node.arguments.length === 1) ||
      (isOnCache(code, node) && !/set|add|incr/.test(wordsOf(node))));
  return step.role === 'other' && (reads(step.node) || step.parts?.every(reads) === true);
}

/**
 * True if `call` reads a cache in memory, or an object that `step` also uses. Such reads are synchronous, so the trace
 * has no steps for them.
 */
function readsMemory(code: Code, call: ts.CallExpression, step: ExternalStep): boolean {
  const receiverOf = ({ expression }: ts.CallExpression): string | null => {
    if (!ts.isPropertyAccessExpression(expression)) return null;
    return expression.expression.getText();
  };
  const receivers = callsOf(step)
    .flatMap((each) => receiverOf(each) ?? [])
    .filter((each) => each !== 'this');
  const functions = calleeFunctions(code, call);
  const calls = functions.length === 0 ? [call] : functions.flatMap(callsIn);
  return calls.some(
    (each) =>
      READ_WORDS.test(wordsOf(each)) &&
      (isOnCache(code, each) || receivers.includes(receiverOf(each) ?? '')) &&
      findChain(code, each) === null,
  );
}

/** Returns the reads that an external call depends on, in its own function and in its callers, innermost first. */
export function findLookups(code: Code, steps: readonly TraceStep[], step: ExternalStep): readonly Level[] {
  const mayEvict = callsOf(step).some((call) => EVICTION_WORDS.test(wordsOf(call)) || isOnCache(code, call));
  return levelsOf(step).flatMap((level, depth, levels) => {
    const { frame, node } = level;
    // Whether a callback runs depends on the receiver: the list or promise that it is passed to.
    const runsCallback = depth > 0 && levels[depth - 1]?.frame.kind !== 'call';
    const inputs = findInputs(node, runsCallback, mayEvict);
    return [...withDependencies([...conditionsOf(level), ...inputs], level)]
      .flatMap(callsIn)
      .filter((call) => {
        const isOutsideRegion = frame.statements?.some((each) => isInside(call, each)) === false;
        if (isInside(node, call) || isOutsideRegion) return false;
        const outsideCalls = stepsUnder(steps, { frame, node: call }).filter((each) => each.kind === 'external');
        if (outsideCalls.length === 0) return mayEvict && readsMemory(code, call, step);
        return outsideCalls.some((each) => isRead(code, each));
      })
      .map((call) => ({ frame, node: call }));
  });
}

/**
 * Returns the parts of a call that a lookup may feed: the callee if it runs a callback, or else the arguments of a
 * possible eviction.
 */
function findInputs(node: ts.Node, runsCallback: boolean, mayEvict: boolean): readonly ts.Node[] {
  if (!ts.isCallExpression(node)) return [];
  if (runsCallback) return [node.expression];
  return mayEvict ? node.arguments : [];
}

/** Returns the conditions of the branches and loops around a node, and of the earlier exits that skip it. */
function conditionsOf(level: Level): readonly ts.Node[] {
  const { frame } = level;
  const earlier = [level.node, ...ancestorsOf(level)].flatMap(({ parent, pos }) =>
    isStatementList(parent) ? parent.statements.filter(({ end }) => end <= pos) : [],
  );
  return [level.node, ...findExits(frame.fn, earlier)].flatMap((node) =>
    ancestorsOf({ frame, node })
      .flatMap((each) => conditionOf(each) ?? [])
      .filter((each) => !isInside(node, each)),
  );
}

/** Returns the expression that decides whether, or how often, the rest of a node runs. Undefined if it has none. */
function conditionOf(node: ts.Node): ts.Node | undefined {
  if (ts.isConditionalExpression(node) || ts.isForStatement(node)) return node.condition;
  if (ts.isBinaryExpression(node))
    return /^(?:&&|\|\||\?\?)/.test(node.operatorToken.getText()) ? node.left : undefined;
  const isLoop =
    ts.isForOfStatement(node) || ts.isForInStatement(node) || ts.isWhileStatement(node) || ts.isDoStatement(node);
  if (isLoop || ts.isIfStatement(node) || ts.isSwitchStatement(node)) return node.expression;
  return undefined;
}

/**
 * Returns `start`, and transitively the values assigned to its local variables and the conditions of those assignments.
 */
function withDependencies(start: readonly ts.Node[], { frame }: Level): ReadonlySet<ts.Node> {
  const found = new Set(start);
  const seen = new Set<ts.Node>();
  for (const node of found)
    for (const name of identifiersIn(node)) {
      const variable = findVariable(name, name.text);
      if (variable === null || seen.has(variable) || enclosingFunction(variable) === null) continue;
      seen.add(variable);
      const declaration = ts.isBindingElement(variable) ? ts.walkUpBindingElementsAndPatterns(variable) : variable;
      if (declaration.initializer !== undefined) found.add(declaration.initializer);
      const added = identifiersIn(frame.fn)
        .filter(({ text, parent }) => text === name.text && /^[\w$]+\.(?:push|add)$/.test(parent.getText()))
        .map(({ parent }) => parent.parent);
      const values = [...assignedTo(frame.fn, name.text), ...added];
      for (const each of values.flatMap((value) => [value, ...conditionsOf({ frame, node: value })])) found.add(each);
    }
  return found;
}
