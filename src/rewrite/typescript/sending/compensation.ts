/**
 * Finds compensation: code in a handler or its publisher that undoes or replaces the work when a send fails.
 *
 *   try { await publish(order); } catch { await orders.delete(order.id); }
 *
 * Such code must still get the error, and recovery must not send the event later. The search follows the error up the
 * call stack.
 */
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
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import { isCallOnLocalValue, isReadEffect, mainEffectOf } from '../reading/calls/outside-effects.js';
import { isSettledForLog } from '../reading/calls/settled-outcomes.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  ancestorsOf,
  fileOf,
  isPublish,
  isWrite,
  levelsOf,
  type TraceFrame,
  type Level,
  type PublishStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails, useOf } from '../reading/code/uses.js';
import type { PlanState } from '../rules/plan-state.js';
import { readForeignCall } from '../reading/trace/actions.js';
import { flowOf } from '../reading/trace/flow.js';
import { Tracer } from '../reading/trace/tracer.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { catchesAt, isLogOnly, passesOn, type Catch } from '../rules/catches.js';
import { isCount, isReport, onlyReports } from '../rules/reports.js';
import type { Send } from './sends.js';

/** Returns the code that reacts to a failed send, or null if that error is at most logged, reported or passed on. */
export function findCompensation({ code, findings }: PlanState, sends: readonly Send[]): ts.Node | null {
  const writesLater = findings.some(({ writes }) => writes.some(({ order }) => order === 'after'));
  for (const { step, isInTransaction, isAnswered } of sends) {
    if (isInTransaction) continue;
    // The root frame ends at the region, and the search goes on to the end of the handler.
    const levels = levelsOf(step).map(({ frame, node }) => (frame.parent === null ? levelAt(node) : { frame, node }));
    const found = followError(code, step, levels, writesLater, isAnswered && step.bus.isAsync);
    if (found !== null) return found;
  }
  return null;
}

/** Returns the code that reacts to a failed send within its trace, which has to be that of a whole function. */
export function findReaction(code: Code, send: PublishStep): ts.Node | null {
  return followError(code, send, levelsOf(send), false, send.bus.isAsync);
}

/** Returns a `catch` with effects that gets the errors of a call. */
export function findCatchWithEffects(code: Code, call: ts.Node): ts.Node | null {
  return catchesAt(levelAt(call)).find((each) => hasEffects(code, each))?.body ?? null;
}

/** Returns a node as a level whose frame is the whole enclosing function, with no callers. */
export function levelAt(node: ts.Node): Level {
  const fn = enclosingFunction(node);
  if (fn === null) throw new Error('a scope is in a function');
  return { frame: { parent: null, site: null, kind: 'root', fn }, node };
}

/**
 * Follows an error up the call stack, and returns the code that reacts to it, or null. `writesLater`: the handler
 * writes after the publish. `startsAsPromise`: the error rejects the promise of the innermost call, and is not thrown
 * synchronously.
 */
function followError(
  code: Code,
  send: PublishStep,
  levels: readonly Level[],
  writesLater: boolean,
  startsAsPromise: boolean,
): ts.Node | null {
  let isPromise = startsAsPromise;
  for (const level of levels) {
    const { frame } = level;
    if (isPromise && isDropped(level.node)) return null;
    const { kind, isStarted } = useOf(level.node);
    const undoing = listErrorOperators(level).find((handler) => hasEffects(code, handler, send));
    if (undoing !== undefined) return undoing.body;
    const catches = catchesAt(level);
    // A continuation or a `catch` may hand the error to a callback.
    const rejects: boolean =
      !isStarted &&
      catches.every((each) => passesOn(code, each)) &&
      (isAsync(frame.fn) || (isPromise && kind === 'returned'));
    isPromise = rejects && (frame.kind === 'call' || frame.kind === 'root');
    for (const handler of catches) {
      if (hasEffects(code, handler, send)) return handler.body;
      if (mayThrow(handler)) continue;
      // The code goes on. It may look at a flag or a result, and take the write back or do the work itself then.
      const mayAct = writesLater || actsAfter(code, handler) || isResultActedOn(code, frame);
      if (!revealsFailure(code, handler) || !mayAct) return null;
      return handler.body;
    }
    const cleanUp = ancestorsOf(level).find((node) => undoesInFinally(code, level, node));
    if (cleanUp !== undefined) return cleanUp;
    const swallower = useOf(level.node).swallowers.find((call) => !catches.some(({ node }) => node === call));
    if (swallower === undefined) continue;
    if (isSettledForLog(code, swallower)) return null;
    const goesOnToAct = writesLater || actsAfter(code, { frame, node: swallower });
    return goesOnToAct ? swallower : null;
  }
  return null;
}

