// Follows the `store` and `send` of outbox events through one walk, and says which writes commit with each event.
import type { EventFault } from '../../core/finding.js';
import { isSameSpan } from '../../core/place.js';
import type { EventSend, EventStore, PublishEffect, ReadEffect, Transaction, WriteEffect } from '../domain/effects.js';
import type { Commit, Cover, Occurrence, Pair } from '../domain/occurrences.js';
import type { State } from './path-state.js';
import { transactionOf, type Context } from './walk-context.js';

type Write = Occurrence<WriteEffect>;

/** A fault without what only the source text and the event's call can tell. */
export type WalkFault = Pick<EventFault, 'cause' | 'span' | 'line'> & Pick<EventStore, 'event'>;

/** One run of a `store`. */
interface Stored {
  readonly node: EventStore;
  readonly transaction: Transaction | null;
  /** The walk has seen that transaction begin. */
  readonly isOpen: boolean;
  /** The writes that were pending in it. */
  readonly pending: readonly Write[];
  /** The step of the last write that an earlier message has announced. */
  readonly announced: number;
  /** Its publisher has run a query so far. */
  hasQueried?: true;
  /** The step of its first `send`, and what had committed the transaction by then. */
  sent?: { readonly step: number; readonly commit: Commit | null };
}

/** A query that ran beside these uncommitted writes, outside their transaction. */
interface Stray {
  readonly effect: WriteEffect | ReadEffect;
  readonly beside: readonly Write[];
}

export class EventTracker {
  readonly stores: Stored[] = [];
  private readonly faults: WalkFault[] = [];
  private readonly strays: Stray[] = [];
  private readonly storeOf = new Map<Occurrence<PublishEffect>, Stored>();
  private readonly late = new Set<Occurrence<PublishEffect>>();
  /** For each write, those on the paths to it. */
  private readonly earlier = new Map<Write, State['writes']>();
  /** The writes of publishers, which run at `send`. */
  private readonly ofPublishers = new Set<Write>();
  /** The store whose publisher is being walked. */
  private current: Stored | null = null;

  /** Records a store, and runs `walkPublisher` as part of it. */
  store<T>(node: EventStore, state: State, context: Context, walkPublisher: () => T): T {
    const transaction =
      node.transaction === 'unknown'
        ? ([...state.open].at(-1) ?? null)
        : transactionOf(node.transaction, state, context);
    const pending = listPending(state).filter((write) => write.transaction === transaction);
    const first = pending[0]?.step ?? Infinity;
    const previous = state.publishes.keys.findLast(
      ({ effect, lastWrite = 0 }) => effect.transport !== 'in-process' && !effect.isRequest && lastWrite < first,
    );
    const isOpen = transaction !== null && state.open.has(transaction);
    const stored: Stored = { node, transaction, isOpen, pending, announced: previous?.lastWrite ?? 0 };
    this.stores.push(stored);
    if (!node.awaited) this.report('store-not-awaited', node, stored);
    const outer = this.current;
    this.current = stored;
    const end = walkPublisher();
    this.current = outer;
    return end;
  }

  /** Code that nothing awaits has made the stores from an index on. */
  noteUnawaited(from: number, before: State): void {
    for (const stored of this.stores.slice(from))
      if (stored.transaction !== null && before.open.has(stored.transaction))
        this.report('store-not-awaited', stored.node, stored);
  }

  send(node: EventSend, { writes }: State, step: number): void {
    for (const stored of this.stores.filter((each) => isSameSpan(each.node.event, node.event))) {
      const statuses = stored.pending.map((write) => writes.values[writes.keys.indexOf(write)]);
      const committed = statuses.find((status) => status?.kind === 'committed');
      stored.sent ??= { step, commit: committed?.by ?? null };
      if (committed === undefined && statuses.some((status) => status?.kind === 'pending'))
        this.report('send-in-transaction', node, stored);
    }
  }

  publish(publish: Occurrence<PublishEffect>, { publishes }: State): void {
    const { current } = this;
    if (current === null || publish.effect.transport === 'in-process') return;
    if (current.hasQueried === true || publishes.keys.some((each) => this.storeOf.get(each) === current))
      this.late.add(publish);
    this.storeOf.set(publish, current);
  }

  write(write: Write, state: State): void {
    this.earlier.set(write, state.writes);
    if (this.current !== null) this.ofPublishers.add(write);
    if (!mayHaveHandle(write.effect)) this.query(write.effect, write.transaction, state);
  }

  query(effect: Stray['effect'], transaction: Transaction | null, state: State): void {
    const beside = listPending(state).filter((write) => write.transaction !== transaction);
    if (this.current !== null) this.current.hasQueried = true;
    else if (beside.length > 0) this.strays.push({ effect, beside });
  }

  /** Adds its cover to each pair of a stored message. The message is sent after the commit, and not where its publisher stands. */
  withCovers(pairs: readonly Pair[]): Pair[] {
    return pairs.map((pair) => {
      const stored = this.storeOf.get(pair.publish);
      if (stored === undefined) return pair;
      const cover = this.findCover(pair, stored);
      const storedBy = { event: stored.node.event, cover, isLate: this.late.has(pair.publish) };
      if (cover === 'shared') return { ...pair, storedBy, order: 'committed', commit: stored.sent?.commit ?? null };
      return { ...pair, storedBy, order: pair.order === 'after' && cover !== 'later' ? 'committed' : pair.order };
    });
  }

  listFaults(): readonly WalkFault[] {
    for (const stored of this.stores)
      for (const { effect, beside } of this.strays)
        if (stored.node.transaction !== 'unknown' && beside.some((write) => stored.pending.includes(write)))
          this.report('query-without-handle', effect, stored);
    return this.faults;
  }

  private findCover({ write, order }: Pair, { node, transaction, isOpen, pending, announced, sent }: Stored): Cover {
    const { effect, step = 0 } = write;
    const isInside = transaction !== null && write.transaction === transaction;
    if (this.ofPublishers.has(write)) return 'later';
    if (order === 'after' && step > (sent?.step ?? 0)) return 'later';
    if (pending.includes(write) || (order === 'after' && isInside)) return 'shared';
    const isFollowed = pending.some((each) => this.earlier.get(each)?.has(write) === true);
    if (isFollowed) return step <= announced ? 'announced' : 'earlier';
    const isUnclear = node.transaction === 'unknown' || mayHaveHandle(effect) || (effect.isHandedIn && !isOpen);
    return isUnclear ? 'unknown' : 'apart';
  }

  private report(cause: WalkFault['cause'], { span, line }: Pick<WalkFault, 'span' | 'line'>, { node }: Stored): void {
    this.faults.push({ cause, span, line, event: node.event });
  }
}

function listPending({ writes }: State): readonly Write[] {
  return writes.keys.filter((_, index) => writes.values[index]?.kind === 'pending');
}

/** Whether a write may get the handle unseen: its receiver is unknown, or its option for the transaction is. */
function mayHaveHandle(effect: WriteEffect): boolean {
  return effect.transaction.kind === 'none' && (effect.receiver === null || 'handleParameter' in effect);
}
