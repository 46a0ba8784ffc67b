/**
 * Reads a publisher: a function that leads to a send. Its call can be stored in place of the message, and recovery then
 * calls the function again. The live call is the original, so what is read here only informs the owner and the runtime.
 */
import { oncePerObject } from '../../../core/memo.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import {
  isAsync,
  isFunctionNode,
  unwrap,
  findIn,
  isInside,
  nodesBelow,
  type FunctionNode,
} from '../../../editing/ast.js';
import { Verdict } from '../../engine/verdict.js';
import { findBuffer } from '../reading/calls/buffers.js';
import { testsClientState } from '../reading/calls/client-publish.js';
import { effectOfCall, isCallOnLocalValue, isReadEffect, findPackage } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  ancestorsOf,
  isInFailurePath,
  isPublish,
  isQuery,
  isStoredCall,
  isWrite,
  levelsOf,
  rangeOf,
  type PublishStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { changesArgument } from '../rules/changed-values.js';
import type { PlanState } from '../rules/plan-state.js';
import { isBrokerModule } from '../reading/stacks/buses.js';
import { readDecorators, readForeignCall } from '../reading/trace/actions.js';
import { flowOf } from '../reading/trace/flow.js';
import { Tracer } from '../reading/trace/tracer.js';
import { findExits } from '../reading/values/exits.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { catchesAround, passesOn } from '../rules/catches.js';
import { findReaction } from './compensation.js';
import { isRetryLoop, addsToOuterList } from './failed-sends.js';
import { loopsAround, mayPrecede } from '../rules/order.js';
import { readsChangingState } from '../rules/outer-state.js';
import { returnsValue } from './sends.js';
import { isUnstorable, listGivenValues, readsRequest } from '../rules/stored-arguments.js';

const MAX_TRACED_CALLS = 1_500;
const MAX_COMPARED_SENDS = 12;

export interface Publisher {
  /** Null for a method of a client that has no bus. */
  readonly fn: FunctionNode | null;
  /** The sends whose client the runtime can watch. */
  readonly sends: readonly PublishStep[];
  /** Its queries and outside calls, apart from sends. */
  readonly work: readonly Work[];
  /** The code that does something else if a send fails. */
  readonly fallback: ts.Node | null;
  /** Code that may undo the work or keep the message after a failed send, so that recovery must not send it. */
  readonly undoing: ts.Node | undefined;
  /** A `catch` or a test of the client can make it return without its message. */
  readonly hidesFailure: boolean;
  /** Only a failure keeps it from sending. */
  readonly alwaysSends: boolean;
  readonly sendsSeveral: boolean;
  /** It changes an argument or a list, or asks the broker whether to send. */
  readonly mayRemember: boolean;
  /** It writes or changes an argument, or may do so, which the code after it could see. */
  readonly changesState: boolean;
}

export interface Work {
  readonly node: ts.Node;
  /** A `removal` changes what the broker has, and a pause counts as a `read`. An `effect` is anything else that others can observe. */
  readonly kind: 'broker' | 'removal' | 'read' | 'write' | 'effect' | 'unfollowed';
}

const knownPublishers = oncePerObject((_: Code['view']) => new Map<string, Publisher | null>());

/** Returns the publisher that a call runs, or null if that call cannot be stored. */
export const findPublisher = oncePerView((code, call: ts.CallExpression): Publisher | null => {
  const resolved = code.resolved(call);
  if (resolved?.effects.publish !== true || resolved.effects.store || !hasPlainCallee(call)) return null;
  const functions = calleeFunctions(code, call).filter(isFunctionNode);
  const parameters = functions.flatMap((fn) => fn.parameters.slice(0, call.arguments.length));
  if ([...listGivenValues(code, call), ...parameters].some((each) => isUnstorable(code, each))) return null;
  // The stored call returns a promise.
  const { kind, isStarted } = useOf(call);
  const isPromised = kind === 'awaited' || isStarted;
  const returnsPromise = (fn: FunctionNode): boolean => isAsync(fn) || (kind === 'returned' && returnsValue(fn));
  if (!isPromised && !(functions.length === 0 ? kind === 'returned' : functions.every(returnsPromise))) return null;
  if (functions.length === 0 && resolved.deliveries !== undefined) return null;
  const key = JSON.stringify(functions.map(rangeOf));
  return knownPublishers(code.view).getOrInsertComputed(key, () => readPublisher(code, functions));
});

