import { isWithin, type Span } from '../../core/place.js';
import type { AnswerUse, Signal } from '../../ir/frontend.js';
import {
  childrenOf,
  type CallNode,
  type Node,
  type Transaction,
  type TransactionRef,
  type WriteEffect,
} from '../domain/effects.js';
import type { Deliver } from '../paths/around.js';
import { transactionOf, type Context } from '../paths/walk-context.js';

/** What may hold at a point of a subscriber. */
interface State {
  readonly open: ReadonlySet<Transaction>;
  /** Transactions in which the inbox was asked. Null stands for a claim, or for one that the analysis cannot identify. */
  readonly asked: ReadonlySet<Transaction | null>;
  /** How the running function passes the inbox's answer on to its caller. */
  readonly passes: Signal | null;
}

interface Scope {
  readonly ambient: Context['ambient'];
  /** A caller makes this call only for a first delivery. */
  readonly isProtected: boolean;
}

export interface CoverageTools {
  readonly deliver: Deliver;
  readonly findUse: (call: Span, signal: Signal) => AnswerUse;
}

/**
 * Returns the writes of a subscriber that do not depend on the inbox's answer, or are not in the transaction that asked.
 * A duplicate repeats such a write, or a crash after the inbox's commit loses it.
 */
export function findUnguardedWrites(
  nodes: readonly Node[],
  { deliver, findUse }: CoverageTools,
): readonly WriteEffect[] {
  const unguarded = new Set<WriteEffect>();
  /** Code that runs only for a first delivery. */
  const ranges: Span[] = [];
  /** Callees are shared between their callers: each is visited once per state. */
  const visited = new Map<readonly Node[], Map<string, State>>();

  const isProtected = (span: Span, scope: Scope): boolean =>
    scope.isProtected || ranges.some((range) => isWithin(span, range));

  const useAnswer = (state: State, call: Span, signal: Signal): State => {
    const use = findUse(call, signal);
    ranges.push(...use.ranges);
    return { ...state, passes: use.passes };
  };

  const visitAll = (body: readonly Node[], start: State, scope: Scope): State =>
    body.reduce((state, node) => visit(node, state, scope), start);

  const visitCall = ({ body, span }: CallNode, state: State, outer: Scope): State => {
    const scope = { ...outer, isProtected: isProtected(span, outer) };
    const ids = [state.open, state.asked].map((set) => [...set].map((transaction) => transaction?.id));
    const key = JSON.stringify([ids, scope.ambient?.transaction.id, scope.isProtected]);
    const ends = visited.getOrInsertComputed(body, () => new Map<string, State>());
    const start = { ...state, passes: null };
    // Set first, which ends a recursion through a command bus.
    if (!ends.has(key)) ends.set(key, start).set(key, visitAll(body, start, scope));
    const end = ends.get(key) ?? start;
    return end.passes === null ? { ...end, passes: state.passes } : useAnswer(end, span, end.passes);
  };

  const visit = (node: Node, state: State, scope: Scope): State => {
    const { ambient } = scope;
    const resolve = (ref: TransactionRef): Transaction | null =>
      transactionOf(ref, { open: state.open, ended: new Set() }, { ambient, begun: new Set(), stack: [] });
    switch (node.kind) {
      case 'guard': {
        const asking = node.transaction === null ? null : resolve(node.transaction);
        return useAnswer({ ...state, asked: new Set(state.asked).add(asking) }, node.span, 'false');
      }
      case 'write':
        if (node.isGuess !== true && !(hasAsked(resolve(node.transaction), state) && isProtected(node.span, scope)))
          unguarded.add(node);
        return state;
      case 'staged':
        // Whichever flush writes it, a duplicate makes the change again.
        if (node.write !== undefined && !isProtected(node.span, scope)) unguarded.add(node.write);
        return state;
      case 'publish':
        // A command runs its handler. What a listener of an event writes is its own matter.
        return node.isRequest && node.isSignal !== true ? visitAll(deliver(node), state, scope) : state;
      case 'open':
        return { ...state, open: new Set(state.open).add(node.transaction) };
      case 'commit':
      case 'rollback':
        return without(state, node.transaction);
      case 'scope': {
        const { transaction, ambient: joins, holdsOthers = false } = node;
        if (ambient !== null && (joins !== 'no' || ambient.holdsOthers) && node.isOwn !== true)
          return visitAll(node.body, state, scope);
        const opened = { ...state, open: new Set(state.open).add(transaction) };
        const inner = joins === 'no' ? scope : { ...scope, ambient: { transaction, joins, holdsOthers } };
        return without(visitAll(node.body, opened, inner), transaction);
      }
      case 'outside':
      case 'deferred':
        return visitAll(node.body, state, { ...scope, ambient: null });
      case 'call':
        return node.isOwnBus === true ? state : visitCall(node, state, scope);
      case 'choice':
        return union([state, ...node.arms.map((arm) => visitAll(arm, state, scope))]);
      default:
        return visitAll(childrenOf(node).flat(), state, scope);
    }
  };

  visitAll(nodes, { open: new Set(), asked: new Set(), passes: null }, { ambient: null, isProtected: false });
  return [...unguarded];
}

function hasAsked(transaction: Transaction | null, state: State): boolean {
  if (state.asked.has(null)) return true;
  return transaction !== null && (state.asked.has(transaction) || hasAsked(transaction.parent, state));
}

function without({ open, asked, passes }: State, ended: Transaction): State {
  return {
    open: new Set([...open].filter((transaction) => transaction !== ended)),
    asked: new Set([...asked].filter((transaction) => transaction !== ended)),
    passes,
  };
}

function union(states: readonly State[]): State {
  return {
    open: new Set(states.flatMap(({ open }) => [...open])),
    asked: new Set(states.flatMap(({ asked }) => [...asked])),
    passes: states.findLast(({ passes }) => passes !== null)?.passes ?? null,
  };
}
