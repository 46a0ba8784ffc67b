/** Plans a subscriber's inbox in TypeScript and JavaScript: as a claim, or as a transaction in either form. */
import { bearsCopies, type Subscriber } from '../../core/finding.js';
import { shellWord } from '../../core/invocation.js';
import type { CodemodResult } from '../../core/outcome.js';
import { subscriberSubject } from '../../core/subject.js';
import { hasOldTypeorm } from '../../outbox-code/node/old-typeorm.js';
import { hasDatabase } from '../../workspace/joins.js';
import type { CodemodContext, Planned, SubscriberCodemod } from '../engine/codemod.js';
import { chooseInbox, inPlaceOfClaim, isAnsweredIdempotent } from '../engine/inbox-kind.js';
import { isJavaScript } from '../engine/languages.js';
import { earlyAckQuestion } from '../engine/questions/subscribers.js';
import { findRefusal, guarded, refuse } from '../engine/refusal.js';
import { questionId, Verdict, type Wording } from '../engine/verdict.js';
import { inboxAmqpConsume } from './frozen/inbox-amqp-consume.js';
import { inboxEventPattern } from './frozen/inbox-event-pattern.js';
import { inboxRabbitSubscribe } from './frozen/inbox-rabbit-subscribe.js';
import { guardSubscriber } from './frozen/inbox/subscriber.js';
import { chooseForm, prefersCaptured, type Attempt } from './frozen/inbox-form.js';
import { inboxClaim } from './inbox/claim/inbox-claim.js';
import { findEarlyAck } from './inbox/early-ack.js';
import { inboxScope } from './inbox/inbox-scope.js';
import { guardSharedQueue, isBroadcast } from './inbox/own-queue.js';
import { isPlainWork } from './inbox/plain-work.js';
import { findFieldQuestion } from './inbox/shared-ids.js';
import { planUnread } from './inbox/unread.js';
import { Code } from './reading/code/code.js';
import { withExplicitCode } from './reading/code/generated-imports.js';
import { inboxCodemods, hasInboxCodemod } from './reading/stacks/supported.js';

export function planNodeInbox(subscriber: Subscriber, given: CodemodContext): Planned {
  const { workspace, service } = given;
  // An explicit inbox calls `withRepository`.
  const needsScope = service.orm === 'typeorm' && (service.database === 'mongodb' || hasOldTypeorm(workspace, service));
  const context: CodemodContext = { ...given, form: needsScope ? 'captured' : given.form, avoidsHooks: true };
  if (subscriber.unread !== undefined)
    return { codemod: inboxScope.id, result: guarded(() => planUnread(subscriber, context)) };
  const code = new Code(context, true);
  const needsInbox = context.idempotent === null && !bearsCopies(subscriber);
  const reason = needsInbox ? findRefusal(() => guardSharedQueue(code, subscriber)) : null;
  if (reason !== null) return { codemod: null, result: { kind: 'skip', reason } };
  const transaction = (): Planned => withBranchAdvice(planTransactionInbox(subscriber, context), subscriber, context);
  const isPlain = (): boolean => isPlainWork(code, subscriber) && !isBroadcast(code, subscriber);
  const claim = (): Planned => {
    const obstacle = explainWhyNoClaim(code);
    if (obstacle === null)
      return { codemod: inboxClaim.id, result: planCapturedInbox(inboxClaim, subscriber, context) };
    return isPlain() ? transaction() : inPlaceOfClaim(transaction(), `${HOLDS_CONNECTION} ${obstacle}`);
  };
  const planned = context.form === 'explicit' ? transaction() : chooseInbox({ transaction, isPlain, claim }, context);
  return needsInbox ? { ...planned, result: askAboutEarlyAck(planned.result, code, subscriber) } : planned;
}

/** Adds the question to a plan of any kind of inbox. */
function askAboutEarlyAck(result: CodemodResult, code: Code, subscriber: Subscriber): CodemodResult {
  return withQuestion(result, code, () => {
    const earlyAck = findEarlyAck(code, subscriber);
    return earlyAck && { id: earlyAck.id, ...earlyAckQuestion(earlyAck) };
  });
}

/** The other kinds of inbox ask this themselves. */
function askAboutOwnId(result: CodemodResult, code: Code, subscriber: Subscriber): CodemodResult {
  return withQuestion(result, code, () => {
    const wording = findFieldQuestion(code, subscriber);
    return wording && { id: questionId('event-id', subscriber.file, subscriber.name), ...wording };
  });
}

