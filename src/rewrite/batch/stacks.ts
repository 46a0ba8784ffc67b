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
}

/** Returns each member with the one that its branch starts from, which comes before it. `analysis` is that of the first plans. */
export function arrangeStacks<T extends Member>(analysis: Analysis, series: readonly T[]): ReadonlyMap<T, T | null> {
  const parents = new Map<T, T | null>();
  const listStack = (top: T | null): readonly T[] =>
    top === null ? [] : [...listStack(parents.get(top) ?? null), top];
  for (const [at, member] of series.entries()) {
    let top: T | null = null;
    for (const needed of findNeeded(analysis, member, series.slice(0, at))) {
      const stack = listStack(top);
      const fork = listStack(needed).find((each) => !stack.includes(each));
      if (fork === undefined) continue;
      // A branch has one base. Two stacks share no file above their fork, so one can move onto the other.
      parents.set(fork, top);
      top = needed;
    }
    parents.set(member, top);
  }
  return new Map(series.flatMap(listStack).map((member) => [member, parents.get(member) ?? null]));
}

function findNeeded<T extends Member>(analysis: Analysis, member: T, earlier: readonly T[]): readonly T[] {
  const { prepared, firstPlan } = member;
  if (firstPlan.unverified === undefined) return earlier;
  const plans = [firstPlan, prepared, prepared.unverified ?? prepared];
  const files = new Set(plans.flatMap(({ changes }) => changes.map(({ file }) => file)));
  const causes = hasSamePlan(member) ? [] : findCauses(findFootprint(analysis, firstPlan.unverified), earlier);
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
