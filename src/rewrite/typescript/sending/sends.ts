/**
 * Describes each publish of a region as a `Send`: whether it is inside a transaction, whether the code waits for it, and
 * which statements belong to it. The rest of the scope of one write plans with these facts.
 *
 * - A block is a publish with its set-up, such as `await producer.connect()`. They run together after the commit.
 * - A stand-in is what the code gets in place of the broker's answer.
 * - A flow lists the calls whose promise is dropped (`detached`), and where one cannot be followed (`lost`).
 */
import { ts } from '../../../core/typescript.js';
import {
  findIn,
  isAsync,
  isInside,
  enclosingFunction,
  isFunctionNode,
  type FunctionNode,
} from '../../../editing/ast.js';
import { asyncOptionOf } from '../reading/calls/listeners.js';
import { blockOfCall, type SendBlock } from '../writing/capture/send-block.js';
import { callbackOf } from '../writing/capture/send-callbacks.js';
import { chooseBlock, flowOfSend, isPartOfSend } from '../writing/capture/send-extent.js';
import type { Code } from '../reading/code/code.js';
import {
  isInFrame,
  isQuery,
  isUnder,
  levelsOf,
  nodeIn,
  isStoredCall,
  type Level,
  type PublishStep,
  type TraceStep,
  type TraceFrame,
} from '../reading/code/steps.js';
import { alwaysFails, useOf } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { modeOf } from '../rules/deferral.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { SendMode } from '../rules/plan-state.js';
import { callBusRewriter } from '../reading/stacks/buses.js';
import type { Detached, Flow } from '../reading/trace/flow.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { catchesAround, isLogOnly, passesOn } from '../rules/catches.js';
import { listInnerScopes } from './inner-scopes.js';
import { isRepeatedWith, precedes } from '../rules/order.js';
import { isObservable } from './outside.js';

export interface Send {
  readonly step: PublishStep;
  readonly block: SendBlock | null;
  /** The steps that run together with the client's call, after the commit. */
  readonly parts: ReadonlySet<TraceStep>;
  readonly flow: Flow;
  /** How the runtime treats its error, if the code gets a stand-in. */
  readonly mode: SendMode;
  /** A scope of a helper stores it. */
  readonly isScoped: boolean;
  /** It is published inside a transaction of the code's own, and follows that commit. */
  readonly isInTransaction: boolean;
  /** It is published there too, but the code needs the broker's answer. So it is sent at once, as it was. */
  readonly isPhantom: boolean;
  /** The callback in `storeAhead` that it is in. The send then keeps its place after the commit. */
  readonly ahead: TraceFrame | null;
  /** The client's call returns at once, so it cannot wait for the commit. */
  readonly isSynchronous: boolean;
  /** It waits for the next commit, so that later messages are stored with it. */
  readonly isDeferred: boolean;
  /** Its function goes on only after the scope has committed and the broker has answered. */
  readonly isAnswered: boolean;
  /** The calls that nothing awaits, and that pause before they publish. The scope stays open for them. */
  readonly lateWork: readonly Detached[];
  /** Such a call whose promise cannot be followed. The scope has committed when it publishes. */
  readonly lostWork: Level | null;
  /** The statement after which the scope commits, so that the `catch` around it gets the error of a stand-in. */
  readonly flushAfter: Level | null;
}

/**
 * Describes one publish. `isInOuterTransaction`: a transaction may be open around the region. `keepsPhantoms`: a send
 * inside the user's transaction stays there, and does not move behind its commit.
 */
