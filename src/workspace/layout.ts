// A service's outbox folder holds the team's few files; the runtime lies apart. Earlier releases wrote both into one
// flat folder, and a service with that layout has no `runtime`.
import path from 'node:path';
import type { ServiceConfig } from '../core/config.js';
import { isInFolder, joinPath } from './paths.js';
import { toSourcePath } from './runtime-modules.js';
import type { Workspace } from './workspace.js';
import { recordedRuntime } from './shared-runtimes.js';
import { usesPackage } from './runtime-package.js';
import { bundleFolder, usesBundle } from './bundle.js';

export type Layout = Pick<ServiceConfig, 'outbox' | 'runtime'>;

/** The generated files that the team reads and edits, without their extension. */
export const TEAM_FILES =
  /^(?:runtime-settings|recovery|routes|routes\/.*|relay\/(?:main|publishers|captured-routes|(?:open|find)-database|parts|create-relay|relay\.module))$/;

/** These name one service's pool, so they stay with the service even if it shares the rest of its runtime. */
const PER_SERVICE = /^(?:join-shared|register-shared|pool-registry)$/;

export function isSettingsFile(file: string): boolean {
  return /(?:^|\/)runtime-settings(?:\.[jt]s)?$/.test(file);
}

/** Returns the folder of a runtime that is not shared. */
export function ownRuntime({ outbox }: Layout): string {
  return joinPath(outbox, 'runtime');
}

export function sharesRuntime({ outbox, runtime }: Layout): boolean {
  return runtime !== undefined && !isInFolder(runtime, outbox);
}

/** Whether `update` replaces a file whole. */
export function isRuntimeFile(service: Layout, file: string): boolean {
  return service.runtime !== undefined && (isInFolder(file, service.runtime) || isInFolder(file, ownRuntime(service)));
}

/** True for the source files of the runtime in either layout, but not for its settings. */
export function isRuntimeCode(service: Layout, file: string): boolean {
  if (!/\.(?:[jt]s|php)$/.test(file) || isSettingsFile(file)) return false;
  if (service.runtime !== undefined) return isRuntimeFile(service, file);
  return isInFolder(file, service.outbox) && !TEAM_FILES.test(nameInLayout(service, file).replace(/\.\w+$/, ''));
}

/** Returns the path by which a Node service imports a generated file. `name` is that of its module, such as `relay/rows.ts`. */
export function pathInLayout(service: Layout, name: string): string {
  const stem = name.replace(/\.[jt]s$/, '');
  // Services that share a copy of the runtime share its settings.
  const isOwn = TEAM_FILES.test(stem) && !(isSettingsFile(name) && sharesRuntime(service) && !usesPackage(service));
  if (service.runtime === undefined || isOwn) return joinPath(service.outbox, name);
  return joinPath(PER_SERVICE.test(stem) ? ownRuntime(service) : service.runtime, name);
}

/** Returns the file that has a module's code. It differs from `pathInLayout` only in a copy, which has the sources' folders. */
export function pathInCopy(service: Layout, name: string): string {
  const file = pathInLayout(service, name);
  return isRuntimeFile(service, file) && !usesPackage(service) ? pathInLayout(service, toSourcePath(name)) : file;
}

/** True for a copy of release 0.3 to 0.6, which has the code of each module under its name, until `update` moves it. */
export function hasOlderCopy(workspace: Pick<Workspace, 'read'>, service: Layout): boolean {
  return ['rows.ts', 'rows.js'].some(
    (name) =>
      workspace.read(pathInLayout(service, name)) !== null && workspace.read(pathInCopy(service, name)) === null,
  );
}

/** The reverse of `pathInLayout`. */
export function nameInLayout(service: Layout, file: string): string {
  const folders = service.runtime === undefined ? [] : [service.runtime, ownRuntime(service)];
  return path.posix.relative(folders.find((folder) => isInFolder(file, folder)) ?? service.outbox, file);
}

/** Sets `runtime` to where the code is, or else is to go. A service with code in the flat layout gets none. */
export function withLayout(workspace: Pick<Workspace, 'read'>, service: ServiceConfig): ServiceConfig {
  if (service.orm === 'doctrine') return { ...withoutRuntime(service), ...symfonyLayout(workspace, service) };
  const { runtime = ownRuntime(service), runtimeImport: _, ...flat } = service;
  const hasCode = (folder: string): boolean =>
    ['rows', 'store', 'inbox', 'scope', 'outbox-event'].some((name) =>
      ['ts', 'js'].some((extension) => workspace.read(joinPath(folder, `${name}.${extension}`)) !== null),
    );
  const recorded = recordedRuntime(workspace, service.outbox);
  const hasRecord = workspace.read(joinPath(service.outbox, '.generated.json')) !== null;
  if (recorded === null) return hasRecord || hasCode(service.outbox) ? flat : { ...service, runtime };
  // If the folder was renamed, only the configuration knows where it is.
  return !hasCode(recorded.runtime) && hasCode(runtime) ? { ...service, runtime } : { ...flat, ...recorded };
}

/** Returns the service as outboxify.json states it: a runtime in the usual place is not named. */
export function withoutUsualRuntime(service: ServiceConfig): ServiceConfig {
  return sharesRuntime(service) && !usesBundle(service) ? service : withoutRuntime(service);
}

export function withoutRuntime({ runtime: _, runtimeImport: __, ...service }: ServiceConfig): ServiceConfig {
  return service;
}

/** Returns a Symfony service with a copy of the runtime in its own namespace. */
export function withSymfonyCopy(service: ServiceConfig): ServiceConfig {
  return { ...service, runtime: joinPath(service.outbox, 'Runtime') };
}

/** Existing code decides. A new service gets the bundle, unless its configuration names the folder of a copy. */
export function symfonyLayout(
  workspace: Pick<Workspace, 'read'>,
  { root, outbox, runtime: stated }: Layout & Pick<ServiceConfig, 'root'>,
): Layout {
  const hasCode = (folder: string): boolean =>
    ['Scope/Scopes.php', 'Messenger/OutboxSendersLocator.php'].some(
      (name) => workspace.read(joinPath(folder, name)) !== null,
    );
  const runtime = joinPath(outbox, 'Runtime');
  if (hasCode(runtime)) return { outbox, runtime };
  if (hasCode(outbox)) return { outbox };
  const recorded = recordedRuntime(workspace, outbox);
  const isCopy = recorded === null ? stated === runtime : !usesBundle(recorded);
  return { outbox, runtime: isCopy ? runtime : joinPath(root, bundleFolder) };
}
