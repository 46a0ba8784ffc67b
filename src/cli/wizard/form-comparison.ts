/** Counts what the handlers of a service gain from hooks. */
import { isOpen } from '../../plan/left-out.js';
import type { Finding } from '../../core/finding.js';
import { canLoseEvent } from '../../core/protection.js';
import { joinsPool } from '../../outbox-code/node/join.js';
import type { ServiceFacts } from '../../plan/facts.js';
import type { RewriteInput, RewriteWishes } from '../../rewrite/engine/context.js';
import { previewRewrite } from '../../rewrite/execute.js';
import type { FormComparison } from '../../wizard/session.js';

const ADDS_JOIN = new RegExp(String.raw`^\+.*\b${joinsPool.names[0]}\b`, 'm');

export function addsHooks(patch: string): boolean {
  return ADDS_JOIN.test(patch);
}

/** Returns one finding of each handler that is not rewritten yet. */
export function listOpenFindings({ handlers }: ServiceFacts): readonly Finding[] {
  return handlers.filter(isOpen).flatMap(({ findings }) => findings.slice(0, 1));
}

export function compareForms(input: RewriteInput, service: ServiceFacts): FormComparison {
  const findings = listOpenFindings(service);
  const countWith = (wishes: RewriteWishes): number =>
    findings.filter((finding) => {
      const { reasons, protection } = previewRewrite(input, finding, wishes, false);
      return reasons.length === 0 && protection !== undefined && !canLoseEvent(protection);
    }).length;
  return {
    service: service.config.name,
    countProtected: () => ({
      handlers: findings.length,
      withHooks: countWith({}),
      withoutHooks: countWith({ form: 'explicit' }),
    }),
  };
}
