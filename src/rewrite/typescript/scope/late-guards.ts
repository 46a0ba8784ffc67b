/**
 * Decides whether code could tell that a call runs after the commit, and no longer in its place:
 *
 *   res.json(user);
 *   user.token = token;  // a late response would contain the token
 *
 * The start of a call is the code that it runs before its first `await`.
 */
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isAsync,
  isFunctionNode,
  isInside,
  unwrap,
  walk,
} from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isAssertion } from '../reading/calls/external-calls.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { ancestorsOf, isUnder, levelsOf, type Level, type TraceStep } from '../reading/code/steps.js';
import { isContinuation } from '../reading/code/uses.js';
import { changedBy, changedByHelper, changesArgument, findLater } from '../rules/changed-values.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { parameterOf } from '../reading/values/function-values.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { catchesAround, passesOn } from '../rules/catches.js';
import { isCallee, isChangingState, listPaths, overlaps, toPathText } from '../rules/changing-state.js';
import { isPrivate } from '../sending/commit-places.js';
import { levelAt } from '../sending/compensation.js';
import { classifyCall, listOutsideCalls, type Hold } from './holds.js';
import type { LateCall } from './late-calls.js';
import { listCalls } from '../rules/waits.js';

/** A start with more functions than this is not read, and its call stays in place. */
const MAX_FUNCTIONS = 60;

export function canRunLate(hold: Hold, step: TraceStep, late: LateCall): boolean {
  const { code } = hold.state;
  const start = readStart(code, late);
  if (start === null || start.mayThrow || isErrorHandled(code, late)) return false;
  const isCacheChange = step.kind === 'external' && step.wait === 'none';
  const changed = start.nodes.flatMap((node) => findSharedTarget(code, node) ?? []);
  const isOwnChange = (path: ts.Node): boolean =>
    isCacheChange && changed.some((each) => overlaps(each, toPathText(path)));
  const reads = start.paths.filter((path) => !isOwnChange(path) && !isInLog(code, path));
  const kept = late.earlyValues.flatMap(listKeptPaths);
  if (reads.some((path) => isChangingState(code, path)) || kept.some((path) => isChangingState(code, path, true)))
    return false;
  if (changesCallersValues(code, late, start)) return false;
  const callers = isPrivate(hold.state, late)
    ? []
    : code.callersOf(late.frame.fn).filter((call) => enclosingFunction(call) !== null);
  const outer = [...levelsOf(late).slice(1), ...callers.map(levelAt)];
  const own = listPaths(late.node).filter((path) => !late.earlyValues.some((value) => isInside(path, value)));
  if (isChangedLater(code, late, own, kept)) return false;
  if (outer.some((level) => isChangedLater(code, level, [], listPaths(level.node)))) return false;
  return !usesLater(hold, late, [...listReceivers(hold, step, late), ...changed]);
}

interface Start {
  readonly nodes: readonly ts.Node[];
  readonly paths: readonly ts.Expression[];
  /** It has a `throw` whose error would reach the handler. */
  readonly mayThrow: boolean;
}

function readStart(code: Code, { node: root, earlyValues }: LateCall): Start | null {
  const nodes = new Set<ts.Node>();
  // By whether an error in it is thrown at the call. The loop also visits the functions that it adds.
  const reached = new Map([[root, true]]);
  let mayThrow = false;
  for (const [host, isThrown] of reached) {
    if (reached.size > MAX_FUNCTIONS) return null;
    const end = findFirstPause(host)?.end ?? host.end;
    const visit = (node: ts.Node): boolean => {
      if (node.pos >= end || earlyValues.some((value) => value === node)) return false;
      if (node !== host && isFunctionNode(node)) {
        if (!runsLater(node)) reached.set(node, isThrown && !isAsync(node));
        return false;
      }
      nodes.add(node);
      const throws = ts.isThrowStatement(node) || (ts.isCallExpression(node) && isAssertion(code, node));
      mayThrow ||= isThrown && throws && !checksClient(node);
      for (const fn of listCallees(code, node).filter(isFunctionNode)) reached.set(fn, isThrown && !isAsync(fn));
      return true;
    };
    if (visit(host)) walk(host, visit);
  }
  const paths = [...reached.keys()].flatMap(listPaths).filter((path) => nodes.has(path));
  return { nodes: [...nodes], paths, mayThrow };
}

/** True for the `throw` of `if (!io) throw …`, which is like an error of the client itself. */
function checksClient(node: ts.Node): boolean {
  const name = /^!((?:this\.)?[\w$]+)$/.exec(ts.findAncestor(node, ts.isIfStatement)?.expression.getText() ?? '')?.[1];
  const variable = name === undefined ? null : findVariable(node, name);
  return name !== undefined && (variable === null || enclosingFunction(variable) === null);
}

