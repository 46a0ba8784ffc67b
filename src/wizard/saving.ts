import { RejectedCommit, type ToolError } from '../core/errors.js';
import { commandLine, type Choice } from './question.js';
import type { Saving, Session } from './session.js';

const CHOICES: Readonly<Record<Saving, (branch: string) => Omit<Choice, 'value'>>> = {
  pr: () => ({ label: 'Open a pull request', about: 'Commits to a new branch, pushes it, and describes the change.' }),
  branch: () => ({ label: 'Commit to a new branch', about: 'Nothing is pushed.' }),
  commit: (branch) => ({ label: `Commit to ${branch}`, about: 'Nothing is pushed.' }),
  write: () => ({ label: 'Only write the files', about: 'You commit them yourself.' }),
};

interface SavingQuestion<Other> {
  readonly message: string;
  readonly offered: readonly Saving[];
  /** Further choices, after the ways of saving. */
  readonly others?: readonly (Choice & { readonly value: Other })[];
  /** Makes "Not now" the default. */
  readonly isDoubtful?: boolean;
}

/** Asks how to keep a change. Null: the person does not want it now. */
export async function chooseSaving<Other extends string = never>(
  session: Session,
  { message, offered, others = [], isDoubtful = false }: SavingQuestion<Other>,
): Promise<Saving | Other | null> {
  const { asker, git, lastSaving } = session;
  const branch = (await git?.branch()) ?? null;
  // Without a branch there is nowhere to return to.
  const possible = offered.filter(
    (each) => each === 'write' || (git !== null && (branch !== null || each === 'commit')),
  );
  const choices = [...possible.map((value) => ({ value, ...CHOICES[value](branch ?? 'HEAD') })), ...others];
  const skip = { value: 'skip', label: 'Not now' };
  // A hasty Enter pushes only if the person chose that before.
  const usual = possible.find((each) => each === lastSaving) ?? possible.find((each) => each !== 'pr');
  const answer = await asker.choose({
    message,
    choices: [...choices, skip],
    preselected: isDoubtful ? skip.value : usual,
  });
  const saving = possible.find((each) => each === answer);
  if (saving !== undefined && possible.length > 1) session.lastSaving = saving;
  return choices.find(({ value }) => value === answer)?.value ?? null;
}

/** Returns a command with the flag for a way of saving in place of `--write`. */
async function withSaving({ git }: Session, args: readonly string[], saving: Saving): Promise<readonly string[]> {
  if (saving === 'write') return args;
  const isDirty = ((await git?.uncommittedFiles()) ?? []).length > 0;
  // On a feature branch, '--pr' alone would commit there.
  const flags = (saving === 'pr' ? ['--branch', '--pr'] : [`--${saving}`]).filter((flag) => !args.includes(flag));
  return [...args.filter((each) => each !== '--write'), ...flags, ...(isDirty ? ['--allow-dirty'] : [])];
}

/** Prints a command and runs it. A connection string is not printed. */
export function runShown(session: Session, args: readonly string[], url?: string): Promise<boolean> {
  const all = [...args, ...session.flags];
  const shown = commandLine({ args: all }) + (url === undefined ? '' : ' --db <url>');
  session.print(`\n${session.style.dim(`$ ${shown}`)}`);
  return session.run(url === undefined ? all : [...all, '--db', url]);
}

/** Runs a command that changes files and notes the result. After a new branch it returns, so that the next change starts afresh. */
export async function runAndSave(
  session: Session,
  { title, args, saving, url }: { title: string; args: readonly string[]; saving: Saving; url?: string },
): Promise<boolean> {
  const { git, done } = session;
  const start = (await git?.branch()) ?? null;
  let isUnfinished = false;
  try {
    const isDone = await runShown(session, await withSaving(session, args, saving), url);
    if (isDone) done.push(`${title}: ${await placeOf(session, saving)}`);
    return isDone;
  } catch (error) {
    isUnfinished = error instanceof RejectedCommit;
    throw error;
  } finally {
    if (!isUnfinished && start !== null && (await git?.branch()) !== start) {
      await git?.switchTo(start);
      session.print(`Back on ${start}.`);
    }
  }
}

/** Says where a change is that has just been saved. */
export async function placeOf({ git }: Session, saving: Saving): Promise<string> {
  return saving === 'write' ? 'not committed' : `committed to ${(await git?.branch()) ?? 'HEAD'}`;
}

/** Explains a failed push or pull request, and returns whether to try again. */
export async function askToRetry(
  { asker, print, style, done }: Session,
  error: ToolError,
  branch: string,
): Promise<boolean> {
  print(`${style.yellow(error.message)}\n${error.hint ?? ''}`);
  const choices = [
    { value: 'retry', label: 'Try again', about: 'Fix the cause in another terminal first.' },
    { value: 'skip', label: 'Go on without it', about: `The commit stays on ${branch}.` },
  ];
  // Noted first, so that it is also shown after Ctrl-C.
  done.push(`${branch} has its commit, but no pull request yet`);
  if ((await asker.choose({ message: 'No pull request was opened.', choices })) !== 'retry') return false;
  done.pop();
  return true;
}
