/** A handler with a gap gains less from its rewrite, so `plan` and the wizard list it after the others. */
import type { Finding } from '../core/finding.js';
import type { Protection } from '../core/outcome.js';
import { weakestOf } from '../core/protection.js';
import type { HandlerState } from './handlers.js';

type ProtectionOf = (finding: Finding) => { readonly protection?: Protection | undefined };

export const OUTAGE_ONLY = 'protected against an outage only';

/** Returns the protection that a handler has, or that its rewrite would give it. */
export function findProtection(handler: HandlerState, rewriteOf: ProtectionOf): Protection | undefined {
  return handler.protection ?? weakestOf(handler.findings.map((each) => rewriteOf(each).protection));
}

/** Returns the handlers without a gap, and then the others, each in their order. */
export function putGapsLast(handlers: readonly HandlerState[], rewriteOf: ProtectionOf): readonly HandlerState[] {
  const rank = (handler: HandlerState): number => Number(findProtection(handler, rewriteOf) === 'gap');
  return handlers.toSorted((one, other) => rank(one) - rank(other));
}
