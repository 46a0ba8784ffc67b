import { platformOf } from '../../adapters/orms.js';
import { findEventName, isForOutbox, type Finding } from '../../core/finding.js';
import { planEntry, withRouteSection } from '../../outbox-code/node/entry.js';
import { canJoin, isHookless } from '../../outbox-code/node/join.js';
import { planRecoveryStart, recoveryExport } from '../../outbox-code/node/recovery.js';
import { routeStem } from '../../outbox-code/node/route-file.js';
import { hasTableCode, tableExports } from '../../outbox-code/node/table-code.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { findImported } from './imported.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

/** Adds the exports of the planned code to the module that handlers import. */
export async function withEntry(
  findings: () => Promise<readonly Finding[]>,
  { workspace, service, role, isManual = false }: MigrationRequest,
  plan: MigrationPlan,
): Promise<MigrationPlan> {
  if (plan.code.length === 0 || platformOf(service) === 'symfony') return plan;
  const recovery = plan.startsRecovery === true ? [recoveryExport] : [];
  const stack = { ...service, database: plan.database };
  const wishes = { isManual, isHookless: isHookless(workspace, stack) };
  const wanted = [...tableExports(service, role, wishes), ...[plan.poolExport ?? []].flat(), ...recovery];
  const changed = withChanges(workspace, plan.changes);
  if (wanted.some(({ stem }) => stem === 'scope')) wanted.push({ stem: 'scope', names: ['dualPublish', 'storeOnly'] });
  const imported = findImported(workspace, service).filter(({ stem }) => stem !== 'join' || canJoin(workspace, stack));
  const exports = planEntry(changed, service, [...wanted, ...imported]);
  const start = plan.startsRecovery === true ? planRecoveryStart(withChanges(changed, exports), service) : [];
  const [change] = chain(exports, start);
  if (change?.after == null) return plan;
  if (role === 'inbox' || hasTableCode(workspace, service, role))
    return { ...plan, changes: chain(plan.changes, [change]) };
  const events = (await findings())
    .filter(isForOutbox)
    .map(({ publish, handler }) => findEventName(publish) ?? handler.name);
  const after = withRouteSection(change.after, events.map(routeStem));
  return { ...plan, changes: chain(plan.changes, [{ ...change, after }]) };
}