/** Returns the callbacks of `catchError` in a `pipe` that follows a call. */
function listErrorOperators(level: Level): readonly Catch[] {
  return ancestorsOf(level)
    .filter(ts.isCallExpression)
    .filter((call) => methodOf(call) === 'pipe' && isInside(level.node, call.expression))
    .flatMap((call) => call.arguments.filter(ts.isCallExpression))
    .filter((operator) => operator.expression.getText().endsWith('catchError'))
    .flatMap((node) => node.arguments.map((body) => ({ frame: level.frame, node, body })));
}

/** Whether nothing can get the rejection of a call's promise. */
export function isDropped(call: ts.Node): boolean {
  const { kind, isStarted } = useOf(call);
  return kind === 'discarded' && !isStarted;
}

/** Whether the handler, or a function between, looks at what a publisher returns, other than to report it. */
function isResultActedOn(code: Code, { parent, site }: TraceFrame): boolean {
  if (parent === null || site === null || isOnlyReportedResult(code, site)) return false;
  const use = useOf(site);
  const kind = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  return use.isRead || kind === 'value' || (kind === 'returned' && isResultActedOn(code, parent));
}

/** True for `if (!(await publish())) log(…)`, also through a variable that has no other use. */
function isOnlyReportedResult(code: Code, call: ts.Node): boolean {
  const isTestOfReport = (value: ts.Node): boolean => {
    const test = ts.findAncestor(
      value,
      ({ parent }) => !ts.isParenthesizedExpression(parent) && !ts.isPrefixUnaryExpression(parent),
    );
    const branch = test?.parent;
    if (branch === undefined || !ts.isIfStatement(branch)) return false;
    const bodies = [branch.thenStatement, branch.elseStatement ?? []].flat();
    const leaves = (node: ts.Node): boolean =>
      ts.isThrowStatement(node) || ts.isReturnStatement(node) || ts.isBreakOrContinueStatement(node);
    return bodies.every((body) => onlyReports(code, body) && findIn(body, leaves) === undefined);
  };
  const { node, kind, isRead } = useOf(call);
  if (kind !== 'awaited' || isRead) return false;
  const { parent: holder } = node;
  if (!ts.isVariableDeclaration(holder) || !ts.isIdentifier(holder.name)) return isTestOfReport(node);
  return identifiersIn(enclosingFunction(holder) ?? holder)
    .filter((name) => name !== holder.name && name.text === holder.name.getText())
    .every(isTestOfReport);
}

/** Whether the rest of a function has effects. */
function actsAfter(code: Code, { frame: { fn }, node }: Level): boolean {
  const statements: ts.Node[] = [];
  for (
    let position = statementOf(node);
    position && enclosingFunction(position.statement) === fn;
    position = statementOf(position.statement.parent)
  )
    statements.push(...position.list.statements.filter((each) => each.pos >= node.end));
  return trace(code, fn, statements).some((step) => isEffect(code, step));
}

function trace(code: Code, fn: FunctionNode, statements: readonly ts.Node[]): readonly TraceStep[] {
  return new Tracer(code, [], new Verdict({})).trace(
    { parent: null, site: null, kind: 'root', fn, statements },
    { isBounded: false },
  );
}

/** Returns the steps of a block, of an inline callback, or of the functions that a callback's name refers to. */
function traceBody(code: Code, { frame, node }: Level): readonly TraceStep[] {
  if (ts.isBlock(node)) return trace(code, frame.fn, [node]);
  const functions = isFunctionNode(node) ? [node] : calleeFunctions(code, node).filter(isFunctionNode);
  return functions.flatMap((fn) => trace(code, fn, [fn.body ?? fn]));
}

/** True if a `catch` changes something. Another attempt at `send` does not count. */
function hasEffects(code: Code, handler: Catch, send?: PublishStep): boolean {
  if (isLogOnly(code, handler)) return false;
  const isRetry = (step: TraceStep): boolean => send !== undefined && isPublish(step) && isSameSend(send, step);
  const steps = traceBody(code, { frame: handler.frame, node: handler.body });
  return steps.some((step) => isEffect(code, step) && !isRetry(step));
}

