import type { ServiceConfig } from '../../core/config.js';
import { readConfig } from '../../workspace/config.js';
import type { GeneratedCode } from '../../workspace/generated.js';
import { ownRuntime, withoutRuntime } from '../../workspace/layout.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { joinPath } from '../../workspace/paths.js';
import type { CommandContext } from '../context.js';
import type { UpdateOptions } from '../options.js';
import { planNodeMove } from './move-node.js';
import type { UpdatePlan } from './plan.js';
import { planSymfonyMove } from './move-symfony.js';

/** Returns the service with its run time where it belongs; null if it is there. */
export function findMove(
  { cwd, workspace }: CommandContext,
  service: ServiceConfig,
  options: UpdateOptions,
): ServiceConfig | null {
  if (service.orm === 'doctrine')
    return service.runtime === undefined ? { ...service, runtime: joinPath(service.outbox, 'Runtime') } : null;
  if (libraryOutboxes(workspace).includes(service.outbox)) return null;
  const stated = readConfig(cwd, options.config).services.find(({ root }) => root === service.root);
  const { runtime = ownRuntime(service), runtimeImport } = stated ?? service;
  if (runtime === service.runtime) return null;
  return { ...withoutRuntime(service), runtime, ...(runtimeImport === undefined ? {} : { runtimeImport }) };
}

/** Returns the update that also moves a service's run time, and the service after it; null if there is nothing to move. */
export async function planMove(
  context: CommandContext,
  from: ServiceConfig,
  generated: GeneratedCode,
  options: UpdateOptions,
): Promise<(UpdatePlan & { readonly service: ServiceConfig }) | null> {
  const to = findMove(context, from, options);
  const plan = from.orm === 'doctrine' ? planSymfonyMove : planNodeMove;
  return to === null ? null : { service: to, ...(await plan(context, { from, to, generated }, options)) };
}

export function offerMove({ name, runtime = '' }: ServiceConfig): string {
  return `The run time of '${name}' can move to '${runtime}', apart from your own files. To see how, run 'outboxify update --move-runtime'.`;
}
