/** Decides which rewrites of a series can be merged without the others, and stacks the rest. */
import type { Analysis } from '../../analysis/analysis.js';
import type { UnverifiedRewrite } from '../engine/verification.js';
import type { Prepared } from '../execute.js';
import { findFootprint, overlaps, type Footprint } from './independence.js';
import { listHunks } from './merge-file.js';

interface Member {
  /** On top of the members before it. */
  readonly prepared: Prepared;
  /** Its plan without them. */
  readonly firstPlan: Prepared;
  /** How many members were in the project when `prepared` was planned. */
  readonly plannedAfter: number;
}

/** Returns each member with the earlier ones that its branch starts from. `analysis` is that of the first plans. */
export function arrangeStacks<T extends Member>(
  analysis: Analysis,
  series: readonly T[],
): ReadonlyMap<T, readonly T[]> {
  const parents = new Map<T, readonly T[]>();
  for (const [at, member] of series.entries()) {
    const needed = findNeeded(analysis, member, series.slice(0, at));
    const below = new Set(needed.flatMap((each) => parents.get(each) ?? []));
    for (const each of below) for (const parent of parents.get(each) ?? []) below.add(parent);
    parents.set(member, needed.filter((each) => !below.has(each)).reverse());
  }
  return parents;
}

function findNeeded<T extends Member>(analysis: Analysis, member: T, earlier: readonly T[]): readonly T[] {
  const { prepared, firstPlan } = member;
  if (firstPlan.unverified === undefined) return earlier;
  const plans = [firstPlan, prepared, prepared.unverified ?? prepared];
  const files = new Set(plans.flatMap(({ changes }) => changes.map(({ file }) => file)));
  const seen = earlier.slice(0, member.plannedAfter);
  const causes = hasSamePlan(member) ? [] : findCauses(findFootprint(analysis, firstPlan.unverified), seen);
  const borrowsOffer = countOffers(prepared.unverified ?? prepared) < countOffers(firstPlan);
  return earlier.filter(
    (other) =>
      other.prepared.changes.some(({ file }) => files.has(file)) ||
      (borrowsOffer && countOffers(other.prepared) > 0) ||
      causes.includes(other),
  );
}

/** Returns the members that may have changed a plan: those that edit code which it runs, or else all. */
function findCauses<T extends Member>({ functions }: Footprint, earlier: readonly T[]): readonly T[] {
  const causes = earlier.filter(({ firstPlan }) =>
    [firstPlan.unverified?.subject ?? [], listAllHunks(firstPlan)]
      .flat()
      .some(({ span }) => functions.some((each) => overlaps(each, span))),
  );
  return causes.length > 0 ? causes : earlier;
}

/** Whether the other rewrites have left a member's scope as it was first planned. */
function hasSamePlan({ prepared, firstPlan }: Member): boolean {
  const describe = (rewrite: UnverifiedRewrite | undefined): unknown =>
    rewrite &&
    listAllHunks(rewrite)
      .filter(({ span }) => overlaps({ ...span, end: span.end + 1 }, withIndent(rewrite)))
      .map(({ from, to }) => [from, to]);
  const [first, last] = [firstPlan, prepared].map((each) =>
    JSON.stringify([each.protection, describe(each.unverified)]),
  );
  return first === last;
}

/** Returns the subject's span from the start of its line, where a decorator is inserted. */
function withIndent({ subject: { file, span }, changes }: UnverifiedRewrite): typeof span {
  const text = changes.find((each) => each.file === file)?.before ?? '';
  return { ...span, start: text.lastIndexOf('\n', span.start) + 1 };
}

function listAllHunks({ changes }: Pick<Prepared, 'changes'>): ReturnType<typeof listHunks> {
  return changes.flatMap((change) => listHunks(change));
}

function countOffers(plan: Pick<Prepared, 'changes'>): number {
  return listAllHunks(plan).flatMap(({ to }) => to.filter((line) => line.includes('recoverWith('))).length;
}
