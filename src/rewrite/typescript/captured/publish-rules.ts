import { isSameSpan, isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isAsync, isFunctionNode, isStatementList, statementOf } from '../../../editing/ast.js';
import { callBusRewriter } from '../stacks/buses.js';
import { isLeftAlone } from '../rules/failure-rules.js';
import { checkAnnouncedFailure } from '../rules/catch-rules.js';
import { modeOf } from '../rules/effect-rules.js';
import { flowOf, type Flow } from '../trace/flow.js';
import { handlerQuestionId, type SendMode } from '../rules/plan-state.js';
import { asksForClient, findSendBlock, writeSendBlock, type SendBlock } from './send-block.js';
import {
  ancestorsOf,
  describe,
  isPublish,
  isQuery,
  isUnder,
  isWrite,
  levelsOf,
  rangeOf,
  receiverOf,
  sharesLoop,
  type Level,
  type PublishStep,
  type Step,
} from '../trace/trace.js';
import { hasExit, useOf } from '../trace/uses.js';
import { capturePackagePublish } from './capture-package.js';
import { findBuffer } from '../trace/buffers.js';
import type { ResultUses } from '../trace/results.js';
import { checkResult, JOB_ID_CHANGES } from './result-rules.js';
import { separateModes } from './send-modes.js';
import type { ScopeState } from './scope-edits.js';

export interface Captured {
  /** How today's code treats each publish that this scope has to name. */
  readonly modes: ReadonlyMap<PublishStep, SendMode>;
  /** The steps that wait for the commit together with a send. */
  readonly deferred: ReadonlySet<Step>;
}

/** Captures every publish of the span. */
export function capturePublishes(state: ScopeState): Captured {
  const { steps, edits, findings, verdict } = state;
  const modes = new Map<PublishStep, SendMode>();
  const deferred = new Set<Step>();
  const publishes = steps.filter(isPublish);
  const stored: PublishStep[] = [];
  const blocks = new Map<PublishStep, SendBlock | null>();
  for (const step of publishes) {
    if (isLeftAlone(state, step)) continue;
    const isCall = step.bus === callBusRewriter;
    const block = step.isCaptured || isCall ? null : blockOf(state, step);
    const statements = block === null ? [] : [...block.moved, ...block.statements];
    for (const each of steps)
      if (statements.some((node) => isUnder(each, { frame: step.frame, node }))) deferred.add(each);
    const flow = flowOfSend(step, block);
    const hasStandIn = block === null && step.node === step.call && !isCall && !isStoredByHandler(state, step);
    const uses = checkResult(state, step, flow, hasStandIn);
    checkPublish(state, step, block);
    if (state.kind === 'caller' && !levelsOf(step).some(({ node }) => isWithin(rangeOf(node), state.subject.span)))
      verdict.refuse(
        'several-publishes',
        `The caller's transaction also reaches ${describe(step.call)}, which belongs to another handler. Move both publishes into the function that opens the transaction.`,
      );
    waitForLateCapture(state, step, flow, deferred);
    if (step.bus.isAsync || block !== null) askForLaterWrite(state, step, flow, uses);
    const isScoped = levelsOf(step).some(({ frame }) => frame.kind === 'scope');
    if (!isScoped && isStoredByHandler(state, step)) stored.push(step);
    else if (!isScoped) modes.set(step, uses?.swallowsError === true && !flow.isUnawaited ? 'caught' : modeOf(flow));
    blocks.set(step, block);
  }
  // Of two wraps that start at one offset, the outer one must come first.
  const scopeModes = separateModes(state, modes, (step) => blocks.get(step) !== null || step.bus === callBusRewriter);
  for (const [step, block] of blocks) {
    const isCall = step.bus === callBusRewriter;
    if (isCall) capturePackagePublish(state, step);
    if (isCall || step.isCaptured || !edits.isNew(step.call, 'send')) continue;
    if (step.bus.isRequest === true) edits.needNewer(step.call, 'legacy-send', 'watchRequest', step.bus.name);
    if (block === null) edits.wrap(receiverOf(step), 'capture', `${step.bus.name}, `);
    else writeSendBlock(state, step, block);
    edits.need(step.call, step.bus.name, `buses/${step.bus.file}`);
  }
  if (modes.size > 0) edits.canNoteSend();
  if (stored[0] !== undefined && modes.size > 0)
    verdict.refuse(
      'several-publishes',
      `The event of ${describe(stored[0].call)} is stored by its handler, and another one here is not. Bring the other handler to dual-publish first.`,
    );
  for (const { publish } of findings)
    if (!publishes.some(({ call }) => isSameSpan(rangeOf(call), publish.span)))
      verdict.refuse(
        'no-codemod',
        `The publish to '${publish.bus}' (${publish.file}:${publish.line}) is not a call that can be captured. Store the event by hand, with 'store' beside the write; 'outboxify relay --transport <name>' writes what publishes it.`,
      );
  return { modes: scopeModes, deferred };
}

