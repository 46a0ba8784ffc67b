import { note, type Note } from '../../core/note.js';
import { ToolError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import { branchPrefix, remoteTip } from '../../workspace/branches.js';
import { addComment, compareLink, findPullRequest, openPullRequest } from '../../workspace/forge.js';
import { git, push, pushRemote, remoteUrls } from '../../workspace/git.js';
import { findGitHubTarget } from '../../workspace/github-target.js';
import { oneLine, pullRequestBody, type Description } from './description.js';
import { getEmbedding } from '../embedding.js';

export interface Branches {
  readonly head: string;
  /** The branch that `head` was created from; null if it is not known. */
  readonly base: string | null;
  /** Whether `base` is a branch of outboxify that the change builds on. */
  readonly isStacked: boolean;
  /** How many commits the change has; one if missing. */
  readonly commits?: number;
}

interface Published {
  readonly notes: readonly Note[];
  readonly url?: string;
}

/** Pushes the branch and opens its pull request, or says how to. */
export async function publishBranch(cwd: string, branches: Branches, description: Description): Promise<Published> {
  const { shouldRetry } = getEmbedding();
  try {
    return await pushAndOpen(cwd, branches, description);
  } catch (error) {
    if (shouldRetry === undefined || !(error instanceof ToolError)) throw error;
    return (await shouldRetry(error, branches.head)) ? publishBranch(cwd, branches, description) : { notes: [] };
  }
}

async function pushAndOpen(cwd: string, branches: Branches, description: Description): Promise<Published> {
  const { head, base: start } = branches;
  const remote = await pushRemote(cwd);
  if (remote === null)
    return {
      notes: [
        note(
          'unsaved',
          `No pull request was opened: the repository has no remote to push to. Add one, then run: ${pushCommand('origin', head)}`,
        ),
      ],
    };
  const notes: Note[] = [];
  const isStacked = branches.isStacked || start?.startsWith(branchPrefix) === true;
  const tip = start === null ? null : await remoteTip(cwd, start);
  if (start !== null && isStacked && tip === null) {
    await pushBranch(cwd, remote, start);
    notes.push(note('unsaved', `Pushed '${start}' too, because the pull request is against it. Merge it first.`));
  }
  const base = isStacked || tip !== null ? start : null;
  const flags = isStacked ? ['--count', '--first-parent', '--no-merges'] : ['--count'];
  // The count fails if the remote's commit has not been fetched.
  const ahead = tip === null ? null : await git(cwd, ['rev-list', ...flags, `${tip}..HEAD`]).catch(() => null);
  if (ahead !== null && ahead !== String(branches.commits ?? 1))
    notes.push(
      note('unsaved', `The pull request also shows the commits of '${base ?? ''}' that you have not pushed yet.`),
    );
  const wasPushed = (await remoteTip(cwd, head)) !== null;
  await pushBranch(cwd, remote, head);
  const url = (await remoteUrls(cwd, remote)).fetch;
  const target = await findGitHubTarget(cwd, remote, { isStacked });
  const request = { head, base, target, title: oneLine(description.subject), body: pullRequestBody(description) };
  const opened =
    (wasPushed ? await findPullRequest(cwd, url, request) : null) ?? (await openPullRequest(cwd, url, request));
  if (opened !== null) {
    if (!opened.isNew && description.comment !== undefined) await addComment(cwd, opened, description.comment);
    const label = opened.isNew ? 'Pull request' : 'Added to the open pull request';
    return { notes: [...notes, note('saved', `${label}: ${opened.url}`)], url: opened.url };
  }
  const link = compareLink(url, request);
  const how = link === null ? "by hand: neither 'gh' nor 'glab' is installed." : `at ${link}`;
  return {
    notes: [...notes, note('unsaved', `Pushed '${head}'. Open the pull request ${how}`)],
    ...(link === null ? {} : { url: link }),
  };
}

/** Names the destination, which git would otherwise take from the branch's upstream. */
function pushCommand(remote: string, branch: string): string {
  return `git push --set-upstream ${shellWord(remote)} ${shellWord(`${branch}:${branch}`)}`;
}

async function pushBranch(cwd: string, remote: string, branch: string): Promise<void> {
  try {
    await push(cwd, remote, branch);
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    throw new ToolError(error.message.replace(/\/\/[^\s/]*@/g, '//'), {
      code: error.code,
      hint: `The commit is made. Fix what git reports, run '${pushCommand(remote, branch)}', and open the pull request by hand.`,
    });
  }
}
