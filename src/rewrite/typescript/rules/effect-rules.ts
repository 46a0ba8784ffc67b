import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isAsync, isInside, statementOf } from '../../../editing/ast.js';
import type { Decision } from '../../engine/verdict.js';
import { mainEffectOf } from '../trace/outside-effects.js';
import { backgroundCalls } from '../trace/background.js';
import { cannotFollow } from '../trace/branches.js';
import { methodOf } from '../trace/external-calls.js';
import { flowOf, type Flow } from '../trace/flow.js';
import { canStopAt } from './inbox-commits.js';
import { COMMIT_BEFORE_RECORD } from '../../engine/questions/subscribers.js';
import { checkExpectations, checkPolling, findPublishBefore } from './after-publish.js';
import { findDefaultPlace, seesOtherValues } from './default-places.js';
import { defer, findLaterWrite, isDeferrable, modeOf, readsChangingVariable, sharesState } from './deferral.js';
import { afterChoice, afterWriteChoice, describeEffect, insideChoice, PLACES, recommend } from './external-choices.js';
import { checkEvictions } from './evictions.js';
import { findGuards, type GuardedBlock } from './guarded-calls.js';
import { callQuestionId, canCommitSoFar, followsWrite, handlerQuestionId, type PlanState } from './plan-state.js';
import { isUndoneWith, skipsPublish } from './query-rules.js';
import { findSharedChanges, markMessage, releaseMessage } from './shared-state.js';
import {
  ancestorsOf,
  describe,
  isBeforeThrow,
  isInFailurePath,
  isUnder,
  sharesLoop,
  isPublish,
  isWrite,
  levelsOf,
  type ExternalStep,
  type Level,
  type Step,
} from '../trace/trace.js';
import { useOf } from '../trace/uses.js';
import { indexOf } from '../trace/step-index.js';
import {
  COMMIT_FIRST,
  AFTER_COMMIT,
  backgroundText,
  externalText,
  loaderQuestion,
  removalQuestion,
} from '../../engine/questions/calls.js';

/** A loader runs a whole batch in the context of its first caller. */
function askAboutLoader(state: PlanState, { node }: ExternalStep): void {
  state.verdict.decide({ id: handlerQuestionId(state, 'loader', node), ...loaderQuestion(describe(node)) });
}

/** Work with queries that nothing waits for would run partly inside the transaction and partly after it. */
function placeBackgroundWork(
  state: PlanState,
  step: ExternalStep,
  block: GuardedBlock | undefined,
  isGuarded: boolean,
): void {
  const { verdict } = state;
  if (
    (isGuarded && block === undefined) ||
    !isDeferrable(step) ||
    readsChangingVariable(step) ||
    (isInFailurePath(step) && (!isInCatch(step) || levelsOf(step).some(isBeforeThrow)))
  )
    return verdict.refuse(
      'write-not-awaited',
      `Nothing waits for ${describe(step.node)}, and it cannot be started after the commit. Await it, or move it after the publish.`,
    );
  const text = `${AFTER_COMMIT.text} Its arguments are computed then, too, and an error in them is only logged. What it writes and publishes does not commit with the event, and a crash can lose it, as it can today. If the handler waits for it in another way, such as for an event, it waits for ever.`;
  const question: Decision = {
    id: callQuestionId(state, 'background', step.node, [AFTER_COMMIT]),
    text: backgroundText(describe(step.node), describeBlock(block)),
    choices: [{ ...AFTER_COMMIT, text }],
  };
  const note = `Nothing waits for ${describe(step.node)}, so it starts after the commit. An error in its arguments is then only logged. What it writes and publishes is no safer than before.`;
  // A later wait of unknown kind may be for this work, as for an event that it emits.
  const mayBeAwaited = indexOf(state.steps)
    .externals.after(step)
    .some(
      (each) =>
        mainEffectOf(state.code, each) === 'unknown' &&
        (!flowOf(each, true).isUnawaited || each.frame.kind === 'executor'),
    );
  if (mayBeAwaited || seesOtherValues(state, step)) verdict.decide(question);
  else verdict.assume(question, 'after', note);
  if (block === undefined) state.edits.defer(step.node, 'unawaited');
  else state.edits.deferBlock?.(block.statements, modeOf(flowOfBlock(block)));
}

