import type { ServiceConfig } from '../../core/config.js';
import { supports } from '../../outbox-code/api-level.js';
import { hasOutboxCheck } from '../../outbox-code/node/checks.js';
import { joinExports } from '../../outbox-code/node/join.js';
import { planInboxDays, renderRecoveryFiles } from '../../outbox-code/node/recovery.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';
import { isExported } from '../../workspace/entry.js';
import { layoutOf } from '../../outbox-code/older-layouts/layouts.js';
import { usesBundle } from '../../workspace/bundle.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';

export const NOTICE =
  'The service will itself send an event that was stored but not sent within 30 s; a subscriber can get a duplicate, as when the process died just after a send, or a send failed that had arrived.';

/** Says what to alert on, and what holds for all later rewrites. On Symfony, a command prints the gauge. */
export function describeAlert({ orm }: Pick<ServiceConfig, 'orm'>): string {
  const sign =
    orm === 'doctrine'
      ? "'outbox_pending_seconds' of 'bin/console app:outbox:metrics' is above 120"
      : "the metric 'outbox_pending_seconds' stays above 30 for a minute";
  const queuing = orm === 'doctrine' ? '' : ' A client that queues its sends in an outage still makes requests wait.';
  const kept = 'A sent row keeps no message: to be able to send events again, set OUTBOX_CLEAR_SENT=off beforehand.';
  return `Events can wait in the outbox while no request fails, so alert when ${sign}.${queuing} ${kept}`;
}

const INBOX_DAYS = 30;

/** Recovery purges a new inbox. One that exists may hold records that its owner wants, or those of another service. */
export function withInboxPurge({ workspace, service, role }: MigrationRequest, plan: MigrationPlan): MigrationPlan {
  if (role !== 'inbox' || service.orm === 'doctrine' || plan.code.length === 0 || plan.refusals.length > 0) return plan;
  if (plan.isThere || hasTableCode(workspace, service, role)) return plan;
  const edits = supports(workspace, service, 'inboxPurge') ? planInboxDays(workspace, service, INBOX_DAYS) : [];
  const message =
    edits[0] === undefined
      ? "To keep the inbox from growing, schedule 'outboxify ops purge --table inbox'."
      : `Recovery deletes inbox records after ${INBOX_DAYS} days. If a copy can arrive later, raise 'inboxDays' in '${edits[0].file}'.`;
  return {
    ...plan,
    changes: [...plan.changes, ...edits],
    followUps: [...plan.followUps, { code: 'recovery', message }],
  };
}

/** Recovery comes with the first set-up that has both an outbox and a joined or registered pool. */
export function withRecovery(
  { workspace, config, service: given, role }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const followUps = [
    ...plan.followUps,
    { code: 'recovery', message: NOTICE },
    { code: 'recovery-alert', message: describeAlert(given) },
  ];
  const startsBundle =
    usesBundle(given) && role === 'outbox' && plan.code.length > 0 && !hasSymfonyCode(workspace, given, role);
  if (
    startsBundle ||
    plan.changes.some(({ file, before }) => before === null && file.endsWith('/RecoverySettings.php'))
  )
    return { ...plan, followUps };
  const service = { ...given, database: plan.database };
  const isJoined =
    joinExports(plan.code).length > 0 ||
    ['joinPool', 'registerDatabase'].some((name) => isExported(workspace, service, name));
  if (plan.followUps.some(({ code }) => code === 'pool-not-joined')) return plan;
  const isWanted =
    role === 'outbox' &&
    layoutOf(service).allowsRecovery &&
    (hasTableCode(workspace, service, role)
      ? (plan.joinedIn ?? []).length > 0
      : plan.code.some(({ file }) => /\/capture\.[jt]s$/.test(file)));
  if (!isWanted || !isJoined || plan.refusals.length > 0 || !supports(workspace, service, 'recovery')) return plan;
  const planned = new Set(plan.code.map(({ file }) => file));
  const hasCheck = hasOutboxCheck(planned);
  const code = renderRecoveryFiles(workspace, service, config.tables, hasCheck).filter(
    ({ file }) => !planned.has(file),
  );
  const added = code
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }) => ({ file, before: null, after: content }));
  return {
    ...plan,
    changes: [...plan.changes, ...added],
    code: [...plan.code, ...code],
    followUps,
  };
}
