import { isBefore, parseRange, type Version, type VersionRange } from '../core/version-range.js';
import { readObject } from './json.js';
import { findLockedVersions } from './lock-files.js';
import { foldersUp, joinPath } from './paths.js';
import { findRange } from './ranges.js';
import type { Workspace } from './workspace.js';

export interface FoundVersion extends VersionRange {
  /** The file that says so. */
  readonly file: string;
}

/**
 * Returns the version of a package that a service has: the installed one, else that of a lock file, else the range that it
 * declares. Returns null if none of them tells. It also finds a package that only another one depends on.
 */
export function findVersion(workspace: Workspace, root: string, name: string): FoundVersion | null {
  for (const folder of foldersUp(root)) {
    const file = joinPath(folder, 'node_modules', name, 'package.json');
    const installed = toFound(readObject(workspace, file)['version'], file);
    if (installed !== null) return installed;
  }
  const range = findRange(workspace, root, name)?.range ?? null;
  const declared = toFound(range, joinPath(root, 'package.json'));
  // An install ignores a locked version that the range no longer allows.
  const isAllowed = ({ lowest }: VersionRange): boolean =>
    declared === null || !(isBefore(lowest, declared.lowest) || isBefore(declared.highest, lowest));
  const locked = findLockedVersions(workspace, root, { name, range })
    .flatMap(({ version, file }) => toFound(version, file) ?? [])
    .find(isAllowed);
  return locked ?? declared;
}

/** Like `findVersion`, for a package that the service or one of its libraries declares. */
export function findDependencyVersion(workspace: Workspace, root: string, name: string): FoundVersion | null {
  return findRange(workspace, root, name) === null ? null : findVersion(workspace, root, name);
}

/**
 * Returns the version of a dependency that code has to be written for. A range with an upper bound comes first, so that
 * the code is the same before and after an install.
 */
export function findOldestVersion(workspace: Workspace, root: string, name: string): Version | null {
  const declared = parseRange(findRange(workspace, root, name)?.range ?? '');
  if (declared !== null && declared.highest[0] !== Infinity) return declared.lowest;
  return findDependencyVersion(workspace, root, name)?.lowest ?? null;
}

export function toFound(text: unknown, file: string): FoundVersion | null {
  const range = typeof text === 'string' ? parseRange(text) : null;
  return range === null ? null : { ...range, file };
}
