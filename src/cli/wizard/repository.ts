import { ToolError } from '../../core/errors.js';
import type { Repository } from '../../wizard/session.js';
import { hasBranch, openBranches } from '../../workspace/branches.js';
import { currentBranch, dirtyFiles, fileAt, git, isRepository } from '../../workspace/git.js';
import { parseLooseJson, toObject } from '../../workspace/json.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import type { Description } from '../git/description.js';
import { publishBranch } from '../git/pull-request.js';
import { reportError } from '../errors.js';

/** Returns null outside a git repository. */
export async function openRepository({ cwd, out }: CommandContext): Promise<Repository | null> {
  if (!(await isRepository(cwd))) return null;
  return {
    branch: () => currentBranch(cwd),
    uncommittedFiles: (among) => dirtyFiles(cwd, among),
    switchTo: async (branch) => void (await git(cwd, ['switch', '--quiet', branch])),
    hasBranch: (name) => hasBranch(cwd, name),
    proposeSetUp: async ({ head, base, changes }) => {
      try {
        const { notes } = await publishBranch(
          cwd,
          { head, base, isStacked: false, commits: changes.length },
          setUpSummary(changes),
        );
        for (const note of notes) out.note(note);
      } catch (error) {
        if (!(error instanceof ToolError)) throw error;
        reportError(error, { out, asJson: false });
      }
    },
  };
}

function setUpSummary(changes: readonly string[]): Description {
  const purpose =
    'Prepares the project for a transactional outbox, so that a crash between a write and its publish loses no event. Each step is one commit:';
  const afterwards = 'No handler changes. Run the new migrations before you deploy a rewritten handler or subscriber.';
  return {
    subject: 'outbox: set up outboxify',
    branch: 'set-up',
    sections: () => [
      { title: 'What changes', lines: [purpose], block: changes },
      { title: 'After you merge', lines: [afterwards] },
    ],
  };
}

/** A rewrite that waits on a branch. */
export interface PendingRewrite {
  readonly branch: string;
  readonly file: string;
  readonly name: string;
  readonly stage: string;
}

/** Finds rewrites by their undo records. A squash merge leaves the branch unmerged for git, but brings the record here. */
export async function findPendingRewrites(workspace: Workspace): Promise<readonly PendingRewrite[]> {
  const { root } = workspace;
  if (!(await isRepository(root))) return [];
  const pending: PendingRewrite[] = [];
  for (const { name: branch, ref } of await openBranches(root)) {
    const records = await git(root, ['ls-tree', '-r', '--name-only', '-z', ref, '--', '.outboxify/undo']);
    for (const record of split(records).filter((each) => workspace.read(each) === null)) {
      const { file, name, stage } = toObject(parseLooseJson((await fileAt(root, ref, record)) ?? ''));
      if (typeof file === 'string' && typeof name === 'string' && typeof stage === 'string')
        pending.push({ branch, file, name, stage });
    }
  }
  return pending;
}

function split(list: string): readonly string[] {
  return list.split('\0').filter((each) => each !== '');
}
