import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { Workspace } from '../../workspace/workspace.js';
import { isExported } from '../../workspace/entry.js';
import { layoutOf } from '../older-layouts/layouts.js';
import { hasFlatScope } from '../older-layouts/flat-features.js';

/** Whether the service can use `withOutbox`: it has the code, and its table has the column `delivery`. */
export function hasScope(
  workspace: Pick<Workspace, 'read'>,
  service: Pick<ServiceConfig, 'outbox' | 'runtime'>,
): boolean {
  if (!layoutOf(service).hasEntry) return hasFlatScope(workspace, service);
  return ['withOutbox', 'outboxEvent'].some((name) => isExported(workspace, service, name));
}

/** Returns the command that gives an older outbox the column `delivery` and the code of `withOutbox`. */
export function upgradeCommand(service: Pick<ServiceConfig, 'name'>): string {
  return `outboxify ${listUpgradeArguments(service).map(shellWord).join(' ')}`;
}

export function listUpgradeArguments({ name }: Pick<ServiceConfig, 'name'>): readonly string[] {
  return ['migration', 'outbox', '--upgrade', '--service', name, '--write'];
}
