/** Plans a handler's rewrite in TypeScript and JavaScript, by choosing the codemod for it. */
import type { CodemodContext, HandlerFindings, RewriteStage, Planned } from '../engine/codemod.js';
import { findRefusal, guarded } from '../engine/refusal.js';
import { guardStage } from '../engine/stage-guard.js';
import { planExplicitForm } from './dual-publish-explicit.js';
import { dualPublishScope } from './dual-publish-scope.js';
import { planInBestForm } from './handler-form.js';
import { needsCompletion } from './explicit/by-hand/completion.js';
import { outboxOnly } from './outbox-only.js';
import { findReleasedScopes, planReleasedScopes } from './scope/released-scopes.js';
import { planWithStoredListeners } from './stored-listeners.js';
import { guardBus, guardStores } from './rules/unfit-handlers.js';

/** Plans a handler's rewrite. A scope of an earlier release is updated in place, although its stage stays the same. */
export function planNodeRewrite(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const hasScope =
    to === 'dual-publish' &&
    findings.every(({ stage }) => stage === to) &&
    findings.some(({ event }) => event === undefined);
  const released = hasScope ? findReleasedScopes(findings, context) : [];
  if (released.length > 0)
    return { codemod: dualPublishScope.id, result: guarded(() => planReleasedScopes(released, findings, context)) };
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
