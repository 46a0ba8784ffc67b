/**
 * Computes the protection of each message in a region, which says what a crash can still lose:
 *
 * - `all-writes`: the message commits together with all of its writes.
 * - `last-write`: it commits with its last write, and earlier writes have committed before.
 * - `conditional`: the same, but some runs may commit that write before the message is stored.
 * - `gap`: the last write commits before the message is stored, so a crash in between loses the event.
 *
 * A gap needs an earlier send that cannot wait, a hook that commits, a transaction that cannot wait, or a barrier that is certain to commit, on every path from the last write to the publish.
 */
import { oncePerObject } from '../../../core/memo.js';
import type { Protection } from '../../../core/outcome.js';
import { weakestOf } from '../../../core/protection.js';
import { getOrCompare, type Compared } from '../reading/code/limits.js';
import {
  isInFailurePath,
  isQuery,
  levelsOf,
  type Level,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { cannotFollowInRound } from '../reading/trace/branches.js';
import { indexOf } from '../reading/trace/step-index.js';
import type { Commits } from './commits.js';
import { findCommitBetween } from '../sending/deferral.js';
import { findsOrCreates } from './forced-commits.js';
import { listHookCommits } from './hook-sends.js';
import { isInLoop, leadsTo, loopsAround, mayPrecede, precedes, runsWith } from '../rules/order.js';
import { findProbe } from './outer-transactions.js';
import { listLogWrites } from '../sending/publishers.js';
import { mayOvertake } from '../sending/races.js';
import { isAwaitedBy, type Send } from '../sending/sends.js';
import { findWeakSpot, type WeakSpot } from './weak-spots.js';
import { followsOneWrite } from '../sending/one-write.js';

export interface MessageCoverage {
  readonly send: Send;
  readonly protection: Protection;
  readonly gaps: readonly Level[];
  /** Those of them that commit in every run. */
  readonly certainGaps: readonly Level[];
  /** True if it follows a write of the region on every path. */
  readonly hasLastWrite: boolean;
  /** The writes that can be the last one before it, latest first. */
  readonly lastWrites: readonly QueryStep[];
  readonly weakSpot: WeakSpot | undefined;
}

export interface Coverage {
  /** The weakest of its messages. */
  readonly protection: Protection;
  /** Those that announce a write. */
  readonly messages: readonly MessageCoverage[];
  /** The steps between a last write and its publish at which the write commits, or may. */
  readonly gaps: readonly Level[];
  /** True if each publish follows a write of the region on every path. Earlier writes cannot be the last one then. */
  readonly hasLastWrites: boolean;
}

export function findCoverage(state: ScopeState, sends: readonly Send[], commits: Commits): Coverage {
  const { steps } = state;
  const { barriers, writes } = commits;
  const followsWrite = ({ step }: Send): boolean => {
    const earlier = writes.filter((write) => precedes(steps, write, step) && !findsOrCreates(write));
    return earlier.some((write) => runsWith(write, step, earlier));
  };
  const followsCommit = (send: Send): boolean => {
    const isEarlier = (step: TraceStep): boolean => precedes(steps, step, send.step);
    // A write that the scope does not hold, and that commits by itself.
    const commitsByItself = (write: QueryStep): boolean => !writes.includes(write) && !isInFailurePath(write);
    return (
      indexOf(steps).writes.all.some((write) => commitsByItself(write) && isEarlier(write)) ||
      [...barriers.keys()].some((barrier) => isEarlier(barrier) && !followsSend(state, sends, barrier)) ||
      writes.some((write) => mayOvertake(state, write, send)) ||
      !followsOneWrite(state, sends, send)
    );
  };
  const messages = listRegularSends(sends).map((send): MessageCoverage => {
    const lastWrites = listLastWrites(state, writes, send);
    const inHooks = send.isInTransaction ? [] : listHookCommits(state, lastWrites);
    const found = findGaps(state, sends, send, commits);
    const [gaps, certainGaps] = [
      [...found.gaps, ...inHooks],
      [...found.certainGaps, ...inHooks],
    ];
    const hasLastWrite = send.isInTransaction || followsWrite(send);
    const weakSpot = findWeakSpot(state, send, lastWrites);
    const message = { send, gaps, certainGaps, hasLastWrite, lastWrites, weakSpot };
    if (certainGaps.length > 0 || weakSpot?.isCertain === true) return { ...message, protection: 'gap' };
    if (gaps.length > 0 || weakSpot !== undefined) return { ...message, protection: 'conditional' };
    return { ...message, protection: followsCommit(send) ? 'last-write' : 'all-writes' };
  });
  return {
    protection: weakestOf(messages.map(({ protection }) => protection)) ?? 'all-writes',
    messages,
    gaps: [...new Set(messages.flatMap(({ gaps }) => gaps))],
    hasLastWrites: messages.every(({ hasLastWrite }) => hasLastWrite),
  };
}

/** A message in a `catch` announces a failure. Only if there is no other does it count as the event of the write. */
export function listRegularSends(sends: readonly Send[]): readonly Send[] {
  const regular = sends.filter(({ step }) => !isInFailurePath(step));
  return regular.length > 0 ? regular : sends;
}

/** Goes back from a send until it has a write for every path. */
export function listLastWrites(state: ScopeState, writes: readonly QueryStep[], send: Send): readonly QueryStep[] {
  const { step } = send;
  let found = noWritesOf(state.steps);
  for (const write of writes.toReversed()) {
    if (!precedes(state.steps, write, step) && !mayOvertake(state, write, send)) continue;
    found = withEarlierWrite(state.steps, found, write);
    if (runsWith(write, step, found)) break;
  }
  return found;
}

/** Adds a write, unless later ones follow it on every path. Sends that go back over the same writes share the lists. */
function withEarlierWrite(steps: readonly TraceStep[], found: Writes, write: QueryStep): Writes {
  return getOrCompare(extensionsOf(found), write, write.frame, () => {
    const isReplaced = found.some((later) => precedes(steps, write, later) && runsWith(later, write, found));
    return isReplaced ? found : [...found, write];
  });
}

type Writes = readonly QueryStep[];

const noWritesOf = oncePerObject((_: readonly TraceStep[]): Writes => []);
const extensionsOf = oncePerObject((_: Writes) => new Map<QueryStep, Compared<Writes>>());

/** True if every write before a barrier has committed with a message. */
function followsSend({ steps }: ScopeState, sends: readonly Send[], barrier: TraceStep): boolean {
  const writes = indexOf(steps).writes.all.filter((write) => precedes(steps, write, barrier));
  // Otherwise the barrier is there for an unresolved call, which may have written.
  const isForKnown =
    writes.length > 0 || loopsAround(barrier).some((loop) => sends.some(({ step }) => isInLoop(step, loop)));
  return (
    isForKnown &&
    writes.every((write) =>
      sends.some(({ step }) => precedes(steps, write, step) && precedes(steps, step, barrier) && runsWith(step, write)),
    )
  );
}

/** Returns the steps at which the last write before a send may commit without that message. */
export function findGaps(
  state: ScopeState,
  sends: readonly Send[],
  send: Send,
  { barriers, writes }: Pick<Commits, 'barriers' | 'writes'>,
): Pick<MessageCoverage, 'gaps' | 'certainGaps'> {
  const { steps } = state;
  const { step } = send;
  // The runtime finds a caller's transaction only by a query in it.
  const isUnnoticed =
    send.isInTransaction && indexOf(steps).queries.before(step).length === 0 && findProbe(state) === undefined;
  if (send.isPhantom || isUnnoticed) return { gaps: [step], certainGaps: [step] };
  if (send.isInTransaction || !writes.some((write) => mayPrecede(steps, write, step)))
    return { gaps: [], certainGaps: [] };
  const logWrites = listLogWrites(state, step);
  if (logWrites.length > 0) return { gaps: logWrites, certainGaps: logWrites };
  // A barrier leaves no gap if another write follows it, since that write commits with the message.
  const isFollowedByWrite = (barrier: TraceStep): boolean => {
    const isSameRound = precedes(steps, barrier, step);
    const loop = loopsAround(step).find((each) => isInLoop(barrier, each));
    const followsBarrier = (write: QueryStep): boolean => {
      if (isSameRound) return write === barrier || precedes(steps, barrier, write);
      return loop !== undefined && isInLoop(write, loop);
    };
    const between = writes.filter((write) => precedes(steps, write, step) && followsBarrier(write));
    // A transaction of the code's own is a barrier only for the writes before it.
    const isOpener = isQuery(barrier) && between.length > 0;
    const followsInRound = (write: QueryStep): boolean =>
      isSameRound && runsWith(write, barrier, between) && !cannotFollowInRound(barrier, write);
    return isOpener || between.some((write) => runsWith(write, step, between) || followsInRound(write));
  };
  const earlierSends = sends
    .filter((each) => findCommitBetween(state, sends, each, send) !== null && !endsBeforeWrites(state, each))
    .map((each) => each.step);
  const between = [...barriers.keys()].filter(
    (barrier) => (leadsTo(steps, barrier, step) && !isFollowedByWrite(barrier)) || mayOvertake(state, barrier, send),
  );
  const lastWrites = listLastWrites(state, writes, send).filter((write) => !isInFailurePath(write));
  const all = [...between, ...earlierSends];
  const commitsOf = (each: TraceStep): readonly Level[] =>
    lastWrites.some((write) => precedes(steps, each, write)) ? [] : (barriers.get(each) ?? [each]);
  const commits = all.flatMap(commitsOf);
  // A condition around an earlier send usually holds.
  const isOnEveryPath = (commit: Level): boolean =>
    earlierSends.some((each) => each === commit && (each === step || !isInFailurePath(each))) ||
    runsWith(commit, step, commits) ||
    (lastWrites.length > 0 && lastWrites.every((write) => runsWith(commit, write, commits)));
  const levels = all.map((each) => (each.kind === 'publish' ? (levelsOf(each).at(-1) ?? each) : each));
  return {
    gaps: [...levels, send.lostWork ?? []].flat(),
    certainGaps: levels.filter((_, at) => commitsOf(all[at] ?? step).some(isOnEveryPath)),
  };
}

/** True if a send is over before any write of its run begins, so it has nothing to commit. */
function endsBeforeWrites({ steps }: ScopeState, send: Send): boolean {
  return indexOf(steps).writes.all.every((write) => !mayPrecede(steps, write, send.step) && isAwaitedBy(send, write));
}
