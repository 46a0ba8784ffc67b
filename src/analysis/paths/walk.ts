import { OUTBOX } from '../../core/finding.js';
import type { HeuristicId } from '../../core/heuristic.js';
import {
  hasKind,
  kindsIn,
  type CallNode,
  type DoubtEffect,
  type EventStore,
  type Node,
  type PublishEffect,
  type StoreEffect,
  type Transaction,
  type WriteEffect,
} from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import { OUTBOX_RELAY, OUTBOX_WAKE_UP, STATUS_COLUMN } from '../heuristics/outboxes.js';
import { eventIn, findRelayMark, isWakeUpSignal, isSentToRelay, type RelayMark } from '../models/bus/relays.js';
import { asRequest, classifyByReplyUse } from '../models/bus/replies.js';
import { classifyRetry } from '../models/bus/retries.js';
import type { Around } from './around.js';
import { capturedBy, endedBy, insideScope, isStoredAtOnce, outermostTransaction, withoutStored } from './connection.js';
import { Ends } from './ends.js';
import { caughtOf, failedIn, isOfFailure, isTakenBack, noteDealtWith, publishMayFail } from './failures.js';
import { runsInOneKernel } from './kernels.js';
import { EventTracker } from './outbox-events.js';
import {
  begin,
  committedElsewhere,
  isStoredIn,
  merge,
  NOTHING_YET,
  notWaitedFor,
  settle,
  waitFor,
  withMemories,
  type State,
  type Status,
} from './path-state.js';
import { besideWrites, relatedPairs } from './related-pairs.js';
import { findCommittedBefore, findSplitDepth } from './separate-writes.js';
import { deriveContext, isBeforeRead, isWithinItself, mayThrow, transactionOf, type Context } from './walk-context.js';
import type { Walk } from './walk-result.js';
import { StoresAhead, withClassesOf } from './stored-ahead.js';

const EXITS = { return: 'returned', throw: 'thrown', break: 'breaks' } as const;

const LARGEST_WALK = 60_000;
const MOST_PAIRS = 250_000;

interface Manner {
  /** Transactions that others have begun. */
  readonly begun: ReadonlySet<Transaction>;
  /** No call takes more than half of the steps that are left, so that what comes behind it is seen as well. */
  readonly isShared: boolean;
}

/** Follows every path of a run, joined where they meet, and pairs each publish with the writes that some path joins it with. */
export function walk(nodes: readonly Node[], { begun, isShared }: Manner, around: Around): Walk {
  const walker = new Walker(around, isShared);
  const returned: State[] = [];
  walker.run(nodes, NOTHING_YET, {
    stack: [],
    steps: LARGEST_WALK,
    ambient: null,
    flushes: false,
    captures: [],
    begun,
    beforeFailure: null,
    isTakenBack: false,
    isDelivered: false,
    rows: [],
    reads: [],
    thrown: null,
    returned,
    breaks: null,
    continues: null,
    labels: [],
    leaving: null,
  });
  walker.stores.push(...walker.ahead.listUntaken());
  if (walker.onlyStored.size > 0) Object.assign(walker, withoutStored(walker));
  const isStored = walker.stores.length > 0 || walker.publishes.some(({ effect }) => effect.bus === OUTBOX);
  const { disabledHeuristics } = around;
  for (const publish of walker.publishes)
    if (isStored && (isWakeUpSignal(publish) || isSentToRelay(publish, disabledHeuristics)))
      walker.relayed.add(publish);
  // An event of which the outbox says that it was sent is in there, should the code not get as far as to publish it.
  const isSafe = (publish: Occurrence<PublishEffect>): boolean =>
    walker.stored.has(publish) || walker.marked.get(publish) === 'known' || (isStored && isWakeUpSignal(publish));
  const findRelayRule = (publish: Occurrence<PublishEffect>): HeuristicId | undefined => {
    if (walker.marked.has(publish)) return OUTBOX_RELAY.id;
    return isStored && isSentToRelay(publish, disabledHeuristics) ? OUTBOX_WAKE_UP.id : undefined;
  };
  const { pairs, hiddenBy } = relatedPairs(
    walker.events?.withCovers(walker.pairs) ?? walker.pairs,
    { isSafe, findRelayRule },
    disabledHeuristics,
  );
  for (const [publish, rule] of walker.assumedRelay) if (!isSafe(publish)) hiddenBy.set(publish, rule);
  const paired = new Set(pairs.map(({ publish }) => publish));
  // Kept for every entry until the scan ends, except for the pairs and the writes.
  const { publishes, writes, stores, relayed, stored, acrossRounds, doubted, unclear, isCut } = walker;
  return {
    pairs,
    paired,
    hiddenBy,
    besideWrites: besideWrites(
      publishes.filter((publish) => !paired.has(publish)),
      writes,
      disabledHeuristics,
    ),
    publishes,
    writes,
    stores,
    relayed,
    stored,
    acrossRounds,
    doubted,
    unclear,
    eventFaults: walker.events?.listFaults() ?? [],
    isCut,
  };
}

