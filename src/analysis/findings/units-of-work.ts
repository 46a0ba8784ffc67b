// With Doctrine a flush writes all that has changed, so a message belongs to the unit of work nearest to it.
import { oncePerPair } from '../../core/memo.js';
import type { Pair } from '../domain/occurrences.js';
import { isLookupCall } from '../paths/lookups.js';
import { mayReturnBefore } from './one-of-several.js';

export function isOfUnitOfWork({ write }: Pair): boolean {
  return write.effect.transaction.kind === 'connection';
}

/** Whether the write is a side effect: the handler at this depth wants a callee's result, and the callee does not always write. */
export function isIncidental({ write }: Pair, depth: number): boolean {
  return isIncidentalAt(write, depth);
}

/** Memoized, because a write is paired with many publishes. */
const isIncidentalAt = oncePerPair((write: Pair['write'], depth: number): boolean => {
  const calls = write.stack.slice(depth);
  const asked = calls.findIndex(({ result, bus }) => result === undefined && bus === undefined);
  return (
    asked >= 0 &&
    calls.every(({ bus }) => bus !== 'messenger') &&
    calls.some((call, index) => index >= asked && mayReturnBefore(call.body, calls.slice(index + 1), write.effect.span))
  );
});

/** A lookup that the handler calls itself may create what the message is about. Deeper ones serve something else. */
const NEAREST_CALLS = 2;

/** Whether the write only happens on the way, deep inside a lookup such as `findActorOrCreate`. */
export function isBehindLookup(pair: Pair, depth: number): boolean {
  const calls = pair.write.stack.slice(depth);
  return calls.length > NEAREST_CALLS && calls.some(isLookupCall) && isIncidental(pair, depth);
}
