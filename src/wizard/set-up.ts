import type { Step, StepId } from '../plan/next.js';
import { chooseSaving, runShown, withSaving, type Saving } from './saving.js';
import type { ProjectView, Session } from './session.js';

/** The baseline comes last, so that it is taken of the code as the set-up leaves it. */
const SET_UP: readonly StepId[] = ['init', 'outbox-table', 'inbox-table', 'baseline'];

interface Task {
  readonly title: string;
  readonly args: readonly string[];
}

export function isSetUp({ id }: Step): boolean {
  return SET_UP.includes(id);
}

function tasksOf({ steps }: ProjectView): readonly Task[] {
  return SET_UP.flatMap((id) => steps.filter((step) => step.id === id)).flatMap(({ title, targets }) =>
    targets.map(({ name, args }) => ({ title: name === '' ? title : `${title} (${name})`, args })),
  );
}

const BRANCH = 'outboxify/set-up';

/** Runs the one-time set-up: configuration, tables, baseline and CI job, each as a commit of its own. */
export async function setUp(session: Session, view: ProjectView): Promise<void> {
  const { print, git, done } = session;
  const start = (await git?.branch()) ?? null;
  const hasBranch = (await git?.hasBranch(BRANCH)) === true;
  if (hasBranch && start !== BRANCH && (await resumeOnBranch(session))) return;
  const tasks = [...tasksOf(view), ...(await ciTask(session, view))];
  print(['The set-up changes no handler and no database:', ...tasks.map(({ title }) => `  - ${title}`)].join('\n'));
  const offered: readonly Saving[] = hasBranch ? ['commit', 'write'] : ['commit', 'pr', 'branch', 'write'];
  const saving = await chooseSaving(session, { message: 'Set it up?', offered });
  if (saving === null) return;
  const finished: string[] = [];
  for (const { title, args } of tasks) {
    // The first commit opens the branch. It stays checked out, so that the handlers' branches start from it.
    const opensBranch = (saving === 'branch' || saving === 'pr') && (await git?.branch()) === start;
    const flags = await withSaving(session, await withDatabase(session, args), saving === 'write' ? saving : 'commit');
    if (!(await runShown(session, opensBranch ? [...flags, '--branch', BRANCH] : flags))) continue;
    finished.push(title);
    done.push(`${title}: ${saving === 'write' ? 'not committed' : `committed to ${(await git?.branch()) ?? 'HEAD'}`}`);
  }
  if (saving === 'pr' && finished.length > 0) await git?.proposeSetUp({ head: BRANCH, base: start, changes: finished });
}

async function resumeOnBranch({ asker, git, done }: Session): Promise<boolean> {
  const choices = [
    { value: 'switch', label: `Switch to ${BRANCH}`, about: "The handlers' branches then start from it." },
    { value: 'again', label: 'Set up this branch separately' },
  ];
  if ((await asker.choose({ message: `A set-up is already on ${BRANCH}.`, choices })) !== 'switch') return false;
  await git?.switchTo(BRANCH);
  done.push(`Switched to ${BRANCH}`);
  return true;
}

async function ciTask({ asker }: Session, { ci }: ProjectView): Promise<readonly Task[]> {
  if (ci === 'present') return [];
  const choices = [
    { value: 'github', label: 'GitHub Actions' },
    { value: 'gitlab', label: 'GitLab CI' },
    { value: 'none', label: 'Neither', about: "Add 'outboxify check' to your pipeline yourself." },
  ];
  const provider =
    ci === 'ask' ? await asker.choose({ message: 'Which CI should fail on a new dual write?', choices }) : ci;
  return provider === 'none' ? [] : [{ title: 'Add the CI job', args: ['ci', '--provider', provider, '--write'] }];
}

const DATABASES = [
  { value: 'postgresql', label: 'PostgreSQL' },
  { value: 'mysql', label: 'MySQL' },
  { value: 'mariadb', label: 'MariaDB' },
  { value: 'sqlite', label: 'SQLite' },
];

const chosenDatabases = new WeakMap<Session, Map<string, string>>();

/** A `--database` in a suggested command is only a guess, so the person is asked, once for each service. */
async function withDatabase(session: Session, args: readonly string[]): Promise<readonly string[]> {
  const at = args.indexOf('--database');
  if (at < 0) return args;
  const service = args[args.indexOf('--service') + 1] ?? '';
  const chosen = chosenDatabases.get(session) ?? new Map<string, string>();
  const database =
    chosen.get(service) ??
    (await session.asker.choose({ message: `Which database does '${service}' use?`, choices: DATABASES }));
  chosenDatabases.set(session, chosen.set(service, database));
  return args.with(at + 1, database);
}
