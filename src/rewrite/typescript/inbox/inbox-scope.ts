/**
 * Entry point of the inbox that records a message in the transaction of its work. claim/ has the other kind.
 *
 *   await withInbox({ consumer: 'billing.charge', message, database: () => db }, async () => { …work… });
 *
 * The record is the row by which the inbox knows that a message was handled. The other files of this folder each find
 * one option or check one hazard.
 */
import { isForOutbox, type Finding, type Subscriber } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, enclosingFunction, type FunctionNode } from '../../../editing/ast.js';
import { quoted } from '../../../editing/style.js';
import { hasTableCode } from '../../../outbox-code/node/table-code.js';
import type { CodemodContext, SubscriberCodemod } from '../../engine/codemod.js';
import { consumerOf } from '../../engine/consumer.js';
import { isHarmless } from '../../engine/questions/protection.js';
import { subscriptionsQuestion } from '../../engine/questions/subscribers.js';
import { guarded, refuse } from '../../engine/refusal.js';
import { Verdict } from '../../engine/verdict.js';
import { findMessageType } from '../reading/calls/message-type.js';
import { planEvents } from '../writing/capture/routes.js';
import { Code } from '../reading/code/code.js';
import { describe, fileOf, isWrite, levelsOf, rangeOf, type TraceStep } from '../reading/code/steps.js';
import { ScopeEdits, type ScopeState } from '../writing/edits/scope-edits.js';
import { checkMovable, noteLateError, makeAsync, wrapExpression, wrapRegion } from '../writing/edits/wrap.js';
import type { Region } from '../reading/region/region.js';
import { payloadNotes } from '../rules/payload.js';
import { handlerQuestionId } from '../rules/plan-state.js';
import { checkOutbox } from '../rules/service-rules.js';
import { ASK_FOR_ATTRIBUTES, lacksAttributes } from '../subscriber-rules/inbox-headers.js';
import { checkRetries } from '../subscriber-rules/retries.js';
import { isWork } from '../subscriber-rules/swallowed-work.js';
import { findVaryingPart } from '../subscriber-rules/varying-names.js';
import { Tracer } from '../reading/trace/tracer.js';
import { capturePublishes } from '../transaction-rules/deferred-publishes.js';
import { placeExternalCalls } from '../transaction-rules/external-places.js';
import { withoutHarmlessSteps } from '../transaction-rules/harmless-steps.js';
import { followsCommit, renderOptions, planTransaction, renderNeeds } from '../transaction-rules/scope-options.js';
import { checkService } from '../transaction-rules/service-checks.js';
import { checkAcknowledgements } from './acknowledgement.js';
import { findBranchWork, listBusyBranches } from './branch.js';
import { findDatabase, writeDatabase } from './database.js';
import { checkFailures, findAnsweringCatch, rethrowPastCatch, standsIn, warnOfCaughtInboxError } from './failures.js';
import { findForwardedTo } from './forwarding.js';
import { askAboutEffect, markIdempotent } from './idempotent.js';
import { findDelivery, forwardDelivery } from './message.js';
import { markOtherWrites } from './other-database.js';
import { askAboutProgress } from './progress.js';
import { checkResult } from './result.js';
import { askAboutSharedIds } from './shared-ids.js';
import { findUnreadUse, subscriptionLabel } from './subscriptions.js';
import { findWork } from './work.js';

/** Puts a `withInbox` scope around the work of a subscriber, and enlists its queries. */
export const inboxScope = {
  id: 'inbox-scope',
  title: 'Record the delivery in one transaction with the work, and skip a duplicate',
  plan(subscriber, context) {
    const target =
      context.idempotent === null && subscriber.writes ? findForwardedTo(new Code(context, true), subscriber) : null;
    if (target !== null) {
      const forwarded = guarded(() => plan(subscriber, context, target));
      if (forwarded.kind === 'edits') return forwarded;
    }
    return guarded(() => plan(subscriber, context, null));
  },
} as const satisfies SubscriberCodemod;

const ONCE = 'The work and its inbox record now commit together, and a duplicate skips the work.';
const ALL_OR_NOTHING = `${ONCE} An error in the work rolls all of its writes back.`;
const LAST_PART =
  "What follows the last 'commitSoFar' now commits together with the inbox record, and a later duplicate skips the work.";

