/**
 * Decides which sends are deferred until the next commit, so that all messages of one write are stored together:
 *
 *   await save();
 *   await publish(a);  // deferred: sending it here would commit the write before `b` is stored
 *   await publish(b);
 *
 * A send is deferred only if the code cannot tell: nothing reads its result, and its error still reaches the same code.
 * A send inside the user's own transaction moves behind that commit, unless the code needs the broker's answer; it then
 * stays a phantom, which a rollback cannot take back. `Send` in sends.ts explains the fields.
 */
import { oncePerPair } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { isEmitStatement } from '../reading/calls/listeners.js';
import { eventsOf } from '../writing/capture/event-types.js';
import { findResultUses } from '../writing/capture/result-rules.js';
import { callbackOf } from '../writing/capture/send-callbacks.js';
import { getOrCompare, type Compared } from '../reading/code/limits.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  isInFailurePath,
  isInFrame,
  isPublish,
  isQuery,
  isUnder,
  levelsOf,
  type Level,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { findExpectation } from '../rules/expected-messages.js';
import { runsInSeries } from '../reading/trace/callbacks.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { findWaitForJob } from '../rules/awaited-jobs.js';
import { describeCallInWay } from './broker-calls.js';
import { describeLockedValue } from '../rules/locked-values.js';
import { catchesAround, isLogOnly, type Catch } from '../rules/catches.js';
import { isAnswerOfHelper, isSentByHelper } from './inner-scopes.js';
import { isInLoop, isRepeatedWith, leavesLoop, loopsAround, mayPrecede, precedes, runsWith } from '../rules/order.js';
import { isSeenByLaterCode } from './publishers.js';
import { mayOvertake } from './races.js';
import { isOnlyReported, routeError } from './send-errors.js';
import { readSend, readsStoredResult, type Send } from './sends.js';

/** Returns the sends of a region, each with whether it is deferred and how its error reaches the code. */
export function planSends(state: ScopeState, isInOuterTransaction: boolean, mayDefer: boolean): readonly Send[] {
  const readAll = (keepsPhantoms: boolean): readonly Send[] =>
    indexOf(state.steps).publishes.all.map((step) => readSend(state, step, isInOuterTransaction, keepsPhantoms));
  const withoutPhantoms = readAll(false);
  const mustKeepPhantoms = withoutPhantoms.some((send) => send.isInTransaction && needsAnswer(state, send));
  const sends = mustKeepPhantoms ? readAll(true) : withoutPhantoms;
  const withoutDeferral = (send: Send, deferred: readonly Send[]): Send => {
    if (!send.isSynchronous || send.isInTransaction) return send;
    return { ...send, ...routeError(state, sends, send, deferred) };
  };
  const wanted = sends.filter((send) => {
    const undeferred = withoutDeferral(send, []);
    return mayDefer && sends.some((later) => findCommitBetween(state, sends, undeferred, later) !== null);
  });
  // A listener's send could not pass on the error of an earlier one, so it waits too, and the scope's end does.
  const followers = sends.filter(
    ({ step, flow, lateWork }) =>
      lateWork.length === 0 &&
      levelsOf(step).some(
        ({ frame }) => frame.kind === 'awaited-listener' || (flow.isUnawaited && isListener(state, frame)),
      ) &&
      wanted.some((earlier) => !earlier.flow.isUnawaited && precedes(state.steps, earlier.step, step)),
  );
  let deferred = withSameRoutes(state, sends, [...new Set([...wanted, ...followers])]);
  // Drops the sends that cannot wait. That changes how the errors of the others travel, so it repeats until none is dropped.
  for (let previousCount = -1; previousCount !== deferred.length;) {
    const chosen = deferred;
    const refused = chosen.filter(
      (send) => !canDoWithoutAnswer(state, send, chosen) || routeError(state, sends, send, chosen) === null,
    );
    const dropped = withSameRoutes(state, sends, refused);
    [previousCount, deferred] = [chosen.length, chosen.filter((send) => !dropped.includes(send))];
  }
  return sends.map((send) => {
    if (deferred.includes(send))
      return { ...send, ...routeError(state, sends, send, deferred), isDeferred: true, isAnswered: false };
    return withoutDeferral(send, deferred);
  });
}

/**
 * Returns the step (an `await`, or the earlier send itself) at which `earlier` would commit the write that `later` also
 * announces. Null if both are stored in one commit, or if `later` has a write of its own. Messages that are published
 * without an `await` between them always share their commit.
 */
