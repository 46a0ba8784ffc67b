import { dualPublishDirect } from './typescript/explicit/dual-publish-direct.js';
import { dualPublishScope } from './typescript/captured/dual-publish-scope.js';
import { inboxAmqpConsume } from './typescript/explicit/inbox-amqp-consume.js';
import { inboxEventPattern } from './typescript/explicit/inbox-event-pattern.js';
import { inboxRabbitSubscribe } from './typescript/explicit/inbox-rabbit-subscribe.js';
import { inboxScope } from './typescript/captured/inbox-scope.js';
import { joinCallback } from './typescript/explicit/join-callback.js';
import { joinQueryRunner } from './typescript/explicit/join-query-runner.js';
import { joinAmbient } from './typescript/explicit/join-ambient.js';
import { outboxOnly } from './typescript/outbox-only/outbox-only.js';
import { runsInScope } from './typescript/undo/other-scopes.js';
import { adapters } from '../adapters/registry.js';
import type { Analysis } from '../analysis/analysis.js';
import type { Edit } from '../core/edit.js';
import {
  isForOutbox,
  OUTBOX,
  type Finding,
  type Subscriber,
  type TransactionSite,
  type Write,
} from '../core/finding.js';
import { shellWord } from '../core/invocation.js';
import type { CodemodResult, Reason } from '../core/outcome.js';
import { ts } from '../core/typescript.js';
import type {
  CodemodContext,
  HandlerCodemod,
  HandlerFindings,
  SubscriberCodemod,
  RewriteStage,
  Planned,
} from './engine/codemod.js';
import { guardSubscriber } from './typescript/explicit/inbox/subscriber.js';
import { toRefusal } from './engine/internal-error.js';
import { onlyPublishes } from './typescript/explicit/message/other-work.js';
import { withIntegrationEvents } from './php/integration/publish.js';
import { withMove } from './php/integration/subscribe.js';
import { planPhpInbox, planPhpRewrite } from './php/planner.js';
import { guarded, refuse } from './engine/refusal.js';
import { Code } from './typescript/trace/code.js';
import { findIn } from '../editing/ast.js';
import { findStages } from './typescript/captured/stages.js';
import { renderSnippet } from './typescript/captured/snippet.js';
import { hasExplicitCodemod, hasInboxCodemod, inboxCodemods, isUnroutable } from './typescript/stacks/supported.js';
import { isJoined } from '../workspace/joins.js';
import { isJavaScript, isPhp } from './engine/languages.js';
import { withExplicitCode } from './typescript/trace/generated-imports.js';
import { MAX_INDENTED_LINES } from './typescript/captured/long-span.js';

/** All findings of the handler that a finding is about; beside events that leave the process, those that don't are no matter of the outbox. */
export function findingsOfHandler(analysis: Analysis, { handler }: Finding): HandlerFindings | null {
  const all = analysis.result.findings.filter(
    (other) => other.handler.file === handler.file && other.handler.span.start === handler.span.start,
  );
  const leaving = all.filter(isForOutbox);
  const [first, ...rest] = leaving.length > 0 ? leaving : all;
  return first === undefined ? null : [first, ...rest];
}

/** Refusals of the explicit form that hold for the captured one, too. */
const FINAL: ReadonlySet<string> = new Set(['no-outbox', 'already-there', 'nothing-to-rewrite', 'gate-not-met']);

/** Plans a handler's rewrite. An error on the way is its refusal. */
export function planRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  try {
    const planned = planHandler(findings, to, context);
    return context.integrationEvent === true && isPhp(findings[0].handler.file)
      ? withIntegrationEvents(planned, findings, context)
      : planned;
  } catch (error) {
    return { codemod: null, result: { kind: 'skip', reason: toRefusal(error, findings[0].handler) } };
  }
}

