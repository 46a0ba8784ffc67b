import type { PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import { isWellStored } from '../models/bus/relays.js';
import { isBookkeeping, isObservedOnly, notesHandled } from './bookkeeping.js';
import { areOfTwoServices } from './stack-depth.js';
import { isOtherTask } from './tasks.js';

/** Pairs whose write and publish have to do with each other. `isSafe`: whatever else is written, nothing of this event gets lost. There may be very many: what is asked of a publish is asked once. */
export function relatedPairs(pairs: readonly Pair[], isSafe: (publish: Occurrence<PublishEffect>) => boolean): Pair[] {
  const safe = new Set(
    [...new Set(pairs.map(({ publish }) => publish))].filter((publish) => isSafe(publish) || isObservedOnly(publish)),
  );
  return pairs.filter((pair) => {
    const { write, publish, order } = pair;
    return (
      !safe.has(publish) &&
      !(order !== 'committed' && notesHandled(write)) &&
      !isWellStored(pair) &&
      !isBookkeeping(write, publish) &&
      !areOfTwoServices(pair) &&
      !isOtherTask(pair)
    );
  });
}

/** The publishes that would have to do with one of these writes, if a path joined them. */
export function besideWrites(
  publishes: readonly Occurrence<PublishEffect>[],
  writes: readonly Occurrence<WriteEffect>[],
): ReadonlySet<Occurrence<PublishEffect>> {
  return new Set(
    publishes.filter((publish) => writes.some((write) => !notesHandled(write) && !isBookkeeping(write, publish))),
  );
}
