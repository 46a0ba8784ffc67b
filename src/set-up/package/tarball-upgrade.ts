import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { readBytes } from '../../workspace/folder.js';
import { findManifests } from '../../workspace/manifests.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { listRepositoryFiles } from '../../workspace/repository-files.js';
import { tarballName } from '../../workspace/runtime-package.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findHome, findPackageName } from '../../outbox-code/node/package-name.js';
import { findOwnTarball, type Dependency } from './runtime-dependency.js';
import { listImages } from './build-context.js';
import { isDeployScript } from './deploy-scripts.js';
import { admitTarball, ignoreFileNames } from './tarball.js';

/** Replaces the tarball of an earlier release, for all packages that depend on it. Null if the project has no such file. */
export function planTarballUpgrade(workspace: Workspace, service: ServiceConfig): Dependency | null {
  if (platformOf(service) === 'symfony') return null;
  const name = findPackageName(workspace, service);
  const replaced = findOwnTarball(workspace, findHome(workspace, service.root), name);
  if (replaced === null) return null;
  const [folder, oldName] = [path.posix.dirname(replaced), path.posix.basename(replaced)];
  if (oldName.localeCompare(tarballName(name), 'en', { numeric: true }) >= 0) return null;
  // The team's own build may make it.
  if (replaced.startsWith('../') || readBytes(workspace.root, replaced) === null) return null;
  const homes = findManifests(workspace)
    .map(({ root }) => root)
    .filter((home) => findOwnTarball(workspace, home, name) === replaced);
  const images = listImages(workspace, folder).filter(
    ({ file, context }) =>
      isInFolder(replaced, context) &&
      (isInFolder(file, folder) || workspace.read(file)?.includes(path.posix.relative(context, replaced)) === true),
  );
  const files = [
    ...homes.map((home) => joinPath(home, 'package.json')),
    ...images.flatMap(({ file }) => [file, `${file}.dockerignore`]),
    ...foldersUp(folder).flatMap((each) => ignoreFileNames.map((list) => joinPath(each, list))),
  ];
  const renamed = files.flatMap((file) => {
    const before = workspace.read(file);
    return before?.includes(oldName) === true
      ? { file, before, after: before.replaceAll(oldName, tarballName(name)) }
      : [];
  });
  const tarball = joinPath(folder, tarballName(name));
  const changes = chain(renamed, admitTarball(withChanges(workspace, renamed), tarball));
  const unmended = listRepositoryFiles(workspace).filter(
    (file) =>
      !file.endsWith('package.json') && isDeployScript(file) && workspace.read(file)?.includes(oldName) === true,
  );
  return { name, changes, homes, tarball, replaced, unmended };
}
