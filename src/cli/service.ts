import type { ServiceConfig } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import { packageOf, PROJECT_FILES } from '../workspace/libraries.js';
import { joinPath } from '../workspace/paths.js';
import { applicationRoots, serviceIn } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import { hasTableCode } from '../outbox-code/node/table-code.js';

/** The service that `--service` names: by its name, that of its package, or its folder. */
export function serviceNamed(workspace: Workspace, services: readonly ServiceConfig[], name: string): ServiceConfig {
  const [bare, folder] = [name.replace(/^@[^/]+\//, ''), name.replace(/^\.\/|\/$/g, '')];
  const service =
    services.find((each) => each.name === name) ??
    services.find((each) => each.name === bare || each.root === folder) ??
    serviceIn(workspace, folder);
  if (service !== null) return service;
  throw new UsageError(`There is no service '${name}'.`, { code: 'unknown-service', hint: nameOne(services) });
}

/**
 * Returns the service that needs no `--service`: the only one, or the only application beside libraries without generated
 * code. Of applications that share a package.json, it is the only one for which `needsOutbox` holds.
 */
export function findOnlyService(
  workspace: Workspace,
  services: readonly ServiceConfig[],
  needsOutbox = (service: ServiceConfig): boolean => hasTableCode(workspace, service, 'outbox'),
): ServiceConfig | null {
  const counts = (service: ServiceConfig): boolean =>
    applicationRoots(workspace).includes(service.root) ||
    !PROJECT_FILES.some((name) => workspace.read(joinPath(service.root, name)) !== null) ||
    hasTableCode(workspace, service, 'outbox');
  const counted = services.length > 1 ? services.filter(counts) : services;
  const isOnePackage = new Set(counted.map(({ root }) => packageOf(workspace, root)?.root)).size === 1;
  const [only = null, other] = counted.length > 1 && isOnePackage ? counted.filter(needsOutbox) : counted;
  return other === undefined ? only : null;
}

/** What to do where there are several. */
export function nameOne(services: readonly ServiceConfig[]): string {
  return `Name one with '--service <name>': ${services.map(({ name }) => `'${name}'`).join(', ')}.`;
}
