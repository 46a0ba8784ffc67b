/**
 * Hands a handler or a subscriber to the planner of its language, TypeScript or PHP. A plan is a list of edits, or else
 * the refusals and questions that stand in the way. execute.ts formats and verifies it.
 */
import type { Analysis } from '../analysis/analysis.js';
import { isStorable, type Finding, type Subscriber } from '../core/finding.js';
import type { CodemodContext, HandlerFindings, RewriteStage, Planned } from './engine/codemod.js';
import { toRefusal } from './engine/internal-error.js';
import { isPhp } from './engine/languages.js';
import { planAfterMove } from './engine/publish-first.js';
import { withIntegrationEvents } from './php/integration/publish.js';
import { withMove } from './php/integration/subscribe.js';
import { planPhpInbox, planPhpRewrite } from './php/planner.js';
import { planFurtherStores } from './php/further-stores.js';
import { planFurtherEvents } from './php/scope/further-events.js';
import { planNodeInbox } from './typescript/inbox-planner.js';
import { planNodeRewrite } from './typescript/planner.js';

/**
 * Returns all findings of a finding's handler, since they are rewritten together. If the outbox can store any of them,
 * the others, such as in-process events and notifications, are left out. Null if the analysis has none.
 */
export function findingsOfHandler(analysis: Analysis, { handler }: Finding): HandlerFindings | null {
  const all = analysis.result.findings.filter(
    (other) => other.handler.file === handler.file && other.handler.span.start === handler.span.start,
  );
  const storable = all.filter(isStorable);
  const [first, ...rest] = storable.length > 0 ? storable : all;
  if (first === undefined) return null;
  return [first, ...rest];
}

/** Plans a handler's rewrite. An unexpected error becomes an 'internal-error' refusal. */
export function planRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  try {
    const mayHaveScope = to === 'dual-publish' && isPhp(findings[0].handler.file);
    const planAgain = (all: HandlerFindings, after: CodemodContext): Planned => planRewrite(all, to, after);
    const again = mayHaveScope
      ? (planFurtherEvents(findings, context, planAgain) ?? planFurtherStores(findings, context, planAgain))
      : null;
    if (again !== null) return again;
    const planned = planInLanguage(findings, to, context);
    const final = planAfterMove(planned, findings, context, (moved, after) => planInLanguage(moved, to, after));
    return to === 'dual-publish' && findings[0].handler.entry === 'subscriber' ? withRedelivery(final) : final;
  } catch (error) {
    return { codemod: null, result: { kind: 'skip', reason: toRefusal(error, findings[0].handler) } };
  }
}

function withRedelivery(planned: Planned): Planned {
  const { result } = planned;
  if (result.kind !== 'edits') return planned;
  const text =
    "A subscriber runs this handler. If a crash or an outage makes it run again, each run's write gets its event, with an id of its own. Give that subscriber an inbox with '--transaction' to prevent the second run.";
  return { ...planned, result: { ...result, followUps: [...result.followUps, text] } };
}

function planInLanguage(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  if (!isPhp(findings[0].handler.file)) return planNodeRewrite(findings, to, context);
  const planned = planPhpRewrite(findings, to, context);
  if (context.integrationEvent !== true || 'isMoveOnly' in planned.result) return planned;
  return withIntegrationEvents(planned, findings, context);
}

/** Plans a subscriber's inbox. An unexpected error becomes an 'internal-error' refusal. */
export function planInbox(subscriber: Subscriber, context: CodemodContext): Planned {
  try {
    if (!isPhp(subscriber.file)) return planNodeInbox(subscriber, context);
    return withMove(planPhpInbox(subscriber, context), subscriber, context);
  } catch (error) {
    return { codemod: null, result: { kind: 'skip', reason: toRefusal(error, subscriber) } };
  }
}
