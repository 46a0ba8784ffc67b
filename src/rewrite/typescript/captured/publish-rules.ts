import { note } from '../../../core/note.js';
import { busLabel } from '../../../core/finding.js';
import { oncePerObject, oncePerPair } from '../../../core/memo.js';
import { isSameSpan, isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { callBusRewriter } from '../stacks/buses.js';
import { needsNoCapture } from '../rules/failure-rules.js';
import { waitedNode } from '../rules/unawaited-work.js';
import { checkAnnouncedFailure } from '../rules/catch-rules.js';
import { modeOf } from '../rules/deferral.js';
import { flowOf, type Flow } from '../trace/flow.js';
import { followsWrite, type SendMode } from '../rules/plan-state.js';
import { isUndoneWith } from '../rules/query-rules.js';
import { writeSendBlock, type SendBlock } from './send-block.js';
import {
  ancestorsOf,
  describe,
  isPublish,
  isUnder,
  levelsOf,
  rangeOf,
  receiverOf,
  sharesLoop,
  type Level,
  type PublishStep,
  type Step,
} from '../trace/trace.js';
import { capturePackagePublish } from './capture-package.js';
import { passesThrough } from '../trace/repeated-calls.js';
import { isPlainFunction } from '../trace/package-publish.js';
import { findBuffer } from '../trace/buffers.js';
import { checkResult, refuseResult } from './result-rules.js';
import { noteSecrets } from './secrets.js';
import { callbackOf, checkCallback } from './send-callbacks.js';
import { blockOf, flowOfSend, isPartOfSend } from './send-extent.js';
import { checkGuard, keepOptionalChain } from './send-guards.js';
import { askForLaterWrite } from './send-order.js';
import { separateModes } from './send-modes.js';
import type { ScopeState } from './scope-edits.js';
import { indexOf } from '../trace/step-index.js';
import { findDecoratorOptions } from '../trace/scope-decorator.js';

export interface Captured {
  /** How today's code treats each publish that this scope has to name. */
  readonly modes: ReadonlyMap<PublishStep, SendMode>;
  /** The steps that wait for the commit together with a send. */
  readonly deferred: ReadonlySet<Step>;
}

/** Captures every publish of the span. */
export function capturePublishes(state: ScopeState): Captured {
  const { steps, edits, verdict } = state;
  const modes = new Map<PublishStep, SendMode>();
  const deferred = new Set<Step>();
  const publishes = steps.filter(isPublish);
  const stored: PublishStep[] = [];
  const blocks = new Map<PublishStep, SendBlock | null>();
  for (const step of publishes) {
    if (needsNoCapture(state, step)) continue;
    const isCall = step.bus === callBusRewriter;
    const block = step.isCaptured || isCall ? null : blockOf(state, step);
    const statements = block === null ? [] : [...block.moved, ...block.statements];
    for (const each of block === null ? indexOf(steps).externals.all : steps)
      if (isPartOfSend(each, step) || statements.some((node) => isUnder(each, { frame: step.frame, node })))
        deferred.add(each);
    const flow = flowOfSend(step, block);
    // The stand-in of a message that the handler stores itself has another id than the one that is sent.
    if (flow.reader !== null && isStoredByHandler(state, step)) refuseResult(state, step, flow.reader.node);
    const uses = checkResult(state, step, flow, block !== null);
    checkPublish(state, step, block);
    if (state.kind === 'caller' && !levelsOf(step).some(({ node }) => isWithin(rangeOf(node), state.subject.span)))
      verdict.refuse(
        'several-publishes',
        `The caller's transaction also reaches ${describe(step.call)}, which belongs to another handler. Move both publishes into the function that opens the transaction.`,
      );
    waitForLateCapture(state, step, flow, deferred);
    if (step.bus.isAsync || block !== null || callbackOf(step) !== undefined) askForLaterWrite(state, step, flow, uses);
    const isScoped = levelsOf(step).some(
      ({ frame }) => frame.kind === 'scope' || findDecoratorOptions(frame.fn) !== null,
    );
    if (!isScoped && isStoredByHandler(state, step)) stored.push(step);
    else if (!isScoped) modes.set(step, uses?.swallowsError === true && !flow.isUnawaited ? 'caught' : modeOf(flow));
    blocks.set(step, block);
  }
  // Of two wraps that start at one offset, the outer one must come first.
  const scopeModes = separateModes(state, modes, (step) => blocks.get(step) !== null || isPlainFunction(step));
  writeCaptures(state, blocks);
  if (modes.size > 0) edits.canNoteSend();
  if (stored[0] !== undefined && modes.size > 0)
    verdict.refuse(
      'several-publishes',
      `The event of ${describe(stored[0].call)} is stored by its handler, and another one here is not. Bring the other handler to dual-publish first.`,
    );
  checkFound(state);
  return { modes: scopeModes, deferred };
}

/** Wraps the client of each publish, or replaces its block. */
export function writeCaptures(state: ScopeState, blocks: ReadonlyMap<PublishStep, SendBlock | null>): void {
  const { edits } = state;
  for (const [step, block] of blocks) {
    const isCall = step.bus === callBusRewriter;
    if (isCall) capturePackagePublish(state, step);
    if (block === null && !step.isCaptured) keepOptionalChain(state, step);
    if (isCall || step.isCaptured || !edits.isNew(step.call, 'send')) continue;
    if (step.bus.isRequest === true) edits.needNewer(step.call, 'sendNotes', step.bus.name);
    if (block === null) edits.wrap(receiverOf(step), 'capture', `${step.bus.name}, `);
    else writeSendBlock(state, step, block);
    edits.need(step.call, step.bus.name, `buses/${step.bus.file}`);
  }
}

/** Refuses a publish of the scan that the trace has not found as a call on a client. */
export function checkFound({ steps, findings, verdict }: ScopeState): void {
  const publishes = steps.filter(isPublish);
  for (const { publish } of findings)
    if (!publishes.some(({ call }) => isSameSpan(rangeOf(call), publish.span) || passesThrough(publish, call)))
      verdict.refuse(
        'no-codemod',
        publish.isCommand
          ? `The call of '${busLabel(publish)}' (${publish.file}:${publish.line}) is a request: its receiver replies, and gets no inbox that would drop the relay's copy. Make it an event on both sides, such as 'emit' with '@EventPattern', and run this again.`
          : `The publish to '${busLabel(publish)}' (${publish.file}:${publish.line}) is not a call that can be captured. Store the event by hand, with 'store' beside the write; 'outboxify relay --transport <name>' writes what publishes it.`,
      );
}

/** A subscriber may call a handler that has the explicit form. Its send only has to wait for the commit. */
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
      `The retry around ${describe(call)} no longer sees a failed send. The message waits in the outbox for the relay.`,
    );
}

