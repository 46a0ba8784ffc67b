import { globSync } from 'tinyglobby';
import { decode } from './decode.js';
import { readBytes } from './folder.js';
import { queryGit } from './git.js';
import { isBeside, type Workspace } from './workspace.js';

/** Unlike `files()`, this lists hidden and excluded files, `build/`, and the rest of a repository around the project, as `../x`. */
export function listRepositoryFiles(workspace: Workspace): readonly string[] {
  const remaining = (workspace.repositoryFiles?.() ?? []).filter((file) => workspace.overlaid?.get(file) !== null);
  return [...new Set([...workspace.files(), ...remaining])].sort();
}

/** Lists what git does not ignore, or outside a repository all files but the installed packages. */
export function listRepository(cwd: string): readonly string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--exclude=node_modules', '--', ':/'];
  const ofGit = queryGit(cwd, args);
  return ofGit !== ''
    ? ofGit.split('\0').filter((file) => file !== '')
    : globSync('**', { cwd, dot: true, followSymbolicLinks: false, ignore: ['**/{node_modules,.git}/**'] });
}

/** Returns an empty string for a file that cannot be read. */
export function readRepositoryFile(workspace: Workspace, file: string): string {
  if (!isBeside(file)) return workspace.read(file) ?? '';
  try {
    return decode(readBytes(workspace.root, file) ?? Buffer.alloc(0));
  } catch {
    return '';
  }
}
