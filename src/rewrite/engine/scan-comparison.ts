/**
 * The last check of a rewrite or an undo: compares the scans of the project before and after it. The subject, which is
 * the handler or subscriber being changed, must be at the promised stage, and nothing else may have changed.
 *
 * Each `compare…` function returns a sentence about the first unexpected difference, or null. Handlers are matched by
 * file and name, since their positions move.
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
import { groupBy } from '../../core/group.js';
import { isWithin } from '../../core/place.js';
import type { Promised } from './verification.js';
import { rankAmongNamesakes } from './consumer.js';
import { staysAheadOfWrite } from './stage-guard.js';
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
}

/** Returns what a scan after a rewrite shows that was not promised, or null. */
export function compareRewrite(scans: Scans, promised: Promised, others: Others): string | null {
  if (promised.kind === 'subscriber') return compareInbox(scans, promised.subscriber, others);
  const { findings } = promised;
  const byHandler = [...groupBy(findings, ({ handler }) => `${handler.file} ${handler.name}`).values()];
  const handlers = byHandler.flatMap(([first]) => first?.handler ?? []);
  const [ownDifference] = byHandler.flatMap((own) => compareSubject(scans.after, own, promised, others) ?? []);
  if (ownDifference !== undefined) return ownDifference;
  const difference = others === 'stay' ? compareHandlers(scans, handlers) : findWorseHandler(scans, handlers);
  return difference ?? compareSubscribers(scans, () => false);
}

/** Words the refusal of a rewrite for a difference. An undo has its own advice. */
export function adviseOnDifference(difference: string): string {
  return `${difference} If it shares code with another handler or subscriber, try rewriting that one first. Otherwise make this change by hand, and check it with 'outboxify scan'.`;
}

/** Checks that one handler is at `stage`, and has lost no publish. `findings` are its findings before the rewrite. */
function compareSubject(
  after: Analysis,
  findings: readonly Finding[],
  { stage, untouched = [] }: Promised & { readonly kind: 'handler' },
  others: Others,
): string | null {
  const handler = findings[0]?.handler;
  if (handler === undefined) return null;
  const current = findingsOf(after, handler).filter(isStorable);
  const untouchedCount = findings.filter(({ id }) => untouched.includes(id)).length;
  const left = current.filter(staysAheadOfWrite).slice(0, untouchedCount);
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

/** Returns what a scan after an undo shows besides its subject being back where it was, or null. */
export function compareUndo(scans: Scans, record: UndoRecord, others: Others): string | null {
  const isInbox = record.stage === 'inbox';
  // The record of a branch is called `Worker.process#job`.
  const [name = '', job] = record.name.split(/(?<!\.)#(.*)/);
  const subject = isInbox ? { ...record, name } : record;
  const isSubject = (subscriber: Subscriber): boolean => isInbox && isSame(subscriber, subject);
  const subscribersWithInbox = ({ result }: Analysis): readonly Subscriber[] =>
    result.subscribers.filter((each) => isSubject(each) && (each.inbox || hasInboxFor(each, job)));
  const functionsIn = (scan: Analysis): number =>
    new Set(subscribersWithInbox(scan).map(({ span }) => span.start)).size;
  const [guarded] = subscribersWithInbox(scans.after);
  // The callbacks of one function have its name, and the others keep their inboxes.
  if (guarded !== undefined && functionsIn(scans.after) !== functionsIn(scans.before) - 1)
    return `'${record.name}' would still be behind its inbox (${guarded.file}:${guarded.line}).`;
  const staysAtDualPublish = keepsScope(record);
  // A handler that follows another one's scope keeps that one's stage.
  const own = isInbox || (others === 'follow' && !staysAtDualPublish) ? [] : findingsOf(scans.after, record);
  return (
    findWrongStage(own, staysAtDualPublish ? 'dual-publish' : 'legacy') ??
    (others === 'stay' ? compareHandlers(scans, [subject], subscribersWithInbox(scans.before)) : null) ??
    compareSubscribers(scans, isSubject)
  );
}

function hasInboxFor({ inboxJobs = [] }: Subscriber, job: string | undefined): boolean {
  return job !== undefined && inboxJobs.includes(job);
}

function compareInbox(scans: Scans, subscriber: Subscriber, others: Others): string | null {
  const own = subscriptionsOf(scans, subscriber);
  const now = scans.after.result.subscribers.filter(own);
  const isCovered = (each: Subscriber): boolean => bearsCopies(each) || hasInboxFor(each, subscriber.onlyJob);
  const [outside] = now.flatMap(({ unguardedWrites = [] }) => unguardedWrites);
  if (now[0] === undefined || !now.every(isCovered))
    return `'${subscriber.name}' would not be found behind its inbox${outside === undefined ? '' : `: the write at ${outside.file}:${outside.line} would be outside it`}.`;
  // What the subscriber publishes is stored from now on, and a handler's kind may change when its caller gets a
  // transaction.
  const keysOf = ({ result }: Analysis, { span }: Subscriber): readonly string[] =>
    result.findings
      .filter(({ handler }) => !isWithin(handler.span, span) && !isForwardedTo(handler, now))
      .map(({ handler, stage }) => `${handler.file} ${handler.name} ${stage}`);
  return (
    compareSubscribers(scans, own) ??
    (others === 'stay'
      ? describeChange('handler', keysOf(scans.before, subscriber), keysOf(scans.after, now[0]))
      : findWorseHandler(scans, [subscriber]))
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

function findingsOf({ result }: Analysis, subject: Named): readonly Finding[] {
  return result.findings.filter(({ handler, publish }) => isSame(handler, subject) && !isNotification(publish));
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
  const keysOf = ({ result }: Analysis): readonly string[] =>
    result.findings
      .filter(({ handler }) => !isAmong(handler, subjects) && !isForwardedTo(handler, subscribers))
      .map(
        ({ handler, kind, stage, publish }) =>
          `${handler.file} ${handler.name} ${kind} ${stage} ${publish.destination ?? ''}`,
      );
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
