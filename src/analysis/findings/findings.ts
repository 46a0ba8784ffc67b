import { createHash } from 'node:crypto';
import type {
  Entry,
  Finding,
  FunctionRef,
  Handler,
  MessageExpression,
  Publish,
  PublishRoute,
  Transport,
  Write,
} from '../../core/finding.js';
import type { DisabledHeuristics } from '../../core/heuristic.js';
import { mergeJobs, UNNAMED_JOB } from '../../core/jobs.js';
import { isWithin, type CallSite, type Span } from '../../core/place.js';
import { withSeparateWrites } from '../../core/protection.js';
import type { Warning } from '../../core/warning.js';
import type { CallNode, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import type { ScopeCalls } from '../models/libraries/scope-calls.js';
import { hasStoredHandle } from '../interpreter/stored-handles.js';
import { isOnlyDeclared } from '../interpreter/transaction-handles.js';
import type { Walk } from '../paths/walk-result.js';
import { spanKey } from '../symbols/keys.js';
import type { WaySpans } from '../warnings/lower.js';
import type { FindSideEffect } from '../warnings/side-effects.js';
import { withoutSideEffects } from './announced.js';
import type { IsAboutWrite } from './caller-writes.js';
import { atDepths, depthsOf, isCallersWrite, meetingDepth } from './depths.js';
import { whereWritten } from './kept-callbacks.js';
import type { IsObserved } from './observers.js';
import { oneOfEach, type Way } from './one-of-several.js';
import { findStoringEvent } from './outbox-events.js';
import { hasScope, hasStoredCall, splitPairs, writesApart } from './publisher-writes.js';
import type { IsShortcut } from './shortcuts.js';
import { isBehindLookup, isIncidental, isOfUnitOfWork } from './units-of-work.js';
import { witnessOf, type Source } from './witness.js';

/** An entry of the project and what a run of it does. Its pairs are left to the findings: there may be very many. */
export interface EntryWalk {
  readonly ref: FunctionRef;
  readonly entry: Entry;
  readonly walk: Omit<Walk, 'pairs' | 'writes'>;
  /** Publishes that only the start of the service joins with a write. */
  readonly atStart: ReadonlySet<Occurrence<PublishEffect>>;
  /** The interpreter or the walk ran out of steps, so effects may be missing. */
  readonly isCut?: boolean;
}

/** What several entries, or several classes, do with one publish of one handler. */
interface Group {
  readonly entry: EntryWalk;
  publish: Occurrence<PublishEffect>;
  /** The publish as each run saw it: where it goes may differ. */
  readonly effects: Set<PublishEffect>;
  /** Every way from the handler to the publish, by its exact key. Only the shortest is shown. */
  readonly ways: Map<string, WaySpans>;
  readonly depth: number;
  readonly pairs: Pair[];
  /** Places in `pairs`, by what tells them apart. */
  readonly known: Map<WriteEffect, number[]>;
  /** In every run, only a setting puts the publish in the place of a write to the project's own outbox. */
  isShortcut: boolean;
  logWrites?: readonly Span[];
  /** Set if in no run the message announces a write. */
  sideEffect?: Warning;
}

/** What all entries are found to do wrong, as far as they were added. */
export interface FindingGroups {
  /** Adds what an entry does. */
  add(entry: EntryWalk, pairs: readonly Pair[]): void;
  /** One finding for each handler and publish, whatever the number of entries that reach it; none for an event on which its subscribers only look. */
  findings(source: Source, isObserved: IsObserved): Finding[];
  /** Returns all the ways to publish that one of those findings stands for. */
  listWays(finding: Finding): readonly WaySpans[];
  /** Returns its writes, and its publishes with those that the same call may make instead. */
  listEffects(finding: Finding): {
    readonly writes: readonly WriteEffect[];
    readonly publishes: readonly PublishEffect[];
  };
}

/** Starts with none. */
export function findingGroups(
  {
    isAboutWrite,
    isShortcut,
    findSideEffect,
  }: { readonly isAboutWrite: IsAboutWrite; readonly isShortcut: IsShortcut; readonly findSideEffect: FindSideEffect },
  scopeCalls: ScopeCalls,
  disabled: DisabledHeuristics,
): FindingGroups {
  const groups = new Map<string, Group>();
  const settled = new Set<string>();
  /** Callers whose own write is lost with the event of a helper that is a finding itself. */
  const callers = new Set<Group>();
  /** The publishers that only note their event in a log table, and whose callers are the handlers. */
  const loggers = new Set<string>();
  const groupsById = new Map<string, readonly Group[]>();
  const rivalsById = new Map<string, readonly Group[]>();
  return {
    listEffects: ({ id }) => ({
      writes: (groupsById.get(id) ?? []).flatMap(({ known }) => [...known.keys()]),
      publishes: (rivalsById.get(id) ?? []).flatMap(({ effects }) => [...effects]),
    }),
    listWays: ({ id }) => (groupsById.get(id) ?? []).flatMap(({ ways }) => [...ways.values()]),
    add(entry, pairs) {
      const pairsOf = Map.groupBy(pairs, ({ publish }) => publish);
      for (const publish of entry.walk.publishes) {
        if (publish.effect.isRequest || !pairsOf.has(publish)) continue;
        for (const found of whereWritten(publish, (pairsOf.get(publish) ?? []).filter(isOneOperation))) {
          const handlerOf = (depth: number): Span => handlerAt(entry, found.publish.stack, depth).span;
          const { announced, logged } = splitPairs(found.pairs, scopeCalls, disabled);
          const met = { ...found, ...withoutSideEffects(announced, findSideEffect, handlerOf) };
          const add = (own: { depth: number; pairs: readonly Pair[] }): Group => {
            const group = addTo(groups, entry, met.publish, { ...own, sideEffect: met.sideEffect });
            if (logged.length > 0) group.logWrites = logged.map(({ write }) => write.effect.span);
            group.isShortcut &&= isShortcut(publish, entry.walk.publishes);
            return group;
          };
          const { depths, isSettled } = depthsOf(met.pairs);
          for (const pair of logged)
            loggers.add(settledKey(met.publish.effect, { span: handlerOf(meetingDepth(pair)) }));
          if (isSettled && met.sideEffect === undefined)
            settled.add(settledKey(met.publish.effect, { span: handlerOf(depths[0] as number) }));
          for (const each of atDepths(met.pairs, depths, handlerOf)) add(each);
          const innermost = depths[0] as number;
          // The nearest caller that writes: the functions between it and the helper are wrappers.
          const depth = met.pairs.map(meetingDepth).reduce((a, b) => (b < innermost ? Math.max(a, b) : a), -1);
          // Outside a scope, a stored call is an ordinary one.
          const storesCall = ({ publish: { stack } }: Pair): boolean =>
            hasStoredCall(stack.slice(depth, innermost), scopeCalls) && hasScope(handlerOf(depth), scopeCalls);
          const own = met.pairs.filter(
            (pair) =>
              meetingDepth(pair) === depth &&
              (pair.storedBy?.cover === 'shared' ||
                (isCallersWrite(pair, innermost) && (isAboutWrite(pair, depth, innermost) || storesCall(pair)))),
          );
          if (own.length > 0 && !depths.includes(depth) && !isWithin(handlerOf(innermost), handlerOf(depth)))
            callers.add(add({ depth, pairs: own }));
        }
      }
    },
    findings(source, isObserved) {
      for (const key of loggers) settled.delete(key);
      const ordinals = new Map<string, number>();
      const isOpen = ({ effects, entry, publish, depth, pairs }: Group): boolean => {
        const handler = refAt(entry, publish.stack, depth);
        if (loggers.has(settledKey(publish.effect, handler))) return false;
        return [...effects].some(
          (effect) =>
            !isObserved(effect, pairs.every((pair) => isGivenWork(pair, depth, handler)) ? undefined : handler),
        );
      };
      // Another run may not tell all that such a function writes: its callers add nothing all the same.
      const isSettledBelow = ({ entry, publish, depth }: Group): boolean => {
        const own = handlerAt(entry, publish.stack, depth).span;
        return publish.stack
          .slice(depth)
          .some(({ home }) => !isWithin(own, home.span) && settled.has(settledKey(publish.effect, home)));
      };
      const wayOf = ({ publish, depth }: Group): Way => ({ calls: publish.stack.slice(depth), effect: publish.effect });
      const open = [...new Set(groups.values())].filter(
        (group) => isOpen(group) && (callers.has(group) || !isSettledBelow(group)),
      );
      const kept = new Set(
        oneOfEach(open, wayOf, ({ effects }) => same([...effects], ({ destination }) => destination)),
      );
      const toCallKey = ({ publish: { stack, effect }, depth }: Group): string =>
        spanKey((stack[depth] ?? effect).span);
      const dropped = Map.groupBy(
        open.filter((group) => !kept.has(group)),
        toCallKey,
      );
      return [...kept]
        .map((group) => {
          const finding = toFinding(group, source, ordinals, scopeCalls);
          const rivals = [group, ...(dropped.get(toCallKey(group)) ?? [])];
          const all = rivals.filter(({ publish }) => publish.effect.bus === finding.publish.bus);
          rivalsById.set(finding.id, rivals);
          groupsById.set(finding.id, all);
          return withJobs(withSideEffect(finding, all), all);
        })
        .sort(byPlace);
    },
  };
}

/** Lowers an error to a warning if on none of its ways the message announces a write. */
function withSideEffect(finding: Finding, groups: readonly Group[]): Finding {
  const sideEffect = groups.every((group) => group.sideEffect !== undefined) ? groups[0]?.sideEffect : undefined;
  return sideEffect === undefined || finding.severity !== 'error'
    ? finding
    : { ...finding, severity: 'warning', warning: sideEffect };
}

/** Adds the job names of all the ways to publish that a finding stands for. */
function withJobs(finding: Finding, groups: readonly Group[]): Finding {
  const { jobs } = mergeJobs(groups.flatMap(({ effects }) => [...effects]));
  if (jobs === undefined) return finding;
  const [job = UNNAMED_JOB] = jobs.length === 1 ? jobs : [];
  return { ...finding, publish: { ...finding.publish, jobs, ...(job === UNNAMED_JOB ? {} : { job }) } };
}

/** Whether a handler has written only by what another class gave it to do, `breaker.run(() => orders.save(order))`: then what it tells of itself is nothing about the data. */
function isGivenWork({ write }: Pair, depth: number, { className }: FunctionRef): boolean {
  const call = write.stack[depth];
  return call !== undefined && call.home !== call.callee && call.home.className !== className;
}

/** A function that always writes before it publishes at a place. */
function settledKey({ span }: PublishEffect, { span: fn }: Pick<FunctionRef, 'span'>): string {
  return `${span.file}:${span.start}<${fn.file}:${fn.start}`;
}

function addTo(
  groups: Map<string, Group>,
  entry: EntryWalk,
  publish: Occurrence<PublishEffect>,
  { depth, pairs, sideEffect }: Pick<Group, 'depth' | 'sideEffect'> & { readonly pairs: readonly Pair[] },
): Group {
  const [exact, near] = groupKeys(entry, publish, depth);
  const known = groups.get(exact) ?? groups.get(near);
  const group: Group = known ?? {
    entry,
    publish,
    effects: new Set(),
    ways: new Map(),
    depth,
    pairs: [],
    known: new Map(),
    isShortcut: true,
    sideEffect,
  };
  if (sideEffect === undefined) group.sideEffect = undefined;
  if (group.entry === entry && group.depth === depth && publish.stack.length < group.publish.stack.length)
    shorten(group, publish);
  // Another class may publish another event there: a witness tells that of its own write.
  const own = { ...group.publish, effect: publish.effect };
  for (const pair of pairs)
    addPair(group, known === undefined ? pair : { ...atDepthOf(known, pair, depth), publish: own });
  group.effects.add(publish.effect);
  if (!group.ways.has(exact))
    group.ways.set(
      exact,
      [...publish.stack.slice(depth), publish.effect].map(({ span }) => span),
    );
  groups.set(exact, group).set(near, group);
  return group;
}

/** There is a shorter way to the same publish: that one is shown. */
function shorten(group: Group, publish: Occurrence<PublishEffect>): void {
  group.publish = publish;
  group.pairs.forEach((pair, index) => {
    group.pairs[index] = { ...pair, publish };
  });
}

/** Of pairs that only the way to the write tells apart, the one with the shortest is kept. */
function addPair({ pairs, known, depth }: Group, pair: Pair): void {
  const { write, order } = pair;
  const isGuess = (stack: readonly CallNode[]): boolean => stack.slice(depth).some((call) => call.isGuess);
  const places = known.get(write.effect) ?? [];
  const place = places.find((index) => {
    const other = pairs[index] as Pair;
    return (
      other.order === order &&
      other.write.transaction === write.transaction &&
      other.write.stack[depth]?.span.start === write.stack[depth]?.span.start &&
      isGuess(other.write.stack) === isGuess(write.stack)
    );
  });
  if (place === undefined) known.set(write.effect, [...places, pairs.push(pair) - 1]);
  else if (write.stack.length < (pairs[place] as Pair).write.stack.length) pairs[place] = pair;
}

/** A pair of another entry, which may have called the handler from further up: as the first entry would have met it. */
function atDepthOf({ publish, depth }: Group, pair: Pair, own: number): Pair {
  if (own === depth) return pair;
  const stackOf = (stack: readonly CallNode[]): readonly CallNode[] => [
    ...publish.stack.slice(0, depth),
    ...stack.slice(own),
  ];
  return {
    ...pair,
    write: { ...pair.write, stack: stackOf(pair.write.stack) },
    publish: { ...pair.publish, stack: stackOf(pair.publish.stack) },
  };
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** A write that comes after the publish and this many calls below the handler belongs to a later step, such as a lookup that keeps its own books. */
const LATER_STEP = 4;

function isOneOperation(pair: Pair): boolean {
  if (isOfUnitOfWork(pair) && isBehindLookup(pair, meetingDepth(pair))) return false;
  return pair.order !== 'after' || pair.write.stack.length - meetingDepth(pair) <= LATER_STEP;
}

/** Whether what is lost behind a call that is too large to follow is one operation all the same: far below the handler, any of many steps may have been meant. */
export function isNearLoss(pair: Pair): boolean {
  const isOwnWrite = pair.write.stack.length === meetingDepth(pair);
  return (pair.order !== 'after' || isOwnWrite) && pair.publish.stack.length - meetingDepth(pair) <= LATER_STEP;
}

/** What makes a finding: the way to the publish; of an event that a call of the handler publishes in several ways, the first. */
function groupKeys(
  entry: EntryWalk,
  { stack, effect }: Occurrence<PublishEffect>,
  depth: number,
): readonly [exact: string, near: string] {
  const keyOf = (spans: readonly Span[]): string => spans.map((span) => `${span.file}:${span.start}`).join('>');
  const handler = handlerAt(entry, stack, depth).span;
  const calls = stack.slice(depth).map((call) => call.span);
  // Calls in a chain begin at one place: `redis.multi().publish(…).publish(…)`.
  const which = `-${effect.span.end}#${effect.part ?? 0}`;
  return [
    keyOf([handler, ...calls, effect.span]) + which,
    `${keyOf([handler, ...calls.slice(0, 1), effect.span])}${which}#${effect.destination ?? ''}`,
  ];
}

/** The function at a depth of a stack: the entry, or the home of the call there. */
export function handlerAt(entry: EntryWalk, stack: readonly CallNode[], depth: number): Handler {
  const ref = refAt(entry, stack, depth);
  return { file: ref.file, line: ref.line, name: ref.name, entry: entry.entry, span: ref.span };
}

function refAt({ ref }: EntryWalk, stack: readonly CallNode[], depth: number): FunctionRef {
  return depth === 0 ? ref : (stack[depth - 1]?.home ?? ref);
}

function toFinding(
  { entry, publish, effects, depth, pairs: all, isShortcut, logWrites }: Group,
  source: Source,
  ordinals: Map<string, number>,
  scopeCalls: ScopeCalls,
): Finding {
  const handler = handlerAt(entry, publish.stack, depth);
  const pairs = all.filter((pair) => !isOpenAfterAll(pair, all));
  const own = pairs.filter((pair) => !(isOfUnitOfWork(pair) && isIncidental(pair, depth)));
  const deciding = own.length > 0 ? own : pairs;
  const isLost = deciding.some(
    (pair) => pair.order === 'committed' && !isBeside(pair, pairs) && !isOfRunBefore(pair, pairs),
  );
  const decisive = deciding.filter((pair) => (pair.order === 'committed') === isLost);
  const writes = uniqueWrites(pairs, depth);
  const out = { ...toPublish(publish, [...effects], depth), transport: transportOf(publish.effect, decisive) };
  // In a transaction, the dispatch of a stored instance waits for the commit.
  const isStoredAhead = publish.effect.isStoredAhead === true && isStored(entry.walk, publish, pairs);
  const stage =
    isStoredAhead ||
    (isLost && isStored(entry.walk, publish, decisive)) ||
    pairs.every((pair) => pair.isStored === true)
      ? (publish.defaultScope?.stage ?? 'dual-publish')
      : ('legacy' as const);
  const protection = stage === 'legacy' ? undefined : publish.defaultScope?.protection;
  const hasSeparateWrites = writesApart(pairs, depth, scopeCalls);
  const calls = publish.stack.slice(depth);
  const isGuess =
    [...calls, ...decisive.flatMap((pair) => pair.write.stack.slice(depth))].some((call) => call.isGuess) ||
    decisive.every(
      (pair) => pair.write.isElsewhere === true || pair.write.effect.isHandedIn || pair.write.effect.isPerhaps === true,
    );
  const { transport, hasAddress = false } = publish.effect;
  const byName =
    (transport === 'unknown' && !hasAddress) || decisive.every((pair) => pair.write.effect.isGuess === true);
  const isConfirmedGuess =
    !byName &&
    (hasAddress || decisive.every(({ write: { effect } }) => effect.hasRepository === true || effect.isGuess === true));
  const mayBeUncommitted = (pair: Pair): boolean =>
    isPendingInAnotherRun(pair, pairs) || mayUseStoredHandle(pair, handler);
  const event = findStoringEvent(handler.span, pairs, scopeCalls);
  return {
    id: fingerprint(handler, out, ordinals),
    kind: isLost || isStoredAhead ? 'lost-event' : 'phantom-event',
    handler,
    publish: out,
    writes,
    stage,
    ...withSeparateWrites(protection, hasSeparateWrites),
    ...(isStoredAhead && protection === undefined && { protection: hasSeparateWrites ? 'last-write' : 'all-writes' }),
    ...(hasSeparateWrites && { hasSeparateWrites }),
    ...(isLost && decisive.some(mayBeUncommitted) && { mayBeUncommitted: true }),
    ...(event !== undefined && { event }),
    ...(logWrites !== undefined && { logWrites }),
    ...(isShortcut && { bypassesOwnOutbox: true }),
    ...(isConfirmedGuess && { isConfirmedGuess }),
    severity: stage === 'legacy' && !byName && !isShortcut && transport !== 'in-process' ? 'error' : 'warning',
    confidence: byName ? 'low' : isGuess || hasAddress ? 'medium' : 'high',
    witness: witnessOf(handler, shownOf(decisive, isLost), depth, source).map((step) => {
      if (step.role !== 'crash') return step;
      if (stage === 'dual-publish' && protection !== 'gap')
        return { ...step, text: 'a crash here loses nothing: the event is in the outbox' };
      return isShortcut ? { ...step, text: `only if a setting turns your outbox off: ${step.text}` } : step;
    }),
  };
}

/** Whether a write is taken for committed at once as nobody knows the handle that it is given, and another entry that gets there has a transaction open. */
function isOpenAfterAll(pair: Pair, pairs: readonly Pair[]): boolean {
  const { effect, transaction } = pair.write;
  return (
    pair.order === 'committed' &&
    transaction === null &&
    (effect.isHandedIn || isOnlyDeclared(effect.transaction)) &&
    isPendingInAnotherRun(pair, pairs)
  );
}

function isPendingInAnotherRun({ write: { effect } }: Pair, pairs: readonly Pair[]): boolean {
  return pairs.some((other) => other.order === 'pending' && spanKey(other.write.effect.span) === spanKey(effect.span));
}

/** Whether a transaction around the handler is open at a write, and has left its handle where the write may find it. */
function mayUseStoredHandle({ write: { transaction, during = new Set() } }: Pair, handler: Handler): boolean {
  return (
    transaction === null && [...during].some((open) => hasStoredHandle(open) && !isWithin(open.site.span, handler.span))
  );
}

/** Whether a write is committed by itself while the transaction is open that the event tells of: `tx.order.create(…)`, `db.auditLog.create(…)`, and then the event, before the one is committed. */
function isBeside({ write }: Pair, pairs: readonly Pair[]): boolean {
  return pairs.some(
    (other) =>
      other.order === 'pending' &&
      other.write.transaction !== null &&
      write.during?.has(other.write.transaction) === true,
  );
}

/** Whether the write was first met behind the publish, and then before it: another run of the same calls has done it there. */
function isOfRunBefore(pair: Pair, pairs: readonly Pair[]): boolean {
  const { write } = pair;
  return pairs
    .slice(0, pairs.indexOf(pair))
    .some(
      (other) =>
        other.order === 'after' &&
        other.write.effect === write.effect &&
        other.write.stack.length === write.stack.length &&
        other.write.stack.every((call, index) => call === write.stack[index]),
    );
}

/** How many calls further down a write may lie than another one to be shown instead. */
const FURTHER_DOWN = 1;

/** The pair that proves a finding: the write next to the publish, unless others are much nearer to the handler. */
function shownOf(pairs: readonly Pair[], isLost: boolean): Pair {
  const nearest = Math.min(...pairs.map(({ write }) => write.stack.length));
  const near = pairs.filter(({ write }) => write.stack.length <= nearest + FURTHER_DOWN);
  return near[isLost ? near.length - 1 : 0] as Pair;
}

/** A queue in a database that the writes are not in is one more broker. */
function transportOf({ transport, database }: PublishEffect, pairs: readonly Pair[]): Transport {
  const isThere = ({ write }: Pair): boolean =>
    write.effect.database === undefined ? database !== 'mongodb' : write.effect.database === database;
  return transport === 'same-database' && database !== undefined && !pairs.some(isThere) ? 'broker' : transport;
}

/** The same event is stored in the transaction of the write. */
function isStored(walk: EntryWalk['walk'], publish: Occurrence<PublishEffect>, pairs: readonly Pair[]): boolean {
  return (
    publish.effect.event !== null &&
    walk.stores.some(
      (store) =>
        store.effect.event === publish.effect.event &&
        store.transaction !== null &&
        pairs.some((pair) => pair.write.transaction === store.transaction),
    )
  );
}

function uniqueWrites(pairs: readonly Pair[], depth: number): Write[] {
  const byPlace = new Map<string, Write>();
  const sites = new Map<string, Map<string, Write['transaction']>>();
  for (const { write, order } of pairs) {
    const { effect } = write;
    const path = pathOf(write.stack, depth);
    // One entry for each write and the call in the handler that leads to it, whatever lies between.
    const key = [path[0]?.span, effect.span]
      .map((span) => (span === undefined ? '' : `${span.file}:${span.start}`))
      .join('>');
    const site = write.transaction?.site ?? null;
    const seen = sites.get(key) ?? new Map<string, Write['transaction']>();
    sites.set(key, seen.set(site === null ? '' : `${site.span.file}:${site.span.start}`, site));
    const known = byPlace.get(key);
    // Where runs differ, what decides the finding.
    if (
      known !== undefined &&
      (known.order === 'committed' || order !== 'committed') &&
      known.path.length <= path.length
    )
      continue;
    byPlace.set(key, {
      file: effect.span.file,
      line: effect.line,
      orm: effect.orm,
      operation: effect.operation,
      target: effect.target,
      path,
      span: effect.span,
      receiver: effect.receiver,
      transaction: site,
      order,
      ...(effect.listenersBefore && { listenersBefore: effect.listenersBefore }),
    });
  }
  return [...byPlace].map(([key, write]) => {
    const transactions = [...(sites.get(key)?.values() ?? [])];
    return transactions.length > 1 ? { ...write, transactions } : write;
  });
}

function pathOf(stack: readonly CallNode[], depth: number): CallSite[] {
  return stack.slice(depth).map((call) => ({
    file: call.span.file,
    line: call.line,
    function: call.caller.name,
    span: call.span,
    ...(call.bus === undefined ? {} : { bus: call.bus }),
  }));
}

function toPublish(
  { effect, stack }: Occurrence<PublishEffect>,
  effects: readonly PublishEffect[],
  depth: number,
): Publish {
  const calls = stack.slice(depth);
  return {
    file: effect.span.file,
    line: effect.line,
    bus: effect.bus,
    transport: effect.transport,
    destination: same(effects, (each) => each.destination),
    awaited: (effect.awaited || effect.isConfirmed === true) && calls.every((call) => !call.detached),
    path: pathOf(stack, depth),
    span: effect.span,
    message: messageInHandler(effect, calls),
    route: commonRoute(effects),
    isCommand: effect.isCommand,
    ...messageClassesOf(effects),
  };
}

function messageClassesOf(effects: readonly PublishEffect[]): Pick<Publish, 'messageClasses'> {
  const names = effects.flatMap(({ messageClasses = [] }) => messageClasses.map(({ name }) => name));
  return names.length === 0 ? {} : { messageClasses: [...new Set(names)].sort() };
}

/** What all runs agree on; null where they differ. */
function same(effects: readonly PublishEffect[], read: (effect: PublishEffect) => string | null): string | null {
  const [first, ...others] = effects.map(read);
  return first !== undefined && others.every((value) => value === first) ? first : null;
}

function commonRoute(effects: readonly PublishEffect[]): PublishRoute {
  const read = (field: Exclude<keyof PublishRoute, 'transport' | 'varies'>): string | null =>
    same(effects, ({ route }) => route[field]);
  const [first] = effects as [PublishEffect];
  return {
    transport: first.route.transport,
    client: read('client'),
    pattern: read('pattern'),
    exchange: read('exchange'),
    routingKey: read('routingKey'),
    queue: read('queue'),
    ...(effects.some(({ route }) => route.varies === true) ? { varies: true } : {}),
  };
}

/** The message, as the handler writes it: followed from the publish up through parameters. */
function messageInHandler(effect: PublishEffect, calls: readonly CallNode[]): MessageExpression | null {
  let { message, messageParameter: parameter } = effect;
  const encoding = message?.encoding ?? 'plain';
  for (const call of [...calls].reverse()) {
    const argument = parameter === null ? undefined : call.args[parameter];
    if (argument === undefined) return null;
    message = { span: argument.span, encoding };
    parameter = argument.parameter;
  }
  return message;
}

function byPlace(x: Finding, y: Finding): number {
  return (
    compare(x.handler.file, y.handler.file) ||
    x.handler.line - y.handler.line ||
    x.publish.line - y.publish.line ||
    compare(x.id, y.id)
  );
}

/** Stable over edits that leave the names alone; an ordinal tells equal ones apart. */
function fingerprint(handler: Handler, publish: Publish, ordinals: Map<string, number>): string {
  const symbols = [
    handler.file,
    handler.name,
    publish.bus,
    publish.destination ?? '',
    publish.file,
    ...publish.path.map((site) => site.function),
  ].join('\0');
  const ordinal = ordinals.get(symbols) ?? 0;
  ordinals.set(symbols, ordinal + 1);
  return createHash('sha256').update(`${symbols}\0${ordinal}`).digest('hex').slice(0, 12);
}