function flowOfBlock({ frame, statements }: GuardedBlock): Flow {
  return flowOf({ frame, node: statements[0] }, false);
}

function describeBlock(block: GuardedBlock | undefined): string {
  if (block === undefined) return '';
  const others = block.calls.filter((each) => each !== block.subject).map(({ node }) => describe(node));
  return ` It goes as one block with ${others.length === 0 ? 'the read that decides it' : others.join(' and ')}.`;
}

/** A call that starts before a write still holds the transaction open if the scope has to wait for the work around it. */
function outlastsWrite({ steps }: PlanState, step: Step, { detached }: Flow): boolean {
  const { queries, publishes, writes } = indexOf(steps);
  return detached.some(
    (work) =>
      work.node !== step.node &&
      [...queries.after(step), ...publishes.after(step)].some((each) => isUnder(each, work)) &&
      writes.after(step).some((each) => !isUnder(each, work)),
  );
}

/** Decides where each external call runs. `deferred` holds those that a send's block has taken along. */
export function placeExternalCalls(state: PlanState, deferred: ReadonlySet<Step>): void {
  const { steps, verdict } = state;
  const marks = checkSharedState(state);
  checkEvictions(state);
  checkPolling(state);
  checkExpectations(state);
  const guards = findGuards(state, deferred);
  const placed = new Set<Step>();
  for (const step of indexOf(steps).externals.all) {
    if (placed.has(step) || runsOnlyInTests(step)) continue;
    if (step.role === 'queue' && !isInCatch(step)) checkRemoval(state, step, deferred.has(step));
    const block = guards.blocks.get(step);
    const lookups = guards.lookups.get(step) ?? [];
    if (deferred.has(step) || (block !== undefined && block.subject !== step)) continue;
    if (step.role === 'background') {
      placeBackgroundWork(state, step, block, lookups.length > 0);
      continue;
    }
    if (step.role === 'loader' && state.code.isJoined) {
      if (state.kind === 'subscriber' || followsWrite(state, step)) askAboutLoader(state, step);
      continue;
    }
    const isAcknowledgement = step.role === 'answer' && state.kind === 'subscriber';
    if (isInCatch(step) && !isAcknowledgement) {
      if (step.role === 'other' && followsWrite(state, step))
        verdict.notes.add(
          `After an error, ${describe(step.node)} runs while the transaction is open and holds its locks.`,
        );
      continue;
    }
    const flow = flowOf(step, true);
    const isAfterPublish = indexOf(steps).publishes.before(step).length > 0;
    // What a `finally` does today after an error, too, would no longer happen then.
    const canDeferAlone =
      lookups.length === 0 &&
      isDeferrable(step) &&
      !isReplacement(state, step) &&
      ((step.role !== 'other' && step.role !== 'loader') || !(sharesState(state, step) || isInFailurePath(step)));
    const canDefer = canDeferAlone || block !== undefined;
    const [mark] = (block?.calls ?? [step]).flatMap((each) => marks.get(each) ?? []);
    if (step.role === 'broker' && canDefer && (isAfterPublish || isOnClient(steps, step))) {
      defer(state, step, flow);
      continue;
    }
    const published = findPublishBefore(state, step);
    // A response that ends the handler before its publish follows the commit today, too.
    const isLastResponse =
      step.role === 'answer' &&
      step.frame.parent === null &&
      useOf(step.node).kind === 'returned' &&
      published === undefined &&
      followsWrite(state, step);
    if ((isAcknowledgement || isLastResponse) && canDefer) {
      defer(state, step, flow);
      continue;
    }
    // Closing the connection, or acknowledging a message, must not overtake the commit and the send.
    const mustDefer =
      step.role === 'answer' ||
      (isAfterPublish && /disconnect|close|quit/i.test(step.node.getText().replace(/\([^]*\)$/, '')));
    const isInInbox = state.kind === 'subscriber' && step.role === 'loader';
    const holdsLocks = followsWrite(state, step) || outlastsWrite(state, step, flow);
    if (!holdsLocks && !isInInbox && !(mustDefer && isAfterPublish)) continue;
    const losesEvent = flow.swallowers.length > 0 && skipsPublish(state, step, flow);
    const isNewWait = flow.detached.some(({ node }) => node !== step.node);
    const canStay =
      !mustDefer &&
      step.role !== 'loader' &&
      mark === undefined &&
      block?.calls.some(({ role }) => role === 'background') !== true &&
      (!isNewWait || (state.code.isJoined && step.role !== 'timer'));
    const boundary = mustDefer ? null : findBoundary(state, step, block, lookups);
    const dependent = modeOf(flow) === 'awaited' ? findLaterWrite(steps, step) : undefined;
    const [first, ...rest] = [
      ...(canDefer && dependent === undefined ? [afterChoice(step)] : []),
      ...(canStay ? [insideChoice(state, step, losesEvent, isNewWait)] : []),
      ...(boundary === null ? [] : [state.kind === 'subscriber' ? COMMIT_BEFORE_RECORD : COMMIT_FIRST]),
      ...(canDefer && dependent !== undefined ? [afterWriteChoice(step, dependent)] : []),
    ];
    if (first === undefined) {
      verdict.refuse('external-await', mark === undefined ? misfitMessage(step) : markMessage(mark));
      continue;
    }
    const choices = [first, ...rest] as const;
    const id = callQuestionId(state, 'external', step.node, choices);
    const canMove = ({ calls, statements, frame }: GuardedBlock): boolean =>
      calls.every(
        (call) =>
          call.role === 'other' &&
          !placed.has(call) &&
          !deferred.has(call) &&
          !marks.has(call) &&
          verdict.answerTo(callQuestionId(state, 'external', call.node, choices)) === undefined &&
          (guards.lookups.get(call) ?? []).every((read) => statements.some((node) => isUnder(read, { frame, node }))),
      );
    const isOpen = verdict.answerTo(id) === undefined && mark === undefined && !mustDefer;
    const usual = isOpen ? findDefaultPlace(state, step, { canStay, canDeferAlone, guarded: block, canMove }) : null;
    const question = {
      id,
      text: externalText({
        call: describe(step.node),
        isAnswer: step.role === 'answer',
        effect: describeEffect(state, block?.calls ?? [step]),
        block: describeBlock(block),
        followsPublish: published !== undefined,
        hasAlternatives: rest.length > 0,
        place: PLACES[first.value] ?? '',
      }),
      choices,
      ...recommend(state, block?.calls ?? [step], choices, dependent !== undefined),
    };
    const answer = usual === null ? verdict.decide(question) : verdict.assume(question, usual.value, usual.note);
    const moved = usual?.block ?? block;
    for (const call of moved?.calls ?? [step]) placed.add(call);
    if (answer === 'after' && moved !== undefined)
      state.edits.deferBlock?.(moved.statements, modeOf(flowOfBlock(moved)));
    else if (answer === 'after') defer(state, step, flow);
    if (answer === 'commit-before' && boundary !== null) state.edits.commitBefore?.(boundary);
  }
}

