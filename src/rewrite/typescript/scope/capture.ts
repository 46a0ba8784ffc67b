/**
 * Turns the plan of one scope of one write into edits, checks its sends, and builds the options of its call.
 *
 * The edits are the `commitSoFar()` calls, the calls that are deferred until after the commit, and a `capture` around
 * each publish, which stores the message before it is sent:
 *
 *   await capture(bullmqBus, queue).add('placed', { id });
 *
 * A stuck step is an outside call that needs a commit before it, where no `await commitSoFar()` can be inserted. A
 * phantom is a message that is still sent inside the user's own transaction, and so survives a rollback.
 */
import { isOutsideClient } from '../../../adapters/outside-effects.js';
import { weakestOf } from '../../../core/protection.js';
import type { RecordedOption } from '../../../core/rewrite-record.js';
import { quoted } from '../../../editing/style.js';
import { skippedCatchQuestion } from '../../engine/questions/errors.js';
import { Verdict } from '../../engine/verdict.js';
import { effectOfCall, findPackage } from '../reading/calls/outside-effects.js';
import { isPlainFunction } from '../reading/calls/package-publish.js';
import { checkCapturable, checkFound, writeCaptures } from '../writing/capture/publish-rules.js';
import { checkResult } from '../writing/capture/result-rules.js';
import { planEvents, planRoutes } from '../writing/capture/routes.js';
import { checkCallback } from '../writing/capture/send-callbacks.js';
import { separateModes } from '../writing/capture/send-modes.js';
import type { Code } from '../reading/code/code.js';
import {
  describe,
  fileOf,
  isUnder,
  isStoredCall,
  type ExternalStep,
  type TraceStep,
  type PublishStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import type { ScopeEvent, ScopeState } from '../writing/edits/scope-edits.js';
import { askAboutCompensation } from '../rules/compensating-catches.js';
import { defer, isDeferrable } from '../rules/deferral.js';
import { checkExpectations } from '../rules/expected-messages.js';
import { needsIdInBody } from '../rules/id-place.js';
import { handlerQuestionId } from '../rules/plan-state.js';
import { writeLimiters } from '../writing/capture/shared-limiters.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { replacesCallback, writeStoreAhead } from './after-commit.js';
import { catchesAround, isLogOnly, passesOn } from '../rules/catches.js';
import { isPrivate } from '../sending/commit-places.js';
import { findReaction } from '../sending/compensation.js';
import type { Draft } from './draft.js';
import { planFailedSends, type FailedSend } from '../sending/failed-sends.js';
import { listHookSends } from './hook-sends.js';
import { isInSeparateScope } from '../sending/inner-scopes.js';
import { writeLateCalls } from './late-calls.js';
import { writeMarkers } from './markers.js';
import { mayNotHold } from './obstacles.js';
import { mayPrecede } from '../rules/order.js';
import { writeProbe } from './outer-transactions.js';
import { writeParallelCall } from '../sending/parallel-sends.js';
import type { Part } from './regions.js';
import type { Send } from '../sending/sends.js';
import { callBusRewriter } from '../reading/stacks/buses.js';
import { spellScope, type Spelling } from './spelling.js';
import { writeStoredCall, hasFallback } from '../sending/stored-call-edits.js';
import { findFirstStatement } from './unheld-branches.js';
import { listCalls, runsHiddenQueries } from '../rules/waits.js';

export interface OneWriteScope extends Spelling {
  readonly events: readonly ScopeEvent[];
  readonly failedSend: FailedSend;
  readonly options: readonly RecordedOption[];
}

/** The outcome of a send that stays inside the user's transaction, where recovery must not take it over. */
const IN_TRANSACTION: FailedSend = { option: 'withdraw: true', cause: 'it rolls your transaction back.' };

/** Adds the edits inside one scope: its commits, its deferred calls and the captures of its sends. */
export function writeScope(state: ScopeState, part: Part): OneWriteScope {
  const { draft, findings } = part;
  const { edits, verdict, region } = state;
  const { commits, isInOuterTransaction, notice } = draft;
  const sendsFirst = mustSendFirst(state.code, draft);
  const sends = sendsFirst ? draft.sends.map(sentAtOnce) : draft.sends;
  if (isInOuterTransaction && sends.some((send) => send.isInTransaction)) writeProbe(state);
  if (notice !== null) {
    edits.defer(notice.node, 'awaited');
    verdict.notes.add(
      `${describe(notice.node)} runs after the message is stored and before it is sent. If it fails, the stored message is deleted.`,
    );
  }
  for (const branch of draft.unheldBranches ?? []) edits.endHoldsBefore(findFirstStatement(branch));
  for (const { level: place } of commits.points) edits.commitBefore(place.node, !isPrivate(state, place));
  for (const { flushAfter } of sends) if (flushAfter !== null) edits.commitAfter(flushAfter.node);
  writeLateCalls(state, draft.lateCalls);

  const sendsInTransaction = sends.some((send) => send.isInTransaction);
  if (!sendsFirst || sendsInTransaction)
    for (const step of commits.stuck.filter(mustFollowSend)) placeAfterSend(state, step);
  for (const send of sends) checkSend(state, send);
  if (sendsInTransaction) checkExpectations(state);

  // The sends that this scope lists in `events`. They include those of a helper's scope, whose rewrite may be undone.
  const listedSends = sends.filter(({ step }) => !isInSeparateScope(state.code, step));
  // A mode says whether the runtime throws or logs the error of a send that is made later. A send that stays in its
  // place needs none, since the code gets the real error, so it takes the mode of the others.
  const usualMode = listedSends.find(getsStandIn)?.mode ?? 'awaited';
  const blocks = new Map(sends.map(({ step, block }) => [step, block]));
  const hookSends = writeHookSends(state, sends);
  const modes = separateModes(
    state,
    new Map([
      ...listedSends.map((send) => [send.step, getsStandIn(send) ? send.mode : usualMode] as const),
      ...hookSends.map((step) => [step, usualMode] as const),
    ]),
    (step) => blocks.get(step) !== null || isPlainFunction(step),
  );
  const keepsPhantoms = sends.some(({ isPhantom }) => isPhantom);
  // A failed send still rolls the code's own transaction back.
  const mayRollBack =
    !sendsInTransaction && findings.some(({ writes }) => writes.some(({ order }) => order === 'pending'));
  const failedSend = keepsPhantoms || mayRollBack ? IN_TRANSACTION : planFailedSends(state, sends);
  // A marker is the innermost wrap, and has to be there before a capture copies the text around it.
  writeMarkers(state, draft);
  writeLimiters(state);
  writeCaptures(state, blocks);
  for (const send of sends) if (isStoredCall(send.step)) writeStoredCall(state, send);
  checkFound(state);
  const events = planEvents(state, modes);
  const deferredTypes = planRoutes(state, [...modes.keys()])
    .filter(({ steps }) => sends.some(({ step, isDeferred }) => isDeferred && steps.includes(step)))
    .map(({ route }) => route.type);
  const { style } = edits.set.open(fileOf(region.fn));

  const fields: string[] = [];
  const hookEvents = events.filter(({ steps }) => steps.every((step) => hookSends.includes(step)));
  if (part.protection !== 'all-writes' || hookEvents.length > 0)
    fields.push(`protection: ${renderProtection(state, part, events, hookEvents)}`);
  if (mayNotHold(part, sendsFirst)) fields.push(`holds: ${quoted(style, 'none')}`);
  if (sendsFirst) fields.push('sendFirst: true');
  if (deferredTypes.length > 0) {
    const types = `[${deferredTypes.map((type) => quoted(style, type)).join(', ')}]`;
    fields.push(deferredTypes.length === events.length ? 'defer: true' : `defer: ${types}`);
  }
  fields.push(failedSend.option);
  const isBesideExplicitForm = state.code.context.service.form === 'explicit';
  if (isBesideExplicitForm && needsIdInBody(state.code, findings)) fields.push('idInBody: true');
  // The runtime would take a transaction of work that nothing awaits for the handler's, and drop the message with it.
  const ignoresTransactions = keepsPhantoms || (!sendsInTransaction && startsOtherWork(draft));
  if (isInOuterTransaction || ignoresTransactions) fields.push(`inTransaction: ${String(!ignoresTransactions)}`);
  if (isInOuterTransaction && !ignoresTransactions) {
    if (findings.some(({ kind }) => kind === 'lost-event'))
      verdict.notes.add(
        "A send waits for the caller's commit only if the last query before it ran in that transaction.",
      );
  } else if (findings.some(({ mayBeUncommitted }) => mayBeUncommitted))
    verdict.notes.add(
      "The send does not wait for a caller's transaction. If that rolls back, the event is sent without its write, as today.",
    );
  const options: RecordedOption[] = [];
  if (failedSend.option === 'withdraw: true') options.push('withdraw');
  if (sendsFirst) options.push('sendFirst');
  if (deferredTypes.length > 0) options.push('defer');
  if (commits.points.length > 0 || draft.unheldBranches !== undefined) options.push('commitSoFar');
  return { events, failedSend, options, ...spellScope(state, events, fields) };
}

/** Captures the plain sends of hooks. Returns those that the scope will store, which need routes to be recovered. */
function writeHookSends(state: ScopeState, sends: readonly Send[]): readonly PublishStep[] {
  const isCaptured = (step: PublishStep): boolean =>
    step.isCaptured || sends.some((send) => send.step.call === step.call);
  const stored = listHookSends(state).filter((step) => isCaptured(step) || isPlainSend(state, step));
  writeCaptures(state, new Map(stored.filter((step) => !isCaptured(step)).map((step) => [step, null])));
  return stored;
}

/** True if no code could tell a placeholder from the client's answer. */
function isPlainSend(state: ScopeState, step: PublishStep): boolean {
  const { code, edits } = state;
  if (!step.bus.isAsync || step.bus === callBusRewriter || !edits.canImportInto(step.call)) return false;
  const verdict = new Verdict({});
  checkCapturable({ ...state, verdict }, step, null);
  const { reader } = flowOf(step, true);
  const isRead = reader !== null && (reader.frame.parent !== null || useOf(reader.node).kind !== 'returned');
  return verdict.reasons.length + verdict.questions.length === 0 && !isRead && findReaction(code, step) === null;
}

/**
 * True if code that was not followed may leave work running. That matters only if the handler may then wait for something
 * else: during its own query, the runtime notices that the two are parallel.
 */
function startsOtherWork({ state, sends, coverage, doubt }: Draft): boolean {
  const isUnknown = (call: ExternalStep): boolean =>
    call.role === 'other' &&
    call.wait === undefined &&
    /^(?:unknown|event)$/.test(effectOfCall(state.code, call.node)) &&
    !isOutsideClient(findPackage(state.code, call.node) ?? '');
  const calls = indexOf(state.steps)
    .externals.all.filter((step) => sends.some((send) => mayPrecede(state.steps, step, send.step)))
    .flatMap(listCalls);
  if (doubt !== null || calls.some((call) => runsHiddenQueries(state, call))) return true;
  return coverage.gaps.length > 0 && calls.some(isUnknown);
}

/**
 * Renders the `protection` option: one value, or `{ placed: 'all-writes', paid: 'gap' }` if only some events have a
 * gap. Nothing is promised for those of hooks.
 */
function renderProtection(
  { edits, region }: ScopeState,
  part: Part,
  events: readonly ScopeEvent[],
  hookEvents: readonly ScopeEvent[],
): string {
  const { style } = edits.set.open(fileOf(region.fn));
  const byType = events.map((event) => ({
    type: event.route.type,
    protection: hookEvents.includes(event)
      ? 'gap'
      : (weakestOf(event.steps.map((step) => part.protections.get(step))) ?? part.protection),
  }));
  const isMixed =
    (part.protection !== 'last-write' || hookEvents.length > 0) &&
    byType.some(({ protection }) => protection !== part.protection);
  if (!isMixed) return quoted(style, part.protection);
  const keyOf = (type: string): string => (/^[A-Za-z_]\w*$/.test(type) ? type : quoted(style, type));
  return `{ ${byType.map(({ type, protection }) => `${keyOf(type)}: ${quoted(style, protection)}`).join(', ')} }`;
}

/** True if the call returns before the message is sent, so the code gets a substitute for the broker's answer. */
function getsStandIn({ isDeferred, isSynchronous, isInTransaction }: Send): boolean {
  return isDeferred || isSynchronous || isInTransaction;
}

/**
 * Checks that a send can be captured, and that the code can do without its real result and error where it loses them.
 * Also makes the scope wait for unawaited work that leads to the send.
 */
function checkSend(state: ScopeState, send: Send): void {
  const { edits, verdict } = state;
  const { step, flow, block } = send;
  checkCapturable(state, step, block);
  writeStoreAhead(state, send);
  writeParallelCall(state, send);
  const untracked = send.lateWork.filter(({ node }) => useOf(node).kind !== 'tracked');
  for (const work of send.lostWork === null ? untracked : []) {
    edits.wrap(work.callback ?? work.node, 'waitFor');
    verdict.notes.addAbout(
      describe(step.call),
      (calls) =>
        `The handler now waits for the queries before ${calls}, which ran in the background. If one of them is slow, so is the handler.`,
    );
  }
  if (send.isDeferred || !getsStandIn(send)) return;
  checkResult(state, step, flow, { isInBlock: block !== null });
  if (send.ahead !== null) return;
  if (!send.isInTransaction) return checkCatch(state, send);
  checkCallback(state, step);
  askAboutCompensation(state, step);
  if (replacesCallback(step)) return;
  if (hasFallback(state.code, step))
    return verdict.notes.add(`${describe(step.call)} ran inside a transaction, and now follows the commit.`);
  verdict.notes.addAbout(
    describe(step.call),
    (calls) =>
      `A message that was sent inside a transaction now follows the commit: ${calls}. A failed send does not roll that transaction back: it is logged, and the message stays in the outbox. Its locks no longer keep the messages of concurrent requests in order.`,
  );
}

/** The send of a synchronous client follows the commit, so a `catch` inside the scope does not get its error. */
function checkCatch(state: ScopeState, { step, flow, flushAfter }: Send): void {
  const skipped = catchesAround(step).find((handler) => !passesOn(state.code, handler));
  if (skipped === undefined || isLogOnly(state.code, skipped) || flushAfter !== null) return;
  if (flow.isUnawaited && !flow.detached.every((work) => isUnder(skipped, work))) return;
  const text = `The 'catch' around ${describe(step.call)} no longer runs when the send fails`;
  state.verdict.decide({ id: handlerQuestionId(state, 'send'), ...skippedCatchQuestion(text, describe(skipped.node)) });
}

/**
 * True if the scope needs `sendFirst`: a stuck step that cannot be deferred would otherwise run before a message that
 * is still waiting for its commit. Such a scope holds no write of its own.
 */
function mustSendFirst(code: Code, { commits, sends }: Draft): boolean {
  return (
    !commits.stuck.every((step) => mustFollowSend(step) && isDeferrable(code, step)) &&
    !sends.every(({ isInTransaction }) => isInTransaction)
  );
}

/**
 * Returns the send as it is under `sendFirst`: made in its place, so the code gets the client's own result and error.
 */
function sentAtOnce(send: Send): Send {
  return send.isInTransaction ? send : { ...send, isSynchronous: false, isDeferred: false, flushAfter: null };
}

/**
 * True for a step that assumes that the message has left, such as closing the client or acknowledging a message. Where
 * it can, it is deferred until after the commit, so that the message is stored first.
 */
function mustFollowSend(step: TraceStep): step is ExternalStep {
  return step.kind === 'external' && /^(?:broker|timer|answer|queue)$/.test(step.role);
}

function placeAfterSend(state: ScopeState, step: ExternalStep): void {
  if (isDeferrable(state.code, step)) return defer(state, step, flowOf(step, true));
  state.verdict.refuse(
    'external-await',
    `${describe(step.node)} would overtake the send, and no 'await' fits before it. Make its function async.`,
  );
}
