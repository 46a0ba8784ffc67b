/**
 * The last check of a rewrite or an undo: compares the scans of the project before and after it. The subject, which is
 * the handler or subscriber being changed, must be at the promised stage, and nothing else may have changed.
 *
 * Each `compare…` function returns a sentence about the first unexpected difference, or null. Handlers are matched by
 * file and name, since their positions move. Callbacks that share a name are told apart by the ids of their findings.
 */
import type { Analysis } from '../../analysis/analysis.js';
import {
  bearsCopies,
  isNotification,
  isStorable,
  type Finding,
  type Stage,
  type Subscriber,
} from '../../core/finding.js';
import { isWithin } from '../../core/place.js';
import type { Promised } from './verification.js';
import { rankAmongNamesakes } from './consumer.js';
import { listLeftAlone } from './stage-guard.js';
import { keepsScope, type UndoRecord } from './undo-records.js';

/**
 * What may happen to other handlers. With 'stay' (TypeScript), nothing. With 'follow' (PHP), one that runs inside the
 * subject's scope, or calls it, may change its kind and advance with it. A rewrite must still not make one fall back,
 * or appear as a new legacy dual write.
 */
export type Others = 'stay' | 'follow';

export interface Scans {
  readonly before: Analysis;
  readonly after: Analysis;
}

interface Named {
  readonly file: string;
  readonly name: string;
  /** For a handler: the id of one of its findings. */
  readonly id?: string | null;
}

/** Returns what a scan after a rewrite shows that was not promised, or null. */
export function compareRewrite(scans: Scans, promised: Promised, others: Others): string | null {
  return compareSubject(scans, promised, others) ?? compareOthers(scans, [promised], others);
}

/** Checks the subject of one rewrite. */
export function compareSubject(scans: Scans, promised: Promised, others: Others): string | null {
  if (promised.kind === 'subscriber') return compareInbox(scans, promised.subscriber);
  return compareStage(scans.after, promised, others);
}

/** Checks all but the subjects of these rewrites, which are either all handlers or all subscribers. */
export function compareOthers(scans: Scans, promises: readonly Promised[], others: Others): string | null {
  const subscribers = promises.flatMap((each) => (each.kind === 'subscriber' ? each.subscriber : []));
  if (subscribers.length > 0) return compareBesideInboxes(scans, subscribers, others);
  const handlers = promises.flatMap((each) => (each.kind === 'handler' ? (toSubject(each.findings) ?? []) : []));
  const difference = others === 'stay' ? compareHandlers(scans, handlers) : findWorseHandler(scans, handlers);
  return difference ?? compareSubscribers(scans, () => false);
}

/** Words the refusal of a rewrite for a difference. An undo has its own advice. */
export function adviseOnDifference(difference: string): string {
  return `${difference} If it shares code with another handler or subscriber, try rewriting that one first. Otherwise make this change by hand, and check it with 'outboxify scan'.`;
}

/** Checks that one handler is at `stage`, and has lost no publish. `findings` are its findings before the rewrite. */
function compareStage(
  after: Analysis,
  { findings, stage, untouched = [] }: Promised & { readonly kind: 'handler' },
  others: Others,
): string | null {
  const handler = toSubject(findings);
  if (handler === undefined) return null;
  const current = findingsOf(after, handler).filter(isStorable);
  const untouchedCount = findings.filter(({ id }) => untouched.includes(id)).length;
  const unstored = others === 'stay' ? listLeftAlone(current) : current.filter((each) => each.stage === 'legacy');
  const left = unstored.slice(0, untouchedCount);
  const wrongStage = findWrongStage(
    current.filter((each) => !left.includes(each)),
    stage,
  );
  if (wrongStage !== null || stage !== 'dual-publish') return wrongStage;
  // A message for the same database is safe once it is in the transaction.
  const isStored = findings.some(({ publish }) => publish.transport !== 'same-database');
  const expectedCount = others === 'stay' ? findings.length : Number(isStored);
  if (current.length >= expectedCount) return null;
  return `'${handler.name}' would no longer be found: ${current.length} of ${findings.length} publishes are left.`;
}

