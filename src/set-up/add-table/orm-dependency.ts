import { editJson } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import { findRange } from '../../workspace/ranges.js';
import { findMainPackage } from '../../workspace/orm.js';
import { chain, withChanges } from '../../workspace/changes.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

/** The runtime imports the ORM. Under pnpm and Yarn's PnP, that fails if only a library of the service declares it. */
export function withOrmDependency(
  { workspace, service: { orm, root } }: MigrationRequest,
  plan: MigrationPlan,
): MigrationPlan {
  const name = orm === null ? undefined : findMainPackage(workspace, root, orm);
  const file = joinPath(root, 'package.json');
  const declared = name === undefined ? null : findRange(workspace, root, name);
  if (name === undefined || declared?.isInherited !== true || plan.changes.length === 0) return plan;
  const before = withChanges(workspace, plan.changes).read(file);
  if (before === null || plan.code.length === 0) return plan;
  const message = `The runtime imports '${name}', so '${file}' now asks for the version that its library has.`;
  return {
    ...plan,
    changes: chain(plan.changes, [{ file, before, after: editJson(before, ['dependencies', name], declared.range) }]),
    followUps: [...plan.followUps, { code: 'dependency-added', message }],
  };
}
