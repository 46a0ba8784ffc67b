import type { Choice } from '../../../core/outcome.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, isAsync, isFunctionNode, isInside, statementOf } from '../../../editing/ast.js';
import { assignedNames, findVariable, identifiersIn, referencedNames } from '../../../editing/scope.js';
import { backgroundCalls } from '../trace/background.js';
import { cannotFollow } from '../trace/branches.js';
import { methodOf } from '../trace/external-calls.js';
import { flowOf, type Flow } from '../trace/flow.js';
import { canStopAt, COMMIT_BEFORE_IN_INBOX } from './inbox-commits.js';
import { checkExpectations, checkPolling, findPublishBefore } from './after-publish.js';
import { checkEvictions } from './evictions.js';
import { findGuards, type GuardedBlock } from './guarded-calls.js';
import { usesCache } from '../trace/lookups.js';
import {
  callQuestionId,
  canCommitSoFar,
  followsWrite,
  handlerQuestionId,
  type PlanState,
  type SendMode,
} from './plan-state.js';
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

export function modeOf({ isUnawaited, swallowers }: Flow): SendMode {
  return isUnawaited ? 'unawaited' : swallowers.some(({ node }) => !isRetry(node)) ? 'caught' : 'awaited';
}

/** A retry passes the last error on. */
function isRetry(node: ts.Node): boolean {
  return (
    ts.isCallExpression(node) &&
    node.arguments.some(isFunctionNode) &&
    !/^(?:then|catch|allSettled|emitAsync|fromPromise)$/.test(methodOf(node))
  );
}

const AFTER = {
  value: 'after',
  text: 'It runs after the commit, in order with the legacy sends. The relay does not wait for it, so a subscriber can get the event before it is done. After a rollback, or a crash that follows the commit, it does not run at all, so a lock that it frees would stay taken. If it fails, the writes stay and the messages are still sent.',
};
const INSIDE = {
  value: 'inside',
  text: 'It runs before the commit. A crash or a failure after it undoes the write but not the call, so a retry repeats the call (a second payment or mail), or skips the write if the call has recorded it as done. It cannot see the write, its failure rolls the write back, and the rows stay locked while it runs. If it frees a lock, the next request gets in before the write is visible.',
};

const COMMIT_BEFORE = {
  value: 'commit-before',
  text: 'What was written before the call is committed first, as it is today, and the event commits with the writes after the call. A crash or a failure in between leaves the first writes, and what the call did, without that event.',
};

function insideChoice({ code }: PlanState, step: ExternalStep, losesEvent: boolean, isNewWait: boolean): Choice {
  const last = code.isJoined
    ? 'If it takes more than a minute, the scope commits early.'
    : 'If it queries the database, enough calls at once wait for ever for a second connection.';
  const caught = losesEvent
    ? ' Here its failure is caught, so the write then commits without its event, as it does today.'
    : '';
  const wait = isNewWait ? ' The handler does not wait for it today, and now answers only when it is done.' : '';
  const cache = usesCache(code, step)
    ? ' Another request can cache the old row between this call and the commit, and that entry stays stale.'
    : '';
  return { ...INSIDE, text: `${INSIDE.text}${cache}${caught}${wait} ${last}` };
}

/** The source does not show whether a call fills in an object that it is given. */
function afterChoice({ node, frame }: ExternalStep): Choice {
  const given = ts.isCallExpression(node) ? node.arguments.filter(ts.isIdentifier).map(({ text }) => text) : [];
  const shared = identifiersIn(frame.fn).find(
    ({ text, pos, parent }) => pos >= node.end && given.includes(text) && ts.isPropertyAccessExpression(parent),
  );
  return shared === undefined
    ? AFTER
    : {
        ...AFTER,
        text: `${AFTER.text} It gets '${shared.text}' as that is by then, and the code after it no longer sees what it puts there.`,
      };
}

