import type { ServiceConfig } from '../../core/config.js';
import type { Finding } from '../../core/finding.js';
import { isJoined } from '../../workspace/joins.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { analyseProject } from '../analyse.js';
import type { CommandContext } from '../context.js';
import { withChanges } from '../../workspace/changes.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

/** Gives a new routes.ts a place for each event of the service. Only TypeORM's explicit form writes to that file. */
export async function withSlots(
  context: CommandContext,
  service: ServiceConfig,
  changes: readonly Change[],
): Promise<readonly Change[]> {
  const routes = changes.find(({ file, before }) => file === joinPath(service.outbox, 'routes.ts') && before === null);
  if (routes?.after == null || dataLayerOf(service) !== 'typeorm') return changes;
  if (
    service.runtime !== undefined &&
    service.form !== 'explicit' &&
    isJoined(withChanges(context.workspace, changes), service)
  )
    return changes;
  const { withRouteSlots } = await import('../../rewrite/typescript/explicit/route-slots.js');
  const after = withRouteSlots(routes.after, await findingsOfService(context, service));
  return changes.map((change) => (change === routes ? { ...routes, after } : change));
}

export async function findingsOfService(context: CommandContext, service: ServiceConfig): Promise<readonly Finding[]> {
  const services = resolveServices(context.workspace, context.config);
  return (await analyseProject(context)).result.findings.filter(
    ({ handler: { file } }) =>
      isInFolder(file, service.root) && (serviceOf(services, file) ?? service).name === service.name,
  );
}
