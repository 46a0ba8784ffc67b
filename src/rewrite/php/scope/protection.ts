/**
 * Works out what a crash leaves of a handler's work, given where its scopes of one write commit. `all-writes`: the writes with
 * their message, or neither. `last-write`: that holds only from the last write on. `gap`: the write commits before the
 * message is stored, so a crash in between loses the message.
 */
import type { Protection } from '../../../core/outcome.js';
import { weakestOf } from '../../../core/protection.js';
import type { ScopePlan } from '../rules/plan-state.js';
import type { Region } from '../reading/source/region.js';
import { isInside, isSameUnit, loopsAround, unitOf, type TraceStep } from '../reading/trace/steps.js';
import { isIn, repeats, type Commits } from './commits.js';
import { alwaysPrecedes, leadsTo, liesBetween, runsWith } from '../rules/order.js';
import { findEarlyCommits, isOnOtherBranch } from './other-branches.js';
import { listClasses, mayOverlap, sendsInPlace, type Pairing } from './pairings.js';

export interface Protected {
  readonly protection: Protection;
  /** For `gap`, the steps that force the early commit. For `last-write`, the writes that can be the last one. */
  readonly places: readonly TraceStep[];
}

export interface MessageProtection extends Protected {
  readonly pairing: Pairing;
}

/** Returns the protection of each publish. */
export function findProtections(
  plan: ScopePlan,
  scopes: readonly Commits[],
  barriers: readonly TraceStep[],
): readonly MessageProtection[] {
  return scopes.flatMap((scope) => {
    const sends = scopes
      .filter((each) => each !== scope || !each.isTogether)
      .flatMap(({ pairings }) =>
        pairings.filter((pairing) => sendsInPlace(plan, pairing)).map(({ publish }) => publish),
      );
    const earlyPublishes = findEarlyPublishes(plan, scope.region, barriers);
    const between = scope.pairings.filter(({ position }) => position === 'between');
    return scope.pairings.map((pairing): MessageProtection => {
      // A transaction that is always open around the handler holds all writes and the message.
      if (plan.isAlwaysInTransaction) return { pairing, protection: 'all-writes', places: [] };
      const own = protectionOf(plan, scope, pairing, { barriers, sends });
      // The runtime goes by the class, so it stores no message of a class that is sent before its write.
      const namesakes = between.filter(
        (other) => other !== pairing && mayOverlap(plan, listClasses(plan, other), listClasses(plan, pairing)),
      );
      const early = [...earlyPublishes, ...namesakes.map(({ publish }) => publish)];
      if (early.length === 0) return { pairing, ...own };
      const ownGaps = own.protection === 'gap' ? own.places : [];
      return { pairing, protection: 'gap', places: [...ownGaps, ...early] };
    });
  });
}

/** Returns the weakest of some protections, with the places of all that have it. */
export function findWeakest(all: readonly Protected[]): Protected {
  const protection = weakestOf(all.map((each) => each.protection)) ?? 'all-writes';
  return { protection, places: all.flatMap((each) => (each.protection === protection ? each.places : [])) };
}

/**
 * Returns the classes that a scope sends in their place although their write may still follow. They get no row. In a
 * caller's transaction, which holds both, the runtime stores them all the same.
 */
export function listUnstoredClasses(
  plan: ScopePlan,
  scope: Commits,
  barriers: readonly TraceStep[],
): readonly string[] {
  const early = findEarlyPublishes(plan, scope.region, barriers).map((publish) => ({ publish, findings: [] }));
  const between = scope.pairings.filter(({ position }) => position === 'between');
  return plan.isAlwaysInTransaction ? [] : [...between, ...early].flatMap((each) => listClasses(plan, each));
}

function findEarlyPublishes(plan: ScopePlan, region: Region, barriers: readonly TraceStep[]): readonly TraceStep[] {
  return barriers.filter((step) => isIn(region, step) && precedesItsFlush(plan, step));
}

/**
 * Whether a step is a publish between a change to an entity and the flush of that change. A callee's own message is
 * sent in its place, so it stays ahead of its write.
 */