/** Returns the handler's statement before which the scope can commit, so that a call runs in no transaction. */
function findBoundary(
  state: PlanState,
  step: ExternalStep,
  block: GuardedBlock | undefined,
  lookups: readonly Level[],
): ts.Node | null {
  const { steps, span } = state;
  const top = levelsOf(step).at(-1) ?? step;
  const statement = block?.frame === top.frame ? block.statements[0] : statementOf(top.node)?.statement;
  if (!canCommitSoFar(state) || state.edits.commitBefore === undefined || statement === undefined) return null;
  if (enclosingFunction(statement) !== span.fn || !isAsync(span.fn)) return null;
  const place = { frame: top.frame, node: statement };
  // The reads that decide the call have to follow the commit too.
  if (block === undefined && !lookups.every((each) => isUnder(each, place))) return null;
  const { publishes, positionOf } = indexOf(steps);
  const write = findLaterWrite(steps, step);
  if (write === undefined) return null;
  const publish = publishes.after(step).find((each) => !cannotFollow(step, each));
  if (publish !== undefined && positionOf(publish) < positionOf(write)) return null;
  // The event must not depend on a write whose failure it survives today.
  if (flowOf(write, true).isUnawaited) return null;
  if (state.kind === 'subscriber' ? !canStopAt(state, statement) : publish === undefined) return null;
  // The commit sends the earlier messages, and a `catch` that is meant for the call would take their error for its own.
  const guard = ancestorsOf(place).find(
    (node) => ts.isTryStatement(node) && node.catchClause !== undefined && isInside(statement, node.tryBlock),
  );
  const sent = publishes.before(step);
  if (guard !== undefined && sent.some((each) => !isUnder(each, { frame: top.frame, node: guard }))) return null;
  // A write that is still running, or is part of the code's own transaction, cannot be committed here.
  const isOpen = (each: Step): boolean =>
    isUnder(each, place) ||
    isUndoneWith(state, each, step) ||
    flowOf(each, true).isUnawaited ||
    (useOf(each.node).isStarted && useOf(each.node).node.end > statement.pos && !sharesLoop(each, step));
  return followsWrite(state, step, isOpen) ? null : statement;
}

