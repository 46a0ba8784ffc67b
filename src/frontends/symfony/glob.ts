import { matchesGlob } from '../../core/glob.js';
import { joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

const WILDCARD = /[*?{[]/;

export function isGlob(path: string): boolean {
  return WILDCARD.test(path);
}

/** Returns the folder before a glob's first wildcard, or the path itself if it has none. */
export function globBase(glob: string): string {
  const parts = glob.split('/');
  const first = parts.findIndex(isGlob);
  return first === -1 ? glob : joinPath('.', ...parts.slice(0, first));
}

/** Returns the files that match a glob, sorted as Symfony loads them. */
export function findFiles(workspace: Workspace, glob: string): readonly string[] {
  return filesIn(workspace, globBase(glob)).filter((file) => matchesGlob(file, glob));
}
