import { OUTBOX, type Finding, type FunctionRef, type SafePublish, type SafeReason } from '../../core/finding.js';
import type { DisabledHeuristics, HeuristicId } from '../../core/heuristic.js';
import { mergeJobs, type JobNames } from '../../core/jobs.js';
import { oncePerObject } from '../../core/memo.js';
import { withSeparateWrites } from '../../core/protection.js';
import type { CallNode, DoubtEffect, Gap, PublishEffect } from '../domain/effects.js';
import type { Occurrence } from '../domain/occurrences.js';
import { OBSERVING_SUBSCRIBER } from '../heuristics/observers.js';
import { findObservedRule } from '../paths/bookkeeping.js';
import { spanKey } from '../symbols/keys.js';
import { handlerAt, type EntryWalk } from './findings.js';
import type { IsObserved } from './observers.js';
import type { FindOutsideCaller } from './outside-callers.js';
import type { FindUnseenCaller } from './unseen-callers.js';

/** What is known of files and events beside the walks. */
interface Judgements {
  readonly isRelay: (file: string) => boolean;
  /** Whether a file is part of the generated outbox. */
  readonly isGenerated: (file: string) => boolean;
  /** Whether all that the subscribers of an event do is to look on. */
  readonly isObserved: IsObserved;
  /** The same, without trusting the names of what the subscribers call. */
  readonly isKnownObserved: IsObserved;
  readonly disabledHeuristics: DisabledHeuristics;
  readonly findUnseenCaller: FindUnseenCaller;
  readonly findOutsideCaller: FindOutsideCaller;
  /** Whether some call of a function lies beyond a limit of the analysis. */
  readonly isUnfollowed: (ref: FunctionRef) => boolean;
  /** Whether a closure is put into a list or a map, and no code is seen to run it. */
  readonly isOnlyStored: (ref: FunctionRef) => boolean;
}

/** A publish that is neither a finding nor proved safe. */
export interface Undecided {
  readonly publish: Occurrence<PublishEffect>;
  /** The publish, or the call that leads to it. */
  readonly place: { readonly span: CallNode['span']; readonly line: number };
  /** `distant-write`: a path joins it with a write, but too loosely for a finding. */
  readonly cause:
    | { readonly kind: 'doubt'; readonly doubt: DoubtEffect }
    | { readonly kind: 'unseen-caller'; readonly callee: string; readonly gap: Gap }
    | { readonly kind: 'outside-caller'; readonly hint: string; readonly unpaired: SafePublish }
    | { readonly kind: 'cut-short'; readonly entry: string }
    | { readonly kind: 'unfollowed'; readonly callee: string }
    | { readonly kind: 'across-rounds' | 'distant-write' | 'stored-callback' };
}

/** The publishes that are no findings. No place is in both lists. */
export interface Classified {
  readonly safe: readonly SafePublish[];
  readonly undecided: readonly Undecided[];
}

