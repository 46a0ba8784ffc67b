/**
 * Decides which writes a quiet scope holds in its transaction and where it commits them, so that no outside call runs
 * while that transaction is open:
 *
 *   await orders.insert(order);
 *   await commitSoFar();           // planned here
 *   await payments.charge(order);  // a barrier
 *
 * A write or a send is open at a barrier unless every run passes a commit between the two. An unseen write is an
 * awaited call that the analysis could not resolve, and that may write.
 */
import { ts } from '../../../core/typescript.js';
import { findIn } from '../../../editing/ast.js';
import { effectOfCall } from '../shared/calls/outside-effects.js';
import type { Code } from '../shared/code/code.js';
import {
  isInFailurePath,
  isQuery,
  isUnder,
  sharesLoop,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../shared/code/steps.js';
import { useOf } from '../shared/code/uses.js';
import { isUnresolved } from '../shared/queries/inferred-queries.js';
import { isUndoneWith } from '../shared/rules/own-transactions.js';
import type { PlanState } from '../shared/rules/plan-state.js';
import { flowOf } from '../shared/trace/flow.js';
import { indexOf, stepsUnder } from '../shared/trace/step-index.js';
import { calleeFunctions } from '../shared/values/origins.js';
import { findPlace } from './commit-places.js';
import { isFirstUse } from './first-use.js';
import { dominates, leadsTo, mayPrecede, precedes, runsWith } from './order.js';
import { isObservable } from './outside.js';
import { isAwaitedBy, type Send } from './sends.js';

/** The writes that a scope takes into a transaction. The others commit by themselves, as they did. */
export type Holds = 'all' | 'until-send' | 'none';

export interface Commits {
  readonly holds: Holds;
  /** The writes that it holds and that the code waits for. */
  readonly writes: readonly QueryStep[];
  /** The steps that must find the earlier writes committed. */
  readonly barriers: readonly TraceStep[];
  /** The steps that need a commit only because an unresolved call before them may have written. */
  readonly afterUnseen: readonly TraceStep[];
  /** The statements that get `await commitSoFar()` before them. */
  readonly places: readonly Level[];
  /** The barriers before which no commit fits. */
  readonly stuck: readonly TraceStep[];
}

/** A commit. `level` is its place in the code, and `step` gives its position in the trace. */
interface CommitPoint {
  readonly level: Level;
  readonly step: TraceStep;
}

/**
 * Plans the commits in three passes: before barriers, before writes that follow an unfinished send, and after unseen
 * writes. With `stopsIfStuck`, it returns at the first barrier before which no commit can be inserted.
 */
export function planCommits(
  state: PlanState,
  sends: readonly Send[],
  holdsWrites: boolean,
  stopsIfStuck = false,
): Commits {
  const { steps } = state;
  const { holds, writes } = chooseWrites(state, sends, holdsWrites);
  const barriers: TraceStep[] = [];
  const places: CommitPoint[] = [];
  const stuck: TraceStep[] = [];
  const stillOpen = (earlier: readonly TraceStep[], step: TraceStep): readonly TraceStep[] => {
    const sent = sends.filter((send) => isAwaitedBy(send, step) || isFlushedBefore(send, step));
    return earlier.filter((each) => {
      // A commit that was placed for a step stands before it, and a send commits in its own step.
      const points = [
        ...places.filter((place) => place.step !== each),
        ...sent.map(({ step }) => ({ level: step, step })),
      ];
      return !points.some((point) => commitsBetween(state, point, each, step));
    });
  };

  const observable = steps.filter((each) => isBarrier(state, sends, each));
  for (const step of observable) {
    // A send that the code does not wait for is still under way, and a deferred one has not begun.
    const pending = sends.filter(
      (send) =>
        !isAwaitedBy(send, step) && send.lateWork.every((work) => isUnder(step, work)) && send.lostWork === null,
    );
    const unsent = isQuery(step) ? [] : pending.map((send) => send.step);
    const earlier = [...writes, ...unsent].filter(
      (each) => mayPrecede(steps, each, step) && !isHeldByCode(state, each, step),
    );
    if (earlier.length === 0) continue;
    barriers.push(step);
    const open = stillOpen(earlier, step);
    // The runtime commits before a transaction of the code's own.
    if (open.length === 0 || isQuery(step)) continue;
    const level = findPlace(state, step, open);
    if (level !== undefined) places.push({ level, step });
    else if (open.every(isQuery) && cleansUpClient(state, sends, step)) continue;
    else if (stopsIfStuck) return { holds, writes, barriers, afterUnseen: [], stuck: [step], places: [] };
    else stuck.push(step);
  }

  // A write or a transaction needs a commit before it if a send may still be under way.
  const openers = observable.filter(isQuery);
  for (const write of [...indexOf(steps).writes.all, ...openers]) {
    const pending = findPendingSend(state, sends, write);
    if (pending === undefined) continue;
    if (places.some((point) => commitsBetween(state, point, pending, write))) continue;
    const level = findPlace(state, write, [pending]);
    if (level === undefined) continue;
    places.push({ level, step: write });
    const isCommittedBySend = precedes(steps, pending, write) && runsWith(pending, write);
    if (isCommittedBySend || openers.includes(write)) continue;
    if (writes.some((each) => mayPrecede(steps, each, write))) barriers.push(write);
  }

  // An unresolved call may have written, so the outside calls after it need a commit too.
  const unseen = holds === 'none' ? [] : observable.filter((step) => mayWriteUnseen(state, step));
  const isHeld = (step: TraceStep): boolean => holds === 'all' || !followsSend(state, sends, step);
  const afterUnseen: TraceStep[] = [];
  for (const step of observable.filter((each) => !isQuery(each) && !stuck.includes(each))) {
    if (unseen.includes(step) && isHeld(step) && hidesUnseenWrite(state, step)) {
      stuck.push(step);
      continue;
    }
    const earlier = unseen.filter(
      (each) => isHeld(each) && mayPrecede(steps, each, step) && !isHeldByCode(state, each, step),
    );
    const open = stillOpen(earlier, step);
    if (open.length === 0) continue;
    const level = findPlace(state, step, open);
    if (level === undefined) stuck.push(step);
    else places.push({ level, step });
    afterUnseen.push(step);
  }
  return { holds, writes, barriers, afterUnseen, stuck, places: places.map(({ level }) => level) };
}

/**
 * True for `catch { await channel.close(); }` behind the last send. A write is open there only if the code has failed
 * before it published. The call tells nobody of that write, so it is enough that the runtime commits when it waits.
 */
function cleansUpClient({ steps }: PlanState, sends: readonly Send[], step: TraceStep): boolean {
  if (step.kind !== 'external' || step.role !== 'broker' || !isInFailurePath(step)) return false;
  return !sends.some((send) => mayPrecede(steps, step, send.step));
}

/** True for `await card.addOwner(user)` on an object of unknown origin. If it is a row, the joined pool holds that write too. */
function mayWriteUnseen({ code }: PlanState, step: TraceStep): boolean {
  if (step.kind !== 'external' || step.role !== 'other') return false;
  return (step.parts ?? [step.node]).some((call) => isAwaitedUnresolved(code, call));
}

function isAwaitedUnresolved(code: Code, call: ts.Node): boolean {
  return isUnresolved(code.resolved(call)) && ['awaited', 'returned'].includes(useOf(call).kind);
}

/** A helper without a known query is one step. True if it makes an outside call after an unresolved one, with no commit between. */
function hidesUnseenWrite({ code }: PlanState, step: TraceStep): boolean {
  if (step.kind !== 'external' || step.role === 'broker') return false;
  const parts = step.parts ?? [];
  const first = parts.findIndex((call) => isAwaitedUnresolved(code, call));
  return first >= 0 && parts.slice(first + 1).some((call) => effectOfCall(code, call) !== 'unknown');
}

/**
 * Returns the send that may still be under way at a write. Without a commit between them, the runtime would throw the
 * send's error from that write or transaction, and an ORM wraps the errors of its statements.
 */
function findPendingSend(state: PlanState, sends: readonly Send[], write: QueryStep): TraceStep | undefined {
  const { steps } = state;
  const earlier = indexOf(steps).writes.before(write).at(-1);
  const isPending = ({ step }: Send): boolean => {
    if (precedes(steps, step, write)) return earlier === undefined || precedes(steps, earlier, step);
    return leadsTo(steps, step, write) && (earlier === undefined || !sharesLoop(earlier, write));
  };
  const last = sends.findLast(
    (send) => send.mode === 'awaited' && !send.isInTransaction && send.flushAfter === null && isPending(send),
  );
  if (last === undefined) return undefined;
  // The code has waited for the send, so it is over.
  if (isAwaitedBy(last, write)) return undefined;
  // The write is inside a transaction of the code's own.
  if (isUndoneWith(state, write, write)) return undefined;
  return last.step;
}

/** Chooses the writes to hold. One that follows the last message has nothing to commit with, hence `until-send`. */
function chooseWrites(
  state: PlanState,
  sends: readonly Send[],
  holdsWrites: boolean,
): Pick<Commits, 'holds' | 'writes'> {
  const { steps } = state;
  // No code can count on a write that nothing waits for.
  const awaited = indexOf(steps).writes.all.filter((write) => isAwaited(steps, write, sends));
  if (!holdsWrites) return { holds: 'none', writes: [] };
  const mayFollowSend = (write: TraceStep): boolean => sends.some(({ step }) => mayPrecede(steps, step, write));
  const leadsToSend = (write: TraceStep): boolean => sends.some(({ step }) => leadsTo(steps, write, step));
  const trailing = awaited.filter(mayFollowSend);
  if (trailing.length === 0 || trailing.some(leadsToSend) || sends.some((send) => send.isInTransaction))
    return { holds: 'all', writes: awaited };
  return { holds: 'until-send', writes: awaited.filter((write) => !followsSend(state, sends, write)) };
}

/** True if no run reaches a step without having published a message. */
export function followsSend(state: PlanState, sends: readonly Send[], later: TraceStep): boolean {
  return sends.some(
    ({ step }) => precedes(state.steps, step, later) && isPassedFirst(state, { level: step, step }, later),
  );
}

/**
 * True if the code waits for a write before it publishes. A query builder that is kept in a variable has a second step,
 * where it is awaited.
 */
export function isAwaited(steps: readonly TraceStep[], write: QueryStep, sends: readonly Send[]): boolean {
  const { detached, lost, isUnawaited } = flowOf(write, true);
  if (!isUnawaited) return true;
  if (write.isLazy && !useOf(write.node).isStarted && useOf(write.node).kind !== 'awaited')
    return indexOf(steps)
      .queries.after(write)
      .some((each) => each.enlistment === 'pool' && !flowOf(each, true).isUnawaited);
  // Work that runs by itself still waits for its own write before it publishes.
  const isAround = (work: Level): boolean => work.node !== write.node && sends.some(({ step }) => isUnder(step, work));
  return lost === null && detached.length > 0 && detached.every(isAround);
}

/** True if the send gets a commit directly after its statement, and `step` is outside that statement. */
function isFlushedBefore({ flushAfter }: Send, step: TraceStep): boolean {
  return flushAfter !== null && !isUnder(step, flushAfter);
}

export function isBarrier(state: PlanState, sends: readonly Send[], step: TraceStep): boolean {
  if (isQuery(step)) return step.action === 'transaction' && !isNested(state, step);
  if (!isObservable(state, step) || sends.some(({ parts }) => parts.has(step))) return false;
  return (
    step.role !== 'broker' ||
    !sends.some((send) => precedes(state.steps, step, send.step) && connectsOnce(state, step, send))
  );
}

/** True if `opener` begins a transaction inside another one of the region. */
function isNested({ steps }: PlanState, opener: QueryStep): boolean {
  return (
    opener.enlistment === 'handle' ||
    indexOf(steps)
      .controls.before(opener)
      .some((outer) => isUnder(opener, outer))
  );
}

/**
 * True if a client's connect seems to do its work only on first use, as in `if (!this.channel) await connect()`. That
 * is no barrier: nobody observes it, and it rarely waits. If it does, the runtime commits: see early-connects.ts.
 */
function connectsOnce({ code, steps }: PlanState, step: ExternalStep, send: Send): boolean {
  const isCondition = (node: ts.Node): boolean =>
    ts.isIfStatement(node) || (ts.isBinaryExpression(node) && /^(?:\?\?|\|\|)=?$/.test(node.operatorToken.getText()));
  const isIdempotent = /\.(?:waitUntilReady|isReady)\(|^[\w$.]*(?:producer|client)\.connect\(/i.test(
    step.node.getText(),
  );
  return (
    isIdempotent ||
    isFirstUse(code, steps, step) ||
    !ts.isCallExpression(step.node) ||
    !runsWith(step, send.step) ||
    calleeFunctions(code, step.node).some((fn) => findIn(fn, isCondition) !== undefined)
  );
}

/** True if a transaction of the code's own is open during both steps, so that the legacy code has not committed either. */
function isHeldByCode(state: PlanState, earlier: TraceStep, step: TraceStep): boolean {
  return isUndoneWith(state, earlier, step) || (isQuery(step) && isUnder(earlier, step));
}

/** True if every run from an earlier step to a barrier passes a commit. */
export function commitsBetween(state: PlanState, point: CommitPoint, earlier: TraceStep, barrier: TraceStep): boolean {
  const { positionOf } = indexOf(state.steps);
  const [commit, start, end] = [positionOf(point.step), positionOf(earlier), positionOf(barrier)];
  // A step that follows the barrier reaches it in the next round of a loop.
  const isOnWay = start < end ? start <= commit : mayPrecede(state.steps, earlier, point.step);
  return commit <= end && isOnWay && isPassedFirst(state, point, barrier);
}

/** True if no run reaches `later` without having passed a commit. */
function isPassedFirst({ steps }: PlanState, point: CommitPoint, later: TraceStep): boolean {
  const canFail = (block: Level): boolean =>
    stepsUnder(steps, block).some(
      (step) =>
        step.kind !== 'await' &&
        precedes(steps, step, point.step) &&
        !(step.kind === 'external' && step.role === 'broker'),
    );
  return dominates(point.level, later, canFail);
}