/** The service's form comes first, and the other one takes the rest. */
function planHandler(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const isOfPhp = isPhp(findings[0].handler.file);
  const refusal = guarded(() => {
    if (!isOfPhp) findings.forEach(guardBus);
    guardStage(findings, to);
    return { kind: 'edits', edits: [], followUps: [] };
  });
  if (isOfPhp)
    return refusal.kind === 'skip' ? { codemod: null, result: refusal } : planPhpRewrite(findings, to, context);
  if (refusal.kind === 'skip' && context.form === 'explicit') return { codemod: null, result: refusal };
  if (refusal.kind === 'skip') return { codemod: null, result: withSnippet(refusal.reason, findings, context) };
  if (to === 'outbox-only') return planExplicit(findings, () => outboxOnly, context);
  const isExplicit = context.form === null ? findings.every(hasExplicitCodemod) : context.form === 'explicit';
  const sharesCapture = context.form === null && isExplicit && findings.some((each) => isCaptured(each, context));
  if (prefersCaptured(context) || sharesCapture) {
    const captured = { codemod: dualPublishScope.id, result: dualPublishScope.plan(findings, context) };
    // A scope that runs this handler stores its message already. With `store`, it would be stored twice.
    const planned = orExplicit(captured, () =>
      isExplicit && !(sharesCapture && runsInScope(findings[0].handler.span, context))
        ? planExplicit(findings, byTransaction, context)
        : null,
    );
    return planned === captured ? asCaptured(captured, 'Its publisher is captured already.', context) : planned;
  }
  const explicit = isExplicit ? planExplicit(findings, byTransaction, context) : null;
  const advantage =
    explicit?.result.kind === 'edits' && context.form === null
      ? advantageOfCapture(explicit.result.edits, findings, context)
      : null;
  if (advantage !== null) {
    const result = dualPublishScope.plan(findings, context);
    if (result.kind === 'edits') return asCaptured({ codemod: dualPublishScope.id, result }, advantage, context);
  }
  const isSettled = explicit?.result.kind !== 'skip' || FINAL.has(explicit.result.reason.code);
  if (explicit !== null && (isSettled || context.form === 'explicit')) return explicit;
  const why = explicit?.result.kind === 'skip' ? explicit.result.reason.message : NOT_FOR_EXPLICIT;
  const captured = { codemod: dualPublishScope.id, result: dualPublishScope.plan(findings, context) };
  return asCaptured(withExplicitCause(captured, explicit), why, context);
}

/** Returns why the captured form is better than these edits of the explicit one, or null. */
function advantageOfCapture(edits: readonly Edit[], findings: HandlerFindings, context: CodemodContext): string | null {
  // The explicit form ends by removing the call of a wrapper, and may leave a route for the user to write.
  if (edits.some(addsUnresolvedRoute) || !onlyPublishes(findings, context))
    return 'It keeps what the publisher does besides, and takes the destination from the call.';
  const indented = edits.filter(({ text }) => /^[ \t]+$/.test(text)).length;
  const hasAggregate = context.aggregate.id !== null || context.aggregate.type !== null;
  return indented > MAX_INDENTED_LINES && !hasAggregate ? 'It keeps the diff short.' : null;
}

const NOT_FOR_EXPLICIT = 'The explicit form does not know its language, ORM or client.';

/** Only the explicit form takes an aggregate from the command line. */
function prefersCaptured({ form, service, workspace, aggregate }: CodemodContext): boolean {
  const own = service.form ?? (isJoined(workspace, service) ? 'captured' : 'explicit');
  return form === null && own === 'captured' && aggregate.id === null && aggregate.type === null;
}

/** Returns the captured form's plan, unless that refuses, or asks about, what the explicit form can rewrite. */
function orExplicit(captured: Planned, planOther: () => Planned | null): Planned {
  const { result } = captured;
  if (result.kind !== 'blocked' && result.kind !== 'skip') return captured;
  const explicit = planOther();
  const why =
    result.kind === 'skip'
      ? result.reason.message
      : (result.reasons[0]?.message ?? `The captured one asks: ${result.questions[0]?.text ?? ''}`);
  return explicit?.result.kind === 'edits'
    ? withNote(explicit, `This is the explicit form, unlike the rest of the service. ${why}`)
    : withExplicitCause(captured, explicit);
}

/** Only the explicit form takes a transaction with options, so its refusal is the one that the owner can act on. */
function withExplicitCause(captured: Planned, explicit: Planned | null): Planned {
  const { codemod, result } = captured;
  if (result.kind !== 'blocked' || explicit?.result.kind !== 'skip') return captured;
  const isOfOptions = ({ code }: Reason): boolean => code === 'transaction-shape';
  if (!result.reasons.some(isOfOptions)) return captured;
  const cause = `Or make it fit the explicit form: ${explicit.result.reason.message}`;
  const reasons = result.reasons.map((each) =>
    isOfOptions(each) ? { ...each, message: `${each.message} ${cause}` } : each,
  );
  return { codemod, result: { ...result, reasons } };
}

function asCaptured(planned: Planned, why: string, { form, service }: CodemodContext): Planned {
  const isOther = form === null && service.form === 'explicit';
  return isOther ? withNote(planned, `This is the captured form, unlike the rest of the service. ${why}`) : planned;
}

function withNote({ codemod, result }: Planned, note: string): Planned {
  return { codemod, result: result.kind === 'edits' ? { ...result, followUps: [...result.followUps, note] } : result };
}

