// Reads from the events after a kill what has become of a message.
import type { Commit, CrashEvent, Message, Publish, UnitEvent } from './events.js';
import type { KillPoint, Sent } from './pairs.js';
import type { LearnedPair } from './record.js';
import { findCopies, isOwnId } from './ties.js';
import { isLongId, readCommit, readMessage, toEntry } from './values.js';

/** One question to a kill. */
export interface Probe {
  readonly pair: LearnedPair;
  readonly point: KillPoint;
  /** How long after the restart the message may come. */
  readonly waitMs: number;
}

export interface Kill {
  /** The step behind which the process has died. */
  readonly step: Commit | Publish;
  /** The index of the first event of its run. */
  readonly from: number;
  readonly restartedAt: number;
  /** When the script began its next run. */
  nextRunAt: number;
}

export interface Aftermath {
  /** False if the killed step lacks the ids that the recorded one had. */
  readonly hasIds: boolean;
  /** When the first publish came, counted from the restart. For a kill behind a publish, that one is left out. */
  readonly arrivedAfterMs: number | null;
  /** How often subscribers get the message, from the kill on. */
  readonly copies: number;
  /** A later run of the script may have caused the publish. */
  readonly isDoubtful: boolean;
  /** Null unless a job was killed. */
  readonly retry: { readonly hasEnded: boolean; readonly hasPublished: boolean } | null;
  /** Whether the write that the message announces has committed. */
  readonly hasCommitted: boolean;
}

/** For each id, its path in the message and the values that it may have. */
type Ids = readonly { readonly path: string; readonly values: ReadonlySet<string> }[];

export function readAftermath({ pair, point }: Probe, kill: Kill, all: readonly CrashEvent[]): Aftermath {
  const { step, restartedAt, nextRunAt } = kill;
  const events = all.slice(kill.from);
  const { label } = readMessage(pair.message);
  const sent = events
    .filter((event) => event.type === 'publish')
    .flatMap((publish) => publish.messages.map((message) => ({ publish, message })))
    .filter(({ message }) => readMessage(message).label === label);
  const killed = sent.find(({ publish }) => publish === step);
  // A relay's own commit has no id of the message, which the request's commit in that run has.
  const source = point === pair.removal ? findStep(pair.anchor, events) : step;
  const ids = source === undefined ? [] : readIds(point, source, killed?.message);
  const retries = findRetries(step, events);
  const isRetry = ({ publish }: Sent): boolean => retries.some(({ unit }) => unit.id === publish.unit?.id);
  // A relay in another process can be quicker than the answer to the commit.
  const since = source?.type === 'commit' ? (source.writes.at(-1)?.at ?? source.at) : step.at;
  const isAfter = ({ publish }: Sent): boolean =>
    publish.startedAt >=
    (source === step && publish.unit !== undefined && publish.launch === step.launch ? step.at : since);
  const earlier = new Set(sent.filter((each) => !isAfter(each) && each !== killed).flatMap(listOwnIds));
  const found = sent
    .filter((each) => each !== killed && isAfter(each) && hasIds(each.message, ids))
    .filter((each) => !listOwnIds(each).some((id) => earlier.has(id)) && !isOthers(each, source ?? step, events));
  const isCertain = (each: Sent): boolean =>
    each.publish.startedAt < nextRunAt || isRetry(each) || (pair.hasNewIds && isIdle(each.publish, events));
  // With fixed ids, each later run publishes the same message.
  const counted = found.filter((each) => pair.hasNewIds || isCertain(each));
  const [first] = counted;
  // One commit may be announced to several receivers, with the same ids.
  const equals = Map.groupBy([...(killed === undefined ? [] : [killed]), ...counted], describeBody);
  const ended = new Set(events.flatMap((event) => (event.type === 'end' ? event.unit.id : [])));
  const retry = { hasEnded: retries.some(({ unit }) => ended.has(unit.id)), hasPublished: sent.some(isRetry) };
  return {
    hasIds: ids.length > 0 && ids.every(({ values }) => values.size > 0),
    arrivedAfterMs: first === undefined ? null : Math.max(0, first.publish.at - restartedAt),
    copies: Math.max(0, ...equals.values().map((each) => countCopies(each, events))),
    isDoubtful: found[0] !== undefined && !isCertain(found[0]),
    retry: step.unit?.kind === 'job' ? retry : null,
    hasCommitted: events.some((event) => event.type === 'commit' && isAnnounced(event, pair, ids)),
  };
}