export function readSend(
  state: ScopeState,
  step: PublishStep,
  isInOuterTransaction: boolean,
  keepsPhantoms: boolean,
): Send {
  const { steps } = state;
  const isUncommitted = isInOuterTransaction || isUndoneWith(state, step, step);
  const isInTransaction = isUncommitted && !keepsPhantoms;
  // An earlier rewrite has captured it, or the relay repeats the call as a whole.
  const needsNoBlock = step.isCaptured || step.bus === callBusRewriter;
  const block = needsNoBlock ? null : chooseScopeBlock(state, step, isInTransaction);
  const statements = block === null ? [] : [...block.setUp, ...block.statements];
  const isPart = (each: TraceStep): boolean =>
    isPartOfSend(each, step) || statements.some((node) => isUnder(each, { frame: step.frame, node }));
  const parts = new Set(steps.filter((each) => each !== step && isPart(each)));
  const levels = levelsOf(step);
  const directFlow = withTrackedWork(levels, flowOfSend(step, block));
  const pauses = (work: Level): boolean => pausesFirst(state, step, work, parts);
  const ahead = levels.find(({ frame }) => frame.isAhead === true)?.frame ?? null;
  // The promise of such a callback goes to whoever calls it later.
  const flow =
    ahead === null ? withAsyncListener(state, levels, directFlow) : { ...directFlow, detached: [], isUnawaited: false };
  // `node` differs from `call` if an earlier rewrite has put the block into `captureCall`.
  const isBlock = block !== null || step.node !== step.call;
  const isSynchronous = !step.bus.isAsync && !(isBlock && isAsync(step.frame.fn));
  // An `await` of Nest's observable waits for nothing.
  const isColdAwait = step.bus.transport === 'nest' && !levels.some(({ node }) => useOf(node).isStarted);
  return {
    step,
    block,
    parts,
    flow,
    mode: modeOf(flow),
    isScoped: listInnerScopes(step).length > 0,
    isInTransaction,
    isPhantom: isUncommitted && keepsPhantoms,
    ahead,
    isSynchronous,
    isDeferred: false,
    isAnswered: !isSynchronous && !isColdAwait && !isInTransaction && callbackOf(step) === undefined,
    lateWork: flow.detached.filter(pauses),
    lostWork: flow.lost !== null && pauses(flow.lost) ? flow.lost : null,
    flushAfter: null,
  };
}

/** Work that another rewrite has put into `waitFor` still runs beside the handler. */
function withTrackedWork(levels: readonly Level[], flow: Flow): Flow {
  const tracked = levels.filter(({ frame, node }) => frame.parent !== null && useOf(node).kind === 'tracked');
  return tracked.length === 0 ? flow : { ...flow, detached: [...flow.detached, ...tracked] };
}

/**
 * Marks the flow as unawaited if the send is in an `async` listener. The emitter starts such a listener in the next turn of the
 * event loop, for which the runtime waits, and drops its promise.
 */
function withAsyncListener({ code }: ScopeState, levels: readonly Level[], flow: Flow): Flow {
  const listener = levels.find(({ frame }) => asyncOptionOf(code, frame) !== null)?.frame;
  if (listener === undefined) return flow;
  const { parent, site, fn } = listener;
  if (parent === null || site === null) return flow;
  const emit = { frame: parent, node: site, callback: fn.body ?? fn };
  return { ...flow, isUnawaited: true, detached: [...flow.detached.filter(({ node }) => node !== site), emit] };
}

/** True if the code waits for the commit and the send of a message before it goes on to a later step. */
export function isAwaitedBy({ isAnswered, flow, step }: Send, later: Level): boolean {
  const drops: readonly Level[] = flow.lost === null ? flow.detached : [...flow.detached, flow.lost];
  if (!isAnswered || (flow.isUnawaited && drops.length === 0)) return false;
  const isAfterAwait = (drop: Level): boolean => drop.node !== step.node && isUnder(later, drop);
  return drops.every(isAfterAwait) && !levelsOf(step).some((level) => runsBeside(level, later));
}

/** True if a level and a later step run concurrently, as in `Promise.all([publish(), notify()])`. */
export function runsBeside({ frame, node }: Level, later: Level): boolean {
  const use = useOf(node);
  const other = nodeIn(later, frame);
  if (other === null || !ts.isExpression(node)) return false;
  return !isInside(other, node) && !isInside(node, other) && other.end <= use.node.end;
}

/**
 * Returns the block of a publish, or null if the client's call is captured alone. A block moves the client's set-up
 * down to its call, so nothing with an effect may stand between the two.
 */
function chooseScopeBlock(state: ScopeState, step: PublishStep, isInTransaction: boolean): SendBlock | null {
  const block = chooseBlock(state, step);
  if (block !== null && throwsAtOnce(step, block)) return withGuard(step, block);
  if (block !== null) {
    const passesEffect = state.steps.some((each) => isBetweenSetUpAndCall(step, block, each) && hasEffect(state, each));
    return passesEffect ? null : block;
  }
  // Only an awaited block gives the error of a synchronous client to the `catch` of its wrapper.
  const needsError = catchesAround(step).some(
    (each) => each.frame.parent !== null && !isLogOnly(state.code, each) && !passesOn(state.code, each),
  );
  if (step.bus.isAsync || !needsError || isInTransaction) return null;
  return blockOfCall(step);
}

