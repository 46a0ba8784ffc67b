// A Dockerfile does not name its build context, so that is inferred from what it copies.
import path from 'node:path';
import { isCoveredBy } from '../../core/glob.js';
import { isDockerfile, parseStages } from '../../workspace/dockerfile.js';
import { findInstallFolder } from '../../workspace/package-manager.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { listRepositoryFiles } from '../../workspace/repository-files.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { readTransfers } from './image-files.js';

export interface Image {
  readonly file: string;
  /** The most likely build context. */
  readonly context: string;
  /** Other folders that fit as well. */
  readonly alternatives: readonly string[];
}

const WORKSPACE_COMMAND = /\b(?:turbo|nx|lerna|workspaces?)\b|--filter\b/;

/** Returns the project's Dockerfiles. `home` is a package that one of another folder may be built in. */
export function listImages(workspace: Workspace, home: string): Image[] {
  const files = listRepositoryFiles(workspace).filter((file) => !isBeside(file));
  const isPackage = (folder: string): boolean => workspace.read(joinPath(folder, 'package.json')) !== null;
  const packages = files.filter((file) => file.endsWith('/package.json')).map((file) => joinPath(file, '..'));
  return files.filter(isDockerfile).map((file) => {
    const instructions = parseStages(workspace.read(file) ?? '').flat();
    const sources = instructions
      .flatMap(readTransfers)
      .flatMap((each) => (each.from === undefined ? each.sources : []));
    const exists = (glob: string): boolean =>
      files.some((each) => (/[*?[]/.test(glob) ? isCoveredBy(each, glob) : isInFolder(each, glob)));
    const above = foldersUp(path.posix.dirname(file));
    const owner = above.find(isPackage);
    const candidates = [...new Set([...above, ...(isInFolder(home, owner ?? '.') ? foldersUp(home) : [])])];
    const score = (folder: string): number => sources.filter((source) => exists(joinPath(folder, source))).length;
    const scores = candidates.map(score);
    const best = candidates.filter((_, index) => scores[index] === Math.max(...scores));
    const hasProject = (folder: string): boolean => isPackage(folder) || isInFolder(home, folder);
    const context = best.find((folder) => above.includes(folder) && hasProject(folder)) ?? best.at(-1) ?? '.';
    // It may be the image of any package.
    if (!above.includes(context)) return { file, context: above[0] ?? '.', alternatives: [context] };
    // `docker/web.Dockerfile` may be built in `web`.
    const words = path.posix.relative(context, file).split(/[/.]/);
    const named = packages.find(
      (each) => words.includes(path.posix.basename(each)) && !above.includes(each) && score(each) >= score(context),
    );
    if (named !== undefined) return { file, context: named, alternatives: [context] };
    const root = findInstallFolder(workspace.root, context);
    if (root === context || !best.includes(root)) return { file, context, alternatives: [] };
    const buildsWorkspace = instructions.some(
      ({ keyword, rest }) => keyword === 'RUN' && (WORKSPACE_COMMAND.test(rest) || rest.includes(` ${context}`)),
    );
    return buildsWorkspace ? { file, context: root, alternatives: [] } : { file, context, alternatives: [root] };
  });
}
