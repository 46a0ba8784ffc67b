import { isCoveredBy } from '../../core/glob.js';
import { composerPackages, composerVersion } from '../../workspace/composer.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { entriesOf, toList, valueAt, type ConfigDocument, type ConfigValue } from './config-value.js';
import { loadConfig, resolvePath, type LoadedConfig } from './documents.js';
import { findEntityManagers, MANAGER_INTERFACE } from './entity-managers.js';
import { findFiles } from './glob.js';
import { findKernels, type Kernel } from './kernels.js';
import { constantReader } from './php/constants.js';

/** What one kernel loads. The settings that a scan reads are more generous: they include every conventional file. */
export interface KernelContainer extends LoadedConfig {
  readonly kernel: Kernel;
  /** The paths and globs that it loads in every environment. */
  readonly patterns: readonly string[];
  /** If its class cannot be read completely: what it was seen to load. The rest is assumed from convention. */
  readonly seen: Pick<KernelContainer, 'files' | 'patterns'> | null;
}

/** A `resource` that registers a folder's classes as services. */
export interface ServiceResource {
  readonly file: string;
  readonly id: string;
  /** Whether it both autowires and autoconfigures them. */
  readonly isAutomatic: boolean;
}

export function readContainers(workspace: Workspace, root: string): readonly KernelContainer[] {
  const loader = { workspace, constant: constantReader(workspace, root), report: () => undefined };
  return findKernels(workspace, root).map((kernel) => {
    const own = loadConfig({ ...loader, kernel: { ...kernel, files: [] } });
    const isExplicit = kernel.configuringFile !== null && own.isComplete;
    // A folder without a class is one application of a shared kernel, which loads the root's configuration too.
    const folders = [...new Set([...(kernel.file === null ? [joinPath(root, 'config')] : []), kernel.configDir])];
    const isOwn = (file: string): boolean =>
      !isInFolder(file, joinPath(root, 'config')) || folders.some((folder) => isInFolder(file, folder));
    const files = kernel.files.filter((file) => file.includes('/Resources/config/') || (!isExplicit && isOwn(file)));
    const loaded = loadConfig({ ...loader, kernel: { ...kernel, files } });
    const packages = (isExplicit ? [] : folders)
      .map((folder) => joinPath(folder, 'packages'))
      .filter((folder) => !own.files.some((file) => isInFolder(file, folder)))
      .filter(
        (folder) =>
          (kernel.file !== null && kernel.configuringFile === null) ||
          findFiles(workspace, `${folder}/*`).some((file) => !/\/outbox\.\w+$/.test(file)),
      )
      .map((folder) => `${folder}/*.{yaml,php}`);
    const listImports = ({ documents }: LoadedConfig): readonly string[] =>
      documents.flatMap((document) => importedPaths(kernel, document));
    const seen =
      kernel.configuringFile === null || isExplicit ? null : { files: own.files, patterns: listImports(own) };
    return { ...loaded, kernel, patterns: [...packages, ...listImports(loaded)], seen };
  });
}

/** Whether a path has the name of the production environment in it, so that the others do not load it. */
export function isForProduction(path: string): boolean {
  return /(?:^|[/_.{])prod(?:[/.}]|$)/.test(path);
}

function importedPaths(kernel: Kernel, { file, content }: ConfigDocument): readonly string[] {
  if (isForProduction(file)) return [];
  const resources = toList(content.get('imports')).map((entry) => valueAt(entry, 'resource') ?? entry);
  return toPaths(kernel, file, resources).filter((path) => !isForProduction(path));
}

function toPaths(kernel: Kernel, file: string, value: ConfigValue | undefined): readonly string[] {
  return toList(value).flatMap((path) => (typeof path === 'string' ? (resolvePath(kernel, file, path) ?? []) : []));
}

/** Returns the resources that register the class in a file. */
export function findResources({ kernel, documents }: KernelContainer, classFile: string): readonly ServiceResource[] {
  return documents.flatMap(({ file, content }) =>
    entriesOf(content.get('services')).flatMap(([id, entry]) => {
      const covers = (key: string): boolean =>
        toPaths(kernel, file, valueAt(entry, key)).some((glob) => isCoveredBy(classFile, glob));
      const isOn = (key: string): boolean =>
        (valueAt(entry, key) ?? valueAt(content, 'services', '_defaults', key)) === true;
      const isAutomatic = isOn('autowire') && isOn('autoconfigure');
      return covers('resource') && !covers('exclude') ? [{ file, id, isAutomatic }] : [];
    }),
  );
}

/** FrameworkBundle turns Messenger on if it is installed, unless it came as a part of `symfony/symfony`. */
export function hasMessenger(workspace: Workspace, root: string, { documents }: KernelContainer): boolean {
  const last = documents
    .map(({ content }) => valueAt(content, 'framework', 'messenger'))
    .findLast((section) => section !== undefined);
  if (last === undefined) return !composerPackages(workspace, root).has('symfony/symfony');
  return last !== false && valueAt(last, 'enabled') !== false;
}

/** Whether the configuration makes `EntityManagerInterface` a service. */
export function autowiresEntityManager(workspace: Workspace, { documents, files }: KernelContainer): boolean {
  return (
    documents.some(
      ({ content }) =>
        valueAt(content, 'doctrine', 'orm') !== undefined ||
        entriesOf(content.get('services')).some(([id]) => id === MANAGER_INTERFACE),
    ) || files.some((file) => file.endsWith('.xml') && /<(?:\w+:)?orm\b/.test(workspace.read(file) ?? ''))
  );
}

/** Whether the ORM appears to be set up in a place that is not read, such as a bundle, since no kernel shows it. */
export function hasUnseenOrm(workspace: Workspace, root: string, containers: readonly KernelContainer[]): boolean {
  const packages = composerPackages(workspace, root, ['require']);
  const isInstalled =
    ['doctrine/orm', 'symfony/orm-pack', 'api-platform/doctrine-orm'].some((name) => packages.has(name)) ||
    composerVersion(workspace, root, 'doctrine/orm') !== null;
  return (
    isInstalled &&
    containers.every(
      (each) =>
        !autowiresEntityManager(workspace, each) &&
        findEntityManagers(each.documents).length === 0 &&
        workspace.read(joinPath(each.kernel.configDir, 'bundles.php'))?.includes('DoctrineBundle') !== false,
    )
  );
}
