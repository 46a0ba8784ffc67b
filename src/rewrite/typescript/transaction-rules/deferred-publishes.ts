/**
 * Captures the publishes of a scope that is one transaction, all of which are sent after its commit.
 *
 * To capture a publish is to wrap it, as in `capture(bus, queue).add(…)`, so that the scope (`withOutbox` or
 * `withInbox`) stores its message and delays its send. A publish's block is the statements that belong to its send,
 * such as `connect()`, and wait with it.
 */
import { isWithin, isSameSpan } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { isPlainFunction } from '../reading/calls/package-publish.js';
import { writeCaptures, checkFound, checkCapturable } from '../writing/capture/publish-rules.js';
import { checkResult, refuseResult } from '../writing/capture/result-rules.js';
import type { SendBlock } from '../writing/capture/send-block.js';
import { callbackOf, checkCallback } from '../writing/capture/send-callbacks.js';
import { chooseBlock, flowOfSend, isPartOfSend } from '../writing/capture/send-extent.js';
import { separateModes } from '../writing/capture/send-modes.js';
import { findScopeDecorator } from '../reading/code/scope-syntax.js';
import {
  type PublishStep,
  type TraceStep,
  describe,
  isPublish,
  isUnder,
  levelsOf,
  rangeOf,
  ancestorsOf,
  sharesLoop,
  type Level,
} from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { modeOf } from '../rules/deferral.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { type SendMode, followsWrite } from '../rules/plan-state.js';
import { writeLimiters } from '../writing/capture/shared-limiters.js';
import { callBusRewriter } from '../reading/stacks/buses.js';
import { flowOf, type Flow } from '../reading/trace/flow.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { checkAnnouncedFailure } from './commit-errors.js';
import { needsNoCapture } from './failure-rules.js';
import { askForLaterWrite } from './send-order.js';
import { waitedNode } from './unawaited-work.js';

export interface Captured {
  /** How today's code treats each publish that this scope has to name. */
  readonly modes: ReadonlyMap<PublishStep, SendMode>;
  /** The steps that wait for the commit together with a send. */
  readonly deferred: ReadonlySet<TraceStep>;
}

/** Captures every publish of the region. */
export function capturePublishes(state: ScopeState): Captured {
  const { steps, verdict } = state;
  const modes = new Map<PublishStep, SendMode>();
  const deferred = new Set<TraceStep>();
  const publishes = steps.filter(isPublish);
  const stored: PublishStep[] = [];
  const blocks = new Map<PublishStep, SendBlock | null>();
  for (const step of publishes) {
    if (needsNoCapture(state, step)) continue;
    const isCall = step.bus === callBusRewriter;
    const block = step.isCaptured || isCall ? null : chooseBlock(state, step);
    const statements = block === null ? [] : [...block.setUp, ...block.statements];
    for (const each of indexOf(steps).externals.all) if (isPartOfSend(each, step)) deferred.add(each);
    for (const each of statements.flatMap((node) => stepsUnder(steps, { frame: step.frame, node }))) deferred.add(each);
    const flow = flowOfSend(step, block);
    // A captured publish returns a placeholder for the broker's answer. If the handler stores the message itself, that
    // has another id than the one that is sent, so nothing may read it.
    if (flow.reader !== null && isStoredByHandler(state, step)) refuseResult(state, step, flow.reader.node);
    const uses = checkResult(state, step, flow, { isInBlock: block !== null });
    checkPublish(state, step, block);
    if (state.kind === 'caller' && !levelsOf(step).some(({ node }) => isWithin(rangeOf(node), state.subject.span)))
      verdict.refuse(
        'several-publishes',
        `The caller's transaction also reaches ${describe(step.call)}, which belongs to another handler. Move both publishes into the function that opens the transaction.`,
      );
    waitForLateCapture(state, step, flow, deferred);
    if (step.bus.isAsync || block !== null || callbackOf(step) !== undefined) askForLaterWrite(state, step, flow, uses);
    // A publish inside a nested `withOutbox` or `@WithOutbox` is named by that scope.
    const isScoped = levelsOf(step).some(
      ({ frame }) => frame.kind === 'scope' || findScopeDecorator(frame.fn) !== null,
    );
    const isCaught = uses?.swallowsError === true && !flow.isUnawaited;
    if (!isScoped && isStoredByHandler(state, step)) stored.push(step);
    else if (!isScoped) modes.set(step, isCaught ? 'caught' : modeOf(flow));
    blocks.set(step, block);
  }
  // Of two wraps that start at one offset, the outer one must come first.
  const scopeModes = separateModes(state, modes, (step) => blocks.get(step) !== null || isPlainFunction(step));
  if (state.code.isJoined && state.kind === 'handler') writeLimiters(state);
  writeCaptures(state, blocks);
  if (stored[0] !== undefined && modes.size > 0)
    verdict.refuse(
      'several-publishes',
      `The event of ${describe(stored[0].call)} is stored by its handler, and another one here is not. Bring the other handler to dual-publish first.`,
    );
  checkFound(state);
  return { modes: scopeModes, deferred };
}