export function findCommitBetween(
  state: ScopeState,
  sends: readonly Send[],
  earlier: Send,
  later: Send,
): TraceStep | null {
  const { steps } = state;
  const [first, second] = [earlier.step, later.step];
  const { flushAfter } = earlier;
  if (earlier.isInTransaction || earlier.isPhantom) return null;
  if (earlier.isDeferred && flushAfter === null) return null;
  if (!isInFailurePath(first) && mayOvertake(state, first, later))
    return flushAfter !== null && waitsFor(flushAfter, later) ? null : first;
  if (!mayPrecede(steps, first, second)) return null;
  // A message in a `catch` announces the failure, and not the write.
  if (isInFailurePath(second) && !isInFailurePath(first)) return null;
  // Otherwise the later send is in a later iteration of a loop.
  const isSameRound = precedes(steps, first, second);
  const loop = loopsAround(second).find((each) => isInLoop(first, each));
  if (!isSameRound && loop !== undefined && leavesLoop(first, loop)) return null;
  const isBetween = (step: TraceStep): boolean => {
    if (isSameRound) return precedes(steps, first, step) && precedes(steps, step, second);
    return loop !== undefined && isInLoop(step, loop) && precedes(steps, step, second);
  };
  // This settles most pairs of a long handler without a look at all of its writes.
  const ownWrite = findOwnWrite(steps, second);
  if (ownWrite !== null && isBetween(ownWrite)) return null;
  const hasOwnWrite = getOrCompare(ownWritesSince(steps, second), isSameRound ? first : loop, second.frame, () => {
    const { writes } = indexOf(steps);
    const between = (isSameRound ? writes.after(first) : writes.before(second)).filter(isBetween);
    return between.some((write) => runsWith(write, second, between));
  });
  if (hasOwnWrite) return null;
  const isFlushedLater = (flush: Level): boolean => {
    if (isSameRound) return flush.node === later.flushAfter?.node;
    return loop !== undefined && isUnder(loop, flush);
  };
  if (flushAfter !== null && !isFlushedLater(flushAfter)) return first;
  if (earlier.isDeferred) return null;
  const takesTurns = loopsAround(second).some((each) => runsInSeries(each.frame) && isInLoop(first, each));
  if (!isSameRound && takesTurns && !earlier.isSynchronous) return first;
  // In callback style, no `await` shows that a publish waits for an earlier one.
  const hasCallbacks = 'callbacks' in state.region && state.region.callbacks !== undefined;
  if (hasCallbacks && !earlier.isSynchronous && first.frame !== second.frame) return first;
  // After a synchronous send, the runtime commits only in the next turn of the event loop.
  const yieldsToEventLoop = (pause: TraceStep): boolean =>
    !earlier.isSynchronous || stepsUnder(steps, findAwaited(pause)).some(isAsynchronous);
  const separatesSends = (pause: TraceStep): boolean =>
    !sends.some(({ parts }) => parts.has(pause)) &&
    (isBetween(pause) || (!isSameRound && isRepeatedWith(pause, first) && isRepeatedWith(pause, second))) &&
    yieldsToEventLoop(pause);
  return pausesOnStack(steps, second).find(separatesSends) ?? null;
}

/** Whether a publish has a write of its own to commit with, since an earlier publish or the start of a loop's round. */
const ownWritesSince = oncePerPair(
  (_steps: readonly TraceStep[], _publish: TraceStep) => new Map<Level | undefined, Compared<boolean>>(),
);

/** True if a statement ends only after a message is published. */
function waitsFor(statement: Level, { step, lateWork }: Send): boolean {
  return lateWork.length === 0 && isUnder(step, statement);
}

/** Returns what a pause waits for. The callback of `then` waits for the chain before it. */
function findAwaited(pause: TraceStep): Level {
  const { parent, site, fn } = pause.frame;
  const isCallbackStart = pause.node === fn.body && parent !== null && site !== null && ts.isCallExpression(site);
  return isCallbackStart ? { frame: parent, node: site.expression } : pause;
}

function isListener({ code }: ScopeState, { kind, site }: TraceFrame): boolean {
  return kind === 'listener' || (site !== null && isEmitStatement(code, site));
}

