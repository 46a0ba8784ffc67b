import { isWithin } from '../../core/place.js';
import type { CallNode, PublishEffect, Transaction, TransactionRef } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { outermostTransaction, type OpenCapture } from './connection.js';
import type { State } from './path-state.js';

/** What is around the nodes that a walk is at. */
export interface Context {
  readonly stack: readonly CallNode[];
  /** The walk turns back after so many steps. */
  readonly steps: number;
  readonly ambient: {
    readonly transaction: Transaction;
    readonly joins: 'all' | 'handle';
    readonly holdsOthers: boolean;
  } | null;
  /** A transaction around ends with a flush. */
  readonly flushes: boolean;
  /** A callback transaction of the code is open on Doctrine's connection. */
  readonly isInTransaction?: boolean;
  /** The generated scopes around, outermost first. */
  readonly captures: readonly OpenCapture[];
  /** Transactions that others have begun. */
  readonly begun: ReadonlySet<Transaction>;
  /** Entities whose rows the loops around go over. */
  readonly rows: readonly string[];
  /** Where the functions around read those, as far as they do so themselves. */
  readonly reads: readonly { readonly rows: string; readonly at: number; readonly depth: number }[];
  /** The nodes being run end in a throw: a publish among them tells of a failure. What was written before they began; null: they don't. */
  readonly beforeFailure: State['writes'] | null;
  /** Whoever catches a failure of the code changes data because of it: the saving is taken back. */
  readonly isTakenBack: boolean;
  /** An in-process bus has called the code: what it passes on to such a bus is no other event to whoever announced the first. */
  readonly isDelivered: boolean;
  /** States at which something may throw, for the nearest try. */
  readonly thrown: State[] | null;
  /** States that leave the function. */
  readonly returned: State[];
  /** States that leave the loop or switch around, or go on with its next round; null: none is around. */
  readonly breaks: State[] | null;
  readonly continues: State[] | null;
  /** Those of loops and blocks around that have a name, innermost last. */
  readonly labels: readonly { readonly name: string; readonly breaks: State[]; readonly continues: State[] }[];
  /** In the second round of a loop: where it is left, and how one leaves it. */
  readonly leaving: { readonly states: State[]; readonly by: Pick<Context, 'returned' | 'thrown' | 'breaks'> } | null;
}

/** Like `{ ...outer, ...changes }`. V8 spreads a copy of a copy many times more slowly, and a scan makes millions. */
export function deriveContext(outer: Context, changes: Partial<Context>): Context {
  const {
    stack = outer.stack,
    steps = outer.steps,
    ambient = outer.ambient,
    flushes = outer.flushes,
    isInTransaction = outer.isInTransaction,
    captures = outer.captures,
    begun = outer.begun,
    rows = outer.rows,
    reads = outer.reads,
    beforeFailure = outer.beforeFailure,
    isTakenBack = outer.isTakenBack,
    isDelivered = outer.isDelivered,
    thrown = outer.thrown,
    returned = outer.returned,
    breaks = outer.breaks,
    continues = outer.continues,
    labels = outer.labels,
    leaving = outer.leaving,
  } = changes;
  return {
    stack,
    steps,
    ambient,
    flushes,
    isInTransaction,
    captures,
    begun,
    rows,
    reads,
    beforeFailure,
    isTakenBack,
    isDelivered,
    thrown,
    returned,
    breaks,
    continues,
    labels,
    leaving,
  };
}

/** Something may throw here: the state counts for whoever catches it. Gives the state. */
export function mayThrow(state: State, context: Context): State {
  const last = context.thrown?.at(-1);
  if (last !== state) context.thrown?.push(state);
  return state;
}

/** Whether a transaction is open that neither this path nor the function that makes its handle, which is not under way, has opened. */
function isBegunElsewhere(
  transaction: Transaction,
  state: Pick<State, 'ended'>,
  { begun, stack }: Pick<Context, 'begun' | 'stack'>,
): boolean {
  return (
    begun.has(transaction) &&
    !state.ended.has(transaction) &&
    !stack.some(({ callee }) => isWithin(transaction.site.span, callee.span))
  );
}

/** Whether the function that begins a transaction is under way in a call of its own: `transact(() => transact(save))`. */
export function isWithinItself({ site }: Transaction, { stack }: Context): boolean {
  return stack.filter(({ callee }) => isWithin(site.span, callee.span)).length > 1;
}

/** The transaction that a write or store runs in. */
export function transactionOf(
  ref: TransactionRef,
  state: Pick<State, 'open' | 'ended'>,
  context: Pick<Context, 'ambient' | 'begun' | 'stack'>,
): Transaction | null {
  if (ref.kind === 'connection') return outermostTransaction(state);
  if (context.ambient?.holdsOthers === true) return context.ambient.transaction;
  if (ref.kind === 'handle') return ref.transaction;
  if (ref.kind === 'runner' && (state.open.has(ref.transaction) || isBegunElsewhere(ref.transaction, state, context)))
    return ref.transaction;
  if (ref.kind === 'runner' && ref.orAmbient !== true) return null;
  if (context.ambient === null) return null;
  return ref.kind === 'ambient' || context.ambient.joins === 'all' ? context.ambient.transaction : null;
}

/** Whether an event was published before the rows were read that a loop changes: it is not about them, `await tellClosed(club); for (const member of await find(club)) …`. */
export function isBeforeRead({ effect, stack }: Occurrence<PublishEffect>, target: string, context: Context): boolean {
  return context.reads.some(
    ({ rows, at, depth }) =>
      rows === target &&
      stack.length >= depth &&
      context.stack.every((call, index) => index >= depth || call === stack[index]) &&
      (stack[depth]?.span ?? effect.span).start < at,
  );
}
