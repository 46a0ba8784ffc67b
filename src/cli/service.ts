import type { ServiceConfig } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import { serviceIn } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';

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

/** What to do where there are several. */
export function nameOne(services: readonly ServiceConfig[]): string {
  return `Name one with '--service <name>': ${services.map(({ name }) => `'${name}'`).join(', ')}.`;
}
