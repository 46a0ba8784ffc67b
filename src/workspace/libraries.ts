import type { ServiceConfig } from '../core/config.js';
import { defaultConfig } from './config.js';
import { manifestIn, toObject } from './json.js';
import { libraryOutboxes } from './library-outboxes.js';
import { findManifests, type Manifest } from './manifests.js';
import { foldersUp, isInFolder, joinPath } from './paths.js';
import { resolveServices, sourceFolder } from './services.js';
import { filesIn, isBeside, type Workspace } from './workspace.js';

/** Files that make their folder a package or a project of a monorepo. */
export const PROJECT_FILES = ['package.json', 'project.json', 'tsconfig.lib.json', 'tsconfig.json'];

/** Whether a file may import the service's outbox. An outbox that is configured outside its service is meant to be shared. */
export function canImportOutbox(workspace: Workspace, { root, outbox }: ServiceConfig, file: string): boolean {
  return (
    !isBeside(file) &&
    packageOf(workspace, file)?.root === packageOf(workspace, outbox)?.root &&
    (isInFolder(file, root) || !isInFolder(outbox, root))
  );
}

/** Returns the shared library around a file, as the service with the library's `root` and `outbox`; or why it cannot be edited. */
export function findLibrary(
  workspace: Workspace,
  service: ServiceConfig,
  file: string,
  services = resolveServices(workspace, defaultConfig),
): ServiceConfig | string {
  if (isBeside(file)) return `'${file}' is outside this project. Run the rewrite in the root of the monorepo.`;
  const folders = foldersAround(file).filter((folder) => !isInFolder(service.root, folder));
  const exists = (path: string): boolean => workspace.read(path) !== null;
  const root = folders.find((folder) => PROJECT_FILES.some((name) => exists(joinPath(folder, name)))) ?? folders.at(-1);
  if (root === undefined) return `'${file}' is shared, but not in a library's folder. Move it into one.`;
  const installed = findRegistryDependency(workspace, service, file);
  if (installed !== null)
    return `'${file}' belongs to a package that '${service.name}' gets from a registry (${installed}), so an edit would not reach it. Depend on the workspace's copy.`;
  const named = sourceFolder(workspace, root);
  const source = isInFolder(file, named) ? named : root;
  // Another service needs the usual name for its own outbox.
  const isService = services.some((other) => other.outbox === joinPath(source, 'outbox'));
  const outbox = (isService ? ['outbox-scope'] : ['outbox', 'outbox-scope'])
    .map((name) => joinPath(source, name))
    .find(
      (folder) =>
        libraryOutboxes(workspace).includes(folder) ||
        (filesIn(workspace, folder).length === 0 && !exists(`${folder}.ts`) && !exists(`${folder}.js`)),
    );
  return outbox === undefined
    ? `'${source}' has its own 'outbox' and 'outbox-scope' folders. Rename one: the rewrite needs it for generated code.`
    : { ...service, root, outbox };
}

/** Returns the folders around a file, the innermost first, without the project's root. */
function foldersAround(file: string): readonly string[] {
  return foldersUp(file).slice(1, -1);
}

export function packageOf(workspace: Workspace, file: string): Manifest | undefined {
  return findManifests(workspace)
    .filter(({ root }) => isInFolder(file, root))
    .sort((a, b) => (isInFolder(a.root, b.root) ? -1 : 1))[0];
}

/** Returns a dependency on the way from the service to a file's package that is not linked, as `name@range`; or null. */
function findRegistryDependency(workspace: Workspace, service: ServiceConfig, file: string): string | null {
  const manifests = findManifests(workspace);
  const target = packageOf(workspace, file)?.root;
  const seen = new Set<string>();
  const visit = (root: string, installed: string | null): string | null => {
    if (root === target) return installed;
    const key = `${root}:${String(installed === null)}`;
    if (seen.has(key)) return null;
    seen.add(key);
    const { dependencies, devDependencies } = manifestIn(workspace, root);
    const ranges = { ...toObject(devDependencies), ...toObject(dependencies) };
    for (const { name, root: next } of manifests) {
      const range = ranges[name ?? ''];
      if (typeof range !== 'string') continue;
      const found = visit(next, installed ?? (isLinked(workspace, next, range) ? null : `${name ?? ''}@${range}`));
      if (found !== null) return found;
    }
    return null;
  };
  return visit(packageOf(workspace, service.root)?.root ?? '.', null);
}

/** The workspaces of npm, Yarn and Lerna link a member whose version is in the range. Only the plain cases of that count. */
function isLinked(workspace: Workspace, root: string, range: string): boolean {
  if (/^(?:workspace:|file:|link:|portal:|\.\.?\/)/.test(range)) return true;
  const isMember = foldersAround(root)
    .concat('.')
    .some(
      (folder) =>
        manifestIn(workspace, folder)['workspaces'] !== undefined ||
        workspace.read(joinPath(folder, 'lerna.json')) !== null,
    );
  return isMember && (range === '*' || range.replace(/^(?:[\^~]|>=)/, '') === manifestIn(workspace, root)['version']);
}
