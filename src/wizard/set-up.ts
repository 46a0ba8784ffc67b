import { hasCodeFor } from '../outbox-code/node/variants.js';
import { POOL_PLACE } from '../core/config.js';
import type { NextStep, StepId } from '../plan/next.js';
import { count } from '../report/figures.js';
import { printable } from '../report/text.js';
import { chooseAmong, DATABASES } from './question.js';
import { chooseSaving, placeOf } from './saving.js';
import type { ProjectView, Session } from './session.js';

/** The baseline comes last, so that it is taken of the code as the set-up leaves it. */
const SET_UP: readonly StepId[] = ['init', 'outbox-table', 'baseline'];

interface Task {
  /** Missing for a task of the whole project. */
  readonly service?: string;
  readonly id: StepId | 'ci';
  readonly title: string;
  readonly args: readonly string[];
}

export function isSetUp({ id }: NextStep): boolean {
  return SET_UP.includes(id);
}

/** Asks which service to set up, if several need it. Null: the person goes back. */
async function chooseServices({ asker }: Session, { steps, facts }: ProjectView): Promise<readonly string[] | null> {
  const names = steps.flatMap(({ id, targets }) => (id === 'outbox-table' ? targets.map(({ name }) => name) : []));
  if (names.length < 2) return names;
  const countHandlers = (name: string): number =>
    facts.services.find(({ config }) => config.name === name)?.handlers.length ?? 0;
  const each = names.toSorted((a, b) => countHandlers(b) - countHandlers(a)).map((name) => [name]);
  return chooseAmong(asker, 'Which service? You can set up the others later.', {
    items: [...each, names],
    labelOf: ([name = '', other]) =>
      other === undefined
        ? `${printable(name)} (${count(countHandlers(name), 'handler')})`
        : `All ${names.length} services`,
  });
}

function tasksOf(view: ProjectView): readonly Task[] {
  return SET_UP.flatMap((id) => view.steps.filter((step) => step.id === id)).flatMap(({ id, title, targets }) =>
    targets.map(({ name, args }) =>
      name === '' ? { id, title, args } : { id, service: name, title: `${title} (${name})`, args },
    ),
  );
}

/** Runs the one-time set-up, as one commit for each service and one for the check. */
export async function setUp(session: Session, view: ProjectView): Promise<void> {
  const { print, style, git, done, flags } = session;
  const pending = (await git?.pendingSetUp()) ?? null;
  if (pending !== null && (await resumeOnBranch(session, pending))) return;
  const services = await chooseServices(session, view);
  if (services === null) return;
  const chosen = tasksOf(view).filter(({ service }) => service === undefined || services.includes(service));
  const all = [...chosen, ...(await ciTask(session, view))];
  print(['The set-up changes no handler and no database:', ...all.map(({ title }) => `  - ${title}`)].join('\n'));
  if (view.facts.services.some(({ config }) => services.includes(config.name) && hasCodeFor(config)))
    print(
      'The runtime comes as a package. If there is a lock file, your package manager updates it, and installs nothing.',
    );
  const saving = await chooseSaving(session, { message: 'Set it up?', offered: ['commit', 'pr', 'branch', 'write'] });
  if (saving === null) return;
  const complete: Task[] = [];
  for (const task of all) {
    const args = [...(await withDatabase(session, task.args)), ...(await askForPool(session, view, task)), ...flags];
    complete.push({ ...task, args });
  }
  // Services share the configuration and perhaps the runtime's tarball, so each branch stays checked out and the next starts from it.
  for (const { service, branch, tasks } of toCommits(complete, view.facts.services.length > 1)) {
    const title = `Set-up of ${service ?? 'the project'}`;
    print(`\n${style.bold(title)}`);
    const kept = await session.runSetUp({ service, tasks, saving, branch });
    const failed = tasks.filter((task) => !kept.includes(task.title));
    const except = failed.length === 0 ? '' : `. Failed: ${failed.map((task) => task.title).join('; ')}`;
    if (kept.length > 0) done.push(`${title}: ${await placeOf(session, saving)}${except}`);
    if (failed.some(isInit)) return;
  }
}

/** Returns the flag that names a service's pool, if the set-up would not find that. */
async function askForPool({ asker, print }: Session, view: ProjectView, task: Task): Promise<readonly string[]> {
  const obstacle = task.id === 'outbox-table' ? view.missingPool(task.service ?? '') : null;
  if (obstacle === null) return [];
  print(printable(`The pool of '${task.service ?? ''}' was not found: ${obstacle}.`));
  for (;;) {
    const place = await asker.text(
      'Where does it get its pool or client? Write <file>#<variable>, with the way to the pool if that only wraps it, or leave this empty',
    );
    if (place === '') return [];
    if (POOL_PLACE.test(place)) return ['--pool', place];
  }
}

function isInit({ id }: Task): boolean {
  return id === 'init';
}

interface Commit {
  readonly service: string | null;
  readonly branch: string;
  readonly tasks: readonly Task[];
}

/**
 * The configuration goes with the first service. The baseline and the CI job follow apart: the baseline grows with the
 * project, and the job needs it.
 */
function toCommits(tasks: readonly Task[], hasSeveralServices: boolean): readonly Commit[] {
  const services = [...new Set(tasks.flatMap(({ service }) => service ?? []))];
  if (services.length === 0) return [{ service: null, branch: 'set-up', tasks }];
  const ownerOf = (task: Task): string | undefined => (isInit(task) ? services[0] : task.service);
  const ofCheck = tasks.filter((task) => ownerOf(task) === undefined);
  return [
    ...services.map((service) => ({
      service,
      branch: hasSeveralServices ? `set-up-${service}` : 'set-up',
      tasks: tasks.filter((task) => ownerOf(task) === service),
    })),
    ...(ofCheck.length === 0 ? [] : [{ service: null, branch: 'set-up-check', tasks: ofCheck }]),
  ];
}

async function resumeOnBranch({ asker, git, done }: Session, branch: string): Promise<boolean> {
  const choices = [
    { value: 'switch', label: `Switch to ${branch}`, about: "The handlers' branches then start from it." },
    { value: 'again', label: 'Set up this branch separately' },
  ];
  if ((await asker.choose({ message: `A set-up is already on ${branch}.`, choices })) !== 'switch') return false;
  await git?.switchTo(branch);
  done.push(`Switched to ${branch}`);
  return true;
}

async function ciTask({ asker, print }: Session, { ci }: ProjectView): Promise<readonly Task[]> {
  if (ci === 'present') return [];
  if (ci === 'cannot-run') {
    print("No CI job is added, because a runner could not install outboxify. 'outboxify ci' says what it needs.");
    return [];
  }
  const choices = [
    { value: 'github', label: 'GitHub Actions' },
    { value: 'gitlab', label: 'GitLab CI' },
    { value: 'none', label: 'Neither', about: "Add 'outboxify check' to your pipeline yourself." },
  ];
  const provider =
    ci === 'ask' ? await asker.choose({ message: 'Which CI should fail on a new dual write?', choices }) : ci;
  return provider === 'none'
    ? []
    : [{ id: 'ci', title: 'Add the CI job', args: ['ci', '--provider', provider, '--write'] }];
}

const chosenDatabases = new WeakMap<Session, Map<string, string>>();

/** A `--database` in a suggested command is only a guess, so the person is asked, once for each service. */
export async function withDatabase(session: Session, args: readonly string[]): Promise<readonly string[]> {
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
