/**
 * Finds the barriers of a scope of one write: the steps at which a held write commits, or may. It plans a `commitSoFar()`
 * before output such as a file, and where a call would overtake a send. commits-first.ts adds those for other calls.
 *
 *   channel.publish('orders', 'placed', body);  // is made after the commit
 *   await commitSoFar();                        // planned here
 *   await payments.charge(order);
 *
 * A write or a send is open at a step unless every run passes a commit between the two.
 */
import { ts } from '../../../core/typescript.js';
import { findIn } from '../../../editing/ast.js';
import { effectOfCall } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import {
  isQuery,
  isUnder,
  levelsOf,
  sharesLoop,
  type ExternalStep,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { isUnresolved } from '../reading/queries/inferred-queries.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { findPlace } from '../sending/commit-places.js';
import { isFirstUse } from '../rules/first-use.js';
import { dominates, leadsTo, mayPrecede, precedes, runsWith } from '../rules/order.js';
import { isObservable } from '../sending/outside.js';
import { isAwaitedBy, type Send } from '../sending/sends.js';
import { hasUnseenOutput } from '../sending/unseen-output.js';
import { classifyWait, listCalls } from '../rules/waits.js';

export interface Commits {
  /** The writes that it holds and that the code waits for. */
  readonly writes: readonly QueryStep[];
  /** The steps at which the earlier writes may commit, each with the code in it that is certain to commit them. */
  readonly barriers: ReadonlyMap<TraceStep, readonly Level[]>;
  /** The statements that get `await commitSoFar()` before them. */
  readonly points: readonly CommitPoint[];
  /** The steps before which no commit fits. */
  readonly stuck: readonly TraceStep[];
  /** The calls that may run while a write is held, and so depend on held output. */
  readonly exposed: readonly ExternalStep[];
  /** The same plan without the commits of commits-first.ts, which are precautions against a slow or failed commit. */
  readonly withoutPrecautions?: Commits;
}

/** A commit. `level` is its place in the code, and `step` gives its position in the trace. */
export interface CommitPoint {
  readonly level: Level;
  readonly step: TraceStep;
}

/** With `stopsIfStuck`, it returns at the first step before which no commit can be inserted. */
export function planCommits(
  state: PlanState,
  sends: readonly Send[],
  holdsWrites: boolean,
  stopsIfStuck = false,
): Commits {
  const { code, steps } = state;
  const writes = holdsWrites ? listAwaitedWrites(steps, sends) : [];
  const barriers = new Map<TraceStep, readonly Level[]>();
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
  const mayWrite = holdsWrites ? [...writes, ...observable.filter((step) => mayWriteUnseen(code, step))] : [];
  for (const step of observable) {
    const isEarlier = (each: TraceStep): boolean => mayPrecede(steps, each, step) && !isHeldByCode(state, each, step);
    const isSetUp = isConnect(state, sends, step);
    const waits = listCertainWaits(state, step);
    if (waits !== null && mayWrite.some(isEarlier)) barriers.set(step, isSetUp ? [] : waits);
    if (step.kind !== 'external' || isSetUp) continue;
    // A send that the code does not wait for is still under way, and a deferred one has not begun.
    const pending = sends.filter(
      (send) =>
        !isAwaitedBy(send, step) && send.lateWork.every((work) => isUnder(step, work)) && send.lostWork === null,
    );
    const isUnheld = holdsWrites && hasUnseenOutput(code, step);
    const open = stillOpen(
      [...(isUnheld ? mayWrite : []), ...pending.map((send) => send.step)].filter(isEarlier),
      step,
    );
    if (isUnheld && hidesUnseenWrite(code, step)) stuck.push(step);
    if (open.length === 0) continue;
    const level = findPlace(state, step, open);
    barriers.set(step, [level ?? step]);
    if (level !== undefined) places.push({ level, step });
    else if (stopsIfStuck) return { writes, barriers, stuck: [step], points: [], exposed: [] };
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
    if (writes.some((each) => mayPrecede(steps, each, write))) barriers.set(write, [level]);
  }
  return { writes, barriers, stuck, points: places, exposed: [] };
}

/** No code can count on a write that nothing waits for. */
export function listAwaitedWrites(steps: readonly TraceStep[], sends: readonly Send[]): readonly QueryStep[] {
  return indexOf(steps).writes.all.filter((write) => isAwaited(steps, write, sends));
}

/** Returns the calls of a step that are certain to end a hold, or null if none of its calls can. */
function listCertainWaits(state: PlanState, step: TraceStep): readonly Level[] | null {
  // The runtime commits before a transaction of the code's own.
  if (step.kind !== 'external') return [step];
  const calls = listCalls(step);
  const waits = calls.map((call) => classifyWait(state, call));
  return waits.every((each) => each === 'none') ? null : calls.filter((_, at) => waits[at] === 'certain');
}

/** True for `await card.addOwner(user)` on an object of unknown origin. If it is a row, the joined pool holds that write too. */
export function mayWriteUnseen(code: Code, step: TraceStep): boolean {
  if (step.kind !== 'external' || step.role !== 'other') return false;
  return (step.parts ?? [step.node]).some((call) => isAwaitedUnresolved(code, call));
}

function isAwaitedUnresolved(code: Code, call: ts.Node): boolean {
  return isUnresolved(code.resolved(call)) && ['awaited', 'returned'].includes(useOf(call).kind);
}

/** A helper without a known query is one step. True if it makes an outside call after an unresolved one, with no commit between. */
function hidesUnseenWrite(code: Code, { parts = [] }: ExternalStep): boolean {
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
  const apart = [...detached, ...levelsOf(write).filter(({ node }) => useOf(node).kind === 'tracked')];
  return lost === null && apart.length > 0 && apart.every(isAround);
}

/** True if the send gets a commit directly after its statement, and `step` is outside that statement. */
export function isFlushedBefore({ flushAfter }: Send, step: TraceStep): boolean {
  return flushAfter !== null && !isUnder(step, flushAfter);
}

export function isBarrier(state: PlanState, sends: readonly Send[], step: TraceStep): boolean {
  if (isQuery(step)) return step.action === 'transaction' && !isNested(state, step);
  return isObservable(state, step) && !sends.some(({ parts }) => parts.has(step));
}

/** True for a step that sets up the client of a later send, on its first use. */
function isConnect(state: PlanState, sends: readonly Send[], step: TraceStep): boolean {
  if (step.kind !== 'external' || step.role !== 'broker') return false;
  return sends.some((send) => precedes(state.steps, step, send.step) && connectsOnce(state, step, send));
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
 * True if a client's connect seems to do its work only on first use, as in `if (!this.channel) await connect()`. Nobody
 * observes that, and it rarely waits.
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
