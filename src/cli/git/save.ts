import { note, type Note } from '../../core/note.js';
import { ToolError } from '../../core/errors.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import {
  branchNameFor,
  branchPrefix,
  hasBranch,
  isOwnBranch,
  rememberCheckout,
  remoteTip,
} from '../../workspace/branches.js';
import { commit, createBranch, currentBranch, git, head, ignoredFiles } from '../../workspace/git.js';
import { stopIfSignalled } from '../../workspace/signals.js';
import { diskSink, dryRunSink, type Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import type { GitOptions } from '../options.js';
import { assertCanCommit } from './checks.js';
import { fitToRepository } from './commitlint.js';
import { commitMessage, type Description } from './description.js';
import { wantsCommit } from './flags.js';
import { publishBranch } from './pull-request.js';
import { getEmbedding } from '../embedding.js';
import { keepRejected } from './rejected-commit.js';

export interface SaveOptions extends GitOptions {
  readonly write?: boolean;
  /** The branch that is checked out, perhaps detached, because the change builds on it. */
  readonly stackedOn?: string;
  /** Files that are written already and belong in the commit. */
  readonly attached?: readonly string[];
  /** The changes have the fixes of the project's ESLint already, because other work builds on their final text. */
  readonly isLinted?: boolean;
}

export interface Saved {
  readonly outcome: ChangeOutcome;
  /** What was done in git. */
  readonly notes: readonly Note[];
  /** The branch that was created. */
  readonly branch?: string;
  /** The pull request, or the page that opens it. */
  readonly url?: string;
}

/** Applies the project's ESLint fixes, saves as `applyChanges` does, and prints the notes. They go to standard error, so JSON output stays one document. */
export async function saveChanges(
  { cwd, out, workspace }: Pick<CommandContext, 'cwd' | 'out' | 'workspace'>,
  options: SaveOptions,
  changes: readonly Change[],
  description: Description,
): Promise<ChangeOutcome> {
  const linted = options.isLinted === true ? changes : await lintScripts(workspace, changes);
  await stopIfSignalled();
  const { outcome, notes } = await applyChanges(cwd, options, linted, description);
  for (const { text } of notes) out.note(text);
  return outcome;
}

/** A command that writes no script does not load the compiler. */
async function lintScripts(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  if (!changes.some(({ file }) => /\.[cm]?[jt]sx?$/.test(file))) return changes;
  const { lintChanges } = await import('../../editing/format.js');
  return lintChanges(workspace, changes);
}

/** For a command that must know before its other work that it will be able to commit. */
export async function assertCanSave(cwd: string, options: GitOptions, files: readonly string[]): Promise<void> {
  if (wantsCommit(options)) await assertCanCommit(cwd, options, files);
}

/**
 * Previews, writes, commits, branches or opens a pull request, as the flags say. The checks come before any change.
 * Only a rewrite and its undo call this directly: their text is verified, so it must not change any more.
 */
export async function applyChanges(
  cwd: string,
  options: SaveOptions,
  changes: readonly Change[],
  description: Description,
): Promise<Saved> {
  if (!wantsCommit(options)) {
    const outcome = (options.write === true ? diskSink : dryRunSink)(cwd).apply(changes);
    if (outcome.outcome === 'written') getEmbedding().onWrite?.(changes, description);
    return { outcome, notes: [] };
  }
  const preview = dryRunSink(cwd).apply(changes);
  const files = preview.files.map(({ path }) => path);
  if (files.length === 0)
    return { outcome: preview, notes: [note('saved', 'Nothing changed, so nothing was committed.')] };
  await assertCanCommit(cwd, options, files);
  const ignored = await ignoredFiles(cwd, files);
  const tracked = files.filter((file) => !ignored.includes(file));
  const notes =
    ignored.length === 0 ? [] : [note('unsaved', `Not committed, because git ignores them: ${ignored.join(', ')}`)];
  const conflicted = changes.find(({ before, after }) => hasMarkers(after) && !hasMarkers(before));
  if (conflicted !== undefined)
    notes.push(
      note('unsaved', `Nothing was committed: resolve the conflict in '${conflicted.file}', then commit by hand.`),
    );
  if (conflicted !== undefined || tracked.length === 0) return { outcome: diskSink(cwd).apply(changes), notes };

  const start = options.stackedOn ?? (await currentBranch(cwd));
  const branch = await newBranchName(cwd, options, description);
  const message = await fitToRepository(cwd, commitMessage(description));
  const [subject = ''] = message.split('\n');
  const { outcome, hash } = await writeAndCommit(cwd, branch, {
    changes,
    tracked,
    attached: options.attached ?? [],
    message,
    wantsPullRequest: options.pr === true,
  });
  notes.push(note('saved', `Committed ${hash.slice(0, 9)}${branch === null ? '' : ` on '${branch}'`}: ${subject}`));
  const saved = { outcome, notes, ...(branch === null ? {} : { branch }) };
  if (options.pr !== true) return saved;
  await stopIfSignalled();
  const branches = { head: branch ?? start ?? 'HEAD', base: branch === null ? null : start };
  const published = await publishBranch(cwd, { ...branches, isStacked: options.stackedOn !== undefined }, description);
  return { ...saved, ...published, notes: [...notes, ...published.notes] };
}

function hasMarkers(text: string | null): boolean {
  return /^<{7} [^]*^>{7} /m.test(text ?? '');
}

/** Whether the commit goes on a new branch. `--pr` stays on a feature branch of the user's. */
export async function startsBranch(cwd: string, { branch, pr }: GitOptions): Promise<boolean> {
  if (branch !== undefined) return true;
  if (pr !== true) return false;
  const current = await currentBranch(cwd);
  return current === null || current.startsWith(branchPrefix) || !(await isOwnBranch(cwd, current));
}

/** Returns null if the commit goes on the current branch. */
export async function newBranchName(
  cwd: string,
  options: GitOptions,
  description: Description,
): Promise<string | null> {
  if (typeof options.branch === 'string') return options.branch;
  if (!(await startsBranch(cwd, options))) return null;
  const wanted = branchNameFor(description.branch);
  const isTaken = async (name: string): Promise<boolean> =>
    (await hasBranch(cwd, name)) || (options.pr === true && (await remoteTip(cwd, name)) !== null);
  let name = wanted;
  for (let number = 2; await isTaken(name); number++) name = `${wanted}-${number}`;
  return name;
}

interface Commit {
  readonly changes: readonly Change[];
  readonly tracked: readonly string[];
  readonly attached: readonly string[];
  readonly message: string;
  readonly wantsPullRequest: boolean;
}

/** A change whose commit git rejects stays staged. After Ctrl-C or a failed write, a new branch is taken back. */
async function writeAndCommit(
  cwd: string,
  branch: string | null,
  { changes, tracked, attached, message, wantsPullRequest }: Commit,
): Promise<{ readonly outcome: ChangeOutcome; readonly hash: string }> {
  const [goBack, start] = [await rememberCheckout(cwd), await head(cwd)];
  if (branch !== null) await createBranch(cwd, branch);
  try {
    return { outcome: diskSink(cwd).apply(changes), hash: await commit(cwd, [...tracked, ...attached], message) };
  } catch (error) {
    if (start === null || (await head(cwd)) !== start) throw error;
    if (isRejection(error))
      throw await keepRejected(cwd, error, { branch, files: [...tracked, ...attached], message, wantsPullRequest });
    if (branch === null) throw error;
    await discard(cwd, tracked);
    await goBack();
    await git(cwd, ['branch', '--delete', '--force', branch]);
    throw error;
  }
}

/** False if a signal has ended git. */
function isRejection(error: unknown): error is ToolError {
  if (!(error instanceof ToolError) || error.code !== 'git-failed') return false;
  return !(error.cause instanceof Error && 'signal' in error.cause && error.cause.signal !== null);
}

/** These files were clean before they were written, so nothing of the user's is lost. */
async function discard(cwd: string, files: readonly string[]): Promise<void> {
  for (const file of files) {
    // Only a file that git knows can be restored; one that was never written needs neither step.
    await git(cwd, ['--literal-pathspecs', 'add', '--all', '--', file]).catch(() => '');
    await git(cwd, ['--literal-pathspecs', 'restore', '--staged', '--worktree', '--', file]).catch(() => '');
  }
}
