/** Finds code that may undo or repeat a handler's work when its send fails. The message must not be delivered later then. */
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import {
  enclosingFunction,
  findIn,
  isAssignment,
  isAsync,
  isFunctionNode,
  isInside,
  statementOf,
  type FunctionNode,
} from '../../../editing/ast.js';
import { isTestFile } from '../../../editing/project.js';
import { findVariable } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import type { PlanState } from '../rules/plan-state.js';
import type { Code } from '../trace/code.js';
import { flowOf } from '../trace/flow.js';
import { calleeFunctions } from '../trace/origins.js';
import { isCallOnLocalValue, isReadEffect, mainEffectOf, startsWork } from '../trace/outside-effects.js';
import { rowChangeOf } from '../trace/row-changes.js';
import { findInSources, oncePerService } from '../trace/sources.js';
import { ancestorsOf, fileOf, isPublish, isWrite, levelsOf, rangeOf, type Level, type Step } from '../trace/trace.js';
import { Tracer } from '../trace/tracer.js';
import { alwaysFails, useOf } from '../trace/uses.js';
import { catchesAt, isLogOnly, passesOn, type Catch } from './catches.js';
import type { Send } from './sends.js';

const MAX_CALLER_DEPTH = 5;
/** A read of the response's status, in Express or Koa. */
const STATUS = /\b(?:(?:res|response)\.statusCode|ctx\.(?:response\.)?status)\b(?! *=[^=])/;
const LOG_TABLE = /(?:(?<!back|cata)log|audit|error|event)(?:_?(?:entry|entrie|entity|model))?$/;

/** Returns the code that reacts to a failed send, or null if that error is at most logged and reported. */
export function findCompensation(state: PlanState, sends: readonly Send[]): ts.Node | null {
  const { code, findings } = state;
  const writesLater = findings.some(({ writes }) => writes.some(({ order }) => order === 'after'));
  for (const { step, isInTransaction, isAnswered } of sends) {
    if (isInTransaction) continue;
    // The root frame ends at the span, and the search goes on beyond that.
    const levels = levelsOf(step).map(({ frame, node }) => (frame.parent === null ? levelAt(node) : { frame, node }));
    const found = search(code, levels, writesLater, 0, isAnswered);
    if (found !== null) return found;
  }
  return null;
}

/** Returns a `catch` with effects that gets the errors of a call. */
export function findCatchWithEffects(code: Code, call: ts.Node): ts.Node | null {
  return catchesAt(levelAt(call)).find((each) => hasEffects(code, each))?.body ?? null;
}

function levelAt(node: ts.Node): Level {
  const fn = enclosingFunction(node);
  if (fn === null) throw new Error('a scope is in a function');
  return { frame: { parent: null, site: null, kind: 'root', fn }, node };
}

/** Follows an error up through some levels, and then through the callers of the last one. `startsAsPromise`: it rejects the promise of the first. */
function search(
  code: Code,
  levels: readonly Level[],
  writesLater: boolean,
  depth: number,
  startsAsPromise: boolean,
): ts.Node | null {
  let isPromise = startsAsPromise;
  for (const level of levels) {
    const { frame } = level;
    if (isPromise && isDropped(level.node)) return null;
    const { kind, isStarted } = useOf(level.node);
    const catches = catchesAt(level);
    // A continuation or a `catch` may hand the error to a callback.
    const rejects: boolean =
      !isStarted && catches.every(passesOn) && (isAsync(frame.fn) || (isPromise && kind === 'returned'));
    isPromise = rejects && (frame.kind === 'call' || frame.kind === 'root');
    for (const each of catches) {
      if (hasEffects(code, each) || isRetryLoop(each)) return each.body;
      const middleware = callsNext(each)
        ? findMiddleware(code, 'error')
        : /\b(?:res|response|ctx)\./.test(each.body.getText())
          ? findMiddleware(code, 'status')
          : null;
      if (middleware !== null) return middleware;
      // Only a middleware that can be read is known to be harmless.
      if (each.body.getText() === 'next' && findErrorHandlers(code, null).length > 0 && !actsAfter(code, each))
        return null;
      if (mayThrow(each)) continue;
      // The code goes on. It may look at a flag or a result, and take the write back then.
      if (tellsOutcome(each) && (writesLater || depth > 0 || actsAfter(code, each) || isReadByCallers(code, each)))
        return each.body;
      return findIn(each.body, setsResponse) !== undefined && actsAfter(code, each) ? each.body : null;
    }
    const cleanUp = ancestorsOf(level).find((node) => undoesInFinally(code, level, node));
    if (cleanUp !== undefined) return cleanUp;
    const settled = useOf(level.node).swallowers.find((call) => !catches.some(({ node }) => node === call));
    if (settled !== undefined) return writesLater || actsAfter(code, { frame, node: settled }) ? settled : null;
    if (frame.kind === 'retry' && frame.site !== null) return frame.site;
  }
  const fn = levels.at(-1)?.frame.fn;
  if (fn === undefined || depth >= MAX_CALLER_DEPTH) return null;
  // The broker delivers a message again when its subscriber fails.
  const range = rangeOf(fn);
  if (code.context.analysis.result.subscribers.some(({ span }) => isWithin(span, range) && span.end === range.end))
    return fn.name ?? fn;
  const host = ts.isCallExpression(fn.parent) && fn.parent.arguments.some((each) => each === fn) ? [fn.parent] : [];
  const retry = host.find((call) => /retry|backoff/i.test(call.expression.getText()));
  if (retry !== undefined) return retry.expression;
  for (const call of new Set([...host, ...code.callersOf(fn)])) {
    if (isTestFile(fileOf(call)) || enclosingFunction(call) === null) continue;
    const found = search(code, [levelAt(call)], false, depth + 1, isPromise && !host.some((each) => each === call));
    if (found !== null) return found;
  }
  return depth === 0 ? findMiddleware(code, 'error') : null;
}

