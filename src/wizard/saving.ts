import { commandLine, type Choice } from './question.js';
import type { Session } from './session.js';

/** What becomes of a command's changes. Each is the name of a flag. */
export type Saving = 'pr' | 'branch' | 'commit' | 'write';

const CHOICES: Readonly<Record<Saving, (branch: string) => Omit<Choice, 'value'>>> = {
  pr: () => ({ label: 'Open a pull request', about: 'Commits to a new branch, pushes it, and describes the change.' }),
  branch: () => ({ label: 'Commit to a new branch', about: 'Nothing is pushed.' }),
  commit: (branch) => ({ label: `Commit to ${branch}`, about: 'Nothing is pushed.' }),
  write: () => ({ label: 'Only write the files', about: 'You commit them yourself.' }),
};

/** Asks how to keep a change. Null: the person does not want it now. */
export async function chooseSaving(
  { asker, git }: Session,
  { message, offered }: { readonly message: string; readonly offered: readonly Saving[] },
): Promise<Saving | null> {
  const branch = (await git?.branch()) ?? null;
  // Without a branch there is nowhere to return to.
  const possible = offered.filter(
    (each) => each === 'write' || (git !== null && (branch !== null || each === 'commit')),
  );
  const choices = possible.map((value) => ({ value, ...CHOICES[value](branch ?? 'HEAD') }));
  const answer = await asker.choose({ message, choices: [...choices, { value: 'skip', label: 'Not now' }] });
  return possible.find((each) => each === answer) ?? null;
}

/** Returns a command with the flag for a way of saving in place of `--write`. */
export async function withSaving(
  { git }: Session,
  args: readonly string[],
  saving: Saving,
): Promise<readonly string[]> {
  if (saving === 'write') return args;
  const isDirty = ((await git?.uncommittedFiles()) ?? []).length > 0;
  // On a feature branch, '--pr' alone would commit there.
  const flags = saving === 'pr' ? ['--branch', '--pr'] : [`--${saving}`];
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
  const isDone = await runShown(session, await withSaving(session, args, saving), url);
  const end = (await git?.branch()) ?? null;
  const place = saving === 'write' ? 'not committed' : `committed to ${end ?? 'HEAD'}`;
  if (isDone) done.push(`${title}: ${place}`);
  if (start !== null && end !== start) {
    await git?.switchTo(start);
    session.print(`Back on ${start}.`);
  }
  return isDone;
}
