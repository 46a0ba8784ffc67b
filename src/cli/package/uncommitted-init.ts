// `init` without `--commit` leaves files that the set-up's commit takes along.
import { chain } from '../../workspace/changes.js';
import { dirtyFiles, fileAt, git, isRepository } from '../../workspace/git.js';
import { diskSink, type Change } from '../../workspace/sink.js';
import { overlay } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { readFromDisk, reverse } from './lock-file.js';

/** Returns the configuration if no commit has it yet, and the files that differ from HEAD only by what `init` added for it. */
export async function findUncommittedInit({ cwd, workspace, config, configFile }: CommandContext): Promise<Change[]> {
  const text = workspace.read(configFile);
  if (text === null || !(await isRepository(cwd))) return [];
  if ((await fileAt(cwd, 'HEAD', configFile)) !== null) return [];
  const prefix = await git(cwd, ['rev-parse', '--show-prefix']);
  const dirty = (await dirtyFiles(cwd, ['.'])).map((file) => file.slice(prefix.length));
  if (!dirty.includes(configFile)) return [];
  const edited = (await git(cwd, ['diff', '--name-only', '--relative', '-z']).catch(() => '')).split('\0');
  const committed = new Map<string, string | null>();
  for (const file of dirty) committed.set(file, edited.includes(file) ? await fileAt(cwd, 'HEAD', file) : null);
  const written = await withExemptions({ workspace: overlay(workspace, committed), config }, [
    { file: configFile, before: null, after: text },
  ]);
  return written.filter(({ file, after }) => after === workspace.read(file));
}

/** Takes the earlier changes off the disk, and passes them to `save` with the new ones. What it does not write comes back. */
export async function withoutOnDisk<T>(
  cwd: string,
  { earlier, changes }: { readonly earlier: readonly Change[]; readonly changes: readonly Change[] },
  save: (all: readonly Change[]) => Promise<T>,
): Promise<T> {
  if (earlier.length === 0) return save(changes);
  diskSink(cwd).apply(reverse(earlier));
  try {
    return await save(chain(earlier, changes));
  } finally {
    diskSink(cwd).apply(earlier.filter(({ file, before }) => readFromDisk(cwd, file) === before));
  }
}
