import type { DoubtEffect, PublishEffect, Transaction, WriteEffect } from '../domain/effects.js';
import type { Commit, Occurrence } from '../domain/occurrences.js';
import { Memory } from './memory.js';

/** Whether a publish is a job that is stored in this transaction. */
export function isStoredIn({ effect, transaction }: Occurrence<PublishEffect>, other: Transaction | null): boolean {
  return effect.joins !== undefined && transaction !== null && transaction === other;
}

export type Status =
  /** Nobody has waited for it yet; what `until` names may. `by`: what commits it when it is done. */
  | { readonly kind: 'started'; readonly until: string | null; readonly by: Commit | null }
  | { readonly kind: 'committed'; readonly by: Commit | null }
  | { readonly kind: 'pending'; readonly transaction: Transaction };

/** What has happened on the paths that lead to a point. */
export interface State {
  readonly writes: Memory<Occurrence<WriteEffect>, Status>;
  readonly publishes: Memory<Occurrence<PublishEffect>>;
  readonly doubts: Memory<Occurrence<DoubtEffect>>;
  readonly open: ReadonlySet<Transaction>;
  /** Transactions that were opened and have ended. */
  readonly ended: ReadonlySet<Transaction>;
  /** The last change to an entity that no flush has followed. */
  readonly unflushed?: Pick<Occurrence<WriteEffect>, 'effect' | 'stack'> | undefined;
}

export const NOTHING_YET: State = {
  writes: new Memory(),
  publishes: new Memory(),
  doubts: new Memory(),
  open: new Set(),
  ended: new Set(),
  unflushed: undefined,
};

/** Returns a copy with other writes and doubts. It avoids a spread for speed, as `deriveContext` does. */
export function withMemories(state: State, writes: State['writes'], doubts = state.doubts): State {
  const { publishes, open, ended, unflushed } = state;
  return { writes, publishes, doubts, open, ended, unflushed };
}

const outer = new WeakMap<Transaction, Transaction>();

/** What stands for a transaction while another one is open that was begun at the same place. */
function asideOf(transaction: Transaction): Transaction {
  const known = outer.get(transaction) ?? { ...transaction };
  outer.set(transaction, known);
  return known;
}

/** A transaction begins. `isInner`: where one of the same place is open, that goes on behind it. */
export function begin(state: State, transaction: Transaction, isInner: boolean): State {
  const before = isInner ? setAside(state, transaction) : state;
  const { writes, publishes, doubts, open, ended, unflushed } = before;
  return { writes, publishes, doubts, open: new Set(open).add(transaction), ended, unflushed };
}

function setAside(state: State, transaction: Transaction): State {
  return state.open.has(transaction)
    ? renamed(setAside(state, asideOf(transaction)), transaction, asideOf(transaction))
    : state;
}

function takenUp(state: State, transaction: Transaction): State {
  const aside = outer.get(transaction);
  return aside !== undefined && state.open.has(aside) ? takenUp(renamed(state, aside, transaction), aside) : state;
}

function renamed(state: State, from: Transaction, to: Transaction): State {
  const open = new Set(state.open).add(to);
  open.delete(from);
  return {
    ...state,
    open,
    writes: state.writes.map((status) =>
      status.kind === 'pending' && status.transaction === from ? { kind: 'pending', transaction: to } : status,
    ),
  };
}

/** The transaction ends: its writes are committed, or gone. */
export function settle(state: State, transaction: Transaction, commit: Commit | null): State {
  const isOfIt = (status: Status): boolean => status.kind === 'pending' && status.transaction === transaction;
  const writes =
    commit === null
      ? state.writes.filter((_, status) => !isOfIt(status))
      : state.writes.map((status) => (isOfIt(status) ? { kind: 'committed', by: commit } : status));
  const open = new Set(state.open);
  open.delete(transaction);
  const ended = state.ended.has(transaction) ? state.ended : new Set(state.ended).add(transaction);
  const { publishes, doubts, unflushed } = state;
  return takenUp(
    { writes, publishes, doubts, open: open.size === 0 ? NOTHING_YET.open : open, ended, unflushed },
    transaction,
  );
}

/** The state behind the commit of a transaction that the code here did not open. */
export function committedElsewhere(state: State, transaction: Transaction): State {
  return {
    ...state,
    writes: state.writes.map((status) =>
      status.kind === 'pending' && status.transaction === transaction ? { kind: 'committed', by: null } : status,
    ),
  };
}

/** Somebody waited for what was started: all of it, or what `until` names. */
export function waitFor(state: State, until: string | null): State {
  const writes = state.writes.map((status) =>
    status.kind === 'started' && (until === null || status.until === until)
      ? { kind: 'committed', by: status.by }
      : status,
  );
  return writes === state.writes ? state : withMemories(state, writes);
}

/** What was done since `before` was only started: the code goes on before it is done. */
export function notWaitedFor(state: State, { writes: before }: State, until: string | null): State {
  if (state.writes === before) return withMemories(state, before);
  const writes = state.writes.map((status, write) => {
    const isNew =
      status.kind === 'committed' &&
      write.effect.isSync !== true &&
      before.values[before.keys.indexOf(write)]?.kind !== 'committed';
    return isNew ? { kind: 'started', until, by: status.by } : status;
  });
  return withMemories(state, writes);
}

const RANK = { committed: 2, pending: 1, started: 0 } as const;

/** The state where paths meet: whatever happened on some path. Null when none gets there. */
export function merge(ends: readonly (State | null)[]): State | null {
  let first: State | null = null;
  let rest: State[] | undefined;
  for (const state of ends) {
    first ??= state;
    if (state !== null && state !== first) (rest ??= []).push(state);
  }
  if (first === null || rest === undefined) return first;
  let { writes, publishes, doubts, open, ended, unflushed } = first;
  if (rest.some((other) => other.writes !== writes))
    writes = writes.merge(
      rest.map((other) => other.writes),
      isFurther,
    );
  if (rest.some((other) => other.publishes !== publishes))
    publishes = publishes.merge(rest.map((other) => other.publishes));
  if (rest.some((other) => other.doubts !== doubts)) doubts = doubts.merge(rest.map((other) => other.doubts));
  for (const other of rest) {
    if (other.open !== open) open = mergeSets(open, other.open);
    if (other.ended !== ended) ended = mergeSets(ended, other.ended);
    unflushed ??= other.unflushed;
  }
  return { writes, publishes, doubts, open, ended, unflushed };
}

function isFurther(status: Status, known: Status): boolean {
  return status.kind !== known.kind && RANK[status.kind] > RANK[known.kind];
}

function mergeSets<T>(first: ReadonlySet<T>, second: ReadonlySet<T>): ReadonlySet<T> {
  for (const each of second) if (!first.has(each)) return new Set([...first, ...second]);
  return first;
}
