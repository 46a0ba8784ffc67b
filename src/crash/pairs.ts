// Pairs each message of a run with the commit that it announces, and says where a kill has to fall.
import type { Commit, CrashEvent, Message, Publish, Write } from './events.js';
import { findCopies, findTies, keepWrites, type Strength, type Tie } from './ties.js';
import { readCommit, readMessage } from './values.js';

/** A step behind which a process can be killed, and the ids by which the message is known there. */
export interface KillPoint {
  readonly step: Commit | Publish;
  /** Among the steps of its run with that key, from 1. */
  readonly nth: number;
  readonly ties: readonly Tie[];
}

export interface Sent {
  readonly publish: Publish;
  readonly message: Message;
}

export interface Pair extends Sent {
  /** Equal for the same code in each run. */
  readonly id: string;
  /** The last commit that holds an id of the message. */
  readonly anchor: KillPoint & { readonly step: Commit };
  /** Set if the message is published or stored before that commit. A kill there tries for a phantom. */
  readonly early: KillPoint | null;
  readonly atPublish: KillPoint;
  /** A relay's commit that deletes from the table of the stored copy before the publish. Its ties are the anchor's. */
  readonly removal: KillPoint | null;
  /** The earlier commits that hold an id. */
  readonly halfway: readonly KillPoint[];
  /** Something has stored the message by the time of the anchor, so a recovery can be expected. */
  readonly isStored: boolean;
  /** No other write follows the anchor before the message is published or stored. */
  readonly isLastWrite: boolean;
  /** Only ids link the two: a timer or a sweep has published it, and nothing has stored the message. */
  readonly isGuess: boolean;
}

export interface Pairing {
  readonly pairs: readonly Pair[];
  /** One for each place that has published without a pair. */
  readonly untied: readonly Sent[];
  /** The commits that have put a row into an outbox, which nothing has published. `isTouched`: a relay may have taken it. */
  readonly stranded: readonly { readonly commit: Commit; readonly isTouched: boolean }[];
}

interface Run {
  readonly commits: readonly Commit[];
  readonly byUnit: ReadonlyMap<string | undefined, readonly Commit[]>;
  readonly beginnings: ReadonlyMap<string, number>;
  readonly positions: ReadonlyMap<Commit | Publish, number>;
  readonly isOutbox: (write: Write) => boolean;
  /** The ids of the messages that each stored copy has been taken for. */
  readonly taken: Map<Write, Set<string>>;
}

/** A loop sends the same kind of message again and again. */
const maxMessagesOfOnePlace = 100;

export function pairUp(events: readonly CrashEvent[], isOutbox: (write: Write) => boolean): Pairing {
  const commits = events.filter((event) => event.type === 'commit');
  const publishes = events.filter((event) => event.type === 'publish').toSorted((a, b) => a.startedAt - b.startedAt);
  const run: Run = {
    commits,
    byUnit: Map.groupBy(commits, ({ unit }) => unit?.id),
    beginnings: new Map(events.flatMap((event) => (event.type === 'begin' ? [[event.unit.id, event.at]] : []))),
    positions: countPositions(events),
    isOutbox,
    taken: new Map(),
  };
  const all = publishes.flatMap((publish) => publish.messages.map((message) => ({ publish, message })));
  const places = Map.groupBy(all, namePlace);
  const tried = new Set([...places.values()].flatMap((each) => each.slice(0, maxMessagesOfOnePlace)));
  const found = all
    .filter((sent) => tried.has(sent))
    .flatMap((sent) => findPair(run, sent, 'named') ?? findPair(run, sent, 'likely') ?? []);
  const tiedPlaces = new Set(found.map(namePlace));
  return {
    pairs: firstOfEach(found, ({ id }) => id),
    untied: [...places].flatMap(([place, sent]) => (tiedPlaces.has(place) ? [] : sent.slice(0, 1))),
    stranded: findStranded(run, publishes),
  };
}

/** Returns a name for the code that has published a message. */
export function namePlace({ publish, message }: Sent): string {
  return [publish.unit?.label, readMessage(message).label, ...publish.stack.map(({ site }) => site)].join(' ');
}

function firstOfEach<T>(all: readonly T[], toKey: (each: T) => string): readonly T[] {
  return [...Map.groupBy(all, toKey).values()].flatMap((group) => group.slice(0, 1));
}

