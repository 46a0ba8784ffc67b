/** Tells when a handler is better off with a scope than with the explicit form, in either language. */
import type { Finding } from '../../core/finding.js';
import type { CodemodResult, Reason } from '../../core/outcome.js';
import { isWithin } from '../../core/place.js';
import { isWeaker } from '../../core/protection.js';
import type { CodemodContext, HandlerFindings, Planned } from './codemod.js';
import { isMove, isRefused } from './results.js';

/** True if another handler's write or publish lies in this one. Only scopes let the caller decide when to commit. */
export function servesCaller([{ handler }]: HandlerFindings, { analysis: { result } }: CodemodContext): boolean {
  const passesHandler = ({ handler: caller, publish, writes }: Finding): boolean =>
    !isWithin(caller.span, handler.span) &&
    [publish, ...writes].some((effect) => [effect, ...effect.path].some(({ span }) => isWithin(span, handler.span)));
  return [...result.findings, ...result.safe.flatMap(({ finding }) => finding ?? [])].some(passesHandler);
}

export function isBetter(scope: CodemodResult, explicit: CodemodResult, findings: HandlerFindings): boolean {
  if (isRefused(scope) || !('protection' in scope) || !('protection' in explicit)) return isMove(scope);
  const protectsMore = ({ id }: Finding): boolean =>
    isWeaker(explicit.protections?.[id] ?? 'gap', scope.protections?.[id] ?? scope.protection ?? 'gap');
  const countQuestions = (result: CodemodResult): number => (result.kind === 'blocked' ? result.questions.length : 0);
  return findings.some(protectsMore) || countQuestions(scope) < countQuestions(explicit);
}

export const OWN_FORM_ADVICE =
  "This service's 'form' is explicit. To give this handler a scope, pass '--form captured'.";

/** Adds a sentence to the first reason of a refusal. */
export function withAdvice(planned: Planned, advice: string): Planned {
  const { result } = planned;
  const extend = (reason: Reason): Reason => ({ ...reason, message: `${reason.message} ${advice}` });
  if (result.kind === 'edits') return planned;
  if (result.kind !== 'blocked') return { ...planned, result: { ...result, reason: extend(result.reason) } };
  const reasons = result.reasons.map((each, at) => (at === 0 ? extend(each) : each));
  return { ...planned, result: { ...result, reasons } };
}