/** Returns what a scan after an undo shows besides its subjects being back where they were, or null. */
export function compareUndo(scans: Scans, records: readonly UndoRecord[], others: Others): string | null {
  const inboxes = records.filter(({ stage }) => stage === 'inbox').map(toUndoneInbox);
  const handlers = records.filter(({ stage }) => stage !== 'inbox');
  for (const inbox of inboxes) {
    const countFunctions = (scan: Analysis): number =>
      new Set(findGuarded(scan, inbox).map(({ span }) => span.start)).size;
    const [guarded] = findGuarded(scans.after, inbox);
    // The callbacks of one function have its name, and the others keep their inboxes.
    const undoneCount = inboxes.filter((each) => isSame(each, inbox) && each.job === inbox.job).length;
    if (guarded !== undefined && countFunctions(scans.after) !== countFunctions(scans.before) - undoneCount)
      return `'${inbox.label}' would still be behind its inbox (${guarded.file}:${guarded.line}).`;
  }
  // A handler that follows another one's scope keeps that one's stage.
  for (const record of handlers.filter((each) => others === 'stay' || keepsScope(each))) {
    const wrong = findWrongStage(findingsOf(scans.after, record), keepsScope(record) ? 'dual-publish' : 'legacy');
    if (wrong !== null) return wrong;
  }
  const guardedBefore = inboxes.flatMap((inbox) => findGuarded(scans.before, inbox));
  return (
    (others === 'stay' ? compareHandlers(scans, [...handlers, ...inboxes], guardedBefore) : null) ??
    compareSubscribers(scans, (subscriber) => isAmong(subscriber, inboxes))
  );
}

interface UndoneInbox extends Named {
  readonly label: string;
  readonly job: string | undefined;
}

