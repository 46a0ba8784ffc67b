// One installed package serves one service in a process, since its settings hold for all who import it. The source
// does not always show who loads a service, so each that may run beside another gets the package under a name of its own:
// one in a subfolder of its repository, and one that may be published.
import type { ServiceConfig } from '../../core/config.js';
import { manifestIn, toObject } from '../../workspace/json.js';
import { foldersUp, joinPath } from '../../workspace/paths.js';
import { mayBePublished } from '../../workspace/published.js';
import { ANY_PACKAGE_NAME, packageName } from '../../workspace/runtime-package.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readCodeFile } from '../common/language.js';

type Placed = Pick<ServiceConfig, 'root' | 'outbox'>;

/** Returns the name under which a service imports the package, or will after its set-up. */
export function findPackageName(workspace: Workspace, service: Placed): string {
  const imported = ANY_PACKAGE_NAME.exec(readCodeFile(workspace, service, 'runtime-settings') ?? '')?.[0];
  if (imported !== undefined) return imported;
  const { root } = service;
  const folder = joinPath(workspace.surroundings?.project ?? '.', root);
  if (folder === '.' && !mayBePublished(workspace, findHome(workspace, root))) return packageName;
  const { name = folder, dependencies } = manifestIn(workspace, root);
  // The team has given it a source of its own.
  if (packageName in toObject(dependencies)) return packageName;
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
