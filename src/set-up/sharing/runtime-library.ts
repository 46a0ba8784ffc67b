// A library that the services already build and ship can take their runtime without a change to builds or images.
import path from 'node:path';
import { orms } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { matchesGlob } from '../../core/glob.js';
import { findSpecifiers } from '../../core/import-specifiers.js';
import { projectOf } from '../../editing/project.js';
import { outboxLanguage } from '../../outbox-code/common/language.js';
import { manifestIn, readObject, toObject, toStrings } from '../../workspace/json.js';
import { findLibrary, packageOf } from '../../workspace/libraries.js';
import { findManifests, type Manifest } from '../../workspace/manifests.js';
import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { sourceFolder } from '../../workspace/services.js';
import type { RuntimePlace } from '../../workspace/shared-runtimes.js';
import { busPackages } from '../../workspace/stacks.js';
import { findTsconfig, readTsconfig } from '../../workspace/tsconfig.js';
import { filesIn, overlay, type Workspace } from '../../workspace/workspace.js';

export type Group = readonly [ServiceConfig, ...ServiceConfig[]];

const FOLDER = 'outbox-runtime';

/** The runtime is written for the services' compiler, so the library's has to agree on these. */
const COMPILER_OPTIONS = [
  'target',
  'module',
  'moduleResolution',
  'lib',
  'types',
  'strict',
  'strictNullChecks',
  'noImplicitAny',
  'esModuleInterop',
  'experimentalDecorators',
];

/** Returns a folder for the runtime in a library that all services of the group use; null if none is sure to work. */
export function findRuntimeLibrary(
  workspace: Workspace,
  group: Group,
  all: readonly ServiceConfig[],
): RuntimePlace | null {
  const packages = new Set(group.map(({ root }) => packageOf(workspace, root)?.root));
  const places = packages.size === 1 ? inCommonFolders(workspace, group, all) : inCommonPackages(workspace, group, all);
  return (
    places.find(
      ({ runtime }) => filesIn(workspace, runtime).length === 0 && all.every((each) => each.runtime !== runtime),
    ) ?? null
  );
}

/** The applications of one package, as in a Nest monorepo. Nx forbids relative imports between its projects. */
function inCommonFolders(workspace: Workspace, group: Group, all: readonly ServiceConfig[]): RuntimePlace[] {
  if (workspace.read('nx.json') !== null) return [];
  const [first = [], ...others] = group.map((service) => importedLibraries(workspace, service, all));
  const libraries = first
    .filter((root) => others.every((each) => each.includes(root)) && all.every((each) => !isInFolder(root, each.root)))
    .filter((root) => packageOf(workspace, root)?.root === packageOf(workspace, group[0].root)?.root)
    .map((root) => ({ runtime: joinPath(sourceFolder(workspace, root), FOLDER) }));
  return [...libraries, ...inNewFolder(workspace, group)];
}

/** A new library is safe where webpack's output has a fixed name, and no image copies an application's folder alone. */
function inNewFolder(workspace: Workspace, group: Group): RuntimePlace[] {
  const { monorepo, compilerOptions } = readObject(workspace, 'nest-cli.json');
  const copied = workspace
    .files()
    .filter((file) => /dockerfile/i.test(path.posix.basename(file)))
    .flatMap((file) => workspace.read(file)?.match(/^(?:COPY|ADD) (?!--from).*/gim) ?? []);
  const isCopiedAlone = group.some(({ root }) => copied.some((line) => line.includes(root.split('/')[0] ?? root)));
  const hasRootDir = group.some(({ root }) =>
    [readTsconfig(workspace, joinPath(root, 'tsconfig.app.json')), findTsconfig(workspace, root)].some(
      (each) => each?.options['rootDir'] !== undefined,
    ),
  );
  const isBundled = monorepo === true && toObject(compilerOptions)['webpack'] === true;
  return isBundled && !isCopiedAlone && !hasRootDir ? [{ runtime: joinPath('libs', FOLDER) }] : [];
}

export function filesImportedBy(workspace: Workspace, file: string): string[] {
  const specifiers = findSpecifiers(workspace.read(file) ?? '');
  return specifiers.flatMap((specifier) => projectOf(workspace).resolve(specifier, file) ?? []);
}

function importedLibraries(workspace: Workspace, service: ServiceConfig, all: readonly ServiceConfig[]): string[] {
  const imported = filesIn(workspace, service.root)
    .filter((file) => /\.[jt]s$/.test(file) && !isOfTests(file))
    .flatMap((file) => filesImportedBy(workspace, file))
    .filter((file) => !isInFolder(file, service.root) && /(?<!\.d)\.[jt]s$/.test(file));
  const libraries = [...new Set(imported)].map((file) => findLibrary(workspace, service, file, all));
  return [...new Set(libraries.flatMap((each) => (typeof each === 'string' ? [] : each.root)))].sort();
}