/** Returns the first `await` that every run of a function passes. */
function findFirstPause(fn: ts.Node): ts.Node | undefined {
  const isBranch = (node: ts.Node): boolean =>
    isFunctionNode(node) ||
    ts.isIfStatement(node) ||
    ts.isSwitchStatement(node) ||
    ts.isConditionalExpression(node) ||
    ts.isBinaryExpression(node) ||
    ts.isIterationStatement(node, false);
  return findIn(fn, (node) => ts.isAwaitExpression(node) && ts.findAncestor(node, isBranch) === fn);
}

function runsLater({ parent }: ts.Node): boolean {
  return (
    ts.isCallExpression(parent) &&
    (isContinuation(methodOf(parent)) || /^set(?:Timeout|Immediate)$/.test(methodOf(parent)))
  );
}

function listCallees(code: Code, call: ts.Node): readonly ts.Node[] {
  if (!ts.isCallExpression(call) || parameterOf(call.expression) !== null || onlyObserves(code, call)) return [];
  const listeners = code.resolved(call)?.deliveries?.flatMap((each) => each.listeners) ?? [];
  return [...calleeFunctions(code, call), ...listeners.flatMap(({ span }) => code.functionAt(span) ?? [])];
}

export function isInLog(code: Code, node: ts.Node): boolean {
  const isLog = (each: ts.Node): boolean | 'quit' =>
    ts.isStatement(each) ? 'quit' : ts.isCallExpression(each) && onlyObserves(code, each);
  return ts.findAncestor(node, isLog) !== undefined;
}

/** True for `try { socket.send(text) } catch { sockets.delete(socket) }`. What a late call throws, its scope throws at its end. */
function isErrorHandled(code: Code, late: Level): boolean {
  const isPromise = ts.isCallExpression(late.node) && isContinuation(methodOf(late.node));
  const callees = calleeFunctions(code, late.node);
  const isAsyncCall = callees.length > 0 && callees.every((fn) => isFunctionNode(fn) && isAsync(fn));
  return !isPromise && !isAsyncCall && catchesAround(late).some((handler) => !passesOn(code, handler));
}

/** Returns the path of the field or module variable that a node changes. */
function findSharedTarget(code: Code, node: ts.Node): string | null {
  const target = changedBy(node);
  if (target === null || calleeFunctions(code, node).length > 0 || isInLog(code, node)) return null;
  if (ts.isCallExpression(node) && findChain(code, node) !== null) return null;
  return findLocal(target) === null ? toPathText(target) : null;
}

export function findLocal(path: ts.Node): ReturnType<typeof findVariable> {
  const variable = findVariable(path, toPathText(path).split('.')[0] ?? '');
  return variable !== null && enclosingFunction(variable) !== null ? variable : null;
}

/** True if the start changes an argument, or a variable of the function around the call. */
function changesCallersValues(code: Code, late: Level, { nodes }: Start): boolean {
  return nodes.some((node) => {
    if (isFunctionNode(node)) return changesArgument(code, node);
    const target = node === late.node ? null : changedBy(node);
    const variable = target && findLocal(target);
    return (
      variable !== null &&
      enclosingFunction(variable) === late.frame.fn &&
      !isInside(variable, late.node) &&
      !isInside(node, findCallChain(late.node))
    );
  });
}

/** Returns `a.b().c` of `a.b().c()`. */
function findCallChain(node: ts.Node): ts.Node | undefined {
  return ts.isCallExpression(node) && !isFunctionNode(unwrap(node.expression)) ? node.expression : undefined;
}

