import type { Span } from '../../core/place.js';
import type { Warning } from '../../core/warning.js';
import type { Pair } from '../domain/occurrences.js';
import type { FindSideEffect } from '../warnings/side-effects.js';
import { meetingDepth } from './depths.js';

export interface Announced {
  readonly pairs: readonly Pair[];
  /** Set if the message announces none of the writes: why not the first. */
  readonly sideEffect?: Warning;
}

/** Returns the pairs of one publish whose write it announces. If there is none, all are kept, with the evidence. */
export function withoutSideEffects(
  all: readonly Pair[],
  findSideEffect: FindSideEffect,
  handlerOf: (depth: number) => Span,
): Announced {
  const met = all.map((pair) => {
    const depth = meetingDepth(pair);
    return { pair, depth, sideEffect: findSideEffect({ pair, depth, handler: handlerOf(depth) }) };
  });
  const depths = new Set(met.filter(({ sideEffect }) => sideEffect === null).map(({ depth }) => depth));
  if (depths.size === 0) {
    const innermost = met.reduce((deepest, { depth }) => Math.max(deepest, depth), 0);
    return { pairs: all, sideEffect: met.find(({ depth }) => depth === innermost)?.sideEffect ?? undefined };
  }
  // A function that has been rewritten stays the handler.
  const isKept = ({ pair, depth, sideEffect }: (typeof met)[number]): boolean =>
    sideEffect === null || (!depths.has(depth) && (pair.isStored === true || pair.storedBy !== undefined));
  return { pairs: met.filter(isKept).map(({ pair }) => pair) };
}