function findStep({ step, nth }: KillPoint, events: readonly CrashEvent[]): Commit | undefined {
  return events.filter((event) => event.type === 'commit').filter(({ key }) => key === step.key)[nth - 1];
}

function readIds({ ties }: KillPoint, step: Commit | Publish, message: Message | undefined): Ids {
  const leaves = new Map(message && readMessage(message).leaves.map(({ path, value }) => [path, value]));
  return ties.map(({ leaf: { path }, slots }) => {
    const values =
      step.type === 'commit' ? slots.map((slot) => readCommit(step).byPath.get(slot.path)) : [leaves.get(path)];
    return { path, values: new Set(values.filter((value) => value !== undefined)) };
  });
}

/** A relay may wrap the message in another way, so a long id counts wherever it stands. */
function hasIds(message: Message, ids: Ids): boolean {
  const { leaves } = readMessage(message);
  return ids.every(({ path, values }) =>
    leaves.some((leaf) => values.has(leaf.value) && (leaf.path === path || isLongId(leaf.value))),
  );
}

/** An earlier request about the same row may have left a message in an outbox, which the restart then sends. */
function isOthers({ message }: Sent, { at, unit, type }: Commit | Publish, events: readonly CrashEvent[]): boolean {
  const storing = events.filter(
    (event) => event.type === 'commit' && event.at <= at && findCopies(event, message, () => false).length > 0,
  ) as readonly Commit[];
  return type === 'commit' && storing.length > 0 && storing.every((commit) => commit.unit?.id !== unit?.id);
}

/** These tell a second copy of an earlier message about the same row from the message itself. */
function listOwnIds(sent: Sent): readonly string[] {
  const own = new Set(
    readMessage(sent.message)
      .leaves.filter(isOwnId)
      .map(({ value }) => value),
  );
  return own.size === 0 ? [] : [`${[...own].sort().join()} ${describeBody(sent)}`];
}

/** A stored copy may have its fields in another order. */
function describeBody({ message }: Sent): string {
  return readMessage(message).body.map(toEntry).sort().join();
}

/** Whether a process has had no request or job that could have woken it. */
function isIdle({ launch, startedAt }: Publish, events: readonly CrashEvent[]): boolean {
  const own = events.filter((event) => event.launch === launch && event.at < startedAt);
  return !own.some(({ type }) => type === 'begin');
}

function findRetries({ unit, at }: Commit | Publish, events: readonly CrashEvent[]): readonly UnitEvent[] {
  const beginnings = events.filter((event) => event.type === 'begin') as readonly UnitEvent[];
  const dead = beginnings.find((each) => each.unit.id === unit?.id);
  if (dead?.unit.kind !== 'job') return [];
  const isSameJob = ({ jobId, isAgain }: UnitEvent): boolean =>
    dead.jobId === undefined ? isAgain === true : jobId === dead.jobId;
  return beginnings.filter((each) => each.at > at && each.unit.label === dead.unit.label && isSameJob(each));
}

/** A queue drops a job whose id it has, unless it has removed that job since. Then the job starts twice. */
function countCopies(sent: readonly Sent[], events: readonly CrashEvent[]): number {
  const jobIds = new Set(sent.flatMap(({ message }) => message.jobId ?? []));
  const label = `job ${sent[0] === undefined ? '' : readMessage(sent[0].message).label}`;
  const starts = events.filter(
    (event) => event.type === 'begin' && event.unit.label === label && !event.isAgain && jobIds.has(event.jobId ?? ''),
  );
  return sent.filter(({ message }) => message.jobId === undefined).length + Math.max(jobIds.size, starts.length);
}

function isAnnounced(commit: Commit, { anchor }: LearnedPair, ids: Ids): boolean {
  const { byPath } = readCommit(commit);
  const shared = anchor.ties.flatMap(({ leaf, slots }) =>
    ids.filter(({ path }) => path === leaf.path).map(({ values }) => ({ values, slots })),
  );
  const holds = shared.every(({ values, slots }) => slots.some(({ path }) => values.has(byPath.get(path) ?? '')));
  return commit.key === anchor.step.key && holds;
}
