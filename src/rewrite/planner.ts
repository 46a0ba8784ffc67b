import { dualPublishDirect } from './typescript/explicit/dual-publish-direct.js';
import { dualPublishScope } from './typescript/quiet/quiet-scope.js';
import { findReleasedScopes, planReleasedScopes } from './typescript/quiet/released-scopes.js';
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
import {
  isStorable,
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
import { contextFor, type RewriteInput } from './engine/context.js';
import { toRefusal } from './engine/internal-error.js';
import { onlyPublishes } from './typescript/explicit/message/other-work.js';
import { withIntegrationEvents } from './php/integration/publish.js';
import { withMove } from './php/integration/subscribe.js';
import { planPhpInbox, planPhpRewrite, planReleasedPhp } from './php/planner.js';
import { findReleasedPhpScopes } from './php/quiet/released.js';
import { guarded, refuse } from './engine/refusal.js';
import { Code } from './typescript/trace/code.js';
import { findIn } from '../editing/ast.js';
import { findStages } from './typescript/captured/stages.js';
import { renderSnippet } from './typescript/captured/snippet.js';
import { hasExplicitCodemod, hasInboxCodemod, inboxCodemods, isUnroutable } from './typescript/stacks/supported.js';
import { chooseForm, prefersCaptured, type Attempt } from './typescript/forms.js';
import { isJavaScript, isPhp } from './engine/languages.js';
import { withExplicitCode } from './typescript/trace/generated-imports.js';

/** Returns all findings of a finding's handler. In-process events are left out if it has events for a broker. */
export function findingsOfHandler(analysis: Analysis, { handler }: Finding): HandlerFindings | null {
  const all = analysis.result.findings.filter(
    (other) => other.handler.file === handler.file && other.handler.span.start === handler.span.start,
  );
  const leaving = all.filter(isStorable);
  const [first, ...rest] = leaving.length > 0 ? leaving : all;
  return first === undefined ? null : [first, ...rest];
}

/** Whether a handler has a scope of an earlier release, which a rewrite to dual-publish gives one outcome. */
export function hasReleasedScope(finding: Finding, input: RewriteInput): boolean {
  const { file } = finding.handler;
  const findings = findingsOfHandler(input.analysis, finding);
  const find = isPhp(file) ? findReleasedPhpScopes : findReleasedScopes;
  return findings !== null && find(findings, contextFor(input, file, {})).length > 0;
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

function planHandler(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const isOfPhp = isPhp(findings[0].handler.file);
  if (isOfPhp && to === 'dual-publish' && findReleasedPhpScopes(findings, context).length > 0)
    return planReleasedPhp(findings, context);
  const released = to === 'dual-publish' && !isOfPhp ? findReleasedScopes(findings, context) : [];
  if (released.length > 0)
    return { codemod: dualPublishScope.id, result: guarded(() => planReleasedScopes(released, findings, context)) };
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
  const isCapturedFirst = prefersCaptured(context);
  const explicit = (): Attempt | null => {
    // A scope that runs this handler stores its message already. With `store`, it would be stored twice.
    if (!isExplicit || (sharesCapture && runsInScope(findings[0].handler.span, context))) return null;
    const planned = planExplicit(findings, byTransaction, context);
    const { result } = planned;
    if (context.form === 'explicit') return { ...planned, isFinal: true };
    if (result.kind !== 'edits')
      return { ...planned, isFinal: !sharesCapture && (result.kind !== 'skip' || FINAL.has(result.reason.code)) };
    const drawback = sharesCapture
      ? 'Its publisher is captured already.'
      : advantageOfCapture(result, findings, context);
    return { ...planned, drawback };
  };
  const captured = (): Attempt => ({ codemod: dualPublishScope.id, result: dualPublishScope.plan(findings, context) });
  return chooseForm({ isCapturedFirst, captured, explicit, refusal: withExplicitCause }, context);
}

/** Returns why the captured form is better than these edits of the explicit one, or null. */
function advantageOfCapture(
  { unresolvedRouteIn }: CodemodResult & { readonly kind: 'edits' },
  findings: HandlerFindings,
  context: CodemodContext,
): string | null {
  // The explicit form ends by removing the call of a wrapper, and may leave a route for the user to write.
  if (unresolvedRouteIn !== undefined || !onlyPublishes(findings, context))
    return 'It keeps what the publisher does besides, and takes the destination from the call.';
  return null;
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
  if (stage === 'outbox-only')
    refuse('already-there', `'${handler.name}' (${handler.file}:${handler.line}) is at 'outbox-only' already.`);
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

/** Refuses a bus that a relay cannot publish to, and a publish in a hook of the ORM. */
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

/** The ORMs' hooks. A finding in one has the hook's name as the operation of its write. */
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

function planSubscriber(subscriber: Subscriber, context: CodemodContext): Planned {
  const { file, bus, via } = subscriber;
  if (isPhp(file)) return withMove(planPhpInbox(subscriber, context), subscriber, context);
  const isForExplicit =
    context.form === 'explicit' ||
    (context.form === null &&
      context.idempotent === null &&
      via === undefined &&
      context.service.orm === 'typeorm' &&
      !isJavaScript(file));
  const codemod = isForExplicit ? subscriberCodemods.find(({ id }) => id === inboxCodemods[bus]) : undefined;
  const isCapturedFirst = prefersCaptured(context);
  const explicit = (): Attempt | null => {
    if (codemod === undefined) return null;
    const result = withExplicitCode(codemod.plan(subscriber, context), context, 'inbox');
    return { codemod: codemod.id, result, isFinal: result.kind !== 'skip' || context.form === 'explicit' };
  };
  const captured = (): Attempt => ({ codemod: inboxScope.id, result: planInboxScope(subscriber, context) });
  const refusal = (planned: Planned, other: Planned | null): Planned => {
    const { result } = planned;
    if (result.kind === 'skip') return { codemod: other?.codemod ?? null, result };
    // This refusal says exactly how to ask the inbox by hand.
    const advice = other?.result.kind === 'skip' ? other.result.reason : null;
    if (advice?.code === 'helper-own-transaction' && result.kind === 'blocked' && result.reasons.length > 0)
      return { ...planned, result: { ...result, reasons: [advice, ...result.reasons] } };
    return planned;
  };
  return chooseForm({ isCapturedFirst, captured, explicit, refusal }, context);
}

function planInboxScope(subscriber: Subscriber, context: CodemodContext): CodemodResult {
  const { name, file, line, bus } = subscriber;
  return guarded(() => {
    guardSubscriber(subscriber, context);
    if (context.idempotent === null && (context.form === 'explicit' || !hasInboxCodemod(subscriber)))
      refuse(
        'no-codemod',
        `'${name}' (${file}:${line}) gets its messages from '${bus}', whose subscribers no codemod knows. Await 'isFirstDelivery' of the inbox by hand, at the beginning of the transaction that does its work, or pass '--idempotent <reason>'.`,
      );
    return inboxScope.plan(subscriber, context);
  });
}

const subscriberCodemods: readonly SubscriberCodemod[] = [inboxEventPattern, inboxRabbitSubscribe, inboxAmqpConsume];
