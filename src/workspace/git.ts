import { execFile, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { ToolError, UsageError } from '../core/errors.js';
import { decode } from './decode.js';

const run = promisify(execFile);

/** Runs git in `cwd` with an argument array, never through a shell. Standard output without its last line end. */
export async function git(cwd: string, args: readonly string[]): Promise<string> {
  try {
    const { stdout } = await run('git', [...args], { cwd, encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 });
    return stdout.replace(/\r?\n$/, '');
  } catch (error) {
    throw gitError(args, error);
  }
}

/** Runs a short git query synchronously. Returns its trimmed output, or an empty string if it fails. */
export function queryGit(cwd: string, args: readonly string[]): string {
  if (!mayBeInRepository(path.resolve(cwd))) return '';
  const { status, stdout } = spawnSync('git', args, { cwd, encoding: 'utf8', maxBuffer: Infinity });
  return status === 0 ? stdout.trim() : '';
}

/** Saves starting git, which takes long from a large process. */
function mayBeInRepository(folder: string): boolean {
  if (process.env['GIT_DIR'] !== undefined || existsSync(path.join(folder, '.git'))) return true;
  return path.dirname(folder) !== folder && mayBeInRepository(path.dirname(folder));
}

/** Returns a function that reads a file as the last commit has it, or else the commit at which this branch has left `base`. */
export function openCommit(cwd: string, base?: string): (file: string) => string | null {
  const texts = new Map<string, string | null>();
  const read = (file: string): string | null => {
    const revision =
      base === undefined ? 'HEAD' : queryGit(cwd, ['merge-base', '--end-of-options', base, 'HEAD']) || 'HEAD';
    return queryGit(cwd, ['cat-file', 'blob', `${revision}:./${file}`]) || null;
  };
  return (file) => texts.getOrInsertComputed(file, () => read(file));
}

/** Returns the path from the top of the repository to `cwd`. Empty at the top, and outside a repository. */
export function findFolderInRepository(cwd: string): string {
  return queryGit(cwd, ['rev-parse', '--show-prefix']).replace(/\/$/, '');
}

const HOOK_LINES = 200;

function gitError(args: readonly string[], error: unknown): ToolError {
  const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
  if (isMissing) {
    return new ToolError('git could not be started.', {
      code: 'git-missing',
      hint: "Install git, or use '--write' and commit by hand.",
      cause: error,
    });
  }
  const said = error instanceof Error && 'stderr' in error ? String(error.stderr).trim() : String(error);
  const command = args.find((word) => !word.startsWith('-')) ?? '';
  const lines = said.split('\n').filter((line) => line.trim() !== '');
  // git gives its own reason first. Hooks print what has passed, and then what has failed.
  const reason = command === 'commit' ? lines.slice(-HOOK_LINES).join('\n') : lines.slice(0, 3).join(' ');
  return new ToolError(`'git ${command}' failed: ${reason}`, {
    code: 'git-failed',
    hint: 'Fix what git reports, check the work tree, and run the command again.',
    cause: error,
  });
}

/** Whether `cwd` lies in the work tree of a git repository. */
export async function isRepository(cwd: string): Promise<boolean> {
  try {
    return (await git(cwd, ['rev-parse', '--is-inside-work-tree'])) === 'true';
  } catch {
    return false;
  }
}

/** The files with uncommitted changes, relative to the repository's root. Without `files`, the whole work tree is checked. */
export async function dirtyFiles(cwd: string, files: readonly string[] = []): Promise<readonly string[]> {
  const flags = ['--porcelain', '-z', '--no-renames', '--untracked-files=all'];
  const status = await git(cwd, ['--literal-pathspecs', 'status', ...flags, '--', ...files]);
  return status.split('\0').flatMap((entry) => (entry === '' ? [] : [entry.slice(3)]));
}

/** Whether a git command exits with 0. */
export function succeeds(cwd: string, args: readonly string[]): Promise<boolean> {
  return git(cwd, args).then(
    () => true,
    () => false,
  );
}

/** Those of the files that git ignores and does not track. */
export async function ignoredFiles(cwd: string, files: readonly string[]): Promise<readonly string[]> {
  // check-ignore exits with 1 if there are none.
  const listed = await git(cwd, ['-c', 'core.quotePath=false', 'check-ignore', '--', ...files]).catch(() => '');
  return files.filter((file) => listed.split(/\r?\n/).includes(file));
}

/** The current commit, in full; null in a repository without one. */
export async function head(cwd: string): Promise<string | null> {
  try {
    return await git(cwd, ['rev-parse', '--verify', '--quiet', 'HEAD']);
  } catch {
    return null;
  }
}

/** Name of the current branch; null when HEAD is detached. */
export async function currentBranch(cwd: string): Promise<string | null> {
  return (await git(cwd, ['branch', '--show-current'])) || null;
}

/** Creates a branch at HEAD and switches to it. */
export async function createBranch(cwd: string, name: string): Promise<void> {
  if (name.startsWith('-')) {
    throw new UsageError(`The branch name '${name}' begins with a dash.`, {
      code: 'bad-branch-name',
      hint: "Give another name with '--branch <name>'.",
    });
  }
  await git(cwd, ['check-ref-format', '--branch', name]);
  await git(cwd, ['switch', '--no-track', '--create', name]);
}

/** Commits exactly these files, whatever else is staged, and gives the new commit's hash. */
export async function commit(cwd: string, files: readonly string[], message: string): Promise<string> {
  if (files.length === 0) throw new Error('commit needs at least one file');
  await git(cwd, ['--literal-pathspecs', 'add', '--all', '--', ...files]);
  await git(cwd, ['--literal-pathspecs', 'commit', '--quiet', `--message=${message}`, '--only', '--', ...files]);
  await matchIndexToCommit(cwd, files);
  return git(cwd, ['rev-parse', 'HEAD']);
}

/** Saves a commit's message and its list of files in git's own folder. Returns the arguments by which `git commit` reads them. */
export async function saveForCommit(
  cwd: string,
  files: readonly string[],
  message: string,
): Promise<readonly string[]> {
  const prefix = await git(cwd, ['rev-parse', '--show-prefix']);
  const folder = await git(cwd, ['rev-parse', '--absolute-git-dir']);
  const [messageFile, listFile] = [path.join(folder, 'OUTBOXIFY_MESSAGE'), path.join(folder, 'OUTBOXIFY_FILES')];
  writeFileSync(messageFile, `${message}\n`);
  writeFileSync(listFile, files.map((file) => `:(top,literal)${path.posix.join(prefix, file)}\n`).join(''));
  return ['--file', messageFile, '--pathspec-from-file', listFile];
}

/** With `--only`, a hook stages into a temporary index. The real one would keep the text from before the hook. */
async function matchIndexToCommit(cwd: string, files: readonly string[]): Promise<void> {
  const listed = await git(cwd, ['diff-tree', '-r', '--root', '--no-commit-id', '--name-only', '-z', 'HEAD']);
  const paths = [
    ...files.map((file) => `:(literal)${file}`),
    ...listed.split('\0').flatMap((file) => (file === '' ? [] : [`:(top,literal)${file}`])),
  ];
  await git(cwd, ['reset', '--quiet', 'HEAD', '--', ...paths]);
}

/** Whether the name stands for a commit: a branch, a tag or a hash. */
export async function hasRevision(cwd: string, revision: string): Promise<boolean> {
  if (revision.startsWith('-')) return false;
  try {
    await git(cwd, ['rev-parse', '--verify', '--quiet', `${revision}^{commit}`]);
    return true;
  } catch {
    return false;
  }
}

/** Text of a file as of a revision; null when the revision does not have it. */
export async function fileAt(cwd: string, revision: string, file: string): Promise<string | null> {
  if (revision.startsWith('-')) return null;
  try {
    const { stdout } = await run('git', ['cat-file', 'blob', `${revision}:./${file}`], {
      cwd,
      encoding: 'buffer',
      maxBuffer: 64 * 1024 * 1024,
    });
    return decode(stdout);
  } catch {
    return null;
  }
}

/** Files below `cwd` that differ from where this branch left a revision, with their text there; null: they were not there. */
export async function changedSince(cwd: string, revision: string): Promise<ReadonlyMap<string, string | null>> {
  const start = await git(cwd, ['merge-base', revision, 'HEAD']).catch(() => revision);
  const lists = await Promise.all([
    git(cwd, ['diff', '--name-only', '--no-renames', '--relative', '-z', start]),
    git(cwd, ['ls-files', '--others', '--exclude-standard', '-z']),
  ]);
  const files = new Set(lists.flatMap((list) => list.split('\0')).filter((file) => file !== ''));
  return new Map(await Promise.all([...files].map(async (file) => [file, await fileAt(cwd, start, file)] as const)));
}

/** Name of the remote that a new branch is pushed to: `origin`, else the only one; null when there is none, or it can't be told. */
export async function pushRemote(cwd: string): Promise<string | null> {
  const remotes = (await git(cwd, ['remote'])).split(/\r?\n/).filter((name) => name !== '');
  if (remotes.includes('origin')) return 'origin';
  return remotes.length === 1 ? (remotes[0] ?? null) : null;
}

/** Pushes a branch under its own name, and makes it follow the remote's. */
export async function push(cwd: string, remote: string, branch: string): Promise<void> {
  // Without a destination, `push.default` or `remote.<name>.push` may choose another branch, such as main.
  const refspec = `refs/heads/${branch}:refs/heads/${branch}`;
  await git(cwd, ['push', '--quiet', '--no-follow-tags', '--set-upstream', remote, refspec]);
}

/** The addresses that a remote is fetched from and pushed to. */
export async function remoteUrls(
  cwd: string,
  remote: string,
): Promise<{ readonly fetch: string; readonly push: string }> {
  const urlFor = (...flags: string[]): Promise<string> => git(cwd, ['remote', 'get-url', ...flags, '--', remote]);
  return { fetch: await urlFor(), push: await urlFor('--push') };
}
