/** Plans a subscriber's inbox in TypeScript and JavaScript: as a claim or as a transaction. */
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import { shellWord } from '../../core/invocation.js';
import type { CodemodResult } from '../../core/outcome.js';
import { subscriberSubject } from '../../core/subject.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { CodemodContext, Planned, SubscriberCodemod } from '../engine/codemod.js';
import { chooseInbox, inPlaceOfClaim, isAnsweredIdempotent } from '../engine/inbox-kind.js';
import { earlyAckQuestion } from '../engine/questions/subscribers.js';
import { findRefusal, guarded, refuse } from '../engine/refusal.js';
import { Verdict } from '../engine/verdict.js';
import { guardSubscriber } from './subscriber-rules/guard-subscriber.js';
import { inboxClaim } from './inbox/claim/inbox-claim.js';
import { findEarlyAck } from './inbox/early-ack.js';
import { inboxScope } from './inbox/inbox-scope.js';
import { guardSharedQueue, isBroadcast } from './inbox/own-queue.js';
import { isPlainWork } from './inbox/plain-work.js';
import { planUnread } from './inbox/unread.js';
import { Code } from './reading/code/code.js';
import { hasInboxCodemod } from './reading/stacks/supported.js';

export function planNodeInbox(subscriber: Subscriber, given: CodemodContext): Planned {
  const context: CodemodContext = { ...given, avoidsHooks: true };
  if (subscriber.unread !== undefined)
    return { codemod: inboxScope.id, result: guarded(() => planUnread(subscriber, context)) };
  const code = new Code(context, true);
  const needsInbox = context.idempotent === null && !bearsCopies(subscriber);
  const reason = needsInbox ? findRefusal(() => guardSharedQueue(code, subscriber)) : null;
  if (reason !== null) return { codemod: null, result: { kind: 'skip', reason } };
  const transaction = (): Planned => withBranchAdvice(planWith(inboxScope, subscriber, context), subscriber, context);
  const isPlain = (): boolean => isPlainWork(code, subscriber) && !isBroadcast(code, subscriber);
  const claim = (): Planned => {
    if (hasDatabase(context.workspace, context.service)) return planWith(inboxClaim, subscriber, context);
    return isPlain() ? transaction() : inPlaceOfClaim(transaction(), NO_CLAIM);
  };
  const planned = chooseInbox({ transaction, isPlain, claim }, context);
  return needsInbox ? { ...planned, result: askAboutEarlyAck(planned.result, code, subscriber) } : planned;
}

/** Adds the question to a plan of either kind of inbox. */
function askAboutEarlyAck(result: CodemodResult, code: Code, subscriber: Subscriber): CodemodResult {
  if ((result.kind !== 'edits' && result.kind !== 'blocked') || isAnsweredIdempotent(result)) return result;
  const earlyAck = findEarlyAck(code, subscriber);
  if (earlyAck === null) return result;
  const verdict = new Verdict(code.context.answers);
  verdict.decide({ id: earlyAck.id, ...earlyAckQuestion(earlyAck) });
  const { questions, notes, answered } = verdict;
  const answers = { ...result.answers, ...answered };
  if (result.kind === 'blocked') return { ...result, questions: [...questions, ...result.questions], answers };
  if (questions.length > 0) return { kind: 'blocked', reasons: [], questions, answers, snippet: null };
  return { ...result, followUps: [...result.followUps, ...notes], answers };
}

const NO_CLAIM =
  'This inbox is one transaction around all of the work, which holds a connection meanwhile and rolls back after an error. A claim would leave the work as it is, but needs a registered database.';

/** What keeps a whole worker from one transaction may concern only one of its branches. */
function withBranchAdvice(planned: Planned, subscriber: Subscriber, { analysis }: CodemodContext): Planned {
  const { result } = planned;
  const jobs = subscriber.onlyJob === undefined ? (subscriber.branches ?? []).flatMap((each) => each.jobs) : [];
  if (result.kind !== 'blocked' || result.reasons[0] === undefined || jobs[0] === undefined) return planned;
  const { subscribers, stored = [] } = analysis.result;
  const job = jobs.find((name) => stored.some((each) => each.jobs?.includes(name))) ?? jobs[0];
  const subject = shellWord(`${subscriberSubject(subscriber, subscribers)}#${job}`);
  const first = result.reasons[0];
  const message = `${first.message} One branch can also get the inbox alone: outboxify inbox ${subject} --transaction`;
  return { ...planned, result: { ...result, reasons: [{ ...first, message }, ...result.reasons.slice(1)] } };
}

function planWith(codemod: SubscriberCodemod, subscriber: Subscriber, context: CodemodContext): Planned {
  const { name, file, line, bus } = subscriber;
  const result = guarded(() => {
    guardSubscriber(subscriber, context, codemod === inboxClaim);
    if (context.idempotent === null && !hasInboxCodemod(subscriber))
      refuse(
        'no-codemod',
        `'${name}' (${file}:${line}) gets its messages from '${bus}', whose subscribers no codemod knows. Await 'isFirstDelivery' of the inbox by hand, at the beginning of the transaction that does its work, or pass '--idempotent <reason>'.`,
      );
    return codemod.plan(subscriber, context);
  });
  return { codemod: codemod.id, result };
}
