/**
 * Finds the region in a function that is not `async`, and so cannot await the scope. Two styles are
 * supported:
 *
 *     save(order).then(publish).catch(next);                    // a promise chain, which becomes the region's `chain`
 *     pool.query(sql, (error) => { if (error) return done(error); … });   // error-first callbacks: its `callbacks`
 *
 * `anchors` are the calls that lead to the writes and publishes, which the region must contain. `traceRegion` traces every
 * kind of region, that of an async function too.
 */
import { CALLBACK_PARAMETER } from '../../../../analysis/heuristics/control-flow.js';
import { ts } from '../../../../core/typescript.js';
import { hasEffect, isAsync, isFunctionNode, isInside, unwrap, type FunctionNode } from '../../../../editing/ast.js';
import { findVariable, referencedNames } from '../../../../editing/scope.js';
import { isBluebirdLink, isPromise } from '../code/bluebird.js';
import { findChain } from '../code/chains.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import type { TraceFrame } from '../code/steps.js';
import { callbackOfQuery } from '../queries/query-callbacks.js';
import { findExits } from '../values/exits.js';
import { calleeFunctions } from '../values/origins.js';
import { hasNext, type Region, type StatementRegion } from './region.js';

/** Code that reports its result to a callback, once on every path. */
export interface CallbackWork {
  /** The name of that callback. */
  readonly name: string;
  /**
   * The pieces of code to trace, in execution order. A `failure` is a deliberate call of the callback with an error.
   */
  readonly parts: readonly (TraceFrame | { readonly failure: ts.Node; readonly frame: TraceFrame })[];
  /** Where the callback is called with an error, or passed to a `catch`. */
  readonly failures: readonly ts.Expression[];
  /** The calls of the callback without an error, such as `callback(null, order)`. */
  readonly successes: readonly ts.CallExpression[];
}

/** Adds `chain` or `callbacks` to the region of a non-async function that uses a promise chain or callback style. */
export function toSyncRegion(code: Code, region: StatementRegion, anchors: readonly ts.Node[]): StatementRegion {
  if (isAsync(region.fn)) return region;
  const chain = findHandledChain(region, anchors);
  if (chain !== null) return { ...region, chain };
  const [first] = region.statements;
  const statements = [first, ...region.list.statements.filter(({ pos }) => pos >= first.end)] as const;
  // Code that throws in a callback never calls back. Only with `joinPool` does its transaction still end.
  const canWait = code.isJoined && region.list === region.fn.body && !hasNext(region.fn);
  const callbacks = canWait ? readCallbackWork(code, region.fn, statements) : null;
  return callbacks === null ? region : { ...region, statements, isReturned: true, callbacks };
}

/** The body of an arrow function without braces. */
export interface ExpressionRegion extends Region {
  readonly chain: ts.Expression;
  readonly callbacks?: undefined;
}

/** In `(order) => save(order).then(publish).catch(report)`, returns the calls up to the last write or publish. */
export function findExpressionRegion(
  code: Code,
  fn: FunctionNode,
  anchors: readonly ts.Node[],
): ExpressionRegion | null {
  if (fn.body === undefined || ts.isBlock(fn.body) || anchors.length === 0) return null;
  const link = linksAround(fn.body, anchors).at(-1);
  const callees = calleeFunctions(code, fn.body);
  const callsAsync =
    callees.length > 0 &&
    callees.every((each) => isFunctionNode(each) && isAsync(each) && each.asteriskToken === undefined);
  if (link === undefined && !isAsync(fn) && !isPromise(fn.body) && !callsAsync) return null;
  const chain = link ?? fn.body;
  return { fn, statements: [chain], isReturned: true, chain };
}

export function rootFrame(fn: FunctionNode, statements: readonly ts.Node[]): TraceFrame {
  return { parent: null, site: null, kind: 'root', fn, statements };
}

/** In `save().then(publish).then(answer).catch(next);`, returned or not, finds the calls up to the last write or publish. */
function findHandledChain({ statements }: StatementRegion, anchors: readonly ts.Node[]): ts.Expression | null {
  const [statement] = statements;
  if (statements.length > 1 || !(ts.isExpressionStatement(statement) || ts.isReturnStatement(statement))) return null;
  const { expression } = statement;
  if (expression === undefined) return null;
  const links = linksAround(ts.isVoidExpression(expression) ? expression.expression : expression, anchors);
  const found = links.pop();
  // A failed commit must not become an unhandled rejection.
  const isHandled = links.some((link) => methodOf(link) === 'catch' || link.arguments.length === 2);
  if (found !== undefined && (methodOf(found) === 'then' || isBluebirdLink(found)) && isHandled) return found;
  return null;
}

