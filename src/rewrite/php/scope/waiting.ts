/**
 * Plans the answer `after-flush`: the owner's word that a message before a write is about that write.
 *   $em->flush(); $em->persist($order); $bus->dispatch(…); $em->flush();
 * The runtime goes by the class of a message, so no scope may also send that class in its place.
 */
import type { ScopePlan } from '../rules/plan-state.js';
import type { Region } from '../reading/source/region.js';
import { publishesAmong, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { findRowWrites } from '../rules/barriers.js';
import { isIn } from './commits.js';
import { isNoticeBefore } from '../rules/failure-notices.js';
import { leadsTo } from '../rules/order.js';
import { isCertainFlush, isPostponedWithFlush, listClasses, mayOverlap, toWaiting, type Pairing } from './pairings.js';

export interface Layout {
  readonly pairings: readonly Pairing[];
  readonly regions: readonly Region[];
}

/** Returns the scopes in which more messages wait than among `usual`, or null if there are none. */
export function planWaiting(
  plan: ScopePlan,
  { pairings: usual, barriers }: { readonly pairings: readonly Pairing[]; readonly barriers: readonly TraceStep[] },
  findRegions: (pairings: readonly Pairing[]) => readonly Region[] | null,
): Layout | null {
  if (!usual.some((each) => canWait(plan, each))) return null;
  const unpaired = publishesAmong(barriers).map((publish) => ({ publish, findings: [] }));
  const findClashes = ({ pairings, regions }: Layout): readonly Pairing[] => {
    const inPlace = [...pairings.filter(({ position }) => /^(?:behind|between)$/.test(position)), ...unpaired];
    return pairings.filter((pairing) => {
      const region = pairing.position === 'ahead' && regions.find((each) => isIn(each, pairing.publish));
      const others = region ? inPlace.filter(({ publish }) => isIn(region, publish)) : [];
      return others.some((other) => mayOverlap(plan, listClasses(plan, pairing), listClasses(plan, other)));
    });
  };
  const layOut = (pairings: readonly Pairing[]): Layout | null => {
    const regions = findRegions(pairings);
    return regions && { pairings, regions };
  };
  let layout = layOut(usual.map((each) => (canWait(plan, each) ? toWaiting(withCertainFlush(plan, each)) : each)));
  layout &&= layOut(endScopesAtFlushes(layout.pairings, findClashes(layout)));
  // A message that still clashes stays in its place, where it may clash with further ones.
  while (layout !== null) {
    const clashes = findClashes(layout);
    if (clashes.length === 0) break;
    layout = layOut(layout.pairings.map((each) => (clashes.includes(each) ? { ...each, position: 'between' } : each)));
  }
  return layout !== null && listDelayed(usual, layout).length > 0 ? layout : null;
}

/** Returns the publishes that wait only because of the answer. */
export function listDelayed(usual: readonly Pairing[], { pairings }: Layout): readonly TraceStep[] {
  return pairings
    .filter(({ position }, at) => position === 'ahead' && usual[at]?.position === 'between')
    .map(({ publish }) => publish);
}

/** A message that may tell of a failure, or is about something else, has to be sent whatever becomes of the write. */
function canWait({ steps }: ScopePlan, { position, publish, later: [next], isUnrelated }: Pairing): boolean {
  if (position !== 'between' || next === undefined || isUnrelated === true) return false;
  return !isPostponedWithFlush(publish, next) && !isNoticeBefore(steps, publish, next);
}

/** A callee may skip its flush, so the scope has to reach one that always runs. */
function withCertainFlush({ steps }: ScopePlan, pairing: Pairing): Pairing {
  const later = findRowWrites(steps).filter((write) => leadsTo(pairing.publish, write));
  const certain = later.findIndex((write) => isCertainFlush(pairing.publish, write));
  return certain === -1 ? pairing : { ...pairing, later: later.slice(0, certain + 1) };
}

/** Gives the publishes behind the flush of a waiting message a scope of their own, which cannot hold that flush. */
function endScopesAtFlushes(pairings: readonly Pairing[], waiting: readonly Pairing[]): readonly Pairing[] {
  const flushes = waiting.flatMap(({ later }) => later.slice(-1));
  const follows = ({ publish, earlier }: Pairing, flush: TraceStep): boolean =>
    earlier.includes(flush) && rootOf(flush).node.end <= rootOf(publish).node.start;
  return pairings.map((each) =>
    each.position === 'behind' && flushes.some((flush) => follows(each, flush)) ? { ...each, isApart: true } : each,
  );
}