/** Sorts every publish that was seen and is no finding into safe, with the reason, or undecided. Stores of the outbox are safe. */
export function classifyPublishes(
  entries: readonly EntryWalk[],
  findings: readonly Finding[],
  asked: Judgements,
): Classified {
  // Who is called on the way of a finding may be an entry as well: a subscriber, which by itself writes nothing.
  const joined = new Set(
    findings.flatMap(({ publish }) => [publish, ...publish.path].map(({ span }) => spanKey(span))),
  );
  const findPlace = oncePerObject((publish: Occurrence<PublishEffect>) => placeOf(publish, joined));
  const doubtful = doubtfulPlaces(entries, findPlace, asked);
  const safe = new Map<string, SafePublish>();
  const undecided = new Map<string, Undecided>();
  // By place: one entry may have no write at all, and another only one that a rule dismisses.
  const rules = new Map<string, HeuristicId>();
  const jobs = new Map<string, JobNames>();
  for (const entry of entries) {
    for (const publish of entry.walk.publishes) {
      if (publish.effect.isRequest && publish.effect.transport === 'in-process') continue; // a call, whatever it goes through
      const place = findPlace(publish);
      if (place === null) continue;
      const key = spanKey(place.span);
      jobs.set(key, mergeJobs([jobs.get(key) ?? publish.effect, publish.effect]));
      const rule = rules.get(key) ?? findHidingRule(entry, publish, asked);
      if (rule !== undefined) rules.set(key, rule);
      if ((safe.get(key)?.reason ?? 'no-write') !== 'no-write') continue;
      const reason = reasonOf(entry, publish, asked);
      const open = reason === 'no-write' || reason === 'exclusive-branches' ? doubtful.get(key) : undefined;
      const isDistant = reason === null && place === publish.effect && publish.effect.bus !== OUTBOX;
      if (isDistant && !undecided.has(key)) undecided.set(key, { publish, place, cause: { kind: 'distant-write' } });
      if (open !== undefined) undecided.set(key, open);
      if (reason === null || open !== undefined) continue;
      safe.set(key, toSafe(entry, publish, place, reason));
    }
    addStores(entry, safe, joined);
  }
  for (const [key, heuristic] of rules) {
    const listed = safe.get(key);
    if (listed !== undefined) safe.set(key, { ...listed, heuristic });
  }
  return {
    safe: [...safe]
      .map(([key, each]) => ({ ...each, ...jobs.get(key) }))
      .sort((a, b) => (a.file < b.file ? -1 : a.file > b.file ? 1 : a.line - b.line)),
    undecided: [...undecided].flatMap(([key, each]) => (safe.has(key) ? [] : each)),
  };
}

function toSafe(
  entry: EntryWalk,
  { effect, stack }: Occurrence<PublishEffect>,
  { span, line }: Undecided['place'],
  reason: SafeReason,
): SafePublish {
  const { bus, destination } = effect;
  return { file: span.file, line, bus, reason, destination, handler: handlerAt(entry, stack, stack.length), span };
}

/** The places at which the absence of a write proves nothing. */
function doubtfulPlaces(
  entries: readonly EntryWalk[],
  findPlace: (publish: Occurrence<PublishEffect>) => Undecided['place'] | null,
  { findUnseenCaller, findOutsideCaller, isUnfollowed, isOnlyStored }: Judgements,
): ReadonlyMap<string, Undecided> {
  const places = new Map<string, Undecided>();
  const add = (publish: Occurrence<PublishEffect>, cause: Undecided['cause']): void => {
    const place = findPlace(publish);
    if (place !== null && !places.has(spanKey(place.span))) places.set(spanKey(place.span), { publish, place, cause });
  };
  for (const { walk } of entries)
    for (const [publish, { effect }] of walk.doubted) add(publish, { kind: 'doubt', doubt: effect });
  for (const { walk, ref, isCut } of entries)
    for (const publish of walk.publishes) {
      if (walk.acrossRounds.has(publish.effect)) add(publish, { kind: 'across-rounds' });
      if (isOnlyStored(ref)) add(publish, { kind: 'stored-callback' });
      const refs = [ref, ...publish.stack.map((call) => call.callee)];
      const callee = refs.find((each) => findUnseenCaller(each) !== undefined) ?? ref;
      const gap = findUnseenCaller(callee);
      if (gap !== undefined) add(publish, { kind: 'unseen-caller', callee: callee.name, gap });
      const unfollowed = isCut === true ? undefined : refs.find(isUnfollowed);
      if (unfollowed !== undefined) add(publish, { kind: 'unfollowed', callee: unfollowed.name });
    }
  for (const { walk, ref } of entries.filter(({ isCut }) => isCut === true))
    for (const publish of walk.publishes) add(publish, { kind: 'cut-short', entry: ref.name });
  for (const entry of entries)
    for (const publish of entry.walk.publishes) {
      const place = findPlace(publish);
      if (place === null || entry.walk.paired.has(publish) || places.has(spanKey(place.span))) continue;
      const hint = findOutsideCaller(entry, publish);
      if (hint !== undefined)
        add(publish, { kind: 'outside-caller', hint, unpaired: toSafe(entry, publish, place, 'no-write') });
    }
  return places;
}

