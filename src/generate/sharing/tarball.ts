// What a project needs so that git and its image have the tarball of the run time's package.
import path from 'node:path';
import ignore from 'ignore';
import { usualLineEnd } from '../../core/line-ends.js';
import { parseStages } from '../../workspace/dockerfile.js';
import { findManifests } from '../../workspace/manifests.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { copyIntoImage } from './tarball-in-image.js';

/** Returns the edits of the Dockerfile and of the ignore files. The tarball lies beside a package.json. */
export function admitTarball(workspace: Workspace, tarball: string): Change[] {
  const [home, name] = [path.posix.dirname(tarball), path.posix.basename(tarball)];
  const dockerfiles = listDockerfiles(workspace, home);
  const ignoreFiles = [
    ...foldersUp(home).flatMap((folder) => [
      ...unignore(workspace, joinPath(folder, '.gitignore'), path.posix.relative(folder, tarball)),
      ...unignore(workspace, joinPath(folder, '.dockerignore'), path.posix.relative(folder, tarball)),
    ]),
    ...dockerfiles.flatMap((file) => unignore(workspace, `${file}.dockerignore`, tarball)),
  ];
  return [...dockerfiles.flatMap((file) => copyIntoImage(workspace, file, home, name)), ...ignoreFiles];
}

const dockerfileName = /(?:^|[/.])(?:Docker|Container)file(?:[.-](?!dockerignore$|md$)[\w-]+)?$/i;

/** Returns the Dockerfiles whose build context may have this package's folder. */
export function listDockerfiles(workspace: Workspace, home: string): string[] {
  const packages = findManifests(workspace).map(({ root }) => root);
  return workspace
    .files()
    .filter((file) => dockerfileName.test(file))
    .filter((file) => {
      const owner = foldersUp(path.posix.dirname(file)).find((folder) => packages.includes(folder)) ?? '.';
      if (owner === home) return true;
      if (isInFolder(home, owner)) return namesFolder(workspace, file, path.posix.relative(owner, home));
      return isInFolder(owner, home) && namesFolder(workspace, file, path.posix.relative(home, owner));
    });
}

/** True if a workspace's member has an image with its own folder as the build context. Another would name that folder. */
export function isBuiltAlone(workspace: Workspace, member: string): boolean {
  return listDockerfiles(workspace, member).some(
    (file) => isInFolder(file, member) && !namesFolder(workspace, file, member),
  );
}

function namesFolder(workspace: Workspace, dockerfile: string, folder: string): boolean {
  return parseStages(workspace.read(dockerfile) ?? '')
    .flat()
    .flatMap(({ rest }) => rest.split(/[\s"=,]+/))
    .some((word) => !word.startsWith('/') && `/${word}/`.includes(`/${folder}/`));
}

function unignore(workspace: Workspace, file: string, pattern: string): Change[] {
  const before = workspace.read(file) ?? '';
  if (!ignore().add(before).ignores(pattern) || before.includes(`!${pattern}`)) return [];
  const end = usualLineEnd(before);
  return [{ file, before, after: `${before}${before.endsWith('\n') ? '' : end}!${pattern}${end}` }];
}
