import type { Finding } from '../core/finding.js';
import { invocation } from '../core/invocation.js';
import { serviceFacts, type ProjectFacts, type ServiceFacts } from './facts.js';
import type { HandlerState } from './handlers.js';

export const SECOND_HALF =
  'Recovery can send an event twice, so a subscriber for which that does harm needs an inbox (which skips the copy). The other later steps are optional: with them, no request waits for the broker, and events can keep their order.';

/** Ten times the default grace period. */
const OVERDUE_SECONDS = 300;

/** Whether the service itself sends the events that a handler at dual-publish has stored but not sent. */
export function isProtected({ stage, service, storedTypes }: HandlerState, facts: ProjectFacts): boolean {
  const recovery = serviceFacts(facts, service)?.recovery ?? null;
  return (
    stage === 'dual-publish' &&
    recovery !== null &&
    !recovery.unrecoveredTypes.some((type) => storedTypes.includes(type)) &&
    !recovery.unoffered.some(({ type, takesNewest }) => takesNewest !== true && storedTypes.includes(type))
  );
}

/** Returns what the live figures of a service show against its recovery. */
export function findRecoveryProblem(facts: ProjectFacts, service: string): string | null {
  const { recovery = null, config } = serviceFacts(facts, service) ?? {};
  const outbox = facts.figures.get(service)?.outbox;
  if (recovery === null || outbox === undefined) return null;
  if (outbox === null && config?.database === 'mongodb')
    return "the outbox's indexes have not been created in this database";
  if (outbox === null) return 'recovery protects nothing in this database until the migration has run there';
  const isOverdue = outbox.missed.count > 0 && (outbox.oldestPendingSeconds ?? 0) > OVERDUE_SECONDS;
  return isOverdue && outbox.missed.count === outbox.pending.count
    ? "recovery has not sent the missed events: see 'Recovery sends nothing' in outboxify's docs/troubleshooting.md"
    : null;
}

/** Whether a handler needs nothing more, and its service has not begun with a relay. */
export function isAtRest(handler: HandlerState, facts: ProjectFacts): boolean {
  const service = serviceFacts(facts, handler.service);
  return service !== null && !hasSender(service) && isProtected(handler, facts);
}

/** Whether some handlers are rewritten, and none of them waits for a relay. */
export function isSecondHalfOptional(facts: ProjectFacts): boolean {
  const rewritten = facts.handlers.filter(({ stage }) => stage === 'dual-publish');
  return rewritten.length > 0 && rewritten.every((handler) => isAtRest(handler, facts));
}

/** Says what becomes of a finding's stored event if its legacy publish fails. It is empty where a relay sends it. */
export function describeDelivery(finding: Finding, facts: ProjectFacts): readonly string[] {
  const handler = facts.handlers.find(({ findings }) => findings.includes(finding));
  const service = serviceFacts(facts, handler?.service ?? '');
  if (handler === undefined || service === null || hasSender(service)) return [];
  if (isProtected(handler, facts) && finding.protection === 'gap')
    return ['If that publish fails, recovery sends the event. A crash before it is stored still loses it.'];
  if (isProtected(handler, facts) && finding.protection === 'conditional')
    return [
      `If that publish fails, recovery sends the event. A crash loses it only in a run whose write commits early: '${invocation} status --db <url>' counts those runs.`,
    ];
  if (isProtected(handler, facts))
    return ['If that publish fails or the process dies, recovery sends the event.', SECOND_HALF];
  return ['If that publish fails or the process dies, the event waits for a relay.'];
}

function hasSender({ hasRelay, connectorTypes }: ServiceFacts): boolean {
  return hasRelay || connectorTypes !== undefined;
}