class Walker {
  pairs: Pair[] = [];
  publishes: Occurrence<PublishEffect>[] = [];
  readonly writes: Occurrence<WriteEffect>[] = [];
  readonly stores: Occurrence<StoreEffect>[] = [];
  readonly ahead = new StoresAhead();
  readonly relayed = new Set<Occurrence<PublishEffect>>();
  /** Those of which a row of an outbox says afterwards that they were sent. */
  readonly marked = new Map<Occurrence<PublishEffect>, RelayMark>();
  /** Those that are not paired with some write because a rule by name takes them for a relay's. */
  readonly assumedRelay = new Map<Occurrence<PublishEffect>, HeuristicId>();
  readonly stored = new Set<Occurrence<PublishEffect>>();
  /** Those that a scope stores in place of sending them. */
  readonly onlyStored = new Set<Occurrence<PublishEffect>>();
  readonly acrossRounds = new Set<PublishEffect>();
  readonly doubted = new Map<Occurrence<PublishEffect>, Occurrence<DoubtEffect>>();
  readonly unclear = new Set<Occurrence<DoubtEffect>>();
  readonly events: EventTracker | null;
  isCut = false;
  /** What the pairs publish. */
  private told = new Set<PublishEffect>();
  private readonly relayedEffects = new Set<PublishEffect>();
  private visited = 0;
  private readonly ends = new Ends();
  /** What runs after the commit of a transaction, and from where. */
  private readonly waiting = new Map<
    Transaction,
    readonly { readonly body: readonly Node[]; readonly stack: readonly CallNode[] }[]
  >();

  constructor(
    private readonly around: Around,
    private readonly isShared: boolean,
  ) {
    this.events = around.hasOutboxEvents ? new EventTracker() : null;
  }

  /** State behind the nodes; null when no path gets there. */
  run(nodes: readonly Node[], start: State, outer: Context): State | null {
    const last = nodes.at(-1);
    const beforeFailure =
      last?.kind !== 'exit' ? outer.beforeFailure : last.by === 'throw' ? (outer.beforeFailure ?? start.writes) : null;
    const context = beforeFailure === outer.beforeFailure ? outer : deriveContext(outer, { beforeFailure });
    let state: State | null = start;
    for (const node of nodes) {
      this.visited += 1;
      if (this.visited > context.steps || this.pairs.length > MOST_PAIRS) {
        this.isCut = true;
        return state;
      }
      state = this.step(node, state, context);
      if (state === null) return null;
    }
    return state;
  }