const NO_DATABASE = 'It cannot get at the database. Export the connection from a module of its own.';
const NO_WORK = 'No effect was found in it.';

const SNIPPET = `await withInbox({ consumer: 'service.name', message, database: () => db }, async () => {
  await db… // the work; unless the pool is joined, each query starts from enlist(db)
});
// Acknowledge here.`;

/** Plans the inbox of one subscriber. `target` is the function that gets it, if that is not the subscribed one. */
function plan(subscriber: Subscriber, context: CodemodContext, target: FunctionNode | null): CodemodResult {
  const { name, file, line } = subscriber;
  const verdict = new Verdict(context.answers);
  const code = new Code(context, true);
  const edits = new ScopeEdits(code, verdict);
  const subscribed = code.functionAt(subscriber.span);
  const host = target ?? subscribed;
  if (subscribed === null || host?.body === undefined)
    refuse('subscriber-shape', `The function '${name}' (${file}:${line}) could not be found again.`);
  const blocked = (): CodemodResult => {
    const { reasons, questions } = verdict;
    return {
      kind: 'blocked',
      reasons,
      questions,
      answers: verdict.answered,
      snippet: reasons.length > 0 ? SNIPPET : null,
    };
  };
  const mark = (marked: FunctionNode, answers: Readonly<Record<string, string>>): CodemodResult => {
    if (subscriber.onlyJob !== undefined)
      refuse(
        'subscriber-shape',
        `Only all of '${name}' (${file}:${line}) can be marked as idempotent. Name the worker alone.`,
      );
    return markIdempotent(code, marked, context.idempotent, answers);
  };
  if (context.idempotent !== null) return mark(host, {});

  // 1. Find the message, the work and the database. A subscriber without writes may need no inbox, so the refusals of
  // this phase are kept apart for it.
  const scratch = new Verdict(context.answers);
  const tools = { code, edits, verdict: subscriber.writes ? verdict : scratch };
  const received = findDelivery(tools, subscriber, subscribed as FunctionNode & { body: ts.Node });
  const delivery =
    received === null || target === null ? received : forwardDelivery(tools, received, subscribed, target);
  const body = delivery?.body ?? host.body;
  const fn = body === host.body ? host : (enclosingFunction(body) ?? host);
  const branch = findBranchWork(code, subscriber, fn);
  const whole: Region = {
    fn,
    statements: branch ?? (ts.isBlock(body) ? body.statements : [body]),
    isReturned: !ts.isBlock(body),
  };
  const { steps: all, otherWrites } = trace(code, whole, [], new Verdict(context.answers));
  const around = findAnsweringCatch(code, all);
  // A first trace of the whole body, from which the region is chosen. A `catch` that answers the broker stays outside.
  const survey = all.filter((step) => !standsIn(step, around));
  const work = ts.isBlock(body) ? findWork(code, fn, body, survey, branch ?? listBusyBranches(subscriber, fn)) : null;
  const region = work ?? whole;
  const findings = findingsIn(code, survey, subscriber).filter(
    ({ publish }) =>
      around === undefined || ![publish, ...publish.path].some((each) => isWithin(each.span, rangeOf(around))),
  );
  const traced = trace(code, region, findings, tools.verdict).steps;
  const { steps, ids: harmlessIds } = withoutHarmlessSteps(code, region, traced);
  for (const id of harmlessIds) verdict.answered[id] = verdict.answerTo(id) ?? 'harmless';
  const state: ScopeState = {
    code,
    subject: subscriber,
    findings,
    host,
    kind: 'subscriber',
    region,
    steps,
    verdict,
    edits,
  };
  const database = findDatabase(state);

  // 2. Decide whether it gets an inbox at all.
  const canRecord = delivery !== null && database !== null && traced.some(isWork) && scratch.reasons.length === 0;
  // Whether it writes to the inbox's database. `otherWrites` go to another one.
  const writesInboxDatabase = steps.some(isWrite) || (subscriber.writes && branch === null && otherWrites.length === 0);
  const missingPart = database === null ? NO_DATABASE : NO_WORK;
  const obstacle = canRecord ? null : (scratch.reasons[0]?.message ?? missingPart);
  const effect = writesInboxDatabase ? null : askAboutEffect(state, obstacle);
  const needsEffectAnswer = verdict.questions.length > 0 && !canRecord && effect !== null;
  if (needsEffectAnswer) return blocked();
  if (effect === 'idempotent') return mark(subscribed, verdict.answered);

  // 3. Apply the rules. They collect refusals and questions in `verdict`, and record the edits inside the region.
  if (work === null && ts.isBlock(body))
    verdict.refuse(
      'subscriber-shape',
      `The work of '${name}' (${file}:${line}) cannot be followed. Await it in the subscriber's own body.`,
    );
  if (work !== null) {
    noteLateError(work, verdict, true);
    checkMovable(work, verdict, true);
  }
  askAboutSharedIds(state, subscriber);
  if (lacksAttributes(code.project, context.service, subscriber)) verdict.notes.add(ASK_FOR_ATTRIBUTES);
  const unread = findUnreadUse(code, subscribed);
  if (unread !== undefined)
    verdict.refuse(
      'subscriber-shape',
      `${describe(unread)} gives '${name}' work that cannot be followed, and the inbox would run it, too. Make that call in a function, or at the top of its module.`,
    );
  const varying = findVaryingPart(code, subscribed);
  if (varying !== null)
    verdict.decide({
      id: handlerQuestionId(state, 'subscriptions'),
      ...subscriptionsQuestion(name, describe(varying)),
    });
  const transactionDecorator = code.isJoined
    ? decoratorsOf(host).find((each) => /Transaction/.test(each.getText()))
    : undefined;
  if (transactionDecorator !== undefined)
    verdict.refuse(
      'transaction-handed-in',
      `${describe(transactionDecorator)} opens a transaction around the inbox, whose record could not be part of it. Move it to a function that the subscriber calls.`,
    );
  checkRetries(state);
  const isKept = checkFailures(state, subscriber, around);
  const resultType = checkResult(state, subscriber);
  markOtherWrites(state, otherWrites, effect !== null);
  const onDuplicate = checkAcknowledgements(state);
  const { modes, deferred } = capturePublishes(state);
  placeExternalCalls(state, deferred);
  // A function that has just been declared harmless may have other calls, which the rules have already judged.
  const declared = Object.fromEntries(Object.entries(verdict.answered).filter(([, value]) => isHarmless(value)));
  if (Object.keys(declared).some((id) => !isHarmless(context.answers[id]))) {
    const result = plan(subscriber, { ...context, answers: { ...context.answers, ...declared } }, target);
    return result.kind === 'edits' ? { ...result, answers: { ...declared, ...result.answers } } : result;
  }
  const needs = planTransaction(state, isKept);
  askAboutProgress(state);
  checkService(state);
  const events = planEvents(state, modes);
  const named = target === null ? subscriber : { ...subscriber, name: subscriber.forwardsTo?.name ?? name };
  const consumer = consumerOf(named, context, (each) => subscriptionLabel(code.functionAt(each.span)));
  if (consumer === null)
    verdict.refuse(
      'subscriber-shape',
      `Nothing tells '${name}' (${file}:${line}) from another subscriber, so their inbox records would be mixed up. Give it a function with a name of its own.`,
    );
  if (database === null)
    verdict.refuse(
      'no-data-source',
      `'${name}' (${file}:${line}) has to ask the inbox before its work, and cannot get at the database there. Export the connection from a module of its own.`,
    );
  if (!hasTableCode(context.workspace, context.service, 'inbox'))
    verdict.refuse('no-inbox', context.advise('inbox', `'${context.service.outbox}' has no inbox code yet.`));
  if (events.length > 0 && verdict.reasons.length === 0) checkOutbox(context, verdict);
  edits.need(region.fn, 'withInbox', 'with-inbox');
  if (events.length > 0) edits.needFunction(region.fn, 'withOutbox');
  for (const event of events) edits.needRoute(region.fn, event);
  edits.loadForLibraries(steps);
  if (verdict.reasons.length > 0 || verdict.questions.length > 0) return blocked();
  if (delivery === null || database === null) return blocked();

  // 4. Write the call.
  if (!rethrowPastCatch(state, subscriber) && effect !== null) warnOfCaughtInboxError(state);
  const { style } = edits.set.open(fileOf(region.fn));
  const type = findMessageType(subscriber, host);
  // The work commits in several parts, and the record goes with the last one.
  const hasParts = steps.some((step) => followsCommit(state, step));
  const options = [
    `consumer: ${quoted(style, consumer ?? '')}`,
    delivery.message === 'message' ? 'message' : `message: ${delivery.message}`,
    `database: () => ${writeDatabase(state, database)}`,
    ...(type === null ? [] : [`type: ${quoted(style, type)}`]),
    ...renderNeeds(needs, style),
    ...(effect === 'record-before' ? [`record: ${quoted(style, 'before')}`] : []),
    ...(hasParts ? [`record: ${quoted(style, 'last')}`] : []),
    ...(onDuplicate === null ? [] : [`onDuplicate: () => ${onDuplicate}`]),
  ];
  // Inside an inbox, `quiet` only keeps the id out of the body. It would also turn `commitSoFar` off.
  const usualOptions = renderOptions(events, null, style);
  const eventOptions = hasParts ? usualOptions : usualOptions.replace(/ }$/, ', quiet: true }');
  const toCall = (inner: string): string => {
    const callback = events.length > 0 ? `() => withOutbox(${eventOptions}, ${inner})` : inner;
    const list = `{ ${options.join(', ')} }, ${callback}`;
    if (resultType === null) return `withInbox(${list})`;
    return `(withInbox<${resultType}>(${list}) as Promise<${resultType}>)`;
  };
  if (work === null) wrapExpression(edits.set, body, toCall);
  else {
    wrapRegion(edits.set, work, toCall);
    makeAsync(edits.set, work.fn);
  }
  if (events.length > 0)
    verdict.notes.add('What the subscriber publishes is stored in the same transaction, and sent after the commit.');
  return {
    kind: 'edits',
    edits: edits.finish(),
    newFiles: [...events.flatMap((each) => each.file ?? []), ...edits.supportFiles()],
    followUps: [
      describeGuarantee(hasParts, needs),
      ...verdict.notes,
      ...payloadNotes(code, events.length > 0 ? findings : []),
    ],
    answers: verdict.answered,
    isIntricate: renderNeeds(needs, style).length > 0 || onDuplicate !== null || !/^[\w$.#]+$/.test(database.text),
  };
}