/** Statements that only pass a part of the result on to a caller who reads it have to stay, and get the stand-in. */
function blockOf(state: ScopeState, step: PublishStep): SendBlock | null {
  const block = findSendBlock(state, step);
  if (block === null || block.moved.length > 0 || block.statements[0] !== statementOf(step.call)?.statement)
    return block;
  const hasUpkeep = state.steps.some(
    (each) => each.kind === 'external' && block.statements.some((node) => isUnder(each, { frame: step.frame, node })),
  );
  return hasUpkeep || flowOfSend(step, block).reader === null ? block : null;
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

/** A block is awaited or returned in place of its statements. What happens inside it does not change. */
function flowOfSend(step: PublishStep, block: SendBlock | null): Flow {
  if (block === null) return flowOf(step, step.node === step.call ? step.bus.isAsync : isAsync(step.frame.fn));
  const flow = flowOf({ frame: step.frame, node: block.statements[0] }, false);
  const { site, parent } = step.frame;
  const returnsValue = block.statements.some((each) =>
    findIn(each, (node) => ts.isReturnStatement(node) && node.expression !== undefined),
  );
  const above = returnsValue && site !== null && parent !== null ? flowOf({ frame: parent, node: site }, true) : null;
  // `captureCall` gives a promise, also where the block returns an observable.
  const isSubscribed =
    above !== null &&
    step.bus.transport === 'nest' &&
    !isAsync(step.frame.fn) &&
    levelsOf(step)
      .slice(1)
      .some(({ node }) => useOf(node).isStarted);
  return { ...flow, reader: above?.reader ?? (isSubscribed ? step : null) };
}

function checkPublish(state: ScopeState, step: PublishStep, block: SendBlock | null): void {
  const { verdict, steps } = state;
  const { call, client, bus } = step;
  const buffer = findBuffer(step);
  if (buffer !== null)
    verdict.refuse(
      'publisher-does-more',
      `${describe(call)} sends what waits in ${describe(buffer)}. That holds the messages of other requests, which a rollback would discard, while this one's may stay behind unstored. Publish this event without the buffer: the relay sends in batches.`,
    );
  if (bus.isRequest === true) checkRequest(state, step);
  checkAnnouncedFailure(state, step);
  if (
    call.arguments.some(isFunctionNode) ||
    findIn(client, ts.isOptionalChain) !== undefined ||
    client.kind === ts.SyntaxKind.SuperKeyword
  )
    verdict.refuse(
      'publish-options',
      `${describe(call)} takes a callback, or is made on 'super' or an optional chain. Await a plain call on the client.`,
    );
  const guard = block === null && !step.isCaptured ? clientGuard(step) : undefined;
  if (guard !== undefined)
    verdict.refuse(
      'publisher-does-more',
      `${describe(guard)} skips the publish while the client is not connected, so the write would commit without its event. Build the message before that check.`,
    );
  // Only a callback's rollback is seen at run time, and drops what was captured in it.
  const commit = steps
    .slice(steps.indexOf(step))
    .find((each) => isQuery(each) && (each.action === 'commit' || each.action === 'transaction'));
  if (
    commit !== undefined &&
    isQuery(commit) &&
    commit.action === 'commit' &&
    flowOf(commit, true).swallowers.length > 0
  )
    verdict.refuse(
      'transaction-shape',
      `${describe(call)} is inside a transaction whose failure is caught. Publish after the commit.`,
    );
  if (
    block !== null &&
    [...block.moved, ...block.statements].some((each) => /\.assert(?:Exchange|Queue)\(/.test(each.getText()))
  )
    verdict.notes.add(
      `The relay does not declare the exchange or queue of ${describe(call)}. Before outbox-only, make it durable or have its subscribers declare it.`,
    );
  if (bus.isFleeting === true)
    verdict.notes.add(
      `${bus.transport} keeps nothing for a subscriber that is not connected: the outbox guarantees the publish, not its receipt.`,
    );
  if (levelsOf(step).some(({ frame }) => frame.kind === 'retry'))
    verdict.notes.add(`The retry around ${describe(call)} no longer sees a failed send. The relay retries it.`);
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

/** A write that follows an awaited publish may record that the broker has the message. */
function askForLaterWrite(
  state: ScopeState,
  step: PublishStep,
  { isUnawaited, detached: [left] }: Flow,
  uses: ResultUses | null,
): void {
  const waits = (write: Step): boolean => !isUnawaited || (left !== undefined && isUnder(write, left));
  const write = state.steps.slice(state.steps.indexOf(step)).filter(isWrite).find(waits);
  if (write === undefined) return;
  state.verdict.ask(
    handlerQuestionId(state, 'order'),
    `${describe(write.node)} runs only after the broker has answered ${describe(step.call)}. May it commit before the message is sent?`,
    [
      {
        value: 'commit-first',
        text: `The write commits even if the broker is down. The message then waits in the outbox until the relay sends it, so a row can say that it is sent before it is.${uses?.ids[0] === undefined ? '' : ` ${JOB_ID_CHANGES}`}`,
      },
    ],
  );
}

/** Returns a condition around or before a publish that silently skips it, depending on the client's state. */
function clientGuard(step: PublishStep): ts.Node | undefined {
  const { call } = step;
  const ancestors = [call, ...ancestorsOf(step)];
  const earlier = ancestors
    .filter(isStatementList)
    .flatMap(({ statements }) => statements.filter((each) => each.end <= call.pos && hasExit(each)));
  return [...ancestors, ...earlier]
    .filter(ts.isIfStatement)
    .map(({ expression }) => expression)
    .find((condition) => asksForClient(step, condition));
}

/** A publisher that nobody awaits captures in time if it does not pause first. Otherwise the scope has to wait for it. */
function waitForLateCapture(
  { steps, edits, verdict }: ScopeState,
  step: PublishStep,
  flow: Flow,
  deferred: ReadonlySet<Step>,
): void {
  const index = steps.indexOf(step);
  const pauses = steps.filter(
    (each, at) => each.kind === 'await' && !deferred.has(each) && (at < index || sharesLoop(each, step)),
  );
  const isOwn = (pause: Step): boolean =>
    isUnder(step, pause) && ancestorsOf(pause).every((node) => !ts.isIterationStatement(node, false));
  const isLate = (level: Level): boolean =>
    pauses.some(
      (pause) =>
        pause.frame !== level.frame && isUnder(pause, level) && (steps.indexOf(pause) < index || !isOwn(pause)),
    );
  for (const level of flow.detached.filter(isLate)) edits.wrap(level.callback ?? level.node, 'waitFor');
  if (flow.lost !== null && isLate(flow.lost))
    verdict.refuse(
      'publish-in-closure',
      `Nothing can wait for ${describe(flow.lost.node)}, which publishes only after a pause. Await it.`,
    );
}