function isAsynchronous(step: TraceStep): boolean {
  if (isPublish(step)) return step.bus.isAsync;
  return isQuery(step) || step.kind === 'external';
}

/** Returns the last write before a publish, if that runs whenever the publish does. */
const findOwnWrite = oncePerPair((steps: readonly TraceStep[], publish: TraceStep): TraceStep | null => {
  const write = indexOf(steps).writes.before(publish).at(-1);
  if (write === undefined || !runsWith(write, publish)) return null;
  return write;
});

/** The `await`s of the functions that are running at a step. */
const pausesOnStack = oncePerPair((steps: readonly TraceStep[], step: TraceStep): readonly TraceStep[] =>
  indexOf(steps).awaits.all.filter((pause) => isInFrame(step, pause.frame)),
);

/** The scope defers by route, so a send is deferred together with all that could take one of its routes. */
function withSameRoutes(state: ScopeState, sends: readonly Send[], chosen: readonly Send[]): readonly Send[] {
  if (chosen.length === 0 || chosen.length === sends.length) return chosen;
  const events = new Map(sends.map((send) => [send, eventsOf(state, send.step)]));
  const shareRoute = (one: Send, other: Send): boolean =>
    (events.get(one) ?? []).some(({ type, destinations }) =>
      (events.get(other) ?? []).some(
        (each) =>
          each.type === type ||
          (one.step.bus.transport === other.step.bus.transport &&
            [...destinations, ...each.destinations].join().includes('*')),
      ),
    );
  const widened = sends.filter((send) => chosen.some((each) => each === send || shareRoute(each, send)));
  return widened.length === chosen.length ? widened : withSameRoutes(state, sends, widened);
}

/** True if code inside its own transaction goes on with the broker's answer, after its error, or once the job has run. Such a send cannot follow the commit. */
function needsAnswer({ code, steps }: ScopeState, { step, flow, block, isSynchronous, ahead }: Send): boolean {
  const continuesTransaction = (handler: Catch): boolean =>
    !isLogOnly(code, handler) &&
    !(ts.isBlock(handler.body) && alwaysFails(handler.body)) &&
    !indexOf(steps).controls.all.some((control) => isUnder(control, handler));
  if (findWaitForJob(code, step) !== undefined) return true;
  // The send of a callback follows the commit already.
  if (ahead === null && (describeCallInWay(code, step, step.call) ?? describeLockedValue(code, step)) !== null)
    return true;
  if (flow.isUnawaited || isSynchronous) return false;
  if (catchesAround(step).some(continuesTransaction)) return true;
  if (flow.reader === null) return false;
  if (readsStoredResult(code, { step, flow })) return true;
  const { jobIdReads, realAnswerUses } = findResultUses(code, step, { isInBlock: block !== null });
  return jobIdReads.length + realAnswerUses.length > 0;
}

/** True for the statement `emitter.emit(…);`, which ignores what its listeners return. */
function dropsListenersResult(call: ts.Node): boolean {
  return ts.isCallExpression(call) && methodOf(call) === 'emit' && ts.isExpressionStatement(call.parent);
}

/** True if no code needs the broker's answer, or counts on the message being there. */
function canDoWithoutAnswer(state: ScopeState, send: Send, deferred: readonly Send[]): boolean {
  const { code } = state;
  const { step, flow, block, isInTransaction, lostWork } = send;
  if (isInTransaction || callbackOf(step) !== undefined) return false;
  if (isSentByHelper(code, step) || isAnswerOfHelper(state, step)) return false;
  if (readsStoredResult(code, send) || isSeenByLaterCode(state, step)) return false;
  // A promise that cannot be followed may have a reader, unless it only ends in an `emit(…)` statement.
  if (flow.lost !== null && (lostWork !== null || !dropsListenersResult(flow.lost.node))) return false;
  if (flow.reader !== null || step.bus.transport === 'nest') {
    const { jobIdReads, doubtfulUses, realAnswerUses, isReturned, observesError } = findResultUses(code, step, {
      isInBlock: block !== null,
    });
    const isUsed = jobIdReads.length + doubtfulUses.length + realAnswerUses.length > 0 || isReturned || observesError;
    if (isUsed && !(isOnlyReported(state, send, deferred) && realAnswerUses.length === 0)) return false;
  }
  const sites = levelsOf({ frame: step.frame, node: step.call }).map(({ node }) => node);
  return findExpectation(code, sites, () => true) === null;
}
