/** Plans a handler's rewrite in TypeScript and JavaScript, by choosing the codemod for it. */
import type { CodemodContext, HandlerFindings, RewriteStage, Planned } from '../engine/codemod.js';
import { findRefusal } from '../engine/refusal.js';
import { guardStage } from '../engine/stage-guard.js';
import { planExplicitForm } from './dual-publish-explicit.js';
import { planInBestForm } from './handler-form.js';
import { needsCompletion } from './explicit/by-hand/completion.js';
import { outboxOnly } from './outbox-only.js';
import { planWithStoredListeners } from './stored-listeners.js';
import { guardBus, guardStores } from './rules/unfit-handlers.js';

/** Plans a handler's rewrite. */
export function planNodeRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  if (to === 'dual-publish' && needsCompletion(findings)) return planExplicitForm(findings, context);
  const reason = findRefusal(() => {
    findings.forEach(guardBus);
    guardStage(findings, to);
    if (to === 'dual-publish') guardStores(findings);
  });
  if (reason !== null) return { codemod: null, result: { kind: 'skip', reason } };
  if (to === 'outbox-only') return { codemod: outboxOnly.id, result: outboxOnly.plan(findings, context) };
  return planWithStoredListeners(findings, context, planInBestForm);
}