function withQuestion(
  result: CodemodResult,
  code: Code,
  find: () => (Wording & { readonly id: string }) | null,
): CodemodResult {
  if ((result.kind !== 'edits' && result.kind !== 'blocked') || isAnsweredIdempotent(result)) return result;
  const question = find();
  if (question === null) return result;
  const verdict = new Verdict(code.context.answers);
  verdict.decide(question);
  const { questions, notes, answered } = verdict;
  const answers = { ...result.answers, ...answered };
  if (result.kind === 'blocked') return { ...result, questions: [...questions, ...result.questions], answers };
  if (questions.length > 0) return { kind: 'blocked', reasons: [], questions, answers, snippet: null };
  return { ...result, followUps: [...result.followUps, ...notes], answers };
}

const HOLDS_CONNECTION =
  'This inbox is one transaction around all of the work, which holds a connection meanwhile and rolls back after an error.';

/** Returns why the service's runtime cannot claim a message, or null if it can. */
function explainWhyNoClaim({ context: { workspace, service } }: Code): string | null {
  if (!hasDatabase(workspace, service))
    return 'A claim would leave the work as it is, but needs a registered database.';
  return null;
}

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

function planTransactionInbox(subscriber: Subscriber, context: CodemodContext): Planned {
  return chooseForm(
    {
      isCapturedFirst: prefersCaptured(context),
      captured: () => ({ codemod: inboxScope.id, result: planCapturedInbox(inboxScope, subscriber, context) }),
      explicit: () => attemptExplicitInbox(subscriber, context),
      refusal: withExplicitAdvice,
    },
    context,
  );
}

/** Returns null if the explicit form does not apply. */
function attemptExplicitInbox(subscriber: Subscriber, context: CodemodContext): Attempt | null {
  const { file, bus, via } = subscriber;
  const isDirect = via === undefined && context.idempotent === null;
  const fitsStack = context.service.orm === 'typeorm' && !isJavaScript(file);
  const mayBeDefault = context.form === null && isDirect && fitsStack;
  if (context.form !== 'explicit' && !mayBeDefault) return null;
  const codemod = subscriberCodemods.find(({ id }) => id === inboxCodemods[bus]);
  if (codemod === undefined) return null;
  const planned = withExplicitCode(codemod.plan(subscriber, context), context, 'inbox');
  const result = context.idempotent === null ? askAboutOwnId(planned, new Code(context, true), subscriber) : planned;
  return { codemod: codemod.id, result, isFinal: result.kind !== 'skip' || context.form === 'explicit' };
}

/**
 * Returns the refusal of the captured inbox. The explicit form's 'helper-own-transaction' is put first if there is one,
 * because it says exactly how to add the inbox by hand.
 */
function withExplicitAdvice(captured: Planned, explicit: Planned | null): Planned {
  const { result } = captured;
  if (result.kind === 'skip') return { codemod: explicit?.codemod ?? null, result };
  if (result.kind !== 'blocked' || result.reasons.length === 0) return captured;
  if (explicit?.result.kind !== 'skip') return captured;
  const advice = explicit.result.reason;
  if (advice.code !== 'helper-own-transaction') return captured;
  return { ...captured, result: { ...result, reasons: [advice, ...result.reasons] } };
}

function planCapturedInbox(codemod: SubscriberCodemod, subscriber: Subscriber, context: CodemodContext): CodemodResult {
  const { name, file, line, bus } = subscriber;
  return guarded(() => {
    guardSubscriber(subscriber, context, codemod === inboxClaim);
    const needsInbox = context.idempotent === null;
    if (needsInbox && (context.form === 'explicit' || !hasInboxCodemod(subscriber)))
      refuse(
        'no-codemod',
        `'${name}' (${file}:${line}) gets its messages from '${bus}', whose subscribers no codemod knows. Await 'isFirstDelivery' of the inbox by hand, at the beginning of the transaction that does its work, or pass '--idempotent <reason>'.`,
      );
    return codemod.plan(subscriber, context);
  });
}

const subscriberCodemods: readonly SubscriberCodemod[] = [inboxEventPattern, inboxRabbitSubscribe, inboxAmqpConsume];