function addsUnresolvedRoute({ text }: Edit): boolean {
  return /transport: ['"]unresolved['"], note/.test(text);
}

/** Whether an earlier rewrite has captured the call of the client. */
function isCaptured({ publish: { span } }: Finding, context: CodemodContext): boolean {
  const code = new Code(context);
  const isCapture = (node: ts.Node): boolean =>
    ts.isCallExpression(node) && /^capture(?:Call)?$/.test(code.generatedName(node) ?? '');
  const call = code.callAt(span);
  return call !== null && (findIn(call.expression, isCapture) ?? ts.findAncestor(call, isCapture)) !== undefined;
}

function withSnippet(reason: Reason, findings: HandlerFindings, context: CodemodContext): CodemodResult {
  if (FINAL.has(reason.code) || reason.code === 'in-process') return { kind: 'skip', reason };
  return { kind: 'blocked', reasons: [reason], questions: [], snippet: renderSnippet(findings, context) };
}

function planExplicit(
  findings: HandlerFindings,
  choose: (findings: HandlerFindings) => HandlerCodemod,
  context: CodemodContext,
): Planned {
  let codemod: string | null = null;
  const result = guarded(() => {
    const chosen = choose(findings);
    codemod = chosen.id;
    if (findStages(findings, context).length === 0) findings.forEach(guardRoute);
    return chosen.plan(findings, context);
  });
  return { codemod, result };
}

function guardStage(findings: HandlerFindings, to: RewriteStage): void {
  const [{ handler }] = findings;
  const stages = new Set(findings.map(({ stage }) => stage));
  if (stages.size > 1)
    refuse(
      'several-publishes',
      `Publishes of '${handler.name}' (${handler.file}:${handler.line}) are at different stages. Bring them together by hand first.`,
    );
  const [stage] = stages;
  if (to === 'outbox-only') {
    if (stage !== 'dual-publish')
      refuse(
        'nothing-to-rewrite',
        `'${handler.name}' (${handler.file}:${handler.line}) is at '${stage ?? 'legacy'}'; run 'outboxify rewrite ${shellWord(handler.name)} --to dual-publish' first.`,
      );
    return;
  }
  if (stage !== 'legacy')
    refuse(
      'already-there',
      `'${handler.name}' (${handler.file}:${handler.line}) stores its event already. To change an answer or a default, take the rewrite back with '--undo' and run it again.`,
    );
}

/** What carries the event must be something that a relay can hand it to. */
function guardBus({ handler, publish, writes }: Finding): void {
  const at = `(${publish.file}:${publish.line})`;
  if (publish.transport === 'in-process')
    refuse(
      'in-process',
      `'${publish.bus}' ${at} is an in-process bus: nobody outside of this process hears of it, so a relay has nobody to publish to.`,
    );
  if (publish.bus === OUTBOX)
    refuse(
      'own-outbox',
      `The event goes into an outbox of your own, '${publish.destination ?? ''}' ${at}, outside of the transaction that writes ${writes[0]?.target ?? 'the state'}. Hand that transaction to where the event is stored; where the table is in another database, move it.`,
    );
  const hooked = writes.find(
    ({ orm, operation, receiver }) => receiver === null && hookNames.has(`${orm}.${operation}`),
  );
  if (hooked !== undefined)
    refuse(
      'hook',
      `'${handler.name}' is called by the ORM around each write (${hooked.operation}): whoever writes has to store the event. Publish where the write is, and run this again for that handler.`,
    );
}

/** The explicit form needs a route that the source fixes. */
function guardRoute({ handler, publish, stage, confidence }: Finding): void {
  const at = `(${publish.file}:${publish.line})`;
  if (confidence === 'low')
    refuse(
      'by-name',
      `Only names say that '${publish.bus}' ${at} publishes, or that its handler writes: no adapter knows the package. Name what publishes under 'publishers', and what writes under 'writers', in outboxify.json.`,
    );
  const bridge = publish.path.find(({ bus }) => bus !== undefined);
  if (bridge !== undefined)
    refuse(
      'bridge',
      `Between '${handler.name}' and the publish ${at} stands '${bridge.bus ?? ''}' (${bridge.file}:${bridge.line}), an in-process bus. Publish in '${handler.name}' itself, or store the event there by hand.`,
    );
  const byHand =
    stage === 'dual-publish'
      ? "Take this publish away by hand, once 'outboxify plan' shows the gates of outbox-only as met."
      : "Store the event by hand, with 'store' beside the write; 'outboxify relay --transport <name>' writes what publishes it.";
  if (isUnroutable(publish))
    refuse('no-codemod', `'${publish.bus}' ${at} is a bus whose publishes no codemod rewrites yet. ${byHand}`);
}

/** What stands for the write in a finding at a hook: nothing is called there, whatever the name. */
const hookNames: ReadonlySet<string> = new Set(
  adapters.flatMap(({ name: orm, hooks = [], hookCalls = [] }) =>
    [...hooks, ...hookCalls.flatMap(({ events }) => Object.values(events))].map(({ name }) => `${orm}.${name}`),
  ),
);

function byTransaction(findings: HandlerFindings): HandlerCodemod {
  const [{ handler }] = findings;
  const writes = findings.flatMap(({ writes: all }) => all);
  const sites = new Map(writes.map((write) => [siteKey(write), write.transaction]));
  if (sites.size > 1) {
    refuse(
      'mixed-transactions',
      `Not all writes of '${handler.name}' (${handler.file}:${handler.line}) are in the same transaction: ${places(writes)}. Put them into one first.`,
    );
  }
  const [site] = sites.values();
  if (site === undefined || site === null) return dualPublishDirect;
  return byStyle(findings, site);
}

function byStyle([{ handler }]: HandlerFindings, { style, span }: TransactionSite): HandlerCodemod {
  if (style === 'callback') return joinCallback;
  if (style === 'query-runner') return joinQueryRunner;
  // A callback inside the handler, or the decorator of the handler itself.
  const isInside = span.file === handler.file && span.start > handler.span.start && span.end < handler.span.end;
  return isInside ? joinCallback : joinAmbient;
}

function siteKey({ transaction }: Write): string {
  return transaction === null ? 'none' : `${transaction.span.file}:${transaction.span.start}`;
}

function places(writes: readonly Write[]): string {
  return [
    ...new Set(
      writes.map(
        ({ file, line, transaction }) =>
          `${file}:${line} (${transaction === null ? 'no transaction' : transaction.style})`,
      ),
    ),
  ].join(', ');
}

/** Plans a subscriber's inbox. An error on the way is its refusal. */
export function planInbox(subscriber: Subscriber, context: CodemodContext): Planned {
  try {
    return planSubscriber(subscriber, context);
  } catch (error) {
    return { codemod: null, result: { kind: 'skip', reason: toRefusal(error, subscriber) } };
  }
}

/** In the service's form where that applies, else in the other one. */
function planSubscriber(subscriber: Subscriber, context: CodemodContext): Planned {
  const { name, file, line, bus, via } = subscriber;
  if (isPhp(file)) return withMove(planPhpInbox(subscriber, context), subscriber, context);
  const isForExplicit =
    context.form === 'explicit' ||
    (context.form === null &&
      context.idempotent === null &&
      via === undefined &&
      context.service.orm === 'typeorm' &&
      !isJavaScript(file));
  const codemod = isForExplicit ? subscriberCodemods.find(({ id }) => id === inboxCodemods[bus]) : undefined;
  const explicit =
    codemod === undefined
      ? null
      : { codemod: codemod.id, result: withExplicitCode(codemod.plan(subscriber, context), context, 'inbox') };
  const isCapturedFirst = prefersCaptured(context);
  if (explicit !== null && !isCapturedFirst && (explicit.result.kind !== 'skip' || context.form === 'explicit'))
    return explicit;
  const result = guarded(() => {
    guardSubscriber(subscriber, context);
    if (context.idempotent === null && (context.form === 'explicit' || !hasInboxCodemod(subscriber)))
      refuse(
        'no-codemod',
        `'${name}' (${file}:${line}) gets its messages from '${bus}', whose subscribers no codemod knows. Await 'isFirstDelivery' of the inbox by hand, at the beginning of the transaction that does its work, or pass '--idempotent <reason>'.`,
      );
    return inboxScope.plan(subscriber, context);
  });
  // This refusal says exactly how to ask the inbox by hand.
  const advice = explicit?.result.kind === 'skip' ? explicit.result.reason : null;
  if (advice?.code === 'helper-own-transaction' && result.kind === 'blocked' && result.reasons.length > 0)
    return { codemod: inboxScope.id, result: { ...result, reasons: [advice, ...result.reasons] } };
  const captured = { codemod: result.kind === 'skip' ? (explicit?.codemod ?? null) : inboxScope.id, result };
  return isCapturedFirst
    ? orExplicit(captured, () => explicit)
    : asCaptured(captured, advice?.message ?? NOT_FOR_EXPLICIT, context);
}

const subscriberCodemods: readonly SubscriberCodemod[] = [inboxEventPattern, inboxRabbitSubscribe, inboxAmqpConsume];