function precedesItsFlush({ steps }: ScopePlan, step: TraceStep): boolean {
  if (step.kind !== 'publish' || step.transactions.length > 0) return false;
  const last = steps.findLast((each) => (each.kind === 'change' || each.kind === 'flush') && leadsTo(each, step));
  return last?.kind === 'change' && steps.some((each) => each.kind === 'flush' && leadsTo(step, each));
}

/**
 * Returns the protection of one publish. `sends` are the publishes that commit the held write. `obstacle` is a barrier
 * before which no commit can go, so that the scope holds no write at all.
 */
function protectionOf(
  plan: ScopePlan,
  scope: Commits,
  pairing: Pairing,
  { barriers, sends }: { readonly barriers: readonly TraceStep[]; readonly sends: readonly TraceStep[] },
): Protected {
  const { region, obstacle } = scope;
  const { publish, position, earlier } = pairing;
  // The message may be about a later write, and is sent before it. Or its write commits in another scope.
  if (position === 'between' || pairing.isApart === true) return { protection: 'gap', places: [publish] };
  const writes = listAnnouncedWrites(region, pairing);
  // The steps that force a commit between a write and the publish. Each is a gap unless a held write follows it.
  const forcedCommits = [...barriers, ...sends].filter(
    (step) =>
      step.kind !== 'exit' &&
      step.transactions.length === 0 &&
      leadsTo(step, publish) &&
      !isOnOtherBranch(step, pairing) &&
      earlier.some((write) => leadsTo(write, step)),
  );
  const held = writes.filter((write) => isIn(region, write));
  const certain = held.filter(
    (write) => alwaysPrecedes(write, publish) || (isSameUnit(write, publish) && runsWith(write, publish)),
  );
  const isFollowedByWrite = (step: TraceStep): boolean => certain.some((write) => write.index >= step.index);
  const isHeldAfter = (step: TraceStep): boolean => held.some((write) => liesBetween(step, write, publish));
  // In a branch, a call with a write after it leaves no gap, provided that the way round the branch has none.
  const precedesLastWrite = (step: TraceStep): boolean =>
    isHeldAfter(step) && earlier.every((write) => held.includes(write) || isHeldAfter(write));
  const gaps = [
    ...(obstacle === undefined || position === 'inside' ? [] : [obstacle]),
    ...forcedCommits.filter((step) => !isFollowedByWrite(step) && !precedesLastWrite(step)),
    ...findEarlyCommits(scope, pairing),
    ...(sends.includes(publish) && repeats(pairing) ? [publish] : []),
  ];
  if (gaps.length > 0) return { protection: 'gap', places: gaps };
  // The writes before which the scope commits, since it holds only one at a time.
  const cuts = writes.filter((write) => beginsTransaction(pairing, writes, write));
  const isWhole = forcedCommits.length + cuts.length === 0 && writes.every((write) => isIn(region, write));
  if (isWhole) return { protection: 'all-writes', places: [] };
  return { protection: 'last-write', places: listLastWrites(held, publish) };
}

/** Returns the writes that can be the last one before a publish, latest first. */
export function listLastWrites(writes: readonly TraceStep[], publish: TraceStep): readonly TraceStep[] {
  const isReplaced = (write: TraceStep): boolean => writes.some((later) => liesBetween(write, later, publish));
  return writes.filter((write) => !isReplaced(write)).toReversed();
}

/** Returns the writes that a message is about. That depends on whether it is sent after, before or among them. */
function listAnnouncedWrites(region: Region, { publish, position, earlier, later }: Pairing): readonly TraceStep[] {
  if (position === 'ahead') return later.filter((write) => isIn(region, write));
  if (position === 'inside') return [...earlier, ...later.filter((write) => isSameUnit(write, publish))];
  return earlier;
}

/** Whether the runtime commits another write of a pairing, or an earlier round of this one, before a write. */
function beginsTransaction({ publish }: Pairing, writes: readonly TraceStep[], write: TraceStep): boolean {
  const before = writes.filter((other) => leadsTo(other, write));
  if (before.some((other) => isSameUnit(other, write))) return false;
  return before.length > 0 || loopsAround(unitOf(write)).some((loop) => !isInside(publish, loop));
}
