// A scope of one write holds one write, or one transaction of the code. It commits that before any further write.
import type { Transaction, WriteEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import type { State } from './path-state.js';
import { commonStackDepth } from './stack-depth.js';
import type { Context } from './walk-context.js';

/** Returns the write that is committed without an event when this one begins, if there is one. */
export function findCommittedBefore(
  { effect, transaction }: Pick<Occurrence<WriteEffect>, 'effect' | 'transaction'>,
  state: State,
  context: Context,
): Occurrence<WriteEffect> | undefined {
  // A flush is a transaction too. Every release has stated the protection of a write before a transaction.
  const isFlush = effect.orm === 'doctrine' && (effect.operation === 'flush' || effect.isStaged === true);
  if (isFlush) return undefined;
  if (isInOwnTransaction(transaction, state, context)) return undefined;
  const previous = state.writes.keys.at(-1);
  const publish = state.publishes.keys.findLast(({ effect: { transport } }) => transport !== 'in-process');
  return previous?.step === publish?.lastWrite ? undefined : previous;
}

/** In PHP, a scope of one write is itself a transaction of the walk. */
function isInOwnTransaction(transaction: Transaction | null, { open }: State, context: Context): boolean {
  if (transaction === null) return false;
  if (context.isInTransaction === true) return true;
  if (context.captures.every(({ protection }) => protection === undefined)) return true;
  return [...open].some(({ site }) => site.style === 'query-runner');
}

/** Returns the depth of the innermost call that holds a publish and two writes that commit apart; -1 if there are none. */
export function findSplitDepth(writes: readonly Occurrence<WriteEffect>[], publish: Pick<Context, 'stack'>): number {
  return writes.reduce(
    (depth, { committedBefore: write }) =>
      write === undefined ? depth : Math.max(depth, commonStackDepth({ write, publish })),
    -1,
  );
}
