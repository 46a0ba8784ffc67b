import { hasDatabase } from '../../workspace/joins.js';
import { joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import { withChanges } from '../../workspace/changes.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';
import { layoutOf } from '../../outbox-code/older-layouts/layouts.js';
import type { Finding } from '../../core/finding.js';
import type { MigrationRequest } from './plan.js';

/** Gives a new routes.ts a place for each event of the service. Only TypeORM's explicit form writes to that file. */
export async function withSlots(
  findings: () => Promise<readonly Finding[]>,
  { workspace, service }: MigrationRequest,
  changes: readonly Change[],
): Promise<readonly Change[]> {
  const routes = changes.find(({ file, before }) => file === joinPath(service.outbox, 'routes.ts') && before === null);
  if (routes?.after == null || dataLayerOf(service) !== 'typeorm') return changes;
  if (
    !layoutOf(service).hasExplicitCode &&
    service.form !== 'explicit' &&
    hasDatabase(withChanges(workspace, changes), service)
  )
    return changes;
  const { withRouteSlots } = await import('../../rewrite/typescript/explicit/route-slots.js');
  const after = withRouteSlots(routes.after, await findings());
  return changes.map((change) => (change === routes ? { ...routes, after } : change));
}
