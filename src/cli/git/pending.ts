import { sharedStage } from '../../rewrite/engine/undo-records.js';
import { openBranches, type OpenBranch } from '../../workspace/branches.js';
import { fileAt, git, isRepository } from '../../workspace/git.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';

/** A branch of outboxify that waits to be merged. */
export interface PendingBranch extends OpenBranch {
  /** Including those of the branches that it is stacked on. */
  readonly rewrites: readonly PendingRewrite[];
}

export interface PendingRewrite {
  /** The path of its undo record. */
  readonly record: string;
  readonly file: string;
  readonly name: string;
  readonly stage: string;
}

/** Returns the pending branches, newest first. A squash merge leaves a branch unmerged for git, but brings its undo records to HEAD. */
export async function findPendingBranches(cwd: string): Promise<readonly PendingBranch[]> {
  const pending: PendingBranch[] = [];
  for (const branch of (await isRepository(cwd)) ? await openBranches(cwd) : []) {
    const [added, missing] = await Promise.all([
      addedRecords(cwd, `HEAD...${branch.ref}`),
      addedRecords(cwd, `HEAD..${branch.ref}`),
    ]);
    const records = added.filter((record) => missing.includes(record));
    if (added.length > 0 && records.length === 0) continue;
    const rewrites = await Promise.all(records.map((record) => readRewrite(cwd, branch.ref, record)));
    pending.push({ ...branch, rewrites: rewrites.filter((each) => each !== null) });
  }
  return pending;
}

/** Returns the topmost branch that has only the shared edits of `--all`. */
export function findPreparingBranch(open: readonly PendingBranch[]): PendingBranch | undefined {
  return open
    .filter(({ rewrites }) => rewrites.length > 0 && rewrites.every(({ stage }) => stage === sharedStage))
    .sort((a, b) => b.rewrites.length - a.rewrites.length)[0];
}

async function addedRecords(cwd: string, range: string): Promise<readonly string[]> {
  const flags = ['--name-only', '--no-renames', '--relative', '--diff-filter=A', '-z'];
  // A shallow clone may lack the merge base.
  const listed = await git(cwd, ['diff', ...flags, range, '--', '.outboxify/undo']).catch(() => '');
  return listed.split('\0').filter((each) => each !== '');
}

async function readRewrite(cwd: string, ref: string, record: string): Promise<PendingRewrite | null> {
  const { file, name, stage } = toObject(parseLooseJson((await fileAt(cwd, ref, record)) ?? ''));
  const isRecord = typeof file === 'string' && typeof name === 'string' && typeof stage === 'string';
  return isRecord ? { record, file, name, stage } : null;
}
