/**
 * Reads a publisher: a function of the project that leads to a send and writes nothing. Its call can be stored in place
 * of the message, and recovery then calls the function again. That is a stored call.
 */
import { ts } from '../../../core/typescript.js';
import {
  isAsync,
  isFunctionNode,
  unwrap,
  findIn,
  enclosingFunction,
  isInside,
  type FunctionNode,
} from '../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import { findBuffer } from '../shared/calls/buffers.js';
import { testsClientState } from '../shared/calls/client-publish.js';
import { effectOfCall, isCallOnLocalValue, isReadEffect, findPackage } from '../shared/calls/outside-effects.js';
import { oncePerView, type Code } from '../shared/code/code.js';
import { methodOf } from '../shared/code/method-name.js';
import {
  ancestorsOf,
  isInFailurePath,
  isPublish,
  isQuery,
  levelsOf,
  type PublishStep,
  type TraceStep,
} from '../shared/code/steps.js';
import { useOf } from '../shared/code/uses.js';
import { changedBy, changesArgument } from '../shared/rules/changed-values.js';
import { isBrokerModule } from '../shared/stacks/buses.js';
import { readDecorators, readForeignCall } from '../shared/trace/actions.js';
import { flowOf } from '../shared/trace/flow.js';
import { Tracer } from '../shared/trace/tracer.js';
import { findExits } from '../shared/values/exits.js';
import { calleeFunctions } from '../shared/values/origins.js';
import { catchesAround, passesOn } from './catches.js';
import { findReaction } from './compensation.js';
import { isRetryLoop, addsToOuterList } from './failed-sends.js';
import { loopsAround, mayPrecede } from './order.js';
import { hasPlainArguments, readsRequest } from './stored-arguments.js';

export interface Publisher {
  readonly fn: FunctionNode;
  /** The sends whose client the runtime can watch. */
  readonly sends: readonly PublishStep[];
  /** Its reads and outside calls, apart from sends. */
  readonly work: readonly Work[];
  /** The code that does something else if a send fails. */
  readonly fallback: ts.Node | null;
  /** A `catch` or a test of the client can make it return without its message. */
  readonly hidesFailure: boolean;
  /** Only a failure keeps it from sending. */
  readonly alwaysSends: boolean;
  readonly sendsSeveral: boolean;
}

export interface Work {
  readonly node: ts.Node;
  /** A `removal` changes what the broker has, and a pause counts as a `read`. An `effect` is anything else that others can observe. */
  readonly kind: 'broker' | 'removal' | 'read' | 'effect';
}

/** Returns the publisher that a call runs, or null if that call cannot be stored. */
export const findPublisher = oncePerView((code, call: ts.CallExpression): Publisher | null => {
  const [fn, other] = calleeFunctions(code, call).filter(isFunctionNode);
  const effects = code.resolved(call)?.effects;
  if (fn === undefined || other !== undefined || effects?.publish !== true) return null;
  if (effects.write || effects.transaction || effects.store || !hasPlainCallee(call)) return null;
  // The stored call returns a promise.
  if (!isAsync(fn) && useOf(call).kind !== 'awaited') return null;
  return hasPlainArguments(code, call, fn) ? readPublisher(code, fn) : null;
});