/** A function that is not async cannot wait for the commit, so a guard that throws has to stay in its place. */
function throwsAtOnce({ frame }: PublishStep, { setUp, statements }: SendBlock): boolean {
  const isGuard = (node: ts.Node): boolean =>
    ts.isThrowStatement(node) && ts.findAncestor(node, ts.isCatchClause) === undefined;
  return !isAsync(frame.fn) && [...setUp, ...statements].some((each) => findIn(each, isGuard) !== undefined);
}

/** The runtime can make the one check `if (!client) throw …` itself, and then stores the message of a client that is missing. */
function withGuard({ client, call, bus }: PublishStep, block: SendBlock): SendBlock | null {
  const [guard, ...others] = block.setUp;
  if (guard === undefined || others.length > 0 || block.statements.length > 1 || bus.needsClient === true) return null;
  const isPlainGuard =
    ts.isIfStatement(guard) &&
    guard.elseStatement === undefined &&
    guard.expression.getText() === `!${client.getText()}` &&
    alwaysFails(guard.thenStatement);
  // The arguments are evaluated before the guard from now on.
  const isDirect =
    guard.end === block.statements[0].pos && !call.arguments.some((each) => each.getText().includes(client.getText()));
  // A caller of a synchronous client may look at what it returns.
  const isUnread = !block.isReturned && ts.isExpressionStatement(block.statements[0]);
  const canMoveGuard = isPlainGuard && isDirect && isUnread;
  if (!canMoveGuard) return null;
  return { ...block, isGuarded: true };
}

/** True if a step stands between the set-up that a block moves and the client's call. */
function isBetweenSetUpAndCall({ frame }: PublishStep, { setUp, statements }: SendBlock, step: TraceStep): boolean {
  const node = levelsOf(step).find((level) => level.frame === frame)?.node;
  const isBetween = node !== undefined && node.pos >= (setUp[0]?.end ?? Infinity) && node.end <= statements[0].pos;
  return isBetween && !setUp.some((each) => isInside(node, each));
}

/** Returns a helper that may publish too, and that a plain trace has not followed. Nothing is known of its sends. */
export function findUnreadPublisher({ code, steps }: ScopeState): ts.Node | undefined {
  return indexOf(steps)
    .externals.all.flatMap(({ role, node, parts = [node], wait }) =>
      role === 'other' && wait === undefined ? parts : [],
    )
    .find((call) => code.resolved(call)?.callee.kind === 'project' && code.resolved(call)?.effects.publish === true);
}

/** True for a query that is no read, and for an outside call that others can observe. */
export function hasEffect(state: ScopeState, step: TraceStep): boolean {
  return isQuery(step) ? step.action !== 'read' : isObservable(state, step);
}

/** Whether the work that a call starts awaits something before it publishes. */
export function pausesFirst(
  { steps }: ScopeState,
  step: PublishStep,
  work: Detached,
  parts: ReadonlySet<TraceStep>,
): boolean {
  return stepsUnder(steps, work).some(
    (pause) =>
      pause.kind === 'await' &&
      pause.frame !== work.frame &&
      pause.node !== work.callback &&
      !parts.has(pause) &&
      isInFrame(step, pause.frame) &&
      (precedes(steps, pause, step) || isRepeatedWith(pause, step)),
  );
}

/** True if the code uses what the function of a stored call returns. No placeholder can stand in for that. */
export function readsStoredResult(code: Code, { step, flow }: Pick<Send, 'step' | 'flow'>): boolean {
  if (!isStoredCall(step) || flow.reader === null) return false;
  return calleeFunctions(code, step.call).filter(isFunctionNode).some(returnsValue);
}

export function returnsValue(fn: FunctionNode): boolean {
  const givesValue = (node: ts.Node): boolean =>
    ts.isReturnStatement(node) && node.expression !== undefined && enclosingFunction(node) === fn;
  return fn.body === undefined || !ts.isBlock(fn.body) || findIn(fn.body, givesValue) !== undefined;
}