  private step(node: Node, state: State, context: Context): State | null {
    switch (node.kind) {
      case 'write': {
        const event = eventIn(this.around, node, { publishes: state.publishes.keys, rows: context.rows });
        return event === null
          ? this.write(node, mayThrow(state, context), context)
          : this.publish(event, event.awaited ? publishMayFail(state, context) : state, context);
      }
      case 'publish':
        return this.publish(node, node.awaited ? publishMayFail(state, context) : state, context);
      case 'store': {
        const store = {
          effect: node,
          stack: context.stack,
          transaction: transactionOf(node.transaction, state, context),
        };
        if (node.ahead === undefined) this.stores.push(store);
        else this.ahead.add(store);
        return state;
      }
      case 'event-store':
        return this.eventStore(node, mayThrow(state, context), context);
      case 'event-send':
        this.events?.send(node, state, this.visited);
        return publishMayFail(state, context);
      case 'read':
        this.events?.query(node, transactionOf(node.transaction, state, context), state);
        return state;
      case 'doubt':
        return this.around.isInDoubt(node)
          ? this.doubt(node, node.awaited ? mayThrow(state, context) : state, context)
          : state;
      case 'unwritten': {
        const latestOne = state.writes.keys.findLast((write) => write.effect === node.write);
        return { ...state, writes: state.writes.filter((write) => write !== latestOne) };
      }
      case 'answered':
        return this.answered(node, state);
      case 'risk':
        return mayThrow(state, context);
      case 'guard':
        return state;
      case 'staged':
        if (node.write === undefined) return state;
        if (context.flushes) return this.write(node.write, state, context);
        return { ...state, unflushed: { effect: node.write, stack: context.stack } };
      case 'open':
        return begin(state, node.transaction, isWithinItself(node.transaction, context));
      case 'commit': {
        const transaction = endedBy(node, state);
        const commit = { span: node.span, line: node.line, isEnd: false };
        return this.runDeferred(transaction, settle(mayThrow(state, context), transaction, commit), context);
      }
      case 'rollback':
        return settle(state, endedBy(node, state), null);
      case 'scope':
        return this.scope(node, state, context);
      case 'outside':
        return this.run(node.body, state, deriveContext(context, { ambient: null }));
      case 'deferred':
        return isStoredAtOnce(node.body, context)
          ? this.run(node.body, state, context)
          : this.deferred(node, state, context);
      case 'call':
        return node.isOwnBus === true ? this.heard([node], state, context) : this.call(node, state, context);
      case 'inline': {
        const returned: State[] = [];
        const end = this.run(
          node.body,
          state,
          deriveContext(context, { returned, breaks: null, continues: null, leaving: null }),
        );
        // Whoever was given a function need not run it, nor now: `setTimeout(() => { throw new Error('too slow'); }, 30_000)`.
        return (node.isApart === true ? null : merge([...returned, end])) ?? state;
      }
      case 'choice': {
        const breaks: State[] = [];
        const inner =
          node.isSwitch === true
            ? deriveContext(context, { breaks })
            : node.label === undefined
              ? context
              : deriveContext(context, { labels: [...context.labels, { name: node.label, breaks, continues: [] }] });
        const ends = node.arms.map((arm) => this.run(arm, state, inner));
        return merge(breaks.length === 0 ? ends : [...ends, ...breaks]);
      }
      case 'loop':
        return this.loop(node, state, context);
      case 'try':
        return this.tryBlock(node, state, context);
      case 'chain':
        return this.chain(node, state, context);
      case 'unawaited': {
        const stores = this.events?.stores.length ?? 0;
        const end = this.run(node.body, state, deriveContext(context, { thrown: null }));
        if (node.until === null) this.events?.noteUnawaited(stores, state);
        return end === null ? null : notWaitedFor(end, state, node.until);
      }
      case 'settled':
        return waitFor(mayThrow(state, context), node.until);
      case 'exit': {
        const named = node.label === undefined ? undefined : context.labels.findLast(({ name }) => name === node.label);
        const left = {
          return: context.returned,
          throw: context.thrown,
          break: named?.breaks ?? context.breaks,
          continue: named?.continues ?? context.continues,
        }[node.by];
        left?.push(state);
        if (node.by === 'return') this.ends.note(node, state, context.returned);
        if (node.by !== 'continue' && left !== null && left === context.leaving?.by[EXITS[node.by]])
          context.leaving.states.push(state);
        return null;
      }
    }
  }

