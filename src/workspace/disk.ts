import { lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { escapePath } from 'tinyglobby';
import type { Config } from '../core/config.js';
import { UsageError } from '../core/errors.js';
import type { SkippedFile } from '../core/report.js';
import { openCache } from './cache.js';
import { decode } from './decode.js';
import { listFiles, type Listing } from './listing.js';
import { isLockFile } from './lock-files.js';
import { findMonorepo } from './monorepo.js';
import { isInside, joinPath, toPosix } from './paths.js';
import { isBeside, type Surroundings, type Workspace } from './workspace.js';
import { isPackageSource, readPackageSource } from './runtime-package.js';
import { listRepository } from './repository-files.js';

/** A larger file is generated or data; nobody writes a handler in it. */
export const maximumFileSize = 2 * 1024 * 1024;

/**
 * The files of a project on disk. Symbolic links are not followed when listing, and `read` refuses one that
 * leads out of the root, or out of the workspace that the project is a member of.
 */
export function openWorkspace(root: string, config: Pick<Config, 'exclude'>, { isCached = false } = {}): Workspace {
  const realRoot = realRootOf(root);
  const monorepo = findMonorepo(realRoot);
  const skipped = new Map<string, SkippedFile>();
  const limit = monorepo ?? realRoot;
  const read = textReader({ root: realRoot, limit });
  let listing: Listing | null = null;
  let inRepository: readonly string[] | null = null;
  const list = (): Listing => (listing ??= listFiles({ root: realRoot, limit, exclude: config.exclude }));
  return {
    root: realRoot,
    files: () => list().files,
    declarations: () => list().declarations,
    links: () => list().links,
    repositoryFiles: () => (inRepository ??= listRepository(realRoot)),
    read(file) {
      const answer = isPackageSource(file) ? readPackageSource(file) : read(file);
      if (answer === null || typeof answer === 'string') return answer;
      skipped.set(file, answer);
      return null;
    },
    surroundings: monorepo === null ? null : surroundingsOf(realRoot, monorepo, config.exclude),
    ...(isCached
      ? {
          caches: {
            facts: openCache(realRoot, 'facts'),
            phpFacts: openCache(realRoot, 'php-facts'),
            analysis: openCache(realRoot, 'analysis'),
            phpAnalysis: openCache(realRoot, 'php-analysis'),
            proposed: openCache(realRoot, 'proposed'),
            phpProposed: openCache(realRoot, 'php-proposed'),
            result: openCache(realRoot, 'result'),
            plans: openCache(realRoot, 'plans'),
            obstacles: openCache(realRoot, 'obstacles'),
            refusals: openCache(realRoot, 'refusals'),
          },
        }
      : {}),
    skipped: () => [...(listing?.skipped ?? []), ...skipped.values()].sort((a, b) => (a.file < b.file ? -1 : 1)),
  };
}

function surroundingsOf(root: string, monorepo: string, exclude: readonly string[]): Surroundings {
  const project = toPosix(path.relative(monorepo, root));
  const up = toPosix(path.relative(root, monorepo));
  let listing: readonly string[] | null = null;
  return {
    root: up,
    project,
    files() {
      const patterns = exclude.filter(isBeside).map((pattern) => joinPath(project, pattern));
      listing ??= listFiles({
        root: monorepo,
        limit: monorepo,
        exclude: [`${escapePath(project)}/**`, ...patterns],
      }).files.map((file) => joinPath(up, file));
      return listing;
    },
  };
}

function realRootOf(root: string): string {
  const stats = statSync(root, { throwIfNoEntry: false });
  if (!stats?.isDirectory()) {
    throw new UsageError(`The project directory '${root}' ${stats ? 'is not a directory' : 'does not exist'}.`, {
      code: 'no-such-directory',
      hint: "Give the directory of the project with '--cwd <dir>'.",
    });
  }
  return realpathSync(root);
}

/** A path of the command line, relative to the project's root with `/`; `.` is the root, `../x` is outside. */
export function toProjectPath(root: string, given: string): string {
  const absolute = path.resolve(root, given);
  let real = absolute;
  try {
    real = realpathSync(absolute);
  } catch {
    // It does not exist: the caller says so.
  }
  return toPosix(path.relative(root, real)) || '.';
}

/** Reads texts of files. `limit` is the folder that none is read outside of, by whatever links. */
function textReader({
  root,
  limit,
}: {
  readonly root: string;
  readonly limit: string;
}): (file: string) => string | SkippedFile | null {
  /** Whether folders lie within it: asked once for all their files. */
  const folders = new Map<string, boolean>();
  const isAllowed = (absolute: string, isLink: boolean): boolean => {
    if (isLink) return isInside(limit, realpathSync.native(absolute));
    const folder = path.dirname(absolute);
    let answer = folders.get(folder);
    if (answer === undefined) folders.set(folder, (answer = isInside(limit, realpathSync.native(folder))));
    return answer;
  };
  return (file) => {
    const absolute = path.resolve(root, file);
    if (!isInside(limit, absolute)) return null;
    try {
      const own = lstatSync(absolute, { throwIfNoEntry: false });
      const isLink = own?.isSymbolicLink() === true;
      const stats = isLink ? statSync(absolute, { throwIfNoEntry: false }) : own;
      if (!stats?.isFile() || !isAllowed(absolute, isLink)) return null;
      if (stats.size > maximumFileSize && !isLockFile(file)) {
        return {
          file,
          reason: 'too-large',
          message: `${(stats.size / 1024 / 1024).toFixed(1)} MB; files over 2 MB are skipped`,
        };
      }
      // Node reads UTF-8 in one native call. Other encodings leave replacement characters.
      const text = readFileSync(absolute, 'utf8');
      if (!text.includes('\uFFFD') && !text.includes('\r')) return text;
      const decoded = decode(readFileSync(absolute));
      const isBinary = decoded.includes('\uFFFD') && decoded.includes('\0');
      return isBinary ? { file, reason: 'not-utf8', message: 'not a text file' } : decoded;
    } catch (error) {
      if (errorCode(error) === 'ENOTDIR') return null; // below a file there is none
      return { file, reason: 'unreadable', message: errorCode(error) };
    }
  };
}

function errorCode(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : String(error);
}