/** The error middlewares of Express and the exception filters of Nest. They may get any handler's error. */
const findErrorHandlers = oncePerService((code, _: null): readonly FunctionNode[] => {
  const isHandler = (node: ts.Node): node is FunctionNode =>
    isFunctionNode(node) &&
    ((node.parameters.length === 4 && /^_?(?:e|err|error)$/.test(node.parameters[0]?.name.getText() ?? '')) ||
      (ts.isMethodDeclaration(node) && node.name.getText() === 'catch'));
  return findInSources(code, /\(\s*_?(?:e|err|error)\b[^()]*,[^()]*,[^()]*,[^()]*\)|@Catch\b/, isHandler);
});

/** Returns a middleware with effects that gets a request's error, or that reads the status of its response. */
const findMiddleware = oncePerService((code, gets: 'error' | 'status'): ts.Node | null => {
  const readers = findInSources(code, STATUS, isFunctionNode).filter(readsFinalStatus);
  const found = [...(gets === 'error' ? findErrorHandlers(code, null) : []), ...readers].find((fn) =>
    stepsOf(code, { frame: { parent: null, site: null, kind: 'root', fn }, node: fn }).some(
      (step) => isEffect(code, step) && (step.kind === 'external' ? startsWork(code, step) : !storesLog(code, step)),
    ),
  );
  return found === undefined ? null : (found.name ?? found);
});