/** True if two publishes are attempts at one message: one is in a `catch`, and one function makes both with the same call. */
export function isSameSend(one: PublishStep, other: PublishStep): boolean {
  const toText = ({ node }: Level): string => node.getText().replace(/\s+/g, '');
  const [ones, others] = [levelsOf(one), levelsOf(other)];
  for (const [depth, first] of ones.entries()) {
    const second = others[depth];
    if (second === undefined || toText(first) !== toText(second)) return false;
    if (first.node === second.node) continue;
    const [outer, inner] = first.node.pos < second.node.pos ? [first, second] : [second, first];
    return fileOf(outer.node) === fileOf(inner.node) && isInside(inner.node, outer.frame.fn) && isInCatch(inner.node);
  }
  return false;
}

/** True if a `catch` block or callback runs a node itself, and not later as a timer would. */
function isInCatch(node: ts.Node): boolean {
  const host = ts.findAncestor(node, (each) => ts.isCatchClause(each) || isFunctionNode(each));
  if (host === undefined) return false;
  return ts.isCatchClause(host) || (ts.isCallExpression(host.parent) && methodOf(host.parent) === 'catch');
}

/**
 * True for a step that changes something. Logging, counting, reporting, pausing, reconnecting and answering with the error do not
 * count.
 */
export function isEffect(code: Code, step: TraceStep): boolean {
  if (step.kind !== 'external') return isWrite(step) || isPublish(step);
  if (step.role === 'answer' || step.role === 'broker' || step.role === 'timer') return false;
  if (isReadEffect(mainEffectOf(code, step))) return false;
  const pauses = (call: ts.Node): boolean => ts.isCallExpression(call) && readForeignCall(code, call).usual === 'timer';
  if ((step.parts ?? [step.node]).every((call) => pauses(call) || isReport(code, call))) return false;
  return !isCallOnLocalValue(code, step) && !isThrown(step.node);
}

/** True for a call that only builds the error to throw, as in `throw toHttpError(error)`. */
function isThrown(node: ts.Node): boolean {
  return ts.isThrowStatement(node.parent) && !flowOf(levelAt(node), true).swallowers.length;
}

export function mayThrow({ body }: Catch): boolean {
  if (ts.isBlock(body) && alwaysFails(body)) return true;
  return /\bthrow\b|\breject\b/.test(body.getText());
}

/** Whether later code can tell that a `catch` has run, by a flag or a result. */
function revealsFailure(code: Code, handler: Catch): boolean {
  const { node, body } = handler;
  const recordsOutcome = (inner: ts.Node): boolean =>
    (isAssignment(inner) && !setsResponse(inner) && !isCount(code, inner)) ||
    (ts.isReturnStatement(inner) &&
      inner.expression !== undefined &&
      !/^(?:res|reply|next)\b/.test(inner.expression.getText()));
  if (ts.isTryStatement(node))
    return findIn(body, recordsOutcome) !== undefined || /\b(?:= true|return true)\b/.test(node.tryBlock.getText());
  const use = useOf(node);
  const kind = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  return kind !== 'discarded';
}

/** `res.statusCode = 500`, or `ctx.status = 500` in Koa. */
function setsResponse(node: ts.Node): boolean {
  return (
    isAssignment(node) &&
    /^(?:(?:res|response)\.status(?:Code|Message)|ctx\.(?:status|body)) *=/.test(node.getText()) &&
    findVariable(node, /^\w+/.exec(node.getText())?.[0] ?? '')?.kind === ts.SyntaxKind.Parameter
  );
}

/**
 * True for a `try` around the level with a conditional write or publish in its `finally`: `if (!isDone) await undo();`.
 */
function undoesInFinally(code: Code, level: Level, node: ts.Node): boolean {
  if (!ts.isTryStatement(node) || node.finallyBlock === undefined || !isInside(level.node, node.tryBlock)) return false;
  return traceBody(code, { frame: level.frame, node: node.finallyBlock }).some(
    (step) =>
      (isWrite(step) || isPublish(step)) &&
      ancestorsOf(levelsOf(step).at(-1) ?? step).some((each) => ts.isIfStatement(each)),
  );
}
