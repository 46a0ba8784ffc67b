import { findEventName, isForOutbox, type Finding } from '../../core/finding.js';
import { supports } from '../../outbox-code/api-level.js';
import { planEntry, withRouteSection, type Exported } from '../../outbox-code/node/entry.js';
import { isHookless, joinExports } from '../../outbox-code/node/join.js';
import { recoveryExports } from '../../outbox-code/node/recovery.js';
import { routeStem } from '../../outbox-code/node/route-file.js';
import { hasTableCode, tableExports } from '../../outbox-code/node/table-code.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { endsLikeModule } from '../../workspace/runtime-modules.js';
import { findImported } from './imported.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

/** Adds the exports of the planned code to the module that handlers import. */
export async function withEntry(
  findings: () => Promise<readonly Finding[]>,
  { workspace, service, role, isManual = false }: MigrationRequest,
  plan: MigrationPlan,
): Promise<MigrationPlan> {
  if (plan.code.length === 0 || service.orm === 'doctrine') return plan;
  const hasDelivery = plan.code.some(({ file }) => /\/capture\.[jt]s$/.test(file));
  const recovery = plan.code.some(({ file }) => /\/recovery\.[jt]s$/.test(file)) ? recoveryExports : [];
  const wishes = { hasDelivery, isManual, isHookless: isHookless(workspace, { ...service, database: plan.database }) };
  const wanted = [...tableExports(service, role, wishes), ...joinExports(plan.code), ...recovery];
  const changed = withChanges(workspace, plan.changes);
  // A runtime that another service has brought may be older.
  if (wanted.some(({ stem }) => stem === 'scope') && supports(changed, service, 'dualPublish'))
    wanted.push({ stem: 'scope', names: ['dualPublish', 'storeOnly'] });
  const isPlanned = ({ stem }: Exported): boolean => plan.code.some(({ file }) => endsLikeModule(file, stem));
  const [change] = planEntry(changed, service, [...wanted, ...findImported(workspace, service).filter(isPlanned)]);
  if (change?.after == null) return plan;
  if (role === 'inbox' || hasTableCode(workspace, service, role))
    return { ...plan, changes: chain(plan.changes, [change]) };
  const events = (await findings())
    .filter(isForOutbox)
    .map(({ publish, handler }) => findEventName(publish) ?? handler.name);
  const after = withRouteSection(change.after, events.map(routeStem));
  return { ...plan, changes: chain(plan.changes, [{ ...change, after }]) };
}