  /** The publisher counts as called by the function that contains the `store`, whoever has called that back. */
  private eventStore(node: EventStore, state: State, context: Context): State {
    const depth = context.stack.findLastIndex(({ caller }) => caller === node.home);
    const stack = depth < 0 ? context.stack : context.stack.slice(0, depth);
    const inner = deriveContext(context, { stack, thrown: null });
    return this.events?.store(node, state, context, () => this.run(node.body, state, inner)) ?? state;
  }

  /** What a call wrote or published only on ways that it did not go has not happened. */
  private answered({ call, name, is }: Extract<Node, { kind: 'answered' }>, state: State): State {
    const possible = this.ends.of(call, name, is);
    if (possible === null) return state;
    const writes = state.writes.filter((write) => !write.stack.includes(call) || possible.writes.has(write));
    const publishes = state.publishes.filter(
      (publish) => !publish.stack.includes(call) || possible.publishes.has(publish),
    );
    return writes === state.writes && publishes === state.publishes ? state : { ...state, writes, publishes };
  }

  private loop(node: Extract<Node, { kind: 'loop' }>, state: State, outer: Context): State | null {
    const breaks: State[] = [];
    const continues: State[] = [];
    const inside =
      node.label === undefined
        ? outer
        : deriveContext(outer, { labels: [...outer.labels, { name: node.label, breaks, continues }] });
    const context =
      node.rows === null
        ? inside
        : deriveContext(inside, {
            rows: [...outer.rows, node.rows],
            reads:
              node.readAt === undefined
                ? outer.reads
                : [...outer.reads, { rows: node.rows, at: node.readAt, depth: outer.stack.length }],
          });
    const end = this.run(node.body, state, deriveContext(context, { breaks, continues, leaving: null }));
    const round = merge([end, ...continues]);
    const kinds = kindsIn(node.body);
    if (round !== null && outer.leaving === null && hasKind(kinds, 'write') && hasKind(kinds, 'publish'))
      this.secondRound(node, round, context);
    return merge([state, round, ...breaks]);
  }

  /** What is published as the last thing before a loop is left comes after the writes of the rounds before; not so what another round may follow. */
  private secondRound({ body, hasItems }: Extract<Node, { kind: 'loop' }>, start: State, context: Context): void {
    const { pairs, publishes, told } = this;
    Object.assign(this, { pairs: [], publishes: [], told: new Set() });
    const by = { returned: [] as State[], thrown: [] as State[], breaks: [] as State[] };
    const [states, continues]: [State[], State[]] = [[], []];
    const end = this.run(body, start, deriveContext(context, { ...by, continues, leaving: { states, by } }));
    const isLast = ({ publish }: Pair): boolean =>
      states.some((left) => left.publishes.has(publish)) &&
      ![end, ...continues].some((state) => state?.publishes.has(publish) === true);
    const isKnown = ({ effect }: Occurrence<PublishEffect>): boolean =>
      told.has(effect) || this.relayedEffects.has(effect);
    const across = this.pairs.filter(
      ({ write, publish, order }) =>
        order !== 'after' && !isKnown(publish) && start.writes.has(write) && !start.publishes.has(publish),
    );
    const late = across.filter(isLast);
    if (!hasItems) for (const { publish } of across) this.acrossRounds.add(publish.effect);
    Object.assign(this, { pairs, publishes, told });
    for (const pair of late) this.join(pair);
    for (const publish of new Set(late.map((pair) => pair.publish))) publishes.push(publish);
  }

  private join(pair: Pair): void {
    if (!runsInOneKernel(pair)) return;
    this.pairs.push(pair);
    this.told.add(pair.publish.effect);
  }