function findLaterWrite(steps: readonly Step[], step: Step): Step | undefined {
  return indexOf(steps)
    .writes.after(step)
    .find((each) => !cannotFollow(step, each));
}

/** A later write may record that the call has succeeded, or delete what it has saved elsewhere. */
function afterWriteChoice(call: ExternalStep, { node }: Step): Choice {
  return {
    ...AFTER,
    text: `${afterChoice(call).text} Today ${describe(node)} runs only if the call has succeeded, and would then commit before it.`,
  };
}

/** A loader runs a whole batch in the context of its first caller. */
function askAboutLoader(state: PlanState, { node }: ExternalStep): void {
  state.verdict.ask(
    handlerQuestionId(state, 'loader', node),
    `${describe(node)} queries through a loader. Does each request have a loader of its own?`,
    [
      {
        value: 'yes',
        text: "Its queries run in the transaction. One that requests share would miss this request's writes, or show them to another before they are committed.",
      },
    ],
  );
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
  const text = `${AFTER.text} Its arguments are computed then, too, and an error in them is only logged. What it writes and publishes does not commit with the event, and a crash can lose it, as it can today. If the handler waits for it in another way, such as for an event, it waits for ever.`;
  verdict.ask(
    callQuestionId(state, 'background', step.node, [AFTER]),
    `${describe(step.node)} starts work with queries or remote calls, and nothing waits for it.${describeBlock(block)} May it start after the commit?`,
    [{ ...AFTER, text }],
  );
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
  for (const step of indexOf(steps).externals.all) {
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
      ...(boundary === null ? [] : [state.kind === 'subscriber' ? COMMIT_BEFORE_IN_INBOX : COMMIT_BEFORE]),
      ...(canDefer && dependent !== undefined ? [afterWriteChoice(step, dependent)] : []),
    ];
    if (first === undefined) {
      verdict.refuse('external-await', mark === undefined ? misfitMessage(step) : markMessage(mark));
      continue;
    }
    const order =
      step.role === 'answer'
        ? ' It will run even if the send before it fails, and that error is thrown afterwards.'
        : ' The message before it is sent only at the commit.';
    const what = step.role === 'answer' ? 'answers the caller or the broker' : 'may reach outside the process';
    const text = `${describe(step.node)} runs after a write and ${what}.${describeBlock(block)}${published !== undefined ? order : ''} ${rest.length > 0 ? 'Where should it run?' : `May it run ${PLACES[first.value] ?? ''}?`}`;
    const answer = verdict.ask(callQuestionId(state, 'external', step.node, [first, ...rest]), text, [first, ...rest]);
    if (answer === 'after' && block !== undefined)
      state.edits.deferBlock?.(block.statements, modeOf(flowOfBlock(block)));
    else if (answer === 'after') defer(state, step, flow);
    if (answer === 'commit-before' && boundary !== null) state.edits.commitBefore?.(boundary);
  }
}

const PLACES: Readonly<Record<string, string>> = {
  after: 'after the commit',
  inside: 'inside the transaction',
  'commit-before': 'after a commit of the writes before it',
};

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
  verdict.ask(
    handlerQuestionId(state, 'removal', step.node),
    `${describe(step.node)} removes a job that an earlier call may have left for the relay. May that job be added after its removal?`,
    [
      {
        value: 'yes',
        text: `A job that the relay has not sent yet is added later, and runs although it was removed. Its subscriber has to check that it is still wanted.${isReplacement(state, step) ? ' If its replacement has the same id, the queue keeps the old job and drops the new one. A rollback does not bring a removed job back.' : ''}`,
      },
    ],
  );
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

