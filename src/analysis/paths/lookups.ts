import { oncePerText } from '../../core/memo.js';
import { hasKind, kindsOfCall, type CallNode, type Node } from '../domain/effects.js';
import { BACKFILLING_LOOKUP } from '../heuristics/bookkeeping.js';
import { outermostTransaction } from './connection.js';
import { withoutPublishes } from './nearest-writes.js';
import type { State } from './path-state.js';
import type { Context } from './walk-context.js';

const isNamedLookup = oncePerText(BACKFILLING_LOOKUP.test);

/** Whether a call asks for something that may have to be created or refreshed first: `findActorOrCreate`. */
export function isLookupCall({ callee, result }: CallNode): boolean {
  return result !== 'dropped' && isNamedLookup(callee.name);
}

/** Returns the body to follow for a call. */
export type BodyToFollow = (call: CallNode, state: State, context: Context) => readonly Node[];

/**
 * With a unit of work, what a lookup publishes is not paired with its callers' writes. So it is followed in full once for
 * each situation that can change its own findings, and after that only for its writes.
 */
export function followingLookupsOnce(): BodyToFollow {
  const seen = new Map<readonly Node[], Set<string>>();
  return (call, state, { flushes, captures }) => {
    const { body } = call;
    if (!isLookupCall(call) || !hasKind(kindsOfCall(body), 'publish')) return body;
    const situation = [
      outermostTransaction(state) !== null,
      state.writes.keys.length > 0,
      flushes,
      captures.at(-1)?.end.span.start,
    ].join();
    const known = seen.getOrInsertComputed(body, () => new Set<string>());
    if (known.has(situation)) return withoutPublishes(body);
    known.add(situation);
    return body;
  };
}
