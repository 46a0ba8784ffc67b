import { getOrMake } from '../../core/memo.js';
import {
  childrenOf,
  hasKind,
  kindsIn,
  type Node,
  type Transaction,
  type TransactionRef,
  type WriteEffect,
} from '../effects/effects.js';
import type { Deliver } from '../paths/around.js';
import { transactionOf, type Context } from '../paths/walk-context.js';

/** What may hold at a point of a subscriber. */
interface State {
  readonly open: ReadonlySet<Transaction>;
  /** Transactions in which the inbox was asked. Null stands for one that the analysis cannot identify. */
  readonly guarded: ReadonlySet<Transaction | null>;
}

/**
 * Returns the writes of a subscriber that are not in a transaction which has asked the inbox before. A duplicate
 * repeats such a write, or a crash after the inbox's commit loses it.
 */
export function findUnguardedWrites(nodes: readonly Node[], deliver: Deliver): readonly WriteEffect[] {
  const unguarded = new Set<WriteEffect>();
  /** Callees are shared between their callers: each is visited once per state. */
  const visited = new Map<readonly Node[], Map<string, State>>();

  const visitAll = (body: readonly Node[], start: State, ambient: Context['ambient']): State =>
    body.reduce((state, node) => visit(node, state, ambient), start);

  const visitCall = (body: readonly Node[], state: State, ambient: Context['ambient']): State => {
    const ids = [state.open, state.guarded].map((set) => [...set].map((transaction) => transaction?.id));
    const key = JSON.stringify([ids, ambient?.transaction.id]);
    const ends = getOrMake(visited, body, () => new Map<string, State>());
    // Set first, which ends a recursion through a command bus.
    if (!ends.has(key)) ends.set(key, state).set(key, visitAll(body, state, ambient));
    return ends.get(key) ?? state;
  };

  const visit = (node: Node, state: State, ambient: Context['ambient']): State => {
    const resolve = (ref: TransactionRef): Transaction | null =>
      transactionOf(ref, { open: state.open, ended: new Set() }, { ambient, begun: new Set(), stack: [] });
    switch (node.kind) {
      case 'guard':
        return node.isIgnored ? state : { ...state, guarded: new Set(state.guarded).add(resolve(node.transaction)) };
      case 'write':
        if (node.isGuess !== true && !isGuarded(resolve(node.transaction), state)) unguarded.add(node);
        return state;
      case 'publish':
        // A command runs its handler. What a listener of an event writes is its own matter.
        return node.isRequest && node.isSignal !== true ? visitAll(deliver(node), state, ambient) : state;
      case 'open':
        return { ...state, open: new Set(state.open).add(node.transaction) };
      case 'commit':
      case 'rollback':
        return without(state, node.transaction);
      case 'scope': {
        const { transaction, ambient: joins, holdsOthers = false } = node;
        if (ambient !== null && (joins !== 'no' || ambient.holdsOthers) && node.isOwn !== true)
          return visitAll(node.body, state, ambient);
        const opened = { ...state, open: new Set(state.open).add(transaction) };
        return without(
          visitAll(node.body, opened, joins === 'no' ? ambient : { transaction, joins, holdsOthers }),
          transaction,
        );
      }
      case 'outside':
      case 'deferred':
        return visitAll(node.body, state, null);
      case 'call':
        return node.isOwnBus === true ? state : visitCall(node.body, state, ambient);
      case 'choice':
        return union([state, ...node.arms.map((arm) => visitAll(arm, state, ambient))]);
      case 'try': {
        const end = visitAll(node.block, state, ambient);
        // A duplicate leaves the block without a failure, so it never reaches the handler.
        if (!hasKind(kindsIn(node.block), 'guard')) visitAll(node.handler ?? [], end, ambient);
        return visitAll(node.finalizer, end, ambient);
      }
      default:
        return visitAll(childrenOf(node).flat(), state, ambient);
    }
  };

  visitAll(nodes, { open: new Set(), guarded: new Set() }, null);
  return [...unguarded];
}

function isGuarded(transaction: Transaction | null, state: State): boolean {
  if (state.guarded.has(null)) return true;
  return transaction !== null && (state.guarded.has(transaction) || isGuarded(transaction.parent, state));
}

function without({ open, guarded }: State, ended: Transaction): State {
  return {
    open: new Set([...open].filter((transaction) => transaction !== ended)),
    guarded: new Set([...guarded].filter((transaction) => transaction !== ended)),
  };
}

function union(states: readonly State[]): State {
  return {
    open: new Set(states.flatMap(({ open }) => [...open])),
    guarded: new Set(states.flatMap(({ guarded }) => [...guarded])),
  };
}
