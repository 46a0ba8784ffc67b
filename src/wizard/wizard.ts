import { RejectedCommit } from '../core/errors.js';
import { countUnnoted, unnotedTexts } from '../plan/cut-over.js';
import type { NextStep, Target } from '../plan/next.js';
import { count } from '../report/figures.js';
import { printable } from '../report/text.js';
import { allowsHooks } from './hooks.js';
import { chooseAmong, commandLine, type Choice } from './question.js';
import { withRefusals } from './refused.js';
import { proposeRewrite } from './rewrite.js';
import { chooseSaving, runAndSave, runShown } from './saving.js';
import { listSome, showChanges, showNext, showOpening, showPosition } from './screens.js';
import type { ProjectView, Session } from './session.js';
import { isSetUp, setUp, withDatabase } from './set-up.js';

interface Action extends Choice {
  run(): Promise<unknown>;
}

/** Leads through the migration until the person finishes, or nothing is left to do. */
export async function runSession(session: Session): Promise<void> {
  let view = await session.read();
  showOpening(session, view);
  if (view.facts.handlers.length + view.facts.subscribers.length === 0)
    return showNext(session, { ...view, steps: [] });
  if (!(await confirmWorkTree(session))) return;
  /** What was offered once is no longer preselected, so that a skip or a failure does not block the rest. */
  const tried = new Set<string>();
  try {
    for (;;) {
      const actions = actionsOf(session, view, tried);
      if (actions.length === 0) break;
      showPosition(session, view, view.steps.find(({ id }) => id !== 'plan')?.id);
      const answer = await session.asker.choose({
        message: 'What next?',
        choices: [...actions, ...alwaysOffered(session, view), FINISH],
        preselected: actions.find(({ value }) => !tried.has(value))?.value,
      });
      if (answer === FINISH.value) break;
      const changes = session.done.length;
      await [...actions, ...alwaysOffered(session, view)].find(({ value }) => value === answer)?.run();
      tried.add(answer);
      // Reading a large project takes a while.
      if (session.done.length > changes) view = await session.read();
      else if (answer === PLAN_ALL) view = await session.read({ plansAll: true });
      view = withRefusals(view, session.refused);
    }
  } catch (error) {
    if (error instanceof RejectedCommit) session.done.push('One change is written, and its commit was rejected');
    throw error;
  } finally {
    // Also after Ctrl-C.
    showChanges(session);
  }
  showNext(session, view);
}

const PLAN_ALL = 'plan-all';
const FINISH: Choice = { value: 'finish', label: 'Finish' };

async function confirmWorkTree({ git, print, style, asker }: Session): Promise<boolean> {
  if (git === null)
    print(`\n${style.yellow('This is not a git repository, so changes can only be written, not committed.')}`);
  const files = (await git?.uncommittedFiles()) ?? [];
  if (files.length === 0) return true;
  print(
    `\n${style.yellow(`${count(files.length, 'file has', 'files have')} uncommitted changes: ${listSome(files)}`)}`,
  );
  const choices = [
    { value: 'continue', label: 'Continue', about: 'Commits will contain only the files that outboxify changes.' },
    { value: 'stop', label: 'Stop, so that I can commit first' },
  ];
  return (await asker.choose({ message: 'Continue with uncommitted changes?', choices })) === 'continue';
}

/** Returns what can be done, in the order of the migration. */
function actionsOf(session: Session, view: ProjectView, tried: ReadonlySet<string>): readonly Action[] {
  const setUpStep = view.steps.find(isSetUp);
  const isFurther = setUpStep?.id === 'outbox-table' && view.facts.services.some(({ outbox }) => outbox.hasCode);
  const setUpAction: Action = {
    value: 'set-up',
    label: isFurther ? 'Set up another service' : 'Set up the project',
    about: isFurther ? 'Its outbox.' : 'Configuration, outbox, baseline and CI job.',
    run: () => setUp(session, view),
  };
  return [
    ...view.steps
      .filter((step) => step === setUpStep || (!isSetUp(step) && step.id !== 'plan'))
      .flatMap((step) => (step === setUpStep ? setUpAction : stepActions(session, view, { step, tried }))),
    // Before the set-up, the first reason for every refusal is the missing table.
    ...(setUpStep === undefined || isFurther || tried.has('set-up')
      ? [...refusalActions(session, view), ...planningActions(view)]
      : []),
  ];
}

function stepActions(
  session: Session,
  view: ProjectView,
  { step, tried }: { readonly step: NextStep; readonly tried: ReadonlySet<string> },
): readonly Action[] {
  const { id, title, why, targets } = step;
  const isRewrite = id === 'dual-publish' || id === 'inbox' || id === 'outbox-only';
  const take = (target: Target): Promise<unknown> =>
    isRewrite ? proposeRewrite(session, view, { step: id, target }) : runStep(session, view, { step, target });
  const first = targets.find(({ name }) => !tried.has(`${id} ${name}`)) ?? targets[0];
  const another = async (): Promise<void> => {
    const target = await chooseAmong(session.asker, title, {
      items: targets,
      labelOf: describeTarget,
    });
    if (target !== null) await take(target);
  };
  return [
    {
      value: `${id} ${first.name}`,
      label: `${title}: ${describeTarget(first)}`,
      about: why,
      run: () => take(first),
    },
    ...(targets.length === 1
      ? []
      : [
          {
            value: `${id}, another`,
            label: `${title}: choose among ${targets.length}`,
            about: why,
            run: another,
          },
        ]),
  ];
}

function describeTarget({ label, remark }: Target): string {
  return printable(remark === undefined ? label : `${label}: ${remark}`);
}

