import { autoloaded, findComposerManifests } from './composer.js';
import { isInFolder, joinPath } from './paths.js';
import { filesIn, isBeside, type Workspace } from './workspace.js';

const NOT_SOURCE =
  /(?:^|\/)(?:vendor|var\/(?:[^/]+\/)?cache|cache\/(?:[^/]+\/)?(?:dev|prod|test))\/|(?:^|\/)Container\w{7}\/(?:get\w+Service|\w+Kernel\w+Container)\.php$/;

/** Whether a file belongs to Composer's packages or to a compiled container, whatever .gitignore says. */
export function isInstalledOrCompiled(file: string): boolean {
  return NOT_SOURCE.test(file);
}

/** Returns the PSR-4 roots of a composer.json that lie outside its folder. */
export function outerFolders(workspace: Workspace, root: string): readonly string[] {
  return autoloaded(workspace, root)
    .map(({ folder }) => folder)
    .filter((folder) => !isInFolder(folder, root) && !isBeside(folder));
}

/** Returns the folders of all composer.json files that load a file from outside. */
export function findOuterUsers(workspace: Workspace, file: string): readonly string[] {
  return findComposerManifests(workspace)
    .map(({ root }) => root)
    .filter(
      (root) => !isInFolder(file, root) && outerFolders(workspace, root).some((folder) => isInFolder(file, folder)),
    );
}

/** Returns the files of the application whose composer.json is in `root`, with its tests. */
export function applicationFiles(workspace: Workspace, root: string): readonly string[] {
  const tests = autoloaded(workspace, root, 'autoload-dev').map(({ folder }) => folder);
  const files = [root, ...outerFolders(workspace, root), ...tests].flatMap((folder) => filesIn(workspace, folder));
  return [...new Set(files)].filter((file) => !isInstalledOrCompiled(file));
}

/** Returns the folder for generated PHP: `Outbox` in the application's PSR-4 root, if possible one that is not shared. */
export function phpOutboxFolder(workspace: Workspace, root: string): string {
  const all = autoloaded(workspace, root);
  const own = all.filter(
    ({ folder }) =>
      !isBeside(folder) &&
      (isInFolder(folder, root) ||
        findOuterUsers(workspace, folder).length < 2 ||
        filesIn(workspace, joinPath(folder, 'Outbox')).length > 0),
  );
  const entries = own.length > 0 ? own : all.filter(({ folder }) => !isBeside(folder));
  const source = joinPath(root, 'src');
  const main =
    entries.find(({ prefix }) => prefix === 'App\\') ??
    entries.find(({ folder }) => folder === source) ??
    entries.find(({ folder }) => isInFolder(folder, source)) ??
    entries[0];
  return joinPath(main?.folder ?? source, 'Outbox');
}
