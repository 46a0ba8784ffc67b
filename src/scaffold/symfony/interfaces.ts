import type { ServiceConfig } from '../../core/config.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { supports } from '../api-level.js';

/** Returns the generated ones among the configuration files that the kernels load. */
export function findWiringFiles(workspace: Workspace, loaded: readonly string[]): readonly string[] {
  return loaded.filter((file) => workspace.read(file)?.includes('outbox.senders_locator'));
}

/** Whether the container provides the interface of a generated class. That of an earlier release needs `update` first. */
export function providesInterface(
  workspace: Workspace,
  service: ServiceConfig,
  name: 'Outbox' | 'Inbox',
  configuration: readonly string[],
): boolean {
  if (service.runtime !== undefined) return true;
  return (
    supports(workspace, service, 'phpInterfaces') &&
    [`${name}Interface.php`, `Testing/InMemory${name}.php`].every(
      (file) => workspace.read(joinPath(service.outbox, file)) !== null,
    ) &&
    findWiringFiles(workspace, configuration).every((file) => workspace.read(file)?.includes('/Testing/'))
  );
}
