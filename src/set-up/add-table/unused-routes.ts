import { codeFile } from '../../outbox-code/common/language.js';
import { withChanges } from '../../workspace/changes.js';
import { hasDatabase } from '../../workspace/joins.js';
import { usesPackage } from '../../workspace/runtime-package.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

/** Only `store` and a relay process need routes.ts. With the package and a joined pool, it comes with the first of them. */
export function withoutUnusedRoutes(
  { workspace, service, isManual }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const routes = codeFile(workspace, service, 'routes');
  if (!usesPackage(service) || workspace.read(routes) !== null) return plan;
  if (isManual === true || service.form === 'explicit') return plan;
  if (!hasDatabase(withChanges(workspace, plan.changes), service)) return plan;
  const isOther = ({ file }: { readonly file: string }): boolean => file !== routes;
  return { ...plan, changes: plan.changes.filter(isOther), code: plan.code.filter(isOther) };
}
