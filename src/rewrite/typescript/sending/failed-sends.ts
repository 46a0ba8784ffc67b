/**
 * Chooses what a failed send leads to. With `recover: true`, the code goes on and recovery sends the event later. With
 * `withdraw: true`, the code gets the error and no event follows. `recover` is chosen unless the code depends on the
 * error.
 *
 * Under `recover`, the error has to stop somewhere. By default, the client's call returns a stand-in for the broker's
 * answer. If the project's publisher has to see the error, for example to reconnect, the stop is the call of that
 * publisher:
 *
 *   await sendAs('recovered', () => events.placed(order));
 */
import { note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isInside, lineOf, statementOf } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { quoted } from '../../../editing/style.js';
import { readRecovery } from '../../../outbox-code/node/recovery.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { OUTAGE_FAILS_NO_REQUEST } from '../../engine/questions/protection.js';
import { findResultUses } from '../writing/capture/result-rules.js';
import { fitsInCallback } from '../writing/capture/send-modes.js';
import type { Code } from '../reading/code/code.js';
import {
  ancestorsOf,
  describe,
  fileOf,
  isPublish,
  levelsOf,
  isStoredCall,
  type Level,
  type TraceStep,
} from '../reading/code/steps.js';
import { isTail, useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { listFailingCalls } from './broker-calls.js';
import { catchesAt, isLogOnly, passesOn } from '../rules/catches.js';
import { findCompensation, isDropped, isEffect, isSameSend } from './compensation.js';
import { describeEarlyConnect } from './early-connects.js';
import { findExpiration } from '../rules/lifetimes.js';
import { findUnreadPublisher, readsStoredResult, returnsValue, type Send } from './sends.js';
import { describeFallbacks } from './stored-call-edits.js';
import { findPublisher } from './publishers.js';
import { separatePaths } from './withdrawn-paths.js';

/** The option that a scope gets. With `withdraw`, `cause` says why the code has to get the error. */
export type FailedSend =
  { readonly option: 'recover: true' } | { readonly option: 'withdraw: true'; readonly cause: string };

const WITHOUT_RECOVERY = note(
  'unrecovered',
  'Until the service has recovery, the row of a failed send is deleted from the outbox, and your code gets its error, as today.',
);

const OUTAGE_FAILS_TRANSACTION = note(
  'outage',
  "In a caller's transaction, a send that fails in an outage fails the handler, as today. Otherwise recovery sends it.",
);

/** Wraps the calls of publishers that have to see the error, and tells the owner the outcome. */
export function planFailedSends(state: ScopeState, sends: readonly Send[]): FailedSend {
  const { edits, verdict } = state;
  const stops = new Map(sends.map((send) => [send, findStop(state, send)]));
  const causes = new Map(sends.map((send) => [send, findCause(state, send, stops.get(send) ?? null)]));
  const needing = sends.filter((send) => causes.get(send) !== null);
  const separation = needing.length > 0 ? separatePaths(state, sends, needing) : null;
  const cause = [...causes.values()].find((each) => each !== null) ?? null;
  if (cause !== null && separation === null) {
    verdict.notes.add(
      note(
        'outage',
        `The row of a failed send is deleted from the outbox, and your code gets its error, as today: ${cause}`,
      ),
    );
    return { option: 'withdraw: true', cause };
  }
  const wrap = (node: ts.Node, outcome: string): void =>
    edits.wrap(node, 'sendAs', `${quoted(edits.set.open(fileOf(node)).style, outcome)}, () => `);
  for (const node of (separation?.recovered ?? sends).flatMap((send) => stops.get(send) ?? []))
    if (state.code.generatedName(node) !== 'sendAs') wrap(node, 'recovered');
  if (separation !== null) {
    for (const call of separation.calls) wrap(call, 'withdrawn');
    const calls = separation.calls.map((call) => describe(call)).join(' and ');
    verdict.notes.add(
      `The row of a failed send of ${calls} is deleted, and your code gets its error, as today: ${cause ?? ''}`,
    );
  }
  const mayStayInTransaction =
    state.findings.some(({ mayBeUncommitted }) => mayBeUncommitted === true) &&
    sends.some(({ isInTransaction }) => !isInTransaction);
  const usual = mayStayInTransaction ? OUTAGE_FAILS_TRANSACTION : OUTAGE_FAILS_NO_REQUEST;
  const outage = describeEarlyConnect(state, sends) ?? describeFallbacks(state, sends) ?? usual;
  verdict.notes.add(hasRecovery(state) ? outage : WITHOUT_RECOVERY);
  return { option: 'recover: true' };
}

function hasRecovery({ code: { context } }: ScopeState): boolean {
  return context.recovery !== 'none' && readRecovery(context.workspace, context.service) !== null;
}

/** Returns why the code has to get the error of a send, or null. */
function findCause(state: ScopeState, send: Send, stop: ts.Node | null): string | null {
  const publisher = isStoredCall(send.step) ? findPublisher(state.code, send.step.call) : null;
  const compensation = publisher?.undoing ?? findCompensation(state, [send]);
  if (compensation !== null) return `${describeReaction(compensation)} may undo or replace the work.`;
  // Today, the error of a deferred send keeps those calls from running too.
  const [failing] =
    failsInPlace(send) || send.isDeferred ? listFailingCalls(state.code, send.step, send.step.call) : [];
  if (failing !== undefined) return `${describe(failing)} would fail in the same outage.`;
  const expiration = findExpiration(state.code, send.step);
  if (expiration !== undefined) return `with ${describe(expiration)}, the message could expire in the outbox.`;
  const buffer = findBuffer(send);
  if (buffer !== undefined) return `${describe(buffer)} may keep the message and send it later.`;
  const unread = findUnreadPublisher(state);
  if (unread !== undefined)
    return `${describe(unread)} publishes too, and is too large to tell whether it needs that error.`;
  const caller = listLevels(send).find(({ frame }) => frame.kind === 'for-each' && frame.site === send.flow.lost?.node);
  const site = caller?.frame.site ?? null;
  if (site !== null && useOf(site).kind !== 'discarded') return `${describe(site)} may react to it.`;
  const reader = findReader(state, send, stop);
  if (reader === send.step.call) return `it uses the result of ${describe(reader)}.`;
  if (reader !== undefined) return `${describe(reader)} uses the result of ${describe(send.step.call)}.`;
  const consumer = stop === null ? findErrorConsumer(state.code, send) : undefined;
  if (consumer === undefined) return null;
  return `${describeReaction(consumer)} has to see that error, and no statement calls only the publisher.`;
}

function describeReaction(node: ts.Node): string {
  const isCatch = ts.isBlock(node) && ts.isCatchClause(node.parent);
  return isCatch ? `the 'catch' at ${fileOf(node)}:${lineOf(node)}` : describe(node);
}

/**
 * Finds a publisher's own retry buffer, such as `catch { this.pending.push(message); }`. With recovery, both would send
 * the message.
 */
function findBuffer(send: Send): ts.Node | undefined {
  const catches = listLevels(send).slice(0, -1).flatMap(catchesAt);
  const places = [...catches.map(({ body }) => body), ...(send.block?.setUp ?? []), ...(send.block?.statements ?? [])];
  return places.flatMap((place) => findIn(place, addsToOuterList) ?? [])[0];
}

export function addsToOuterList(node: ts.Node): boolean {
  if (!ts.isCallExpression(node) || !/\.(?:push|unshift|enqueue)$/.test(node.expression.getText())) return false;
  const variable = findVariable(node, /^[\w$]*/.exec(node.getText())?.[0] ?? '');
  return variable === null || enclosingFunction(variable) !== enclosingFunction(node);
}

/** Returns code that would notice a stand-in for the broker's answer. A publisher whose own result is dropped may keep an id. */
function findReader({ code }: ScopeState, send: Send, stop: ts.Node | null): ts.Node | undefined {
  if (!isAnsweredInPlace(send) || send.flow.reader === null) return undefined;
  if (isStoredCall(send.step)) return readsStoredResult(code, send) ? send.flow.reader.node : undefined;
  const { realAnswerUses, jobIdReads, doubtfulUses } = findResultUses(code, send.step, { isInBlock: false });
  if (stop !== null) return realAnswerUses[0];
  return realAnswerUses[0] ?? jobIdReads[0] ?? doubtfulUses[0];
}

/** Whether the message is sent where the code sends it, and the code waits for the broker's answer. */
function isAnsweredInPlace({ isAnswered, isDeferred }: Send): boolean {
  return isAnswered && !isDeferred;
}

/** Whether a failed send, as it is today, keeps the code behind it from running. */
export function failsInPlace(send: Send): boolean {
  return isAnsweredInPlace(send) || (send.isSynchronous && !send.isInTransaction);
}

/** Returns the levels from a send up to the handler's own statement. */
function listLevels({ step }: Send): readonly Level[] {
  const levels = levelsOf(step);
  const handlerAt = levels.findIndex(({ frame }) => frame.kind === 'scope');
  return handlerAt === -1 ? levels : levels.slice(0, handlerAt + 1);
}

/** Returns code that cannot do without the error: a publisher's `catch` that does more than log, or a timeout. */
function findErrorConsumer(code: Code, send: Send): ts.Node | undefined {
  if (!isAnsweredInPlace(send)) return undefined;
  const levels = listLevels(send);
  const catches = levels.slice(0, -1).flatMap((level) => listCatchesOutsideBlock(send, level));
  const reconnects = catches.find(
    (each) => !isLogOnly(code, each) && !passesOn(code, each) && /connect|channel/i.test(each.body.getText()),
  );
  return reconnects?.body ?? levels.find(({ node }) => isRaced(node))?.node.parent;
}

/** Returns a level's catches, without those that move into the callback of `captureCall`: they get the error anyway. */
function listCatchesOutsideBlock({ block }: Send, level: Level): ReturnType<typeof catchesAt> {
  return catchesAt(level).filter(({ node }) => block?.statements.some((each) => isInside(node, each)) !== true);
}

/** True if a call's promise or observable seems to be raced against a timer, as in `withTimeout(publish(), 500)`. */
function isRaced(call: ts.Node): boolean {
  const { kind, node } = useOf(call);
  const statement = statementOf(node)?.statement;
  return (
    kind === 'value' && /timeout|race|within|deadline/i.test(statement?.getText().replace(call.getText(), '') ?? '')
  );
}

/**
 * Returns the outermost call that does nothing but publish a message, if code inside it would notice a failed send. Without
 * one, the error stops at the client's call.
 */
function findStop(state: ScopeState, send: Send): ts.Node | null {
  if (!isAnsweredInPlace(send) || send.lateWork.length > 0) return null;
  let stop: ts.Node | null = null;
  let isNoticed = false;
  // The previous level, which lies in the function that the current level calls.
  let callee: Level | null = null;
  for (const level of listLevels(send)) {
    if (callee !== null && !passesOneError(send, callee)) break;
    if (callee !== null) isNoticed ||= noticesError(send, callee);
    const call = findWrappableCall(level, callee);
    if (!onlyPublishes(state, send, { frame: level.frame, node: call ?? level.node })) break;
    isNoticed ||= isRaced(level.node);
    const isInBlock = callee === null && send.block !== null;
    if (call !== null && isNoticed && !isInBlock && canWrap(state, { frame: level.frame, node: call })) stop = call;
    callee = level;
  }
  return stop;
}

/** Whether a function sends once, perhaps in several attempts, and waits for that. */
function passesOneError({ step }: Send, level: Level): boolean {
  const throwsAtOnce = level.node === step.node && !step.bus.isAsync;
  if (!/^(?:call|retry)$/.test(level.frame.kind) || level.frame.isRecursive === true) return false;
  if (isDropped(level.node) && !throwsAtOnce) return false;
  return ancestorsOf(level).every((node) => !ts.isIterationStatement(node, false) || isRetryLoop(level, node));
}

/** True for a `while` or a counting `for` that catches a failed send, and that a successful one leaves. */
export function isRetryLoop(level: Level, loop: ts.Node): boolean {
  if (ts.isForOfStatement(loop) || ts.isForInStatement(loop)) return false;
  const statement = statementOf(level.node);
  const isExit = (each: ts.Node): boolean => ts.isReturnStatement(each) || ts.isBreakStatement(each);
  const isCaught = catchesAt(level).some(({ node }) => isInside(node, loop));
  return isCaught && statement?.list.statements.some((each) => each.end >= level.node.end && isExit(each)) === true;
}

/** Whether a function has a `catch`, or goes on after its call as if that had succeeded. */
function noticesError(send: Send, level: Level): boolean {
  const block = level.node === send.step.node ? send.block : null;
  const last = block?.statements.at(-1) ?? level.node;
  return listCatchesOutsideBlock(send, level).length > 0 || !isTail(last, level.frame.fn);
}

/**
 * Returns the expression at this level that `sendAs` could wrap, or null if its value is used. `callee` is the level
 * below.
 */
function findWrappableCall({ node }: Level, callee: Level | null): ts.Node | null {
  const use = useOf(node);
  if (use.kind === 'value' || (use.isStarted && !ts.isArrayLiteralExpression(node.parent))) {
    const statement = statementOf(node)?.statement;
    if (statement === undefined || !ts.isExpressionStatement(statement)) return null;
    const { expression } = statement;
    return ts.isAwaitExpression(expression) ? expression.expression : null;
  }
  const kind = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  const isUnused = kind === 'discarded' || (kind === 'returned' && callee !== null && !returnsValue(callee.frame.fn));
  if (!isUnused || use.isRead) return null;
  return node;
}

/**
 * True if a call has no effect but this send. If it had, stopping the error there would hide that other work was
 * skipped.
 */
function onlyPublishes({ code, steps }: ScopeState, { step, parts }: Send, level: Level): boolean {
  const isAttempt = (each: TraceStep): boolean => each === step || (isPublish(each) && isSameSend(step, each));
  return stepsUnder(steps, level).every((each) => isAttempt(each) || parts.has(each) || !isEffect(code, each));
}

function canWrap({ code: { context }, edits }: ScopeState, level: Level): boolean {
  const canImport = canImportOutbox(context.workspace, context.service, fileOf(level.node));
  return canImport && fitsInCallback(level) && !edits.isWrapped(level.node, 'sendAs');
}