function countPositions(events: readonly CrashEvent[]): ReadonlyMap<Commit | Publish, number> {
  const again = new Set(events.flatMap((event) => (event.type === 'begin' && event.isAgain ? event.unit.id : [])));
  const steps = events
    .filter((event) => event.type === 'commit' || event.type === 'publish')
    .filter(({ unit }) => !again.has(unit?.id ?? ''));
  const groups = Map.groupBy(steps, ({ key }) => key).values();
  return new Map(groups.flatMap((group) => group.map((step, at) => [step, at + 1] as const)));
}

/** A commit with what it has of one message. */
interface Candidate {
  readonly commit: Commit;
  readonly copies: readonly Write[];
  readonly ties: readonly Tie[];
  /** The ties outside of stored copies. */
  readonly held: readonly Tie[];
}

function findPair(run: Run, sent: Sent, strength: Strength): Pair | null {
  const { publish, message } = sent;
  const read = (commit: Commit): Candidate => {
    const copies = findCopies(commit, message, run.isOutbox);
    const ties = findTies(commit, message, strength);
    // Of copies in two tables, one is the service's own data.
    const isData = new Set(copies.map(({ table }) => table)).size > 1;
    const held = keepWrites(ties, (write) => !run.isOutbox(write) && (isData || !copies.includes(write)));
    return { commit, copies, ties, held };
  };
  // A relay can find a row before the writer has the answer to its commit.
  const isBefore = ({ at, unit, writes }: Commit): boolean =>
    (unit?.id === publish.unit?.id ? at : (writes.at(-1)?.at ?? at)) <= publish.startedAt;
  const isFreeCopy = (each: Candidate): boolean =>
    isBefore(each.commit) && each.copies.some((write) => run.taken.get(write)?.has(listIds(each)) !== true);
  const own = listOwnCommits(run, publish).map(read);
  const ownCopy = findClosest(own.filter(isFreeCopy).toReversed(), message);
  const isOwn = publish.unit !== undefined && own.some((each) => isWrittenBefore(each, publish.startedAt));
  if (ownCopy !== undefined && publish.unit !== undefined) return toPair(run, sent, { within: own, copy: ownCopy });
  if (isOwn) return toPair(run, sent, { within: own });
  const earlier = run.commits.filter(isBefore).map(read);
  const around = ({ commit }: Candidate): readonly Candidate[] => listOwnCommits(run, commit).map(read);
  const inserted = earlier.filter((each) => isFreeCopy(each) && each.copies.some(({ verb }) => verb === 'INSERT'));
  const copy = findClosest(inserted, message);
  if (copy !== undefined) return toPair(run, sent, { within: around(copy), copy });
  const changing = own.filter(changesSubject);
  if (publish.unit !== undefined && changing.length > 0) return toPair(run, sent, { within: changing });
  const isSweep = publish.unit?.kind === 'job' && own.some(({ held }) => held.length > 0);
  if (publish.unit !== undefined && !isSweep) return null;
  // A timer either sweeps what a request has left, or has written by itself.
  const holders = earlier.filter(({ held }) => held.length > 0);
  const source = holders.findLast(({ commit }) => commit.unit !== undefined) ?? holders.at(-1);
  return source === undefined ? null : toPair(run, sent, { within: [source] });
}

/** Prisma before version 7 commits outside of the request's context. Its commits are then known by their process and time. */
function listOwnCommits(run: Run, { unit, launch }: Commit | Publish): readonly Commit[] {
  const since = run.beginnings.get(unit?.id ?? '') ?? 0;
  const unowned = (): readonly Commit[] =>
    (run.byUnit.get(undefined) ?? []).filter((commit) => commit.launch === launch && commit.at >= since);
  const own = unit === undefined ? [] : (run.byUnit.get(unit.id) ?? []);
  return own.some(({ writes }) => !writes.every(run.isOutbox))
    ? own
    : [...own, ...unowned()].sort((a, b) => a.at - b.at);
}

function isWrittenBefore({ held }: Candidate, time: number): boolean {
  return held.some(({ slots }) => slots.some(({ write }) => write.at <= time));
}

/** Several messages can be about one row. Returns the first commit whose copy has the most values of this one. */
function findClosest(all: readonly Candidate[], message: Message): Candidate | undefined {
  const count = ({ commit, copies }: Candidate): number =>
    readMessage(message).leaves.filter(({ value }) =>
      readCommit(commit)
        .byValue.get(value)
        ?.some(({ write }) => copies.includes(write)),
    ).length;
  return all.toSorted((a, b) => count(b) - count(a))[0];
}

