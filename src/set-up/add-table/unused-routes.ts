import { codeFile } from '../../outbox-code/common/language.js';
import { withChanges } from '../../workspace/changes.js';
import { callsRegistration, isJoined } from '../../workspace/joins.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

/** Only `store` and a relay process need routes.ts. With a known pool, it comes with the first of them. */
export function withoutUnusedRoutes(
  { workspace, service, isManual }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const routes = codeFile(workspace, service, 'routes');
  if (workspace.read(routes) !== null) return plan;
  if (isManual === true || service.form === 'explicit') return plan;
  const changed = withChanges(workspace, plan.changes);
  if (!isJoined(changed, service) && !callsRegistration(changed, service)) return plan;
  const isOther = ({ file }: { readonly file: string }): boolean => file !== routes;
  return { ...plan, changes: plan.changes.filter(isOther), code: plan.code.filter(isOther) };
}
