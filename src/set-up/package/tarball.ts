// What a project needs so that git and every install have the tarball of the runtime's package.
import path from 'node:path';
import ignore from 'ignore';
import { usualLineEnd } from '../../core/line-ends.js';
import { withChanges } from '../../workspace/changes.js';
import { queryGit } from '../../workspace/git.js';
import { findInstallFolder, lockFileNames } from '../../workspace/package-manager.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { listRepositoryFiles } from '../../workspace/repository-files.js';
import type { Change } from '../../workspace/sink.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { listImages, type Image } from './build-context.js';
import { findPartialInstalls } from './deploy-scripts.js';
import { copyIntoImage, reachesEveryInstall, type TarballUse } from './tarball-in-image.js';

const { basename, dirname, relative } = path.posix;

/** These take exceptions with `!`. */
export const ignoreFileNames = ['git', 'docker', 'container', 'gcloud', 'eb', 'vercel'].map((tool) => `.${tool}ignore`);
const otherIgnoreFileNames = ['.slugignore', '.cfignore', '.funcignore', '.railwayignore'];

/** Returns the edits of Dockerfiles, ignore files and git's attributes. `home` is the package that depends on the tarball. */
export function admitTarball(workspace: Workspace, tarball: string, home = dirname(tarball)): Change[] {
  const use = describeUse(workspace, tarball, home);
  const images = listImages(workspace, home).filter(({ context }) => isInFolder(tarball, context));
  const ofImages = images.flatMap(({ file, context }) => {
    const before = workspace.read(file) ?? '';
    const after = copyIntoImage(before, context, use);
    const exception = unignore(workspace, `${file}.dockerignore`, relative(context, tarball));
    return after === before ? exception : [{ file, before, after }, ...exception];
  });
  const exceptions = foldersUp(dirname(tarball)).flatMap((folder) =>
    ignoreFileNames.flatMap((name) => unignore(workspace, joinPath(folder, name), relative(folder, tarball))),
  );
  return [...ofImages, ...exceptions, ...overruleOuterIgnore(workspace, tarball), ...markBinary(workspace, tarball)];
}

/** Returns the files with an install that cannot be shown to have the tarball after these changes. */
export function findUnmended(
  workspace: Workspace,
  tarball: string,
  home: string,
  changes: readonly Change[],
): string[] {
  const mended = withChanges(workspace, changes);
  const root = findInstallFolder(workspace.root, home);
  const use = describeUse(workspace, tarball, home);
  const isOfOtherPackage = (context: string): boolean =>
    use.manifests.includes(joinPath(context, 'package.json')) &&
    !isInFolder(home, context) &&
    findInstallFolder(workspace.root, context) !== root;
  const isShown = ({ file, context, alternatives }: Image): boolean =>
    [context, ...alternatives].every(
      (each) => isOfOtherPackage(each) || reachesEveryInstall(mended.read(file) ?? '', each, use),
    );
  return [
    ...(isBeside(root) ? [joinPath(root, 'package.json')] : []),
    ...listImages(workspace, home).flatMap((image) => (isShown(image) ? [] : image.file)),
    ...findPartialInstalls(workspace, home),
    ...(isBeside(tarball) ? [] : foldersUp(dirname(tarball))).flatMap((folder) =>
      otherIgnoreFileNames
        .map((name) => joinPath(folder, name))
        .filter((file) => isIgnored(workspace, file, relative(folder, tarball))),
    ),
  ];
}

function describeUse(workspace: Workspace, tarball: string, home: string): TarballUse {
  const root = findInstallFolder(workspace.root, home);
  const dependents = [
    ...[dirname(tarball), home].map((folder) => joinPath(folder, 'package.json')),
    ...lockFileNames.map((name) => joinPath(root, name)),
  ];
  const manifests = listRepositoryFiles(workspace).filter((file) => basename(file) === 'package.json');
  const isInProject = (file: string): boolean => !isBeside(file);
  return { tarball, dependents: dependents.filter(isInProject), manifests: manifests.filter(isInProject) };
}

function isIgnored(workspace: Workspace, ignoreFile: string, file: string): boolean {
  // Docker allows a leading `./`.
  return ignore()
    .add((workspace.read(ignoreFile) ?? '').replace(/^\.\//gm, '/'))
    .ignores(file);
}

export function unignore(workspace: Workspace, file: string, pattern: string): Change[] {
  return isIgnored(workspace, file, pattern) ? appendLine(workspace, file, `!${pattern}`) : [];
}

/** The rule may be above the project, or in the user's own settings. */
function overruleOuterIgnore(workspace: Workspace, tarball: string): Change[] {
  const isSettled = foldersUp(dirname(tarball)).some((folder) => {
    const rules = ignore().add(workspace.read(joinPath(folder, '.gitignore')) ?? '');
    const { ignored, unignored } = rules.test(relative(folder, tarball));
    return ignored || unignored;
  });
  if (isSettled || queryGit(workspace.root, ['check-ignore', '--', tarball]) === '') return [];
  return appendLine(workspace, joinPath(tarball, '../.gitignore'), `!${basename(tarball)}`);
}

/** With `* text eol=lf`, git changes the tarball's bytes. With Git LFS, a checkout may have only a pointer. */
function markBinary(workspace: Workspace, tarball: string): Change[] {
  const ofGit = queryGit(workspace.root, ['check-attr', 'text', 'eol', 'filter', '--', tarball]);
  const converts =
    ofGit === ''
      ? /^\W?\*+\s+(?:text(?!=auto)|eol=)/m.test(workspace.read('.gitattributes') ?? '')
      : /: text: (?:set|unspecified\n.*: eol: (?:lf|crlf))$/m.test(ofGit);
  const isFiltered = /: filter: (?!unspecified|unset)/.test(ofGit);
  if (!converts && !isFiltered) return [];
  const line = `outboxify-runtime-*.tgz binary${isFiltered ? ' -filter' : ''}`;
  return appendLine(workspace, joinPath(tarball, '../.gitattributes'), line);
}

function appendLine(workspace: Workspace, file: string, line: string): Change[] {
  const before = workspace.read(file);
  const text = before ?? '';
  if (text.includes(line)) return [];
  const end = usualLineEnd(text);
  return [{ file, before, after: `${text}${text === '' || text.endsWith('\n') ? '' : end}${line}${end}` }];
}
