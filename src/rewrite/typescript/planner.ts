/** Chooses the form of a rewrite or an inbox in TypeScript and JavaScript. */
import type { Finding, Subscriber } from '../../core/finding.js';
import type { CodemodResult, Reason } from '../../core/outcome.js';
import { ts } from '../../core/typescript.js';
import { findIn } from '../../editing/ast.js';
import type {
  CodemodContext,
  HandlerFindings,
  RewriteStage,
  Planned,
  HandlerCodemod,
  SubscriberCodemod,
} from '../engine/codemod.js';
import { isPhp, isJavaScript } from '../engine/languages.js';
import { guarded, refuse } from '../engine/refusal.js';
import { guardStage } from '../engine/stage-guard.js';
import { withMove } from '../php/integration/subscribe.js';
import { planPhpRewrite, planReleasedPhp, planPhpInbox } from '../php/planner.js';
import { findReleasedPhpScopes } from '../php/quiet/released-scopes.js';
import { dualPublishScope } from './dual-publish-scope.js';
import { byTransaction, guardRoute } from './explicit/choose-codemod.js';
import { inboxAmqpConsume } from './explicit/inbox-amqp-consume.js';
import { inboxEventPattern } from './explicit/inbox-event-pattern.js';
import { inboxRabbitSubscribe } from './explicit/inbox-rabbit-subscribe.js';
import { guardSubscriber } from './explicit/inbox/subscriber.js';
import { onlyPublishes } from './explicit/message/other-work.js';
import { chooseForm, prefersCaptured, type Attempt } from './forms.js';
import { inboxScope } from './inbox/inbox-scope.js';
import { outboxOnly } from './outbox-only.js';
import { findReleasedScopes, planReleasedScopes } from './quiet/released-scopes.js';
import { renderSnippet } from './shared/edits/snippet.js';
import { findStages } from './shared/edits/stages.js';
import { guardBus } from './shared/rules/unfit-handlers.js';
import { hasExplicitCodemod, inboxCodemods, hasInboxCodemod } from './shared/stacks/supported.js';
import { Code } from './shared/trace/code.js';
import { withExplicitCode } from './shared/trace/generated-imports.js';
import { runsInScope } from './undo/other-scopes.js';

/** Refusals of the explicit form that hold for the captured one, too. */
const FINAL: ReadonlySet<string> = new Set(['no-outbox', 'already-there', 'nothing-to-rewrite', 'gate-not-met']);

export function planHandler(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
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

export function planSubscriber(subscriber: Subscriber, context: CodemodContext): Planned {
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