/** After a publish, a row that only refers to its subject may be a log of the send, and a flag such as `notified` its mark. */
function changesSubject({ held }: Candidate): boolean {
  const isMark = ({ verb, sql, parameters }: Write): boolean =>
    verb === 'UPDATE' && /sent|notifi|queued|published|dispatched|remind/i.test(JSON.stringify([sql, parameters]));
  return held.some(({ slots }) => slots.some(({ key, write }) => /^(?:_?id|uuid)$/.test(key) && !isMark(write)));
}

function listIds({ copies, ties }: Candidate): string {
  return keepWrites(ties, (write) => copies.includes(write))
    .map(({ leaf }) => leaf.value)
    .join();
}

function toPair(
  run: Run,
  sent: Sent,
  { within, copy }: { within: readonly Candidate[]; copy?: Candidate },
): Pair | null {
  const { publish } = sent;
  // From here on, the message can be expected to arrive.
  const promisedAt = copy?.commit.at ?? publish.startedAt;
  const holders = within.filter(({ held }) => held.length > 0);
  const holder = holders.findLast((each) => isWrittenBefore(each, promisedAt));
  const later = holders.find(({ commit }) => commit.writes.some(({ at }) => at > promisedAt));
  const anchor = holder ?? (isSameCommit(later, copy) ? undefined : later) ?? copy;
  const ties = anchor === copy ? anchor?.ties : anchor?.held;
  // A kill behind an outbox's row alone would pass, wherever the write is.
  if (anchor === undefined || ties === undefined || ties.length === 0 || anchor.commit.writes.every(run.isOutbox))
    return null;
  const fresh = copy?.copies.find((write) => run.taken.get(write)?.has(listIds(copy)) !== true);
  if (copy !== undefined && fresh !== undefined) run.taken.getOrInsert(fresh, new Set()).add(listIds(copy));
  const toPoint = <T extends Commit | Publish>(step: T, known: readonly Tie[]): KillPoint & { step: T } => ({
    step,
    nth: run.positions.get(step) ?? 1,
    ties: known,
  });
  const { commit } = anchor;
  const atPublish = toPoint(publish, ties);
  const between = within.filter((each) => commit.at < each.commit.at && each.commit.at <= promisedAt);
  const isRemoval = ({ verb, table }: Write): boolean => verb === 'DELETE' && table === fresh?.table;
  const removal = run.commits.findLast(
    ({ at, launch, writes }) =>
      promisedAt < at && at < publish.startedAt && launch === publish.launch && writes.some(isRemoval),
  );
  const early = copy === undefined ? atPublish : toPoint(copy.commit, copy.ties);
  return {
    ...sent,
    id: [commit.key, readMessage(sent.message).label, ...commit.stack.map(({ site }) => site)].join(' '),
    anchor: toPoint(commit, anchor.held.length > 0 ? anchor.held : ties),
    early: commit.at > promisedAt ? early : null,
    atPublish,
    removal: removal === undefined ? null : toPoint(removal, ties),
    halfway: holders.filter((each) => each.commit.at < commit.at).map((each) => toPoint(each.commit, each.held)),
    isStored: (copy !== undefined && copy.commit.at <= commit.at) || commit.writes.some(run.isOutbox),
    isLastWrite: between.every((each) => each.commit.writes.every(run.isOutbox)),
    isGuess: copy === undefined && commit.unit !== undefined && commit.unit.id !== publish.unit?.id,
  };
}

function isSameCommit(one: Candidate | undefined, other: Candidate | undefined): boolean {
  return one !== undefined && one.commit === other?.commit;
}

function findStranded({ commits, isOutbox, taken }: Run, publishes: readonly Publish[]): Pairing['stranded'] {
  const publishing = new Set(publishes.flatMap(({ unit }) => unit?.id ?? []));
  const explained = new Set(
    commits.filter(({ writes }) => writes.some((write) => taken.has(write))).map(({ key }) => key),
  );
  const isStore = (write: Write): boolean => write.verb === 'INSERT' && isOutbox(write);
  const lastTouch =
    commits.findLast(({ writes }) => writes.some((write) => isOutbox(write) && !isStore(write)))?.at ?? -Infinity;
  const unsent = commits.filter(
    ({ unit, writes, key }) =>
      unit !== undefined && writes.some(isStore) && !publishing.has(unit.id) && !explained.has(key),
  );
  return firstOfEach(unsent, ({ key }) => key).map((commit) => ({ commit, isTouched: commit.at < lastTouch }));
}