function refusalActions(session: Session, view: ProjectView): readonly Action[] {
  const { refused } = view;
  const run = async (): Promise<void> => {
    const chosen = await chooseAmong(session.asker, 'Which one?', {
      items: refused,
      labelOf: ({ target }) => printable(target.label),
    });
    if (chosen !== null) await proposeRewrite(session, view, chosen);
  };
  const label = `See what has to be changed by hand (${refused.length})`;
  return refused.length === 0
    ? []
    : [{ value: 'refused', label, about: 'Shows the reasons and the code to write.', run }];
}

/** The work of this action is to read the project again, which `runSession` does. */
function planningActions({ unplanned }: ProjectView): readonly Action[] {
  const label = `Check the remaining handlers and subscribers (${unplanned})`;
  const about = 'Finds out which of them can be rewritten. Changes nothing.';
  return unplanned > 0 ? [{ value: PLAN_ALL, label, about, run: () => Promise.resolve() }] : [];
}

function alwaysOffered(session: Session, view: ProjectView): readonly Action[] {
  const plan = async (): Promise<void> => {
    const saving = await chooseSaving(session, { message: 'Write OUTBOX-MIGRATION.md?', offered: ['commit', 'write'] });
    if (saving !== null)
      await runAndSave(session, { title: 'OUTBOX-MIGRATION.md', args: ['plan', ...view.facts.subscriberArgs], saving });
  };
  const label = view.steps.some(({ id }) => id === 'plan') ? 'Write the plan' : 'Update the plan';
  const overview = {
    value: 'overview',
    label: 'Preview all handlers',
    about: 'One line for each handler, and one question for each publisher. Changes nothing.',
    run: () => runShown(session, ['rewrite', '--all', '--to', 'dual-publish']),
  };
  const handlers = view.steps.find(({ id }) => id === 'dual-publish')?.targets.length ?? 0;
  const whole = {
    value: 'whole',
    label: 'Rewrite all handlers on one branch',
    about: 'A commit for each handler that is ready, for one pull request. Lists those that need an answer.',
    run: () => rewriteWhole(session, view, handlers),
  };
  const check = {
    value: 'check',
    label: 'Check the rewritten handlers',
    about: 'Runs what the CI job runs. Changes nothing.',
    run: () => runShown(session, ['check']),
  };
  const hasRewrite = view.facts.handlers.some(({ stage }) => stage !== 'legacy');
  return [
    ...(handlers > 1 ? [overview] : []),
    ...(handlers > 1 && session.git !== null ? [whole] : []),
    ...(hasRewrite ? [check] : []),
    { value: 'scan', label: 'Show all findings', about: 'Changes nothing.', run: () => runShown(session, ['scan']) },
    { value: 'plan', label, about: 'An overview and a checklist for the team.', run: plan },
  ];
}

async function rewriteWhole(session: Session, view: ProjectView, handlers: number): Promise<void> {
  const form = (await allowsHooks(session, view.listHookedServices())) ? [] : ['--form', 'explicit'];
  const saving = await chooseSaving(session, { message: 'Rewrite all that are ready?', offered: ['pr', 'branch'] });
  const args = ['rewrite', '--all', ...form, '--branch', `outboxify/dual-publish-${handlers}-handlers`];
  if (saving !== null) await runAndSave(session, { title: 'All handlers that are ready', args, saving });
}

/** Runs a step that is no rewrite: the cut-over, the relay, or a look at its figures. */
async function runStep(
  session: Session,
  view: ProjectView,
  { step, target }: { readonly step: NextStep; readonly target: Target },
): Promise<void> {
  const variable = target.database === null ? null : view.missingUrl(target.database);
  const prompt = `Connection string for '${target.database ?? ''}' ($${variable ?? ''} is not set; leave empty to go back)`;
  const url = variable === null ? undefined : await session.asker.secret(prompt);
  if (url === '') return;
  session.print(`${step.why}\n${session.style.dim(commandLine(target))}`);
  if (step.id === 'cut-over') {
    // It changes rows in the database, so the person first sees how many.
    if (
      !(await runShown(
        session,
        target.args.filter((each) => each !== '--write'),
        url,
      ))
    )
      return;
    const choices = [
      { value: 'no', label: 'Not now' },
      { value: 'yes', label: 'Yes, change these rows' },
    ];
    if (
      (await session.asker.choose({ message: 'Is the inbox of every repeated event live in production?', choices })) !==
      'yes'
    )
      return;
  }
  const saving = await chooseSaving(session, {
    message: `${step.title}?`,
    offered: ['relay', 'repeat', 'inbox-table'].includes(step.id)
      ? ['pr', 'branch', 'commit', 'write']
      : ['commit', 'write'],
  });
  if (saving === null) return;
  const run = { title: `${step.title} (${target.name})`, args: await withDatabase(session, target.args), saving, url };
  if (!(await runAndSave(session, run)) || step.id !== 'cut-over') return;
  const unnoted = countUnnoted((await session.read()).facts, target.database ?? target.name);
  if (unnoted === 0) return;
  const choice = await session.asker.choose({
    message: `What should happen to the ${unnoted} rows that do not record whether they were sent?`,
    choices: [
      { value: 'later', label: 'Decide later', about: 'They stay pending, and the relay leaves them alone.' },
      { value: 'close', label: 'Mark them as sent', about: unnotedTexts.close },
      { value: 'deliver', label: 'Let the relay deliver them', about: unnotedTexts.deliver },
    ],
  });
  if (choice !== 'later') await runAndSave(session, { ...run, args: [...target.args, '--unnoted', choice] });
}
