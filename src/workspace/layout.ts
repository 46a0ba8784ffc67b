// Where a service's generated code lies. Its outbox folder holds the team's few files. The runtime is a package on Node,
// and a bundle on Symfony.
import path from 'node:path';
import type { ServiceConfig } from '../core/config.js';
import { findBundleAround } from './bundle.js';
import { isInFolder, joinPath } from './paths.js';
import { isPackageSource, packageSources } from './runtime-package.js';

export type Layout = Pick<ServiceConfig, 'outbox'>;

/** The generated files that the team reads and edits, without their extension. */
export const TEAM_FILES =
  /^(?:runtime-settings|recovery|routes|routes\/.*|relay\/(?:main|publishers|captured-routes|(?:open|find)-database|parts|create-relay|relay\.module))$/;

/** These name a pool that the service shares with others, so the package cannot have them. */
const POOL_FILES = /^(?:join-shared|register-shared|pool-registry)$/;

export function isSettingsFile(file: string): boolean {
  return /(?:^|\/)runtime-settings(?:\.[jt]s)?$/.test(file);
}

/** Returns the folder for the files of a shared pool. */
export function poolFolder({ outbox }: Layout): string {
  return joinPath(outbox, 'runtime');
}

/** True for a file that is not the team's to edit, and that `update` replaces whole. */
export function isRuntimeFile(service: Layout, file: string): boolean {
  return isPackageSource(file) || isInFolder(file, poolFolder(service)) || findBundleAround(file) !== null;
}

/** Returns the path by which a Node service imports a generated file. `name` is that of its module, such as `relay/rows.ts`. */
export function pathInLayout(service: Layout, name: string): string {
  const stem = name.replace(/\.[jt]s$/, '');
  if (TEAM_FILES.test(stem)) return joinPath(service.outbox, name);
  return joinPath(POOL_FILES.test(stem) ? poolFolder(service) : packageSources, name);
}

/** The reverse of `pathInLayout`. */
export function nameInLayout(service: Layout, file: string): string {
  const folder = [packageSources, poolFolder(service)].find((each) => isInFolder(file, each));
  return path.posix.relative(folder ?? service.outbox, file);
}

/** Like `isRuntimeFile`, for any service. */
export function isInRuntime(file: string): boolean {
  return findRuntimeAround(file) !== null;
}

/** Returns the folder of the runtime around a file, or null. It also knows files that are yet to be written. */
export function findRuntimeAround(file: string): string | null {
  if (isPackageSource(file)) return packageSources;
  const folder = joinPath(file, '..');
  const isPoolFile = folder.endsWith('/runtime') && POOL_FILES.test(path.posix.parse(file).name);
  return isPoolFile ? folder : findBundleAround(file);
}
