import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { planInboxDays, readRecovery } from '../../outbox-code/node/recovery.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { isExported } from '../../workspace/entry.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { findCodeFile } from '../../outbox-code/common/language.js';
import { hasDatabase } from '../../workspace/joins.js';

export const NOTICE =
  'The service will itself send an event that was stored but not sent within 30 s; a subscriber can get a duplicate, as when the process died just after a send, or a send failed that had arrived.';

/** Says what to alert on, and what holds for all later rewrites. On Symfony, a command prints the gauge. */
export function describeAlert({ orm }: Pick<ServiceConfig, 'orm'>): string {
  const sign =
    platformOf({ orm }) === 'symfony'
      ? "'outbox_pending_seconds' of 'bin/console app:outbox:metrics' is above 120"
      : "the metric 'outbox_pending_seconds' stays above 30 for a minute";
  const queuing =
    platformOf({ orm }) === 'symfony' ? '' : ' A client that queues its sends in an outage still makes requests wait.';
  const kept = 'A sent row keeps no message: to be able to send events again, set OUTBOX_CLEAR_SENT=off beforehand.';
  return `Events can wait in the outbox while no request fails, so alert when ${sign}.${queuing} ${kept}`;
}

const INBOX_DAYS = 30;

/** Recovery purges a new inbox. One that exists may hold records that its owner wants, or those of another service. */
export function withInboxPurge({ workspace, service, role }: MigrationRequest, plan: MigrationPlan): MigrationPlan {
  if (role !== 'inbox' || platformOf(service) === 'symfony' || plan.code.length === 0 || plan.refusals.length > 0)
    return plan;
  if (plan.isThere || hasTableCode(workspace, service, role)) return plan;
  const edits = planInboxDays(withChanges(workspace, plan.changes), service, INBOX_DAYS);
  const message =
    edits[0] === undefined
      ? "To keep the inbox from growing, schedule 'outboxify ops purge --table inbox'."
      : `Recovery deletes inbox records after ${INBOX_DAYS} days. If a copy can arrive later, raise 'inboxDays' in '${edits[0].file}'.`;
  return {
    ...plan,
    changes: chain(plan.changes, edits),
    followUps: [...plan.followUps, { code: 'recovery', message }],
  };
}

/** Recovery comes with the first set-up that has both an outbox and a joined or registered pool. A relay does its work. */
export function withRecovery(
  { workspace, service: given, role }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const followUps = [
    ...plan.followUps,
    { code: 'recovery', message: NOTICE },
    { code: 'recovery-alert', message: describeAlert(given) },
  ];
  if (role !== 'outbox' || plan.code.length === 0) return plan;
  if (platformOf(given) === 'symfony') return hasSymfonyCode(workspace, given, role) ? plan : { ...plan, followUps };
  const service = { ...given, database: plan.database };
  const isJoined =
    plan.poolExport !== undefined ||
    ['joinPool', 'registerDatabase'].some((name) => isExported(workspace, service, name));
  if (plan.followUps.some(({ code }) => code === 'pool-not-joined')) return plan;
  const hasSender =
    readRecovery(workspace, service) !== null || findCodeFile(workspace, service, 'relay/main') !== null;
  const hasPool =
    !hasTableCode(workspace, service, role) || (plan.joinedIn ?? []).length > 0 || hasDatabase(workspace, service);
  if (hasSender || !hasPool || !isJoined || plan.refusals.length > 0) return plan;
  return { ...plan, startsRecovery: true, followUps };
}
