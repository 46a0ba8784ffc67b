// One installed package serves one service in a process, since its settings hold for all who import it. So a service
// that may run beside another gets the same package under a name of its own.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { findSpecifiers } from '../../core/import-specifiers.js';
import { isSource, projectOf } from '../../editing/project.js';
import { isNxLibrary } from '../../workspace/applications.js';
import { manifestIn } from '../../workspace/json.js';
import { findManifests, findManifestsBeside } from '../../workspace/manifests.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { mayBePublished } from '../../workspace/published.js';
import { ANY_PACKAGE_NAME, packageName } from '../../workspace/runtime-package.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { readCodeFile } from '../common/language.js';

type Placed = Pick<ServiceConfig, 'root' | 'outbox'>;

/** Returns the name under which a service imports the package, or will after its set-up. */
export function findPackageName(workspace: Workspace, service: Placed): string {
  const imported = ANY_PACKAGE_NAME.exec(readCodeFile(workspace, service, 'runtime-settings') ?? '')?.[0];
  if (imported !== undefined) return imported;
  const { root } = service;
  if (!mayBePublished(workspace, findHome(workspace, root)) && !isLoadedByOthers(workspace, root)) return packageName;
  const { name = locateInRepository(workspace, root) } = manifestIn(workspace, root);
  return [
    packageName,
    ...(String(name)
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? ['library']),
  ].join('-');
}

/** Returns the folder of the package.json that a service belongs to. */
export function findHome(workspace: Workspace, root: string): string {
  return foldersUp(root).find((folder) => workspace.read(joinPath(folder, 'package.json')) !== null) ?? '.';
}

/** The answer is the same in a workspace's root and in the folder of a member. */
function isLoadedByOthers(workspace: Workspace, root: string): boolean {
  const folder = locateInRepository(workspace, root);
  if (folder === '.') return false;
  // An application may begin to import a library later.
  if (isNxLibrary(workspace, root) || workspace.read(joinPath(root, 'tsconfig.lib.json')) !== null) return true;
  const manifests = [...findManifests(workspace), ...findManifestsBeside(workspace)];
  const name = manifests.find((each) => each.root === root)?.name ?? '';
  if (manifests.some(({ dependencies }) => dependencies.has(name))) return true;
  const project = projectOf(workspace);
  const isInside = (file: string | null): boolean => file !== null && !isBeside(file) && isInFolder(file, root);
  const importsService = (file: string): boolean =>
    findSpecifiers(workspace.read(file) ?? '').some((specifier) => isInside(project.resolve(specifier, file)));
  const word = path.posix.basename(folder);
  const beside = (workspace.surroundings?.files() ?? []).filter(
    (file) => isSource(file) && workspace.read(file)?.includes(word),
  );
  return [...project.filesMentioning(word), ...beside].some((file) => !isInside(file) && importsService(file));
}

function locateInRepository({ surroundings }: Workspace, root: string): string {
  return joinPath(surroundings?.project ?? '.', root);
}
