// A project may have the runtime as a dependency. Commands treat it as a shared runtime that has every file already. They read
// its sources from outboxify itself, so it need not be installed.
import path from 'node:path';
import { shellWord } from '../core/invocation.js';
import type { ServiceConfig } from '../core/config.js';
import { readObject, toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import { readRuntimeModule } from './runtime-modules.js';
import type { Workspace } from './workspace.js';
import { packageRoot, runtimeSources } from './package.js';

export const packageName = '@outboxify/runtime';

/** The `runtime` and `runtimeImport` of a service that uses the package. */
export const packagePlace = { runtime: `node_modules/${packageName}/src`, runtimeImport: packageName } as const;

/** Returns the command that builds the package's tarball. */
export function packCommand(): string {
  return `npm pack ${shellWord(path.join(packageRoot(), runtimeSources, '..'))}`;
}

export function usesPackage({ runtime }: Pick<ServiceConfig, 'runtime'>): boolean {
  return runtime === packagePlace.runtime;
}

/** Returns the API level of the package that a service has installed, or else of the one that it asks for. Infinity without an older one. */
export function readPackageLevel(
  workspace: Pick<Workspace, 'read'>,
  service: Pick<ServiceConfig, 'root' | 'runtime'>,
): number {
  if (!usesPackage(service)) return Infinity;
  const read = (folder: string, file: string) => readObject(workspace, joinPath(folder, file));
  const folders = foldersUp(service.root);
  const version = [
    ...folders.map((folder) => read(folder, `node_modules/${packageName}/package.json`)['version']),
    ...folders.map((folder) => toObject(read(folder, 'package.json')['dependencies'])[packageName]),
  ].find((each) => typeof each === 'string');
  // Releases 0.4 to 0.11 have the levels 4 to 11.
  return Number(/(?<![\d.])0\.([4-9]|1[01])\.\d/.exec(version ?? '')?.[1] ?? Infinity);
}

export function isPackageSource(file: string): boolean {
  return file.startsWith(`${packagePlace.runtime}/`);
}

/** Returns the text of one of the package's TypeScript files, or null if there is no such file. */
export function readPackageSource(file: string): string | null {
  const name = file.slice(packagePlace.runtime.length + 1);
  return name.endsWith('.ts') ? readRuntimeModule(name) : null;
}

/** Returns the source that a specifier such as `@outboxify/runtime/scope` stands for, or null. */
export function findPackageSource(specifier: string): string | null {
  if (!specifier.startsWith(`${packageName}/`)) return null;
  const name = `${specifier.slice(packageName.length + 1)}.ts`;
  return readRuntimeModule(name) !== null ? `${packagePlace.runtime}/${name}` : null;
}
