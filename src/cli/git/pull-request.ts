import { ToolError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import { branchPrefix, isPushed } from '../../workspace/branches.js';
import { compareLink, openPullRequest } from '../../workspace/forge.js';
import { git, push, pushRemote } from '../../workspace/git.js';
import { oneLine, pullRequestBody, type Description } from './description.js';

export interface Branches {
  readonly head: string;
  /** The branch that `head` was created from; null if it is not known. */
  readonly base: string | null;
  /** Whether `base` is a branch of outboxify that the change builds on. */
  readonly isStacked: boolean;
  /** How many commits `head` adds to `base`; 1 if missing. */
  readonly commits?: number;
}

/** Pushes the branch and opens its pull request, or says how to. */
export async function publishBranch(
  cwd: string,
  branches: Branches,
  description: Description,
): Promise<{ readonly notes: readonly string[]; readonly url?: string }> {
  const { head, base: start, commits = 1 } = branches;
  const remote = await pushRemote(cwd);
  if (remote === null)
    return {
      notes: [
        `No pull request was opened: the repository has no remote to push to. Add one, then run: git push --set-upstream origin ${shellWord(head)}`,
      ],
    };
  const notes: string[] = [];
  if (start !== null && (branches.isStacked || start.startsWith(branchPrefix)) && !(await isPushed(cwd, start))) {
    await pushBranch(cwd, remote, start);
    notes.push(`Pushed '${start}' too, because the pull request is against it. Merge it first.`);
  }
  const base = start !== null && (await isPushed(cwd, start)) ? start : null;
  if (
    base !== null &&
    (await git(cwd, ['rev-list', '--count', `refs/remotes/${remote}/${base}..HEAD`])) !== String(commits)
  )
    notes.push(`The pull request also shows the commits of '${base}' that you have not pushed yet.`);
  await pushBranch(cwd, remote, head);
  const url = await git(cwd, ['config', '--get', `remote.${remote}.url`]);
  const request = { head, base, title: oneLine(description.subject), body: pullRequestBody(description) };
  const opened = await openPullRequest(cwd, url, request);
  if (opened !== null) return { notes: [...notes, `Pull request: ${opened}`], url: opened };
  const link = compareLink(url, request);
  const how = link === null ? "by hand: neither 'gh' nor 'glab' is installed." : `at ${link}`;
  return {
    notes: [...notes, `Pushed '${head}'. Open the pull request ${how}`],
    ...(link === null ? {} : { url: link }),
  };
}

async function pushBranch(cwd: string, remote: string, branch: string): Promise<void> {
  try {
    await push(cwd, remote, branch);
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    throw new ToolError(error.message.replace(/\/\/[^\s/]*@/g, '//'), {
      code: error.code,
      hint: `The commit is made. Fix what git reports, run 'git push --set-upstream ${shellWord(remote)} ${shellWord(branch)}', and open the pull request by hand.`,
    });
  }
}