/**
 * Returns the method calls (links) of a promise chain that contain all anchors, outermost first. It stops at the first
 * that a native promise lacks, because the outer ones will be called on the scope's promise.
 */
function linksAround(chain: ts.Expression, anchors: readonly ts.Node[]): ts.CallExpression[] {
  const links: ts.CallExpression[] = [];
  let node = chain;
  while (ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression)) {
    const link = node;
    const method = methodOf(link);
    // The scope's promise has none of the additions of Bluebird, such as a `catch` for one type of error.
    const isNative = /^(?:then|catch|finally)$/.test(method) && (method === 'then' || link.arguments.length === 1);
    if (!isPromise(link) || !anchors.every((anchor) => isInside(anchor, link))) break;
    links.push(link);
    if (!isNative) break;
    node = node.expression.expression;
  }
  return links;
}

/**
 * Parses the body of `function (…, callback)`, or returns null. Each `read…` helper records its parts and returns
 * whether it matched. Their `host` is the function that the code is in: `fn`, or a callback nested in it.
 */
function readCallbackWork(code: Code, fn: FunctionNode, statements: readonly ts.Statement[]): CallbackWork | null {
  const name = fn.parameters.at(-1)?.name.getText() ?? '';
  const parts: CallbackWork['parts'][number][] = [];
  const failures: ts.Expression[] = [];
  const successes: ts.CallExpression[] = [];
  // True for code that neither mentions the callback nor jumps out.
  const isOrdinaryCode = (host: FunctionNode, node: ts.Node): boolean =>
    !referencedNames(node).has(name) && findExits(host, [node]).length === 0;

  /** Reads a call of the callback. `passed` names the previous step's error, which is only forwarded. */
  const readCallbackCall = (host: FunctionNode, call: ts.CallExpression, passed: string | null): boolean => {
    const [error, ...results] = call.arguments;
    if (call.expression.getText() !== name || findVariable(call, name)?.parent !== fn) return false;
    if (error === undefined || /^(?:null|undefined)$/.test(error.getText())) {
      if (results.some(hasEffect)) return false;
      successes.push(call);
      return true;
    }
    const isPassed = error.getText() === passed;
    if (results.length > 0 || !(isPassed || ts.isNewExpression(error))) return false;
    if (!isPassed) parts.push({ failure: call, frame: rootFrame(host, [call]) });
    failures.push(call.expression);
    return true;
  };

  /**
   * Reads `save(order, (error) => { if (error) return callback(error); … })`, for a query or a callbackified function.
   */
  const readNestedCallback = (host: FunctionNode, call: ts.CallExpression): boolean => {
    const next = call.arguments.at(-1);
    const leadingArgs = call.arguments.slice(0, -1);
    const frames = findStepFrames(code, host, call);
    if (frames === null || next === undefined || !isFunctionNode(next) || isAsync(next)) return false;
    if (!ts.isBlock(next.body) || !leadingArgs.every((each) => isOrdinaryCode(host, each))) return false;
    const error = next.parameters[0]?.name.getText() ?? null;
    const [guard] = next.body.statements;
    if (guard === undefined || !ts.isIfStatement(guard) || guard.expression.getText() !== error) return false;
    const errorCall = findGuardedCall(guard);
    parts.push(...frames);
    return (
      errorCall?.arguments[0]?.getText() === error &&
      readCallbackCall(next, errorCall, error) &&
      readBlock(next, next.body.statements.slice(1))
    );
  };

  /** Reads `publish().then(() => callback(null)).catch(callback)`, or the same with a second argument of `then`. */
  const readPromise = (host: FunctionNode, call: ts.CallExpression): boolean => {
    const then = methodOf(call) === 'catch' ? receiverOf(call) : call;
    if (then === null || !ts.isCallExpression(then) || methodOf(then) !== 'then') return false;
    const [next, onError, extra] = [...then.arguments, ...(then === call ? [] : call.arguments)];
    const promise = receiverOf(then);
    if (next === undefined || !isFunctionNode(next) || isAsync(next) || next.parameters.length > 0) return false;
    if (promise === null || !isOrdinaryCode(host, promise) || onError?.getText() !== name || extra !== undefined)
      return false;
    parts.push({ ...rootFrame(host, [promise]), chain: promise });
    failures.push(onError);
    if (ts.isBlock(next.body)) return readBlock(next, next.body.statements);
    return ts.isCallExpression(next.body) && readCallbackCall(next, next.body, null);
  };

  /**
   * Reads ordinary statements and guards that call back early. The last statement must call back, or start the next
   * step.
   */
  const readBlock = (host: FunctionNode, block: readonly ts.Statement[]): boolean => {
    const matchesLeadingStatements = block.slice(0, -1).every((statement) => {
      if (isOrdinaryCode(host, statement)) {
        parts.push(rootFrame(host, [statement]));
        return true;
      }
      if (!ts.isIfStatement(statement) || !isOrdinaryCode(host, statement.expression)) return false;
      parts.push(rootFrame(host, [statement.expression]));
      const call = findGuardedCall(statement);
      return call !== null && readCallbackCall(host, call, null);
    });
    const last = callOf(block.at(-1));
    return (
      matchesLeadingStatements &&
      last !== null &&
      (readCallbackCall(host, last, null) || readPromise(host, last) || readNestedCallback(host, last))
    );
  };

  // A function that is given an error is an error-first callback, whatever its name.
  const isWork = readBlock(fn, statements) && (failures.length > 0 || CALLBACK_PARAMETER.test(name));
  if (!isWork) return null;
  return { name, parts, failures, successes };
}

