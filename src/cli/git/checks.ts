import { ToolError, UsageError } from '../../core/errors.js';
import { isMainBranch, remoteTip } from '../../workspace/branches.js';
import { dirtyFiles, git, hasRevision, isRepository, succeeds } from '../../workspace/git.js';
import { isProofFile } from '../../workspace/proofs.js';
import type { GitOptions } from '../options.js';

/** Throws if git could not commit these files by themselves. Changes nothing. */
export async function assertCanCommit(cwd: string, options: GitOptions, files: readonly string[]): Promise<void> {
  if (!(await isRepository(cwd)))
    throw new ToolError('The project is not in a git repository, so there is nothing to commit to.', {
      code: 'not-a-repository',
      hint: "Run 'git init' first, or leave out '--commit', '--branch' and '--pr'.",
    });
  for (const ref of ['MERGE_HEAD', 'CHERRY_PICK_HEAD'])
    if (await hasRevision(cwd, ref))
      throw new ToolError('A merge or cherry-pick is in progress.', {
        code: 'git-failed',
        hint: 'Finish or abort it first.',
      });
  await assertClean(cwd, options, files);
  if (!(await succeeds(cwd, ['var', 'GIT_AUTHOR_IDENT'])) || !(await succeeds(cwd, ['var', 'GIT_COMMITTER_IDENT'])))
    throw new ToolError('git does not know your name and email address, so it cannot commit.', {
      code: 'git-failed',
      hint: "Set them with 'git config user.name <name>' and 'git config user.email <address>'.",
    });
  if (typeof options.branch === 'string') await assertNewBranch(cwd, options.branch, options.pr === true);
}

/** Symfony writes this file again when it boots with other bundles or options, as it does after a set-up. */
const SYMFONY_REFERENCE = /(?:^|\/)config\/reference\.php$/;

/** Like `dirtyFiles`, without the results of `prove` and Symfony's reference, which never stand in the way of a commit. */
export async function uncommittedWork(cwd: string, files?: readonly string[]): Promise<readonly string[]> {
  return (await dirtyFiles(cwd, files)).filter((file) => !isProofFile(file) && !SYMFONY_REFERENCE.test(file));
}

async function assertClean(cwd: string, { allowDirty }: GitOptions, files: readonly string[]): Promise<void> {
  const own = files.length === 0 ? [] : await uncommittedWork(cwd, files);
  const all = allowDirty === true ? [] : await uncommittedWork(cwd);
  if (all.length > 0)
    throw new ToolError(`The work tree has uncommitted changes: ${listed(all)}.`, {
      code: 'dirty-work-tree',
      hint:
        own.length > 0
          ? `Commit or stash them first: this command changes ${listed(own)} too.`
          : "Commit or stash them first, or pass '--allow-dirty' to leave them out of the commit.",
    });
  const [first] = own;
  if (first === undefined) return;
  throw new ToolError(`This command changes files that have uncommitted changes: ${listed(own)}.`, {
    code: 'dirty-file',
    hint: 'Commit or stash them first, so that the new commit contains nothing else.',
    file: first.slice((await git(cwd, ['rev-parse', '--show-prefix'])).length),
  });
}

async function assertNewBranch(cwd: string, name: string, isPushed: boolean): Promise<void> {
  const hint = "Give another name, or use '--branch' without one.";
  if (!(await succeeds(cwd, ['check-ref-format', '--branch', name])))
    throw new UsageError(`'${name}' is not a valid branch name.`, { code: 'bad-branch-name', hint });
  if (await hasRevision(cwd, `refs/heads/${name}`))
    throw new ToolError(`The branch '${name}' already exists.`, { code: 'git-failed', hint });
  if (isPushed && ((await isMainBranch(cwd, name)) || (await remoteTip(cwd, name)) !== null))
    throw new ToolError(`'${name}' is a shared branch, and '--pr' would push the change straight to it.`, {
      code: 'git-failed',
      hint: `'--branch' names a new branch. For a pull request against '${name}', check that out and leave the name out.`,
    });
}

function listed(files: readonly string[]): string {
  const names = files.slice(0, 3).map((file) => `'${file}'`);
  return `${names.join(', ')}${files.length > 3 ? ` and ${files.length - 3} more` : ''}`;
}