/** Whether a function reads the response's status after `await next()`, or when the response has ended. */
function readsFinalStatus(fn: FunctionNode): boolean {
  const isListener =
    ts.isCallExpression(fn.parent) &&
    /^(?:(?:\w+\.)+(?:on|once)\(\s*['"](?:finish|close)['"]|onFinished\()/.test(fn.parent.getText());
  const waitsForHandler = (node: ts.Node): boolean =>
    ts.isAwaitExpression(node) && node.expression.getText() === 'next()' && enclosingFunction(node) === fn;
  return STATUS.test(fn.getText()) && (isListener || findIn(fn, waitsForHandler) !== undefined);
}

function storesLog(code: Code, step: Step): boolean {
  const change = isWrite(step) ? rowChangeOf(code, step) : null;
  return change?.kind === 'insert' && LOG_TABLE.test(change.table);
}

/** `.catch(next)`, or a `catch` that calls `next(error)`. */
function callsNext({ body }: Catch): boolean {
  return /^next$|(?<![.\w])next\([^)]/.test(body.getText());
}

/** Whether nothing can get the rejection of a call's promise. */
function isDropped(call: ts.Node): boolean {
  const { kind, isStarted } = useOf(call);
  return kind === 'discarded' && !isStarted;
}

/** Whether the rest of a function has effects. */
function actsAfter(code: Code, { frame: { fn }, node }: Level): boolean {
  const statements: ts.Node[] = [];
  for (
    let own = statementOf(node);
    own && enclosingFunction(own.statement) === fn;
    own = statementOf(own.statement.parent)
  )
    statements.push(...own.list.statements.filter((each) => each.pos >= node.end));
  return trace(code, fn, statements).some((step) => isEffect(code, step));
}

function trace(code: Code, fn: FunctionNode, statements: readonly ts.Node[]): readonly Step[] {
  return new Tracer(code, [], new Verdict({})).trace(
    { parent: null, site: null, kind: 'root', fn, statements },
    { isBounded: false },
  );
}

function stepsOf(code: Code, { frame, node }: Level): readonly Step[] {
  const functions = isFunctionNode(node)
    ? [node]
    : ts.isBlock(node)
      ? []
      : calleeFunctions(code, node).filter(isFunctionNode);
  const roots = ts.isBlock(node)
    ? [{ fn: frame.fn, body: node }]
    : functions.map((fn) => ({ fn, body: fn.body ?? fn }));
  return roots.flatMap(({ fn, body }) => trace(code, fn, [body]));
}

function hasEffects(code: Code, each: Catch): boolean {
  return !isLogOnly(each) && stepsOf(code, { frame: each.frame, node: each.body }).some((step) => isEffect(code, step));
}

/** Logging, reporting, closing a client and answering with the error do not count. */
function isEffect(code: Code, step: Step): boolean {
  if (step.kind !== 'external') return isWrite(step) || isPublish(step);
  if (step.role === 'answer') return /\b(?:nack|nak|abandonMessage)\(/.test(step.node.getText());
  if (step.role === 'broker' || isReadEffect(mainEffectOf(code, step))) return false;
  return !isCallOnLocalValue(code, step) && !isThrown(step.node);
}

/** `throw toHttpError(error)` */
function isThrown(node: ts.Node): boolean {
  return ts.isThrowStatement(node.parent) && !flowOf(levelAt(node), true).swallowers.length;
}

/** A `try` directly in a `while` or a counting `for`, which a success leaves. */
function isRetryLoop({ node }: Catch): boolean {
  const loop = ts.findAncestor(node, (each) =>
    ts.isFunctionLike(each) ? 'quit' : ts.isIterationStatement(each, false),
  );
  if (loop === undefined || !ts.isTryStatement(node)) return false;
  if (ts.isWhileStatement(loop) || ts.isDoStatement(loop)) return true;
  return findIn(loop, (each) => ts.isReturnStatement(each) || ts.isBreakStatement(each)) !== undefined;
}

function mayThrow({ body }: Catch): boolean {
  if (ts.isBlock(body) && alwaysFails(body)) return true;
  return /\bthrow\b|\breject\b/.test(body.getText());
}

function tellsOutcome(each: Catch): boolean {
  const { node, body } = each;
  const tells = (inner: ts.Node): boolean =>
    (isAssignment(inner) && !setsResponse(inner)) ||
    (ts.isReturnStatement(inner) &&
      inner.expression !== undefined &&
      !/^(?:res|reply|next)\b/.test(inner.expression.getText()));
  if (ts.isTryStatement(node))
    return findIn(body, tells) !== undefined || /\b(?:= true|return true)\b/.test(node.tryBlock.getText());
  const use = useOf(node);
  return use.kind === 'awaited' ? useOf(use.node).kind !== 'discarded' : use.kind !== 'discarded';
}

/** `res.statusCode = 500`, or `ctx.status = 500` in Koa. */
function setsResponse(node: ts.Node): boolean {
  return (
    isAssignment(node) &&
    /^(?:(?:res|response)\.status(?:Code|Message)|ctx\.(?:status|body)) *=/.test(node.getText()) &&
    findVariable(node, /^\w+/.exec(node.getText())?.[0] ?? '')?.kind === ts.SyntaxKind.Parameter
  );
}

/** Whether a caller keeps the result of the function around a `catch`, and writes after that. */
function isReadByCallers(code: Code, { frame }: Catch): boolean {
  const calls = frame.site === null ? code.callersOf(frame.fn) : [frame.site];
  return calls.some((call) => {
    const caller = enclosingFunction(call);
    const later = caller === null ? [] : code.context.analysis.callsIn(rangeOf(caller));
    return later.some(({ span, effects }) => span.start >= call.end && (effects.write || effects.publish));
  });
}

/** `finally { if (!isDone) await undo(); }` */
function undoesInFinally(code: Code, level: Level, node: ts.Node): boolean {
  if (!ts.isTryStatement(node) || node.finallyBlock === undefined || !isInside(level.node, node.tryBlock)) return false;
  return stepsOf(code, { frame: level.frame, node: node.finallyBlock }).some(
    (step) =>
      (isWrite(step) || isPublish(step)) &&
      ancestorsOf(levelsOf(step).at(-1) ?? step).some((each) => ts.isIfStatement(each)),
  );
}