function inCommonPackages(workspace: Workspace, group: Group, all: readonly ServiceConfig[]): RuntimePlace[] {
  const manifests = findManifests(workspace);
  if (!hasOneCopyOfEach(workspace, manifests)) return [];
  const isService = ({ root }: Manifest): boolean => all.some((service) => service.root === root);
  return manifests.flatMap((library) => {
    const users = manifests.filter(({ dependencies }) => dependencies.has(library.name ?? ''));
    const isLinked = (service: ServiceConfig): boolean =>
      users.some(({ root }) => root === service.root) &&
      typeof findLibrary(workspace, service, joinPath(library.root, 'package.json'), all) !== 'string';
    // A library that a front end uses too must not come to depend on the ORM.
    if (isService(library) || !users.every(isService) || !group.every(isLinked)) return [];
    return isMapped(workspace, library) ? [] : (placeInPackage(workspace, library, group[0]) ?? []);
  });
}

/** Whether the runtime will load the same copy of the ORM and the clients as the services: hoisted, and in one version. */
function hasOneCopyOfEach(workspace: Workspace, manifests: readonly Manifest[]): boolean {
  const isIsolated = ['pnpm-workspace.yaml', '.yarnrc.yml', 'bun.lock'].some((file) => workspace.read(file) !== null);
  if (isIsolated || !Array.isArray(manifestIn(workspace, '.')['workspaces'])) return false;
  const declared = manifests.map(({ root }) => toObject(manifestIn(workspace, root)['dependencies']));
  return [
    ...Object.values(orms).flatMap(({ packages }) => packages),
    ...Object.values(busPackages).flat(),
    '@nestjs/core',
    'rxjs',
    'prom-client',
  ].every((name) => new Set(declared.flatMap((each) => each[name] ?? [])).size <= 1);
}

/** A compiler, bundler or test runner that maps the package to its sources would not find a path into its build. */
function isMapped(workspace: Workspace, { name }: Manifest): boolean {
  return workspace.files().some((file) => {
    if (/(?:^|\/)package\.json$/.test(file))
      return JSON.stringify(manifestIn(workspace, joinPath(file, '..'))['jest'] ?? '').includes('moduleNameMapper');
    const isSettings = /(?:^|\/)(?:tsconfig|jest|vitest|vite|webpack)[\w.-]*$/.test(file);
    const text = isSettings ? (workspace.read(file) ?? '') : '';
    return (
      text.includes(name ?? '') ||
      (/"paths"|moduleNameMapper|\balias\b/.test(text) && text.includes(`${name?.split('/')[0] ?? ''}/`))
    );
  });
}

/** Only a package whose files can each be imported: one without `exports`, in plain JavaScript or built by tsc. */
function placeInPackage(workspace: Workspace, { root, name }: Manifest, service: ServiceConfig): RuntimePlace | null {
  const { exports, type, files, scripts } = manifestIn(workspace, root);
  const runtime = joinPath(sourceFolder(workspace, root), FOLDER);
  const language = outboxLanguage(workspace, service);
  const isAlike =
    type === manifestIn(workspace, service.root)['type'] &&
    language === outboxLanguage(workspace, { root, outbox: runtime });
  const { build } = toObject(scripts);
  if (exports !== undefined || !isAlike) return null;
  if (
    build !== undefined &&
    (language !== 'ts' || !/(?:^|&& )tsc(?: -b| --build| -p tsconfig\.json)?$/.test(String(build)))
  )
    return null;
  const built = language === 'ts' ? builtFolder(workspace, root, runtime, service) : runtime;
  if (
    built === null ||
    (files !== undefined && !toStrings(files).some((each) => isInFolder(built, joinPath(root, each))))
  )
    return null;
  const runtimeImport = `${name ?? ''}/${path.posix.relative(root, built)}`;
  // The scan has to find the source behind the import.
  const probe = joinPath(runtime, 'scope.ts');
  const { resolve } = projectOf(overlay(workspace, new Map([[probe, '']])));
  return resolve(`${runtimeImport}/scope`, joinPath(service.outbox, 'index.ts')) === probe
    ? { runtime, runtimeImport }
    : null;
}

function builtFolder(workspace: Workspace, root: string, runtime: string, service: ServiceConfig): string | null {
  const { options, globs } = readTsconfig(workspace, joinPath(root, 'tsconfig.json'));
  const theirs = findTsconfig(workspace, service.root)?.options ?? {};
  const { outDir, rootDir, declaration, composite } = options;
  if (typeof outDir !== 'string' || typeof rootDir !== 'string' || (declaration ?? composite) !== true) return null;
  const probe = joinPath(runtime, 'core/connection/pool.ts');
  const isBuilt =
    isInFolder(joinPath(root, String(manifestIn(workspace, root)['main'])), outDir) &&
    globs.include?.some((glob) => isInFolder(probe, glob) || matchesGlob(probe, glob)) === true &&
    COMPILER_OPTIONS.every((option) => String(options[option]) === String(theirs[option]));
  return isBuilt ? joinPath(outDir, path.posix.relative(rootDir, runtime)) : null;
}