/** A call can wait if nothing reads its result and a callback can evaluate its arguments. */
function isDeferrable({ node, role, frame }: ExternalStep): boolean {
  const use = useOf(node);
  const statement = use.kind === 'awaited' ? useOf(use.node).kind : use.kind;
  const isAnswer =
    statement === 'returned' &&
    (/^(?:(?:res|response|reply)\.|resolve\()/.test(node.getText()) ||
      (role === 'answer' && frame.parent === null && frame.fn.parameters[1]?.name.getText() === 'res'));
  const pauses = (each: ts.Node): boolean =>
    ts.isAwaitExpression(each) && enclosingFunction(each) === enclosingFunction(node);
  const isPlain = ts.isCallExpression(node) && !use.isRead && findIn(node, pauses) === undefined;
  // The commit would wait for the promise that the call settles.
  const settles = levelsOf({ frame, node }).some(
    (level) =>
      level.frame.kind === 'executor' &&
      referencedNames(level.node).has(level.frame.fn.parameters[0]?.name.getText() ?? ''),
  );
  return isPlain && !settles && (statement === 'discarded' || isAnswer);
}

function localsIn(node: ts.Node): readonly { readonly name: ts.Identifier; readonly declaration: ts.Node }[] {
  return identifiersIn(node).flatMap((name) => {
    const declaration = findVariable(name, name.text);
    return declaration !== null && enclosingFunction(declaration) !== null ? [{ name, declaration }] : [];
  });
}

/** Whether a call reads a variable that may have changed by the commit. */
function readsChangingVariable({ node, frame }: ExternalStep): boolean {
  const assigned = assignedNames(frame.fn);
  const isPerRound = (declaration: ts.Node): boolean =>
    ts.isForStatement(declaration.parent.parent) && (declaration.parent.flags & ts.NodeFlags.Let) !== 0;
  return localsIn(node).some(
    ({ name, declaration }) => assigned.has(name.text) && !isPerRound(declaration) && !isInside(declaration, node),
  );
}

/** Whether a call may change an object that the span goes on to use, or reads a variable that has changed by the commit. */
function sharesState({ span }: PlanState, step: ExternalStep): boolean {
  if (readsChangingVariable(step)) return true;
  const { node, frame } = step;
  const names = localsIn(node);
  const receiver = names.find(({ name }) => name.getStart() === node.getStart())?.name.text;
  const region = frame.parent === null ? span.statements : [frame.fn];
  // In a loop, what stands before the call also runs after it.
  const loop = ancestorsOf({ frame, node }).findLast((each) => ts.isIterationStatement(each, false));
  const isPerLoop = names.some(({ name, declaration }) => name.text === receiver && isInside(declaration, loop));
  const isLater = (name: ts.Node): boolean =>
    name.pos >= node.end || (!isPerLoop && isInside(name, loop) && !isInside(name, node));
  return region.flatMap(identifiersIn).some((name) => name.text === receiver && isLater(name));
}

/** `producer.connect()` before `producer.send(…)`: the client exists either way. */
function isOnClient(steps: readonly Step[], { node }: ExternalStep): boolean {
  const callee = ts.isCallExpression(node) ? node.expression : node;
  const receiver = ts.isPropertyAccessExpression(callee) ? callee.expression.getText() : null;
  return steps.some((step) => isPublish(step) && step.client.getText() === receiver);
}

function defer({ edits, steps, verdict }: PlanState, step: ExternalStep, flow: Flow): void {
  const use = useOf(step.node);
  const node = use.kind === 'awaited' ? (use.node as ts.AwaitExpression).expression : use.node;
  const { queries, publishes } = indexOf(steps);
  const isPart = (each: Step): boolean => each.frame === step.frame && isInside(each.node, node);
  if (queries.all.some(isPart) || publishes.all.some(isPart))
    return verdict.refuse(
      'external-await',
      `${describe(step.node)} shares one expression with a query or publish. Give it a statement of its own.`,
    );
  // The callback holds the whole expression, with its own `catch`.
  const mode = modeOf({
    ...flow,
    swallowers: flow.swallowers.filter((each) => !use.swallowers.includes(each.node as ts.CallExpression)),
  });
  edits.defer(node, mode);
}