/**
 * True if the publish belongs to a handler that is at dual-publish already and stores its event itself, as one in the
 * explicit form does. A subscriber may call such a handler. Its send only has to wait for the commit.
 */
function isStoredByHandler({ findings }: ScopeState, step: PublishStep): boolean {
  const spans = levelsOf(step).map(({ node }) => rangeOf(node));
  return findings.some(
    ({ stage, publish }) =>
      stage === 'dual-publish' &&
      [publish, ...publish.path].every(({ span }) => spans.some((each) => isSameSpan(each, span))),
  );
}

/** Checks a publish whose send waits for the end of the scope. */
function checkPublish(state: ScopeState, step: PublishStep, block: SendBlock | null): void {
  const { verdict, steps } = state;
  const { call } = step;
  checkAnnouncedFailure(state, step);
  checkCallback(state, step);
  checkCapturable(state, step, block);
  // A rollback drops what was captured in a callback, and on a joined pool what followed a write of the transaction.
  const [commit] = indexOf(steps).controls.after(step);
  const isDropped = state.code.isJoined && followsWrite(state, step, (write) => isUndoneWith(state, write, step));
  if (!isDropped && commit?.action === 'commit' && flowOf(commit, true).swallowers.length > 0)
    verdict.refuse(
      'transaction-shape',
      `${describe(call)} is inside a transaction whose failure is caught. Publish after the commit.`,
    );
  if (levelsOf(step).some(({ frame }) => frame.kind === 'retry'))
    verdict.notes.add(
      `The retry around ${describe(call)} no longer sees a failed send. The message waits in the outbox until recovery sends it.`,
    );
}

/**
 * Wraps an unawaited publisher in `waitFor` if it awaits something before it publishes. The scope could otherwise
 * commit before the message is captured.
 */
function waitForLateCapture(
  { steps, edits, verdict }: ScopeState,
  step: PublishStep,
  flow: Flow,
  deferred: ReadonlySet<TraceStep>,
): void {
  const { positionOf } = indexOf(steps);
  const awaitsThisPublish = (pause: TraceStep): boolean =>
    isUnder(step, pause) && ancestorsOf(pause).every((node) => !ts.isIterationStatement(node, false));
  const isLate = (level: Level): boolean =>
    indexOf(stepsUnder(steps, level)).awaits.all.some(
      (pause) =>
        pause.frame !== level.frame &&
        !deferred.has(pause) &&
        (positionOf(pause) < positionOf(step) || (sharesLoop(pause, step) && !awaitsThisPublish(pause))),
    );
  // `detached` calls drop their promise, which `waitFor` can pick up. A `lost` promise cannot be followed.
  for (const level of flow.detached.filter(isLate)) edits.wrap(waitedNode({ steps }, level), 'waitFor');
  if (flow.lost !== null && isLate(flow.lost))
    verdict.refuse(
      'publish-in-closure',
      `Nothing can wait for ${describe(flow.lost.node)}, which publishes only after a pause. Await it.`,
    );
}