function describeGuarantee(hasParts: boolean, { keeps }: ReturnType<typeof planTransaction>): string {
  if (hasParts) return LAST_PART;
  return keeps ? ONCE : ALL_OR_NOTHING;
}

function trace(
  code: Code,
  { fn, statements }: Region,
  findings: readonly Finding[],
  verdict: Verdict,
): { readonly steps: readonly TraceStep[]; readonly otherWrites: readonly ts.Node[] } {
  const tracer = new Tracer(code, findings, verdict, true);
  const steps = tracer.trace({ parent: null, site: null, kind: 'root', fn, statements });
  return { steps, otherWrites: tracer.otherWrites };
}

/** Returns the dual writes of the subscriber itself, and of the functions that it runs. */
function findingsIn(
  { context }: Code,
  steps: readonly TraceStep[],
  { span, onlyJob, branches = [] }: Subscriber,
): readonly Finding[] {
  const others = onlyJob === undefined ? [] : branches.filter(({ jobs }) => !jobs.includes(onlyJob));
  const isOfOtherBranch = ({ publish }: Finding): boolean =>
    [publish, ...publish.path].some((call) => others.some((other) => isWithin(call.span, other.span)));
  const functions = [...new Set(steps.flatMap(levelsOf).map(({ frame }) => frame.fn))].map(rangeOf);
  return context.analysis.result.findings.filter(
    (finding) =>
      !isOfOtherBranch(finding) &&
      (isForOutbox(finding) || finding.publish.transport === 'unknown') &&
      (isWithin(finding.handler.span, span) ||
        functions.some(({ file, end }) => file === finding.handler.file && end === finding.handler.span.end)),
  );
}