/** True for a listener that does more than send, and whose call recovery could repeat with the arguments of an emit. */
export function canStoreListener(code: Code, fn: FunctionNode, emit: ts.CallExpression): boolean {
  if ([...listGivenValues(code, emit), ...fn.parameters].some((each) => isUnstorable(code, each))) return false;
  const publisher = knownPublishers(code.view).getOrInsertComputed(JSON.stringify([rangeOf(fn)]), () =>
    readPublisher(code, [fn]),
  );
  return (
    publisher !== null && publisher.work.length > 0 && !maySkipReplay(publisher) && !hasChangingGuard(code, publisher)
  );
}

/** True if the clock or a variable that changes can keep a publisher from sending. A test of its client is a failed send. */
export function hasChangingGuard(code: Code, { sends }: Publisher): boolean {
  return sends.some((send) =>
    listConditions(send, true).some((each) => !testsClientState(code, send, each) && readsChangingState(code, each)),
  );
}

/** True if a publisher decides whether to send by what its own first run may have changed. */
export function maySkipReplay({ alwaysSends, mayRemember, work }: Publisher): boolean {
  return !alwaysSends && (mayRemember || work.some(({ kind }) => /^(?:write|removal|effect|unfollowed)$/.test(kind)));
}

/** True for a stored call that cannot wait for a later commit: the code after it could miss what it changes. */
export function isSeenByLaterCode({ code, steps }: PlanState, step: PublishStep): boolean {
  const publisher = isStoredCall(step) ? findPublisher(code, step.call) : null;
  if (publisher?.undoing !== undefined) return true;
  if (publisher?.changesState !== true || publisher.fn === null) return false;
  return changesArgument(code, publisher.fn) || steps.some((each) => isQuery(each) && mayPrecede(steps, step, each));
}

/** Returns the rows in which a publisher notes the event before its send. Each commits the announced write without it. */
export function listLogWrites({ steps, findings }: PlanState, send: PublishStep): readonly TraceStep[] {
  const spans = findings.flatMap(({ stage, logWrites = [] }) => (stage === 'legacy' ? logWrites : []));
  if (spans.length === 0) return [];
  const last = steps.slice(0, steps.indexOf(send)).findLast(isWrite);
  return last !== undefined && spans.some((span) => isWithin(span, rangeOf(last.node))) ? [last] : [];
}