  private write(effect: WriteEffect, state: State, context: Context): State {
    const transaction = transactionOf(effect.transaction, state, context);
    const occurrence = {
      effect,
      stack: context.stack,
      transaction,
      isElsewhere: transaction !== null && !state.open.has(transaction),
      during: state.open,
      step: this.visited,
      committedBefore: findCommittedBefore({ effect, transaction }, state, context),
    };
    this.writes.push(occurrence);
    this.events?.write(occurrence, state);
    for (const publish of state.publishes.keys) {
      // A message that is sent ahead of all writes announces those that follow.
      if (publish.lastWrite === undefined)
        publish.splitDepth = Math.max(publish.splitDepth ?? -1, findSplitDepth([occurrence], publish));
      // A loop over rows that publishes each, and marks it then or all of them behind the loop, is a relay at work.
      const mark = findRelayMark(this.around, occurrence, publish);
      const isOfRelay =
        mark !== null ||
        (effect.target !== null &&
          effect.marksNothing !== true &&
          ((context.rows.includes(effect.target) && !isBeforeRead(publish, effect.target, context)) ||
            publish.rows?.includes(effect.target) === true) &&
          !this.around.disabledHeuristics.has(STATUS_COLUMN.id));
      if (isStoredIn(publish, transaction)) this.stored.add(publish);
      if (mark !== null && this.marked.get(publish) !== 'known') this.marked.set(publish, mark);
      if (isOfRelay) this.noteRelay(publish, mark);
      else if (publish.joinsHook === true && effect.isHooked === true) this.stored.add(publish);
      else if (publish.waitsFor?.transaction === transaction)
        this.join({
          write: occurrence,
          publish,
          order: 'committed',
          commit: publish.waitsFor.commit,
          isStored: publish.waitsFor.isStored,
        });
      else
        this.join({
          write: occurrence,
          publish,
          order: 'after',
          commit: null,
          isStored: publish.defaultScope !== undefined,
        });
    }
    for (const doubt of state.doubts.keys) if (doubt.effect.may === 'publish') this.unclear.add(doubt);
    const status =
      transaction !== null
        ? { kind: 'pending' as const, transaction }
        : effect.awaited
          ? { kind: 'committed' as const, by: null }
          : { kind: 'started' as const, until: null, by: null };
    const unflushed = effect.operation === 'flush' || effect.isStaged === true ? undefined : state.unflushed;
    const { publishes, doubts, open, ended } = state;
    return { writes: state.writes.with(occurrence, status), publishes, doubts, open, ended, unflushed };
  }

  /** Without a mark in an outbox, it is a loop that changes the rows that it publishes. */
  private noteRelay(publish: Occurrence<PublishEffect>, mark: RelayMark | null): void {
    this.relayed.add(publish);
    this.relayedEffects.add(publish.effect);
    if (mark !== 'known') this.assumedRelay.set(publish, mark === 'assumed' ? OUTBOX_RELAY.id : STATUS_COLUMN.id);
  }

  private doubt(effect: DoubtEffect, state: State, context: Context): State {
    const occurrence = { effect, stack: context.stack, transaction: null };
    const isOther = (other: Occurrence<DoubtEffect>): boolean => other.effect.may !== effect.may;
    if (effect.may === 'write') {
      for (const publish of state.publishes.keys) this.doubted.set(publish, occurrence);
      for (const other of state.doubts.keys) if (isOther(other)) this.unclear.add(other);
    } else if (effect.isTold || state.writes.keys.length > 0 || state.doubts.keys.some(isOther))
      this.unclear.add(occurrence);
    return withMemories(state, state.writes, state.doubts.with(occurrence, null));
  }

