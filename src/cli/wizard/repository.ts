import type { Repository } from '../../wizard/session.js';
import { contains } from '../../workspace/branches.js';
import { currentBranch, git, isRepository } from '../../workspace/git.js';
import type { CommandContext } from '../context.js';
import { uncommittedWork } from '../git/checks.js';
import { findPendingBranches, type PendingBranch } from '../git/pending.js';

/** Returns null outside a git repository. */
export async function openRepository({ cwd }: CommandContext): Promise<Repository | null> {
  if (!(await isRepository(cwd))) return null;
  return {
    branch: () => currentBranch(cwd),
    uncommittedFiles: (among) => uncommittedWork(cwd, among),
    switchTo: async (branch) => void (await git(cwd, ['switch', '--quiet', branch])),
    async pendingSetUp() {
      let top: PendingBranch | undefined;
      for (const branch of (await findPendingBranches(cwd)).filter(({ name }) => name.startsWith('outboxify/set-up')))
        if (top === undefined || (await contains(cwd, branch.ref, top.ref))) top = branch;
      return top?.name ?? null;
    },
  };
}