/** A removal that a publish follows has to run before the commit, or it could hit the job that the relay has added. */
function isReplacement({ steps }: PlanState, step: ExternalStep): boolean {
  const follows = (each: Step): boolean => isPublish(each) && !cannotFollow(step, each);
  return step.role === 'queue' && steps.slice(steps.indexOf(step)).some(follows);
}

/** The relay cannot keep the order of a publish and a removal, so only a removal before it or on another branch can stay. */
function checkRemoval(state: PlanState, step: ExternalStep, isDeferred: boolean): void {
  const { steps, verdict } = state;
  const isApart = (publish: Step): boolean =>
    steps.indexOf(publish) < steps.indexOf(step)
      ? cannotFollow(publish, step)
      : cannotFollow(step, publish) || (!isDeferred && !sharesLoop(step, publish));
  if (!steps.filter(isPublish).every(isApart))
    return verdict.refuse(
      'publisher-does-more',
      `${describe(step.node)} removes messages from the broker, and the relay could not keep its order with the publish. Let the subscriber skip outdated messages instead.`,
    );
  verdict.decide({
    id: handlerQuestionId(state, 'removal', step.node),
    ...removalQuestion({ call: describe(step.node), isReplacement: isReplacement(state, step) }),
  });
}

function misfitMessage({ node, role }: ExternalStep): string {
  return role === 'loader'
    ? `${describe(node)} queries through a loader, on another connection. It would miss the transaction's writes, and enough calls at once would wait for ever for that connection. Run the query directly.`
    : `${describe(node)} can neither run inside the transaction nor wait for the commit. Move it before the write or after the publish.`;
}

/** Refuses a lock that is released before the commit. Returns the external calls that record progress, which must wait for it. */
function checkSharedState({ code, span, steps, verdict }: PlanState): ReadonlyMap<Step, ts.Node> {
  const { release, marks, markingCalls } = findSharedChanges(
    code,
    span.statements,
    new Set(steps.filter(isWrite).map(({ node }) => node)),
    backgroundCalls(steps),
  );
  if (release !== null) verdict.refuse('lock-in-span', releaseMessage(release));
  const found = new Map<Step, ts.Node>();
  for (const mark of [...marks, ...markingCalls]) {
    const { node, calls } = mark;
    const step = steps.find((each) => each.kind === 'external' && [node, ...calls].includes(each.node));
    if (step !== undefined) found.set(step, node);
    else if (marks.includes(mark)) verdict.refuse('external-await', markMessage(node));
  }
  return found;
}

function runsOnlyInTests(step: Step): boolean {
  const isTestBranch = (node: ts.Node): boolean =>
    ts.isIfStatement(node.parent) &&
    node.parent.thenStatement === node &&
    /^[\w.]*\bNODE_ENV ===? ['"]test['"]$/.test(node.parent.expression.getText());
  return levelsOf(step).some((level) => ancestorsOf(level).some(isTestBranch));
}

/** What a `catch` does is a response to a failure, and stays where it is. */
function isInCatch(step: Step): boolean {
  return (
    isInFailurePath(step) &&
    levelsOf(step).some(
      ({ frame, node }) =>
        (frame.kind === 'catch' && methodOf(frame.site as ts.CallExpression) !== 'finally') ||
        ts.findAncestor(node, (each) => (each === frame.fn ? 'quit' : ts.isCatchClause(each))),
    )
  );
}

/** `producer.connect()` before `producer.send(…)`: the client exists either way. */
function isOnClient(steps: readonly Step[], { node }: ExternalStep): boolean {
  const callee = ts.isCallExpression(node) ? node.expression : node;
  const receiver = ts.isPropertyAccessExpression(callee) ? callee.expression.getText() : null;
  return steps.some((step) => isPublish(step) && step.client.getText() === receiver);
}