  private publish(published: PublishEffect, state: State, context: Context): State | null {
    const heard = classifyRetry(
      classifyByReplyUse(published, context.stack, this.around.disabledHeuristics),
      context.stack,
    );
    const asked = context.isTakenBack && heard.awaited && state.open.size === 0 ? asRequest(heard) : heard;
    const store = this.ahead.take(asked, context.stack);
    const isStoredAhead = store !== undefined && store.effect.ahead?.dispatch !== 'gets-id';
    const effect = store === undefined ? asked : { ...asked, event: store.effect.event, isStoredAhead };
    const isWithWrite =
      isStoredAhead &&
      store.transaction !== null &&
      (state.open.size > 0 || state.writes.keys.at(-1)?.transaction === store.transaction);
    if (store !== undefined && !(isStoredAhead && effect.transport === 'same-database')) {
      this.stores.push(
        ...withClassesOf(store, effect, findSplitDepth(state.writes.keys, context) >= context.stack.length),
      );
      // Only the relay sends it.
      if (isWithWrite && store.effect.ahead?.dispatch === 'is-left-out') return state;
    }
    if (context.isDelivered && effect.transport === 'in-process') return this.delivered(effect, state, context);
    const captured = capturedBy(effect, context);
    const transaction = captured === null ? null : outermostTransaction(state);
    const waitsFor =
      captured === null || transaction === null
        ? undefined
        : { transaction, commit: captured.end, isStored: captured.store !== null };
    const occurrence = {
      effect,
      waitsFor,
      defaultScope: captured?.defaultScope,
      joinsHook: effect.joins !== undefined && context.captures.some(({ joinsHook }) => joinsHook),
      stack: context.stack,
      transaction: effect.joins === undefined ? null : transactionOf(effect.joins, state, context),
      rows: context.rows.length === 0 ? undefined : context.rows,
      lastWrite: state.writes.keys.at(-1)?.step,
      splitDepth: findSplitDepth(state.writes.keys, context),
    };
    this.publishes.push(occurrence);
    // `store` has put the message into the table of `doctrine://`.
    if (isWithWrite && effect.transport === 'same-database') this.stored.add(occurrence);
    this.events?.publish(occurrence, state);
    if (captured?.store != null) this.stores.push({ ...captured.store, transaction, publish: occurrence });
    if (captured?.isSent === false) this.onlyStored.add(occurrence);
    if (state.writes.values.some((status) => status.kind === 'pending' && isStoredIn(occurrence, status.transaction)))
      this.stored.add(occurrence);
    for (const [index, write] of state.writes.keys.entries()) {
      const status = state.writes.values[index] as Status;
      // Code that reports its own failure says nothing of what others wrote before; of what it has done about the failure, it does.
      if (context.beforeFailure?.has(write) === true && write.stack !== context.stack && !isOfFailure(write)) continue;
      // A relay that deletes the events before it publishes them loses what it does not get to.
      const mark =
        write.effect.takesOut === true && status.kind === 'committed'
          ? null
          : findRelayMark(this.around, write, occurrence);
      if (mark !== null) this.noteRelay(occurrence, mark);
      else if (occurrence.joinsHook && write.effect.isHooked === true) this.stored.add(occurrence);
      else if (status.kind === 'pending' && status.transaction === waitsFor?.transaction)
        this.join({
          write,
          publish: occurrence,
          order: 'committed',
          commit: waitsFor.commit,
          isStored: waitsFor.isStored,
        });
      else
        this.join({
          write,
          publish: occurrence,
          order: status.kind,
          commit: status.kind === 'committed' ? status.by : null,
          isStored: occurrence.defaultScope !== undefined,
        });
    }
    for (const doubt of state.doubts.keys) if (doubt.effect.may === 'write') this.doubted.set(occurrence, doubt);
    return this.delivered(effect, this.flushAfterSend(occurrence, state, context), context);
  }

  /** Adds a publish to the state, and writes what the middleware of its bus then flushes. */
  private flushAfterSend(publish: Occurrence<PublishEffect>, state: State, context: Context): State {
    const { unflushed } = state;
    const publishes = state.publishes.with(publish, null);
    if (publish.effect.flushes !== true || unflushed === undefined) return { ...state, publishes };
    const atChange = deriveContext(context, { stack: unflushed.stack });
    if (publish.effect.joins === undefined) return this.write(unflushed.effect, { ...state, publishes }, atChange);
    // A message for the same database commits with that flush.
    if (state.writes.keys.length === 0) this.stored.add(publish);
    return { ...this.write(unflushed.effect, state, atChange), publishes };
  }

