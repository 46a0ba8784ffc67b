/**
 * Entry point of the default inbox, which claims a message before the work and marks it as done afterwards:
 *
 *   await skipDuplicates('mail.welcome', job, async () => { …work… });
 *
 * The work stays as it is, so it is not traced. What matters is how the subscriber gets its message and answers for it.
 */
import type { Subscriber } from '../../../../core/finding.js';
import { note } from '../../../../core/note.js';
import type { CodemodResult } from '../../../../core/outcome.js';
import type { ts } from '../../../../core/typescript.js';
import { enclosingFunction, type FunctionNode } from '../../../../editing/ast.js';
import { hasTableCode } from '../../../../outbox-code/node/table-code.js';
import type { CodemodContext, SubscriberCodemod } from '../../../engine/codemod.js';
import { consumerOf } from '../../../engine/consumer.js';
import { INBOX_CLAIM, toClaimQuestionId } from '../../../engine/inbox-kind.js';
import { broadcastQuestion, subscriptionsQuestion } from '../../../engine/questions/subscribers.js';
import { guarded, refuse } from '../../../engine/refusal.js';
import { questionId, Verdict } from '../../../engine/verdict.js';
import { Code } from '../../reading/code/code.js';
import { isInSources } from '../../reading/code/sources.js';
import { describe } from '../../reading/code/steps.js';
import { ScopeEdits } from '../../writing/edits/scope-edits.js';
import { ASK_FOR_ATTRIBUTES, lacksAttributes } from '../../subscriber-rules/inbox-headers.js';
import { findVaryingPart } from '../../subscriber-rules/varying-names.js';
import { findForwardedTo } from '../forwarding.js';
import { findDelivery, forwardDelivery } from '../message.js';
import { isBroadcast } from '../own-queue.js';
import { findSharedIdQuestion } from '../shared-ids.js';
import { subscriptionLabel } from '../subscriptions.js';
import { guardOutcome } from './outcome.js';
import { capturePassedOn } from './passed-on.js';
import { loadPool } from './pool-load.js';
import { findClaimRegion, type Work } from './region.js';
import { writeClaim } from './write-claim.js';

export const inboxClaim = {
  id: INBOX_CLAIM,
  title: 'Claim each message before the work, and skip a duplicate',
  plan(subscriber, context) {
    const target = findForwardedTo(new Code(context, true), subscriber);
    const forwarded = target === null ? null : guarded(() => plan(subscriber, context, target));
    const isPossible = forwarded?.kind === 'edits' || (forwarded?.kind === 'blocked' && forwarded.reasons.length === 0);
    return isPossible ? forwarded : guarded(() => plan(subscriber, context, null));
  },
} as const satisfies SubscriberCodemod;

const GUARANTEE =
  'The inbox is a claim: it commits before the work, and is marked as done afterwards. A copy waits for that, and is then skipped. The work runs in no transaction of the inbox, so after an error or a crash it runs again, as it does today. A claim expires if its process blocks the event loop for 20 seconds, and a copy can then run beside it.';

const NEW_ID = "A message that the work passes on gets an id of its own, through 'capture', so that no inbox skips it.";

const SHUTDOWN = note(
  'task',
  "The work now starts a moment after its delivery. If your shutdown counts work in flight, keep that count outside 'skipDuplicates', or first await 'cancel' of amqplib or 'drain' of NATS.",
);

/** `target` is the function that gets the inbox, if that is not the subscribed one. */
function plan(subscriber: Subscriber, context: CodemodContext, target: FunctionNode | null): CodemodResult {
  const { name, file, line } = subscriber;
  const verdict = new Verdict(context.answers);
  const code = new Code(context, true);
  const edits = new ScopeEdits(code, verdict);
  const tools = { code, edits, verdict };
  const subscribed = code.functionAt(subscriber.span);
  if (subscribed?.body === undefined)
    refuse('subscriber-shape', `The function '${name}' (${file}:${line}) could not be found again.`);
  const blocked: CodemodResult = {
    kind: 'blocked',
    reasons: verdict.reasons,
    questions: verdict.questions,
    answers: verdict.answered,
    snippet: null,
  };
  const received = findDelivery(tools, subscriber, subscribed as FunctionNode & { body: ts.Node });
  if (received === null) return blocked;
  const delivery = target === null ? received : forwardDelivery(tools, received, subscribed, target);
  if (delivery === null) refuse('message-part', `'${name}' (${file}:${line}) does not pass its whole message on.`);
  const work: Work = { code, subscriber, fn: enclosingFunction(delivery.body) ?? subscribed, body: delivery.body };
  guardOutcome(work, delivery.message);
  const region = findClaimRegion(work);
  const named = target === null ? subscriber : { ...subscriber, name: subscriber.forwardsTo?.name ?? name };
  const consumer = consumerOf(named, context, (each) => subscriptionLabel(code.functionAt(each.span)));
  if (consumer === null)
    refuse(
      'subscriber-shape',
      `Nothing tells '${name}' (${file}:${line}) from another subscriber, so their inbox records would be mixed up. Give it a function with a name of its own.`,
    );
  if (!hasTableCode(context.workspace, context.service, 'inbox'))
    refuse('no-inbox', context.advise('inbox', `'${context.service.outbox}' has no inbox code yet.`));

  askAboutSharing(work, subscribed, verdict);
  if (capturePassedOn(work, region.nodes, edits)) verdict.notes.add(NEW_ID);
  writeClaim(work, { ...region, consumer, message: delivery.message }, tools);
  loadPool(work, edits, verdict);
  if (verdict.reasons.length > 0 || verdict.questions.length > 0) return blocked;
  return {
    kind: 'edits',
    edits: edits.finish(),
    newFiles: edits.supportFiles(),
    followUps: [
      GUARANTEE,
      ...verdict.notes,
      ...(!/^(?:bullmq|kafkajs)$/.test(subscriber.bus) && isInSources(code, /\bSIG(?:TERM|INT)\b/) ? [SHUTDOWN] : []),
      ...(lacksAttributes(code.project, context.service, subscriber) ? [ASK_FOR_ATTRIBUTES] : []),
    ],
    answers: verdict.answered,
  };
}

/** Asks where two deliveries that both have to run may share an id and a consumer name. */
function askAboutSharing({ code, subscriber, fn }: Work, subscribed: FunctionNode, verdict: Verdict): void {
  const { file, name, bus } = subscriber;
  const toId = (kind: string): string => toClaimQuestionId(questionId(kind, file, name));
  const aboutIds = findSharedIdQuestion(code, fn, subscriber);
  if (aboutIds !== null) verdict.decide({ id: toId('event-id'), ...aboutIds });
  // A job is in one queue, and reaches one worker.
  const varying = bus === 'bullmq' ? null : findVaryingPart(code, subscribed);
  if (isBroadcast(code, subscriber)) verdict.decide({ id: toId('subscriptions'), ...broadcastQuestion(name) });
  else if (varying !== null)
    verdict.decide({ id: toId('subscriptions'), ...subscriptionsQuestion(name, describe(varying)) });
}