/** The record of a branch is called `Worker.process#job`. */
function toUndoneInbox({ file, name: label }: UndoRecord): UndoneInbox {
  const [name = '', job] = label.split(/(?<!\.)#(.*)/);
  return { file, name, label, job };
}

function findGuarded({ result }: Analysis, inbox: UndoneInbox): readonly Subscriber[] {
  return result.subscribers.filter((each) => isSame(each, inbox) && (each.inbox || hasInboxFor(each, inbox.job)));
}

function hasInboxFor({ inboxJobs = [] }: Subscriber, job: string | undefined): boolean {
  return job !== undefined && inboxJobs.includes(job);
}

function compareInbox(scans: Scans, subscriber: Subscriber): string | null {
  const now = scans.after.result.subscribers.filter(subscriptionsOf(scans, subscriber));
  const isCovered = (each: Subscriber): boolean => bearsCopies(each) || hasInboxFor(each, subscriber.onlyJob);
  const [outside] = now.flatMap(({ unguardedWrites = [] }) => unguardedWrites);
  if (now[0] === undefined || !now.every(isCovered))
    return `'${subscriber.name}' would not be found behind its inbox${outside === undefined ? '' : `: the write at ${outside.file}:${outside.line} would be outside it`}.`;
  return null;
}

function compareBesideInboxes(scans: Scans, subscribers: readonly Subscriber[], others: Others): string | null {
  const tests = subscribers.map((subscriber) => subscriptionsOf(scans, subscriber));
  const isSubject = (subscriber: Subscriber): boolean => tests.some((test) => test(subscriber));
  const now = scans.after.result.subscribers.filter(isSubject);
  // What the subscriber publishes is stored from now on, and a handler's kind may change when its caller gets a
  // transaction.
  const keysOf = ({ result }: Analysis, subjects: readonly Subscriber[]): readonly string[] =>
    result.findings
      .filter(
        ({ handler }) => subjects.every(({ span }) => !isWithin(handler.span, span)) && !isForwardedTo(handler, now),
      )
      .map(({ handler, stage }) => `${handler.file} ${handler.name} ${stage}`);
  return (
    compareSubscribers(scans, isSubject) ??
    (others === 'stay'
      ? describeChange('handler', keysOf(scans.before, subscribers), keysOf(scans.after, now))
      : findWorseHandler(scans, subscribers))
  );
}

/** Returns a test for the subscriptions of one function, which may subscribe to several events. */
export function subscriptionsOf({ before, after }: Scans, subscriber: Subscriber): (other: Subscriber) => boolean {
  const subscriptions = before.result.subscribers.filter(
    ({ file, span }) => file === subscriber.file && span.start === subscriber.span.start,
  );
  const rankOf = (each: Subscriber): number =>
    rankAmongNamesakes(each, (after.result.subscribers.includes(each) ? after : before).result.subscribers) ?? 0;
  return (other) =>
    isSame(other, subscriber) &&
    subscriptions.some((twin) => twin.destination === other.destination && rankOf(twin) === rankOf(other));
}

function isSame(one: Named, other: Named): boolean {
  return one.file === other.file && one.name === other.name;
}

function isAmong(handler: Named, subjects: readonly Named[]): boolean {
  return subjects.some((subject) => isSame(handler, subject));
}

function toSubject([first]: readonly Finding[]): Named | undefined {
  return first && { file: first.handler.file, name: first.handler.name, id: first.id };
}

/** If no finding has the subject's id, those of all its namesakes count. */
function allFindingsOf({ result }: Analysis, subject: Named): readonly Finding[] {
  const named = result.findings.filter(({ handler }) => isSame(handler, subject));
  const own = named.find(({ id }) => id === subject.id)?.handler;
  return own === undefined ? named : named.filter(({ handler }) => handler.span.start === own.span.start);
}

function findingsOf(analysis: Analysis, subject: Named): readonly Finding[] {
  return allFindingsOf(analysis, subject).filter(({ publish }) => !isNotification(publish));
}

function findWrongStage(findings: readonly Finding[], stage: Stage): string | null {
  const wrong = findings.find((finding) => finding.stage !== stage);
  if (wrong === undefined) return null;
  return `'${wrong.handler.name}' would be at '${wrong.stage}' and not at '${stage}' (publish in ${wrong.publish.file}:${wrong.publish.line}).`;
}

/** Whether a handler is the function that holds the inbox of one of these subscribers. */
function isForwardedTo(handler: Named, subscribers: readonly Subscriber[]): boolean {
  return subscribers.some(({ file, forwardsTo }) => file === handler.file && forwardsTo?.name === handler.name);
}

function compareHandlers(
  { before, after }: Scans,
  subjects: readonly Named[],
  subscribers: readonly Subscriber[] = [],
): string | null {
  const keysOf = (analysis: Analysis): readonly string[] => {
    const own = new Set(subjects.flatMap((subject) => allFindingsOf(analysis, subject)));
    return analysis.result.findings
      .filter((finding) => !own.has(finding) && !isForwardedTo(finding.handler, subscribers))
      .map(
        ({ handler, kind, stage, publish }) =>
          `${handler.file} ${handler.name} ${kind} ${stage} ${publish.destination ?? ''}`,
      );
  };
  return describeChange('handler', keysOf(before), keysOf(after));
}

const STAGES: readonly Stage[] = ['legacy', 'dual-publish', 'outbox-only'];

/**
 * Describes another handler that is at an earlier stage than before, or is a new legacy dual write. Null if none is.
 */
function findWorseHandler({ before, after }: Scans, subjects: readonly Named[]): string | null {
  const keyOf = ({ handler, publish }: Finding): string =>
    `${handler.file} ${handler.name} ${publish.destination ?? ''}`;
  const earliest = new Map<string, number>();
  for (const finding of before.result.findings)
    earliest.set(keyOf(finding), Math.min(earliest.get(keyOf(finding)) ?? Infinity, STAGES.indexOf(finding.stage)));
  const worse = after.result.findings.find(
    (finding) =>
      !isAmong(finding.handler, subjects) &&
      isStorable(finding) &&
      STAGES.indexOf(finding.stage) < (earliest.get(keyOf(finding)) ?? 1),
  );
  if (worse === undefined) return null;
  return `Another handler would change: '${worse.handler.name}' would be at '${worse.stage}' for its publish in ${worse.publish.file}:${worse.publish.line}.`;
}

function compareSubscribers({ before, after }: Scans, isSubject: (subscriber: Subscriber) => boolean): string | null {
  const keysOf = ({ result }: Analysis): readonly string[] =>
    result.subscribers
      .filter((each) => !isSubject(each))
      .map(
        ({ file, name, destination, inbox }) =>
          `${file} ${name} ${destination ?? ''} ${inbox ? 'with inbox' : 'without inbox'}`,
      );
  return describeChange('subscriber', keysOf(before), keysOf(after));
}

/** Compares two lists of keys, regardless of order, and describes one that is gone or new. Null if they are equal. */
function describeChange(what: string, before: readonly string[], after: readonly string[]): string | null {
  const count = (keys: readonly string[], key: string): number => keys.filter((other) => other === key).length;
  const gone = before.toSorted().find((key) => count(before, key) > count(after, key));
  const added = after.toSorted().find((key) => count(after, key) > count(before, key));
  if (gone === undefined && added === undefined) return null;
  return `Another ${what} would change: '${gone ?? added ?? ''}' is ${gone === undefined ? 'new' : 'gone'}.`;
}