  /** What the subscribers of an in-process bus publish, they publish behind the writes of whoever announced it; what they write is their own. */
  private delivered(effect: PublishEffect, state: State, context: Context): State | null {
    // Who listens to the one stream of a bus of the project's own picks events from it.
    if (effect.isSignal === true && context.stack.at(-1)?.isOwnBus === true) return state;
    const stored = this.around.storedBy(effect);
    if (stored !== null) return this.write(stored, mayThrow(state, context), context);
    const calls = this.around
      .deliver(effect)
      .filter(({ callee }) => !context.stack.some((outer) => outer.callee === callee));
    if (effect.isRequest && effect.isSignal !== true)
      return calls.length === 0 ? state : this.dispatched(effect, calls, state, context);
    return this.heard(calls, state, context);
  }

  private heard(all: readonly CallNode[], state: State, context: Context): State {
    const calls = all.filter(({ body }) => this.around.passesOn(body));
    const written = this.writes.length;
    const inner: Context = deriveContext(context, { isDelivered: true, thrown: null });
    const start =
      calls.length === 0 || state.writes.keys.length > 0
        ? state
        : this.writtenBeside(
            all.filter((call) => !calls.includes(call)),
            state,
            inner,
          );
    let { publishes } = state;
    for (const call of calls) {
      const end = this.call(call, { ...start, publishes: NOTHING_YET.publishes, doubts: NOTHING_YET.doubts }, inner);
      if (end !== null) publishes = publishes.merge([end.publishes]);
    }
    this.writes.length = written;
    return calls.length === 0 ? state : { ...state, publishes };
  }

  /** What the other subscribers of an event write that its announcer has not written: nobody waits for that, and the event goes on all the same. */
  private writtenBeside(others: readonly CallNode[], state: State, context: Context): State {
    const before = { ...state, publishes: NOTHING_YET.publishes, doubts: NOTHING_YET.doubts };
    const ends = others
      .filter(({ body }) => hasKind(kindsIn(body), 'write'))
      .flatMap((call) => this.call({ ...call, isGuess: true }, before, context) ?? []);
    return notWaitedFor(merge([before, ...ends]) ?? before, before, null);
  }

  /** A command is a call of its handler, or of one of several that the code doesn't tell apart. */
  private dispatched(effect: PublishEffect, calls: readonly CallNode[], state: State, context: Context): State | null {
    const inner = effect.awaited ? context : deriveContext(context, { thrown: null });
    const end = merge(calls.flatMap((call) => this.call(call, state, inner) ?? []));
    return end === null || effect.awaited ? end : notWaitedFor(end, state, null);
  }

  private scope(node: Extract<Node, { kind: 'scope' }>, state: State, outer: Context): State | null {
    const context = insideScope(node, outer);
    if (node.isOfConnection === true && (outermostTransaction(state) !== null || node.capture?.classes === 'call')) {
      const returned: State[] = [];
      return merge([this.run(node.body, state, deriveContext(context, { returned })), ...returned]);
    }
    const ambient =
      node.ambient === 'no'
        ? context.ambient
        : { transaction: node.transaction, joins: node.ambient, holdsOthers: node.holdsOthers === true };
    const isJoined =
      context.ambient !== null && (node.ambient !== 'no' || context.ambient.holdsOthers) && node.isOwn !== true;
    if (isJoined) return this.run(node.body, state, context); // REQUIRED: the outer transaction goes on
    const thrown: State[] = [];
    const returned: State[] = [];
    const opened = begin(state, node.transaction, isWithinItself(node.transaction, context));
    const end = this.run(node.body, opened, deriveContext(context, { ambient, thrown, returned }));
    for (const each of thrown) context.thrown?.push(settle(each, node.transaction, null));
    const done = merge([...returned, end]);
    if (done === null) return null;
    return this.runDeferred(
      node.transaction,
      settle(done, node.transaction, { span: node.span ?? node.transaction.site.span, line: node.line, isEnd: true }),
      outer,
    );
  }

