/** Keeps a change whose commit a hook has rejected, so that its owner can finish it with the same message. */
import { RejectedCommit, type ToolError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import { saveForCommit } from '../../workspace/git.js';

interface Attempt {
  /** The branch that was made for it, if any. */
  readonly branch: string | null;
  readonly files: readonly string[];
  readonly message: string;
  readonly wantsPullRequest: boolean;
}

/** Saves the message, and returns the error that says how to finish. */
export async function keepRejected(cwd: string, error: ToolError, attempt: Attempt): Promise<RejectedCommit> {
  const { branch, files, message, wantsPullRequest } = attempt;
  const command = ['git', 'commit', ...(await saveForCommit(cwd, files, message)).map(shellWord)].join(' ');
  const place = branch === null ? '' : `, on the new branch '${branch}'`;
  const rest = wantsPullRequest ? ' Afterwards, push the branch and open the pull request.' : '';
  return new RejectedCommit(error.message, {
    code: error.code,
    hint: `The change and its message are kept${place}. Fix what git reports, and then commit them.${rest} To commit, run: ${command}`,
  });
}

/** Runs `work` and then `goBack`, also after an error, unless that has left a change to finish. */
export async function thenGoBack<T>(work: () => Promise<T>, goBack: () => Promise<void>): Promise<T> {
  const result = await work().catch(async (error: unknown) => {
    if (!(error instanceof RejectedCommit)) await goBack();
    throw error;
  });
  await goBack();
  return result;
}
