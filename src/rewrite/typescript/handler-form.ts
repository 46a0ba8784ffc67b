/**
 * Chooses the form of a handler's rewrite. It is the explicit one if that fits, protects no less than a scope, asks no
 * more, and lowers no caller's protection. `--form` and the service's `form` overrule this.
 */
import type { CodemodResult } from '../../core/outcome.js';
import { hasMikroOrm7 } from '../../outbox-code/node/join.js';
import type { CodemodContext, HandlerFindings, Planned } from '../engine/codemod.js';
import { isBetter, OWN_FORM_ADVICE, servesCaller, withAdvice } from '../engine/form-choice.js';
import { PUBLISH_FIRST } from '../engine/questions/protection.js';
import { isMove, isRefused } from '../engine/results.js';
import { planExplicitForm } from './dual-publish-explicit.js';
import { dualPublishScope } from './dual-publish-scope.js';

const NO_SCOPE =
  "On MikroORM 7, a scope would take in the writes of parallel calls, so it needs '--form captured'. Or put the write into 'em.transactional', and run this again.";

export function planInBestForm(findings: HandlerFindings, context: CodemodContext): Planned {
  const { form, service, aggregate, answers } = context;
  const planScope = (): Planned => ({ codemod: dualPublishScope.id, result: dualPublishScope.plan(findings, context) });
  // Only the explicit form takes an aggregate.
  const wanted = form ?? (aggregate.id !== null || aggregate.type !== null ? 'explicit' : service.form);
  const isScopeUnsafe = hasMikroOrm7(context.workspace, service);
  if (wanted === 'captured' || (wanted !== 'explicit' && !isScopeUnsafe && servesCaller(findings, context)))
    return planScope();
  const explicit = planExplicitForm(findings, context);
  if (isScopeUnsafe) return withAdvice(explicit, NO_SCOPE);
  if (isRefused(explicit.result)) {
    const mayMove = Object.values(answers).includes(PUBLISH_FIRST);
    const isRequired = (form ?? service.form) === 'explicit';
    const scope = !isRequired || mayMove ? planScope() : null;
    if (scope === null || (isRequired && !isMove(scope.result)))
      return form === null ? withAdvice(explicit, OWN_FORM_ADVICE) : explicit;
    return wanted === 'explicit' ? withReason(scope, explicit.result) : scope;
  }
  if (wanted === 'explicit' || (explicit.result.kind === 'edits' && explicit.result.protection === 'all-writes'))
    return explicit;
  const scope = planScope();
  return isBetter(scope.result, explicit.result, findings) ? scope : explicit;
}

function withReason(scope: Planned, refusal: CodemodResult): Planned {
  const { result } = scope;
  if (result.kind !== 'edits' || isMove(result) || refusal.kind === 'edits') return scope;
  const reason = refusal.kind === 'blocked' ? refusal.reasons[0] : refusal.reason;
  const text = `This is a scope, since the explicit form does not fit. ${reason?.message ?? ''}`;
  return { ...scope, result: { ...result, followUps: [...result.followUps, text] } };
}
