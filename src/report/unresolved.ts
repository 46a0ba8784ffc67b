import type { Unresolved } from '../core/finding.js';

/** The unresolved places that have one cause. */
export interface CauseGroup {
  readonly cause: string;
  readonly size: number;
  /** One place for each of the most frequent calls, and others if there are few. */
  readonly examples: readonly Unresolved[];
  /** That of the first example. */
  readonly hint: string;
}

const MOST_EXAMPLES = 3;

/** Code that is missing comes first, since one change resolves all its places. Then the larger groups do. */
export function groupByCause(places: readonly Unresolved[]): readonly CauseGroup[] {
  const isMissing = (own: readonly Unresolved[]): number => Number(own.some(({ isGap }) => isGap === true));
  return [...Map.groupBy(places, ({ cause }) => cause)]
    .sort(([, one], [, other]) => isMissing(other) - isMissing(one) || other.length - one.length)
    .map(([cause, own]) => {
      const calls = [...Map.groupBy(own, ({ text }) => text).values()].sort((one, other) => other.length - one.length);
      const examples = [...new Set([...calls.flatMap((same) => same.slice(0, 1)), ...own])].slice(0, MOST_EXAMPLES);
      return { cause, size: own.length, examples, hint: examples[0]?.hint ?? '' };
    });
}