/** Why a publish is no finding; null: it may be one. */
function reasonOf(
  { walk, atStart }: EntryWalk,
  publish: Occurrence<PublishEffect>,
  { isRelay, isGenerated, isObserved, disabledHeuristics }: Judgements,
): SafeReason | null {
  const { effect } = publish;
  if (effect.isUnsent === true) return 'never-sent';
  if (effect.isSchedule === true) return 'fixed-schedule';
  if (effect.isRetry === true) return 'retry';
  if (effect.isRequest) return 'request-reply';
  if (findObservedRule(publish, disabledHeuristics) !== undefined) return 'observed-only';
  if (walk.paired.has(publish)) return isObserved(effect) ? 'observed-only' : null;
  if (effect.bus === OUTBOX)
    return walk.stored.has(publish) && !isGenerated(effect.span.file) ? 'same-transaction' : null;
  if (isRelay(effect.span.file) || walk.relayed.has(publish)) return 'relay';
  if (walk.stored.has(publish)) return 'same-transaction';
  if (atStart.has(publish)) return 'start-up';
  return walk.besideWrites.has(publish) ? 'exclusive-branches' : 'no-write';
}

/** Returns the rule by name that keeps a publish from being reported with a write on its path. */
function findHidingRule(
  { walk }: EntryWalk,
  publish: Occurrence<PublishEffect>,
  { isRelay, isObserved, isKnownObserved }: Judgements,
): HeuristicId | undefined {
  const { effect } = publish;
  const isPaired = walk.paired.has(publish);
  if ((!isPaired && !walk.hiddenBy.has(publish)) || isRelay(effect.span.file)) return undefined;
  if (effect.isRequest) return effect.heuristic;
  if (!isObserved(effect)) return isPaired ? undefined : walk.hiddenBy.get(publish);
  if (isKnownObserved(effect)) return undefined;
  return isPaired ? OBSERVING_SUBSCRIBER.id : walk.hiddenBy.get(publish);
}

/** The publish itself; where it is also part of a finding, the nearest call that leads to it and not to that. Null: there is none. */
function placeOf(
  { effect, stack }: Occurrence<PublishEffect>,
  joined: ReadonlySet<string>,
): { span: CallNode['span']; line: number } | null {
  return joined.has(spanKey(effect.span))
    ? (outsideWrappers(stack).findLast(({ span }) => !joined.has(spanKey(span))) ?? null)
    : effect;
}

/** Drops the calls by which a wrapper gets to a completion callback. Its error path is no publish site of its own. */
function outsideWrappers(stack: readonly CallNode[]): readonly CallNode[] {
  const kept: CallNode[] = [];
  for (const call of stack) {
    const owner = call.home === call.callee ? -1 : kept.findLastIndex(({ caller }) => caller === call.home);
    if (owner >= 0 && kept[owner]?.hasCallback === true) kept.length = owner;
    else kept.push(call);
  }
  return kept;
}

/** Events that are stored with their write and not published by the handler any more. */
function addStores(entry: EntryWalk, safe: Map<string, SafePublish>, joined: ReadonlySet<string>): void {
  const published = new Set(entry.walk.publishes.map((publish) => publish.effect.event));
  for (const store of entry.walk.stores) {
    const { effect } = store;
    if (effect.isAlsoSent === true) continue;
    if (joined.has(spanKey(effect.span)) || (effect.event !== null && published.has(effect.event))) continue;
    const handler = handlerAt(entry, store.stack, store.stack.length);
    // One call may store several types, as in a loop over an aggregate's events.
    const place = spanKey(effect.span);
    const first = safe.get(place);
    const isFurther =
      first?.reason === 'outbox-store' && first.destination !== null && first.destination !== effect.type;
    if (isFurther && effect.type === null) continue;
    safe.set(isFurther ? `${place} ${effect.type}` : place, {
      file: effect.span.file,
      line: effect.line,
      bus: OUTBOX,
      reason: 'outbox-store',
      destination: effect.type,
      handler,
      span: effect.span,
      ...withSeparateWrites(effect.protection, (store.publish?.splitDepth ?? -1) >= store.stack.length),
    });
  }
}
