// The Node runtime is a dependency of the project. Commands read its sources from outboxify itself, so it need not be installed.
import path from 'node:path';
import { shellWord } from '../core/invocation.js';
import { packageRoot, runtimeSources, version } from './package.js';
import { readRuntimeModule } from './runtime-modules.js';

export const packageName = '@outboxify/runtime';

/** Matches that name, and the one under which a service has the package to itself, such as `@outboxify/runtime-billing`. */
export const ANY_PACKAGE_NAME = /@outboxify\/runtime(?:-[a-z\d-]+)?/;

const SUBPATH = new RegExp(`^${ANY_PACKAGE_NAME.source}/(.+)`);

/** The folder in which a workspace shows the package's modules. It is not on the disk. */
export const packageSources = `node_modules/${packageName}/src`;

/** Returns the name that `npm pack` gives this version's tarball. */
export function tarballName(name = packageName): string {
  return `${name.slice(1).replace('/', '-')}-${version()}.tgz`;
}

/** Returns the command that builds the package's tarball. */
export function packCommand(): string {
  return `npm pack ${shellWord(path.join(packageRoot(), runtimeSources, '..'))}`;
}

export function isPackageSource(file: string): boolean {
  return file.startsWith(`${packageSources}/`);
}

/** Whether a file is one of the package's modules of these names. */
export function isPackageModule(file: string, ...names: readonly string[]): boolean {
  return names.some((name) => file === `${packageSources}/${name}.ts`);
}

/** Returns the text of one of the package's TypeScript files, or null if there is no such file. */
export function readPackageSource(file: string): string | null {
  const name = file.slice(packageSources.length + 1);
  return name.endsWith('.ts') ? readRuntimeModule(name) : null;
}

/** Returns the module that a specifier such as `@outboxify/runtime/scope` names, or null for another package. */
export function findPackageModule(specifier: string): string | null {
  return SUBPATH.exec(specifier)?.[1] ?? null;
}

/** Returns the source that such a specifier stands for, or null. */
export function findPackageSource(specifier: string): string | null {
  const module = findPackageModule(specifier);
  return module !== null && readRuntimeModule(`${module}.ts`) !== null ? `${packageSources}/${module}.ts` : null;
}