  /** Keeps what runs after a commit for that, the innermost one where nothing says which; where no transaction is known to be open, it runs at once. */
  private deferred(
    { body, transaction: ref }: Extract<Node, { kind: 'deferred' }>,
    state: State,
    context: Context,
  ): State | null {
    const isOpen = 'transaction' in ref && state.open.has(ref.transaction);
    // The handle that came with an event is of whoever announced that.
    const isOfEvent =
      'transaction' in ref && !state.ended.has(ref.transaction) && context.stack.some(({ bus }) => bus !== undefined);
    const transaction = isOpen
      ? ref.transaction
      : (context.ambient?.transaction ?? (ref.kind === 'none' || isOfEvent ? [...state.open].at(-1) : undefined));
    if (transaction === undefined && 'transaction' in ref) {
      // Whoever opened it commits it later on, and then this runs; what follows here comes before that.
      this.run(body, committedElsewhere(state, ref.transaction), context);
      return state;
    }
    if (transaction === undefined) return this.run(body, state, context);
    this.waiting.set(transaction, [...(this.waiting.get(transaction) ?? []), { body, stack: context.stack }]);
    return state;
  }

  private runDeferred(transaction: Transaction, committed: State, context: Context): State | null {
    let state: State | null = committed;
    for (const { body, stack } of this.waiting.get(transaction) ?? [])
      state = state === null ? null : this.run(body, state, deriveContext(context, { stack }));
    this.waiting.delete(transaction);
    return state;
  }

  private call(node: CallNode, state: State, context: Context): State | null {
    const returned: State[] = [];
    const thrown = context.thrown === null ? null : [];
    const steps = this.isShared ? (this.visited + context.steps) / 2 : context.steps;
    const inner: Context = deriveContext(context, {
      steps,
      stack: context.stack.concat([node]),
      beforeFailure: null,
      isTakenBack: context.isTakenBack && !node.detached,
      thrown,
      returned,
      breaks: null,
      continues: null,
      leaving: null,
    });
    const end = this.run(this.around.condensed(this.around.bodyToFollow(node, state, context)), state, inner);
    if (thrown !== null && thrown.length > 0) context.thrown?.push(...failedIn(thrown, state));
    this.ends.keep(node, returned, end);
    return returned.length === 0 ? end : merge([...returned, end]);
  }

  /** `first.then(fulfilled, rejected).finally(settled)`: what follows runs when the first is done, whoever waits for the chain. */
  private chain(node: Extract<Node, { kind: 'chain' }>, state: State, context: Context): State | null {
    const thrown: State[] = [];
    const first = this.run(node.first, state, deriveContext(context, { thrown }));
    const fulfilled = first === null ? null : this.run(node.fulfilled, waitFor(first, null), context);
    const caught = caughtOf(thrown, state);
    const rejected = node.rejected === null || caught === null ? null : this.run(node.rejected, caught, context);
    if (node.rejected === null) context.thrown?.push(...thrown);
    return merge([fulfilled, rejected]);
  }

  private tryBlock(node: Extract<Node, { kind: 'try' }>, state: State, outer: Context): State | null {
    const thrown: State[] = [];
    const isFinished = node.finalizer.length > 0;
    const context = isFinished ? deriveContext(outer, { returned: [] }) : outer;
    const end = this.run(
      node.block,
      state,
      deriveContext(context, { thrown, isTakenBack: isTakenBack(node.handler, context) }),
    );
    const caught = node.handler === null ? null : caughtOf(thrown, state);
    const written = this.writes.length;
    const handled = node.handler === null || caught === null ? null : this.run(node.handler, caught, context);
    noteDealtWith(node.handler ?? [], this.writes.slice(written));
    if (node.handler === null && outer.thrown !== null) outer.thrown.push(...thrown);
    const after = merge([end, handled]);
    if (!isFinished) return after;
    // A `return` goes through it as well: `try { return await work(); } finally { await transaction.commit(); }`.
    const { returned } = context;
    const finished = this.run(node.finalizer, merge([after, ...returned, ...thrown.slice(-1)]) ?? state, outer);
    if (returned.length > 0 && finished !== null) outer.returned.push(finished);
    return after === null ? null : finished;
  }
}
