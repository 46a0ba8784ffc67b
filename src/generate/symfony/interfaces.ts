import type { ServiceConfig } from '../../core/config.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Returns the generated ones among the configuration files that the kernels load. */
export function findWiringFiles(workspace: Workspace, loaded: readonly string[]): readonly string[] {
  return loaded.filter((file) => workspace.read(file)?.includes('outbox.senders_locator'));
}

/** Whether the container provides the interface of a generated class. That of an earlier release needs `update` first. */
export function providesInterface(
  workspace: Workspace,
  { outbox, runtime }: Pick<ServiceConfig, 'outbox' | 'runtime'>,
  name: 'Outbox' | 'Inbox',
  configuration: readonly string[],
): boolean {
  if (runtime !== undefined) return true;
  const read = (file: string): string => workspace.read(joinPath(outbox, file)) ?? '';
  return (
    [`${name}.php`, `${name}Interface.php`, `Testing/InMemory${name}.php`].every((file) =>
      read(file).includes(`${name}Interface`),
    ) && findWiringFiles(workspace, configuration).every((file) => workspace.read(file)?.includes('/Testing/'))
  );
}