/** Checks that a call shows a message which the relay can send again. */
export function checkCapturable(state: ScopeState, step: PublishStep, block: SendBlock | null): void {
  const { verdict } = state;
  const { call, client, bus } = step;
  const buffer = findBuffer(step);
  if (buffer !== null)
    verdict.refuse(
      'publisher-does-more',
      `${describe(call)} sends what waits in ${describe(buffer)}. That holds the messages of other requests, which a rollback would discard, while this one's may stay behind unstored. Publish this event without the buffer, or through a function that takes it as plain data and only buffers it.`,
    );
  if (bus.isRequest === true) checkRequest(state, step);
  if (client.kind === ts.SyntaxKind.SuperKeyword)
    verdict.refuse('publish-options', `${describe(call)} is made on 'super'. Make the call on a client.`);
  if (block === null && step.node === call) checkGuard(state, step);
  noteSecrets(state, step);
  if (
    block !== null &&
    [...block.moved, ...block.statements].some((each) => /\.assert(?:Exchange|Queue)\(/.test(each.getText()))
  )
    verdict.notes.addAbout(describe(call), (calls) =>
      note(
        'task',
        `The relay does not declare the exchange or queue of ${calls}. Before outbox-only, make it durable or have its subscribers declare it.`,
      ),
    );
  if (bus.isFleeting === true)
    verdict.notes.add(
      `${bus.transport} keeps nothing for a subscriber that is not connected: the outbox guarantees the publish, not its receipt.`,
    );
}

/** A request of version 2 of the AWS SDK has other methods, and is not sent without one of them. */
function checkRequest({ verdict }: ScopeState, { call, bus }: PublishStep): void {
  if (call.arguments.length > 1 || !ts.isPropertyAccessExpression(call.parent) || call.parent.name.text !== 'promise')
    verdict.refuse(
      'publish-options',
      `${describe(call)} is not sent by '.promise()'. Call that on it, and await the result.`,
    );
  verdict.notes.add(
    `The relay sends with '@aws-sdk/client-${bus.transport}', which has to be installed. It does not see 'AWS.config': give it region and credentials in the environment.`,
  );
}

/** A publisher that nobody awaits captures in time if it does not pause first. Otherwise the scope has to wait for it. */
function waitForLateCapture(
  { steps, edits, verdict }: ScopeState,
  step: PublishStep,
  flow: Flow,
  deferred: ReadonlySet<Step>,
): void {
  const { positionOf } = indexOf(steps);
  const isOwn = (pause: Step): boolean =>
    isUnder(step, pause) && ancestorsOf(pause).every((node) => !ts.isIterationStatement(node, false));
  const isLate = (level: Level): boolean =>
    pausesBelow(steps)(level.frame, level.node).some(
      (pause) =>
        !deferred.has(pause) && (positionOf(pause) < positionOf(step) || (sharesLoop(pause, step) && !isOwn(pause))),
    );
  for (const level of flow.detached.filter(isLate)) edits.wrap(waitedNode({ steps }, level), 'waitFor');
  if (flow.lost !== null && isLate(flow.lost))
    verdict.refuse(
      'publish-in-closure',
      `Nothing can wait for ${describe(flow.lost.node)}, which publishes only after a pause. Await it.`,
    );
}

/** Returns the `await`s in the functions that a node of a frame runs. */
const pausesBelow = oncePerObject((steps: readonly Step[]) =>
  oncePerPair((frame: Level['frame'], node: ts.Node) => {
    const level = { frame, node };
    return indexOf(steps).awaits.all.filter((pause) => pause.frame !== frame && isUnder(pause, level));
  }),
);