function hasPlainCallee(call: ts.CallExpression): boolean {
  const callee = unwrap(call.expression);
  if (ts.isOptionalChain(call) || /^super\b|\.(?:#\w+|call|apply)$/.test(callee.getText())) return false;
  return ts.isIdentifier(callee) || ts.isPropertyAccessExpression(callee);
}

/** `functions` are the drivers of which a call runs one. There is none for a method of a client that has no bus. */
function readPublisher(code: Code, functions: readonly FunctionNode[]): Publisher | null {
  if (functions.some((fn) => fn.asteriskToken !== undefined || readsRequest(code, fn))) return null;
  const unfollowed: ts.Node[] = functions.flatMap((fn) => readDecorators(fn).decorator ?? []);
  const steps = functions.flatMap((fn) => {
    const verdict = new Verdict({});
    const root = { parent: null, site: null, kind: 'root', fn, statements: fn.body ? [fn.body] : [] } as const;
    const traced = new Tracer(code, [], verdict).traceUpTo(root, MAX_TRACED_CALLS);
    if (!traced.isWhole || verdict.reasons.some((reason) => verdict.hidesWork(reason))) unfollowed.push(fn);
    return traced.steps;
  });
  const sends = steps.filter(isPublish).filter(beginsInCall);
  const work = steps.flatMap((step) => listWork(code, step));
  for (const node of unfollowed) work.push({ node, kind: 'unfollowed' });
  // It would count as done before any send has begun.
  if (sends.length === 0 && steps.some(isPublish)) return null;
  // Its caller counts on the job's end, and would go on without it during a backlog.
  if (work.some(({ node }) => /\.(?:finished|waitUntilFinished)\(/.test(node.getText()))) return null;
  const regular = sends.filter((send) => !isInFailurePath(send));
  const fallbackCall = steps
    .filter((step) => step.kind === 'external' && step.role !== 'timer' && isInFailurePath(step))
    .filter((step) => regular.some((send) => isInHidingCatch(code, step, send)))
    .flatMap((step) => listWork(code, step))
    .find(({ kind }) => kind === 'read');
  const isRepeated = (send: PublishStep): boolean =>
    regular.some((each) => each !== send && mayPrecede(steps, each, send)) || isInLoopOfMessages(send);
  const isCertain = (send: PublishStep): boolean =>
    !isInLoopOfMessages(send) && listConditions(send).every((each) => testsClientState(code, send, each));
  const isKnown = unfollowed.length === 0 && functions.length === 1;
  const alwaysSends = isKnown && regular.some(isCertain);
  const changesGiven = functions.some((fn) => changesArgument(code, fn));
  const [ownList] = sends.flatMap(levelsOf).flatMap(({ frame }) => findIn(frame.fn, addsToOuterList) ?? []);
  const maySkipSeen = !alwaysSends && functions.some((fn) => /\.(?:has|getJobs?)\(/.test(fn.getText()));
  return {
    fn: functions[0] ?? null,
    sends,
    work,
    fallback:
      regular.map((send) => findReaction(code, send)).find((found) => found !== null) ?? fallbackCall?.node ?? null,
    undoing: steps.filter(isWrite).find(isInFailurePath)?.node ?? ownList ?? unfollowed.find(isFunctionNode),
    hidesFailure: regular.some((send) => mayHideFailure(code, send)),
    alwaysSends,
    sendsSeveral: regular.length > (isKnown ? MAX_COMPARED_SENDS : 1) || regular.some(isRepeated),
    mayRemember: changesGiven || maySkipSeen || ownList !== undefined,
    changesState: changesGiven || unfollowed.length > 0 || work.some(({ kind }) => kind === 'write'),
  };
}

/** False for a send that may begin after its publisher has returned, or that sends the messages of other calls. */
function beginsInCall(send: PublishStep): boolean {
  const { detached, lost } = flowOf(send, send.bus.isAsync);
  return findBuffer(send) === null && [...detached, lost ?? send].every(({ node }) => node === send.node);
}

function isInHidingCatch(code: Code, step: TraceStep, send: PublishStep): boolean {
  const hiding = catchesAround(send).filter((each) => !passesOn(code, each));
  return hiding.some(({ body }) => levelsOf(step).some(({ node }) => isInside(node, body)));
}

function isInLoopOfMessages(send: PublishStep): boolean {
  const retries = (loop: ts.Node): boolean => levelsOf(send).some((level) => isRetryLoop(level, loop));
  return loopsAround(send).some(({ frame, node }) => (node === frame.fn ? frame.kind !== 'retry' : !retries(node)));
}

function mayHideFailure(code: Code, send: PublishStep): boolean {
  return (
    ts.isOptionalChain(send.call) ||
    catchesAround(send).some((each) => !passesOn(code, each)) ||
    listConditions(send).some((each) => testsClientState(code, send, each))
  );
}

/** Returns what decides whether a send runs: the branches around it, and those around each earlier `return` or `throw`. */
function listConditions(send: PublishStep, withThrows = false): readonly ts.Node[] {
  return levelsOf(send).flatMap(({ frame, node }) => {
    const throws = withThrows ? nodesBelow(frame.fn).filter(ts.isThrowStatement) : [];
    const exits = [...findExits(frame.fn, [frame.fn.body ?? node]), ...throws].filter(({ end }) => end <= node.pos);
    return [node, ...exits]
      .flatMap((each) => ancestorsOf({ frame, node: each }))
      .flatMap((each): readonly ts.Node[] => {
        if (ts.isIfStatement(each) || ts.isSwitchStatement(each)) return [each.expression];
        if (ts.isConditionalExpression(each)) return [each.condition];
        return ts.isBinaryExpression(each) && each.operatorToken.getText() !== '=' ? [each.left] : [];
      });
  });
}

function listWork(code: Code, step: TraceStep): readonly Work[] {
  if (isQuery(step)) return [{ node: step.node, kind: step.action === 'write' ? 'write' : 'read' }];
  if (step.kind !== 'external' || isCallOnLocalValue(code, step)) return [];
  const isSend = (node: ts.Node): boolean =>
    code.resolved(node)?.effects.publish === true && code.resolved(node)?.deliveries === undefined;
  return (step.parts ?? [step.node])
    .filter((node) => !isSend(node))
    .map((node) => ({ node, kind: step.role === 'broker' ? 'broker' : classifyWork(code, node) }));
}

function classifyWork(code: Code, node: ts.Node): Work['kind'] {
  if (!ts.isCallExpression(node)) return 'read';
  if (code.resolved(node)?.effects.write === true) return 'write';
  const role = readForeignCall(code, node).usual;
  if (role === 'broker') return 'broker';
  if (role === 'timer') return 'read';
  if (role === 'queue') return 'removal';
  if (isBrokerModule(findPackage(code, node) ?? ''))
    return /^(?:get|is|count)/.test(methodOf(node)) ? 'broker' : 'removal';
  const effect = effectOfCall(code, node);
  if (effect === 'unknown') return 'unfollowed';
  return isReadEffect(effect) ? 'read' : 'effect';
}