/**
 * Returns the frames to trace for a query or a callbackified function whose last argument is its callback. Null for any
 * other call.
 */
function findStepFrames(code: Code, host: FunctionNode, call: ts.CallExpression): readonly TraceFrame[] | null {
  const work = findCallbackified(code, call);
  const query = findChain(code, call);
  if (query !== null && callbackOfQuery(code, query) !== null) return [{ ...rootFrame(host, [call]), chain: call }];
  if (work?.body === undefined) return null;
  return [rootFrame(host, call.arguments.slice(0, -1)), rootFrame(work, [work.body])];
}

function receiverOf({ expression }: ts.CallExpression): ts.Expression | null {
  if (!ts.isPropertyAccessExpression(expression)) return null;
  return expression.expression;
}

/** Returns the call of the statement `call();` or `return call();`, and otherwise null. */
function callOf(statement: ts.Statement | undefined): ts.CallExpression | null {
  const hasValue = statement !== undefined && (ts.isExpressionStatement(statement) || ts.isReturnStatement(statement));
  const value = hasValue ? statement.expression : undefined;
  if (value === undefined || !ts.isCallExpression(value)) return null;
  return value;
}

/** Returns the call of `if (…) return call();` or `if (…) { call(); return; }`. */
function findGuardedCall({ thenStatement, elseStatement }: ts.IfStatement): ts.CallExpression | null {
  const [first, ...rest] = ts.isBlock(thenStatement) ? thenStatement.statements : [thenStatement];
  if (first === undefined || elseStatement !== undefined) return null;
  const end = rest.map((each) => each.getText().replace(/;$/, '')).join();
  const expectedEnd = ts.isReturnStatement(first) ? '' : 'return';
  if (end !== expectedEnd) return null;
  return callOf(first);
}

/**
 * Returns the async function behind `const save = callbackify(saveAsync)`. It calls back once, when its work is done.
 */
function findCallbackified(code: Code, call: ts.CallExpression): FunctionNode | null {
  const callee = code.resolved(call)?.callee;
  const [only, ...others] = callee?.kind === 'project' ? callee.functions : [];
  const fn = only === undefined || others.length > 0 ? null : code.functionAt(only.span);
  const name = unwrap(call.expression);
  const definition = ts.isIdentifier(name) ? findVariable(name, name.text)?.initializer : undefined;
  const isCallbackified =
    definition !== undefined && ts.isCallExpression(definition) && methodOf(definition) === 'callbackify';
  const isSimple = fn?.parameters.every(({ initializer }) => initializer === undefined || !hasEffect(initializer));
  if (fn === null || !isAsync(fn)) return null;
  if (!isCallbackified) return null;
  if (isSimple !== true) return null;
  return fn;
}
