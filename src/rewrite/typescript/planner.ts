/** Plans a handler's rewrite in TypeScript and JavaScript, by choosing the codemod for it. */
import type { CodemodResult, Reason } from '../../core/outcome.js';
import type { CodemodContext, HandlerFindings, RewriteStage, Planned } from '../engine/codemod.js';
import { findRefusal, guarded } from '../engine/refusal.js';
import { guardStage } from '../engine/stage-guard.js';
import { planExplicitForm } from './dual-publish-explicit.js';
import { dualPublishScope } from './dual-publish-scope.js';
import { planInBestForm } from './handler-form.js';
import { needsCompletion } from './explicit/hand-patch.js';
import { outboxOnly } from './outbox-only.js';
import { findReleasedScopes, planReleasedScopes } from './scope/released-scopes.js';
import { renderSnippet } from './writing/edits/snippet.js';
import { planWithStoredListeners } from './stored-listeners.js';
import { guardBus, guardStores } from './rules/unfit-handlers.js';

/** The refusals that no patch by hand would lift. */
const NEED_NO_SNIPPET: ReadonlySet<string> = new Set([
  'no-outbox',
  'already-there',
  'nothing-to-rewrite',
  'nothing-to-protect',
  'gate-not-met',
  'in-process',
]);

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
  if (reason !== null) return { codemod: null, result: withSnippet(reason, findings, context) };
  if (to === 'outbox-only') return { codemod: outboxOnly.id, result: outboxOnly.plan(findings, context) };
  const planned = planWithStoredListeners(findings, context, planInBestForm);
  const { result } = planned;
  const isMisfit = result.kind === 'skip' && planned.codemod !== dualPublishScope.id;
  return isMisfit ? { ...planned, result: withSnippet(result.reason, findings, context) } : planned;
}

/** Returns a refusal, together with the code to write by hand if that would help. */
function withSnippet(reason: Reason, findings: HandlerFindings, context: CodemodContext): CodemodResult {
  if (NEED_NO_SNIPPET.has(reason.code)) return { kind: 'skip', reason };
  return { kind: 'blocked', reasons: [reason], questions: [], snippet: renderSnippet(findings, context) };
}