function hasPlainCallee(call: ts.CallExpression): boolean {
  const callee = unwrap(call.expression);
  if (ts.isOptionalChain(call) || /^(?:call|apply)$/.test(methodOf(call))) return false;
  return (
    ts.isIdentifier(callee) || (ts.isPropertyAccessExpression(callee) && !/^super\b|\.#\w+$/.test(callee.getText()))
  );
}

const readPublisher = oncePerView((code, fn: FunctionNode): Publisher | null => {
  if (fn.body === undefined || fn.asteriskToken !== undefined || readDecorators(fn).decorator !== undefined)
    return null;
  if (readsRequest(code, fn) || changesArgument(code, fn)) return null;
  const verdict = new Verdict({});
  const root = { parent: null, site: null, kind: 'root', fn, statements: [fn.body] } as const;
  const steps = new Tracer(code, [], verdict).trace(root, { isBounded: false });
  if (verdict.reasons.some((reason) => verdict.hidesWork(reason))) return null;
  if (steps.some((step) => isQuery(step) && step.action !== 'read')) return null;
  const sends = steps.filter(isPublish);
  if (!sends.every(beginsInCall) || sends.some(mayKeepMessage)) return null;
  const work = steps.flatMap((step) => listWork(code, step));
  // Its caller counts on the job's end, and would go on without it during a backlog.
  if (work.some(({ node }) => waitsForJob(node))) return null;
  const regular = sends.filter((send) => !isInFailurePath(send));
  if (regular.some((send) => maySkipRepeat(send, work))) return null;
  const fallbackCall = steps
    .filter((step) => step.kind === 'external' && step.role !== 'timer' && isInFailurePath(step))
    .filter((step) => regular.some((send) => isInHidingCatch(code, step, send)))
    .flatMap((step) => listWork(code, step))
    .find(({ kind }) => kind === 'read');
  const isRepeated = (send: PublishStep): boolean =>
    regular.some((each) => each !== send && mayPrecede(steps, each, send)) || isInLoopOfMessages(send);
  return {
    fn,
    sends,
    work,
    fallback:
      regular.map((send) => findReaction(code, send)).find((found) => found !== null) ?? fallbackCall?.node ?? null,
    hidesFailure: regular.some((send) => mayHideFailure(code, send)),
    alwaysSends: regular.some(
      (send) => !isInLoopOfMessages(send) && listConditions(send).every((each) => testsClientState(code, send, each)),
    ),
    sendsSeveral: regular.some(isRepeated),
  };
});

/** False for a send that may begin after its publisher has returned, or that sends the messages of other calls. */
function beginsInCall(send: PublishStep): boolean {
  const { detached, lost } = flowOf(send, send.bus.isAsync);
  return findBuffer(send) === null && [...detached, lost ?? send].every(({ node }) => node === send.node);
}

/** True if the publisher may put the message on a list of its own, to send it later. Recovery would send it too. */
function mayKeepMessage(send: PublishStep): boolean {
  return levelsOf(send).some(({ frame }) => findIn(frame.fn, addsToOuterList) !== undefined);
}

/** True if a send depends on what a first run may change, as in `if (seen.has(id)) return`. A repeat would send nothing. */
function maySkipRepeat(send: PublishStep, work: readonly Work[]): boolean {
  const isChanged = (object: ts.Node): boolean => {
    const changes = (each: ts.Node): boolean => changedBy(each)?.getText().split('[')[0] === object.getText();
    return levelsOf(send).some(({ frame }) => findIn(frame.fn, changes) !== undefined);
  };
  const readsOwnChange = (node: ts.Node): boolean => {
    if (ts.isElementAccessExpression(node)) return isChanged(node.expression);
    if (!ts.isCallExpression(node) || node.arguments.length === 0 || node === send.call) return false;
    if (work.some((each) => each.node === node && /^(?:effect|removal)$/.test(each.kind))) return true;
    return ts.isPropertyAccessExpression(node.expression) && isChanged(node.expression.expression);
  };
  const tested = new Set(listConditions(send));
  for (const node of tested) for (const value of listLocalValues(node)) tested.add(value);
  return [...tested].some((node) => findIn(node, readsOwnChange) !== undefined);
}

/** Returns the initial values of the local variables that an expression reads. */
function listLocalValues(node: ts.Node): readonly ts.Node[] {
  return identifiersIn(node)
    .flatMap((name) => findVariable(name, name.text) ?? [])
    .flatMap((variable) => (enclosingFunction(variable) === null ? [] : (variable.initializer ?? [])));
}

function isInHidingCatch(code: Code, step: TraceStep, send: PublishStep): boolean {
  const hiding = catchesAround(send).filter((each) => !passesOn(code, each));
  return hiding.some(({ body }) => levelsOf(step).some(({ node }) => isInside(node, body)));
}

function waitsForJob(node: ts.Node): boolean {
  return ts.isCallExpression(node) && /^(?:finished|waitUntilFinished)$/.test(methodOf(node));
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

/** Returns what decides whether a send runs: the branches around it, and those around each earlier `return`. */
function listConditions(send: PublishStep): readonly ts.Node[] {
  return levelsOf(send).flatMap(({ frame, node }) => {
    const exits = findExits(frame.fn, [frame.fn.body ?? node]).filter(({ end }) => end <= node.pos);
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
  if (isQuery(step)) return [{ node: step.node, kind: 'read' }];
  if (step.kind !== 'external' || isCallOnLocalValue(code, step)) return [];
  const isSend = (node: ts.Node): boolean =>
    code.resolved(node)?.effects.publish === true && code.resolved(node)?.deliveries === undefined;
  return (step.parts ?? [step.node])
    .filter((node) => !isSend(node))
    .map((node) => ({ node, kind: step.role === 'broker' ? 'broker' : classifyWork(code, node) }));
}

function classifyWork(code: Code, node: ts.Node): Work['kind'] {
  if (!ts.isCallExpression(node)) return 'read';
  const role = readForeignCall(code, node).usual;
  if (role === 'broker') return 'broker';
  if (role === 'timer') return 'read';
  if (role === 'queue') return 'removal';
  if (isBrokerModule(findPackage(code, node) ?? ''))
    return /^(?:get|is|count)/.test(methodOf(node)) ? 'broker' : 'removal';
  return isReadEffect(effectOfCall(code, node)) ? 'read' : 'effect';
}
