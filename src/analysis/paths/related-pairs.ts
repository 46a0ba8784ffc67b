import type { DisabledHeuristics, HeuristicId } from '../../core/heuristic.js';
import type { PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import { isStoredAtomically } from '../models/bus/relays.js';
import { findBookkeepingRule, findObservedRule, findProgressRule, isOfInterceptor } from './bookkeeping.js';
import { areOfTwoServices } from './stack-depth.js';
import { isOtherTask } from './tasks.js';

/** What is known of a publish, whatever it is paired with. */
interface PublishTests {
  /** Whether the event cannot be lost, whatever else is written. */
  readonly isSafe: (publish: Occurrence<PublishEffect>) => boolean;
  /** Returns the rule by which it is a relay's. */
  readonly findRelayRule: (publish: Occurrence<PublishEffect>) => HeuristicId | undefined;
}

/**
 * Returns the pairs whose write and publish are related, and for each publish the first rule by name that was alone in dropping one of its pairs. There may be very many
 * pairs, so each publish is tested once.
 */
export function relatedPairs(
  all: readonly Pair[],
  { isSafe, findRelayRule }: PublishTests,
  disabled: DisabledHeuristics,
): { readonly pairs: Pair[]; readonly hiddenBy: Map<Occurrence<PublishEffect>, HeuristicId> } {
  const open = new Map(
    [...new Set(all.map(({ publish }) => publish))]
      .filter((publish) => !isSafe(publish))
      .map((publish) => [publish, findObservedRule(publish, disabled) ?? findRelayRule(publish) ?? null]),
  );
  const hiddenBy = new Map<Occurrence<PublishEffect>, HeuristicId>();
  const pairs = all.filter((pair) => {
    const { write, publish, order } = pair;
    const ofPublish = open.get(publish);
    if (ofPublish === undefined) return false;
    const rule =
      ofPublish ??
      (order === 'committed' ? undefined : findProgressRule(write, disabled)) ??
      findBookkeepingRule(write, publish, disabled);
    if (rule === undefined) return isRelated(pair);
    if (!hiddenBy.has(publish) && isRelated(pair)) hiddenBy.set(publish, rule);
    return false;
  });
  return { pairs, hiddenBy };
}

/** Whether a write and a publish are related as far as the structure of the code tells. */
function isRelated(pair: Pair): boolean {
  return !isStoredAtomically(pair) && !isOfInterceptor(pair) && !areOfTwoServices(pair) && !isOtherTask(pair);
}

/** The publishes that would have to do with one of these writes, if a path joined them. */
export function besideWrites(
  publishes: readonly Occurrence<PublishEffect>[],
  writes: readonly Occurrence<WriteEffect>[],
  disabled: DisabledHeuristics,
): ReadonlySet<Occurrence<PublishEffect>> {
  return new Set(
    publishes.filter((publish) =>
      writes.some(
        (write) =>
          findProgressRule(write, disabled) === undefined &&
          findBookkeepingRule(write, publish, disabled) === undefined &&
          !isOfInterceptor({ write, publish }),
      ),
    ),
  );
}