/** Returns the paths whose objects a value may contain. */
function listKeptPaths(value: ts.Expression): readonly ts.Expression[] {
  const isCopy = /^(?:JSON\.stringify|String|Number|Buffer\.from|structuredClone)\(|^`/.test(value.getText());
  return isCopy ? [] : listPaths(value).filter((path) => !isCallee(path));
}

/** True if later code of a level's function changes what `read` refers to, or changes something inside `kept`. */
function isChangedLater(code: Code, level: Level, read: readonly ts.Node[], kept: readonly ts.Node[]): boolean {
  const loop = ancestorsOf(level).find((each) => ts.isIterationStatement(each, false));
  const isOuter = (path: ts.Node): boolean => !isInside(findLocal(path) ?? level.frame.fn, level.node);
  const objects = [...read, ...kept]
    .filter((path) => !isCallee(path) && isOuter(path))
    .flatMap((path) => listAliases(path));
  const changes = (node: ts.Node): boolean => {
    const target = changedBy(node) ?? changedByHelper(code, node) ?? findCommandReceiver(code, node);
    if (target === null || (node.pos < level.node.end && isInside(findLocal(target) ?? level.frame.fn, loop)))
      return false;
    const replaces = !ts.isCallExpression(node) && !ts.isElementAccessExpression(target);
    const text = toPathText(target);
    if (replaces && read.some((path) => overlaps(toPathText(path), text))) return true;
    if (replaces && ts.isIdentifier(target)) return false;
    return listAliases(target).some((changed) =>
      objects.some((each) =>
        replaces ? changed.startsWith(`${each}.`) : overlaps(each, changed) && !/\._?id$/.test(each),
      ),
    );
  };
  return findLater(level, changes) !== undefined;
}

/** Returns `order` of the statement `order.markPaid()`. */
function findCommandReceiver(code: Code, node: ts.Node): ts.Node | null {
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression) || isInLog(code, node)) return null;
  const statement = ts.isAwaitExpression(node.parent) ? node.parent.parent : node.parent;
  const isCommand = ts.isExpressionStatement(statement) && code.resolved(node)?.effects.publish !== true;
  return isCommand && methodOf(node) !== 'forEach' && findLocal(node) !== null ? node.expression.expression : null;
}

/** Returns a path, and those of the objects in its variable: `user` too for `body` after `const body = { user }`. */
function listAliases(path: ts.Node, depth = 0): readonly string[] {
  const text = toPathText(path);
  const variable = findLocal(path);
  const declaration =
    variable && ts.findAncestor(variable, (each) => (ts.isParameter(each) ? 'quit' : ts.isVariableDeclaration(each)));
  if (!declaration || !ts.isVariableDeclaration(declaration) || depth > 3) return [text];
  const loop = declaration.parent.parent;
  const value = ts.isForOfStatement(loop) ? loop.expression : declaration.initializer;
  if (value === undefined || ts.isAwaitExpression(value) || isFunctionNode(value)) return [text];
  const rest = declaration === variable ? text.replace(/^[^.]*/, '') : `.${text}`;
  return [text, ...listKeptPaths(value).flatMap((each) => listAliases(each, depth + 1).map((alias) => alias + rest))];
}

/** Returns the objects on which the outside calls are made, such as `res`, also as the callers of a helper name them. */
function listReceivers({ state }: Hold, step: TraceStep, late: Level): readonly string[] {
  const calls = [step, ...stepsUnder(state.steps, late)]
    .flatMap((each) => (each.kind === 'external' && each.role !== 'background' ? listCalls(each) : []))
    .filter((call) => isUnder(call, late) && calleeFunctions(state.code, call.node).length === 0);
  return calls.flatMap((call) => {
    const names = [toPathText(call.node).replace(/\.?[^.]+$/, '')];
    for (const { fn, site } of levelsOf(call).map(({ frame }) => frame)) {
      const at = fn.parameters.findIndex(({ name }) => name.getText() === names.at(-1));
      const argument = site !== null && ts.isCallExpression(site) ? site.arguments[at] : undefined;
      if (argument !== undefined) names.push(toPathText(argument));
    }
    return names.filter((name) => name !== '' && name !== 'this');
  });
}

/** True if later code uses one of these objects. Sends, and calls that move or follow a commit too, keep their order. */
function usesLater(hold: Hold, late: Level, objects: readonly string[]): boolean {
  const { state, sends } = hold;
  if (objects.length === 0) return false;
  const known = listOutsideCalls(hold)
    .flatMap(listCalls)
    .filter((call) => classifyCall(state, call) === 'telling');
  const sending = sends.flatMap(({ step, parts }) => [{ ...step, node: step.call }, ...parts]);
  const ends = new Set([...known, ...sending].map(({ node }) => node));
  const ordered = new Set([...known, ...sending].flatMap(levelsOf).map(({ node }) => node));
  const isUse = (path: ts.Expression): boolean => {
    const text = toPathText(path);
    if (!objects.some((each) => `${text}.`.startsWith(`${each}.`)) || isInLog(state.code, path)) return false;
    if (objects.includes(text) && ts.isPrefixUnaryExpression(path.parent)) return false;
    const isOwnCall = (call: ts.Node): boolean =>
      ordered.has(call) && (path.parent === call || !ts.isCallExpression(call) || isInside(path, call.expression));
    return ts.findAncestor(path, isOwnCall) === undefined;
  };
  const seen = new Set<ts.Node>([late.frame.fn]);
  const reachesUse = (call: ts.Node): boolean =>
    !ends.has(call) &&
    listCallees(state.code, call).some((fn) => {
      if (seen.has(fn)) return false;
      seen.add(fn);
      return listPaths(fn).some((path) => isUse(path) && !isOnLocalVariable(path)) || callsIn(fn).some(reachesUse);
    });
  return levelsOf(late).some((level) => {
    const uses = new Set<ts.Node>(listPaths(level.frame.fn).filter(isUse));
    // In a loop over sockets, the code before the call is about the next one.
    const isLaterUse = (node: ts.Node): boolean =>
      uses.has(node) && (node.pos >= level.node.end || !isOnLocalVariable(node));
    return findLater(level, (node) => isLaterUse(node) || reachesUse(node)) !== undefined;
  });
}

/** True for a path that begins at a local variable other than a parameter. */
function isOnLocalVariable(path: ts.Node): boolean {
  const variable = findLocal(path);
  return variable !== null && !ts.isParameter(variable);
}
