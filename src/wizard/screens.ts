import { invocation } from '../core/invocation.js';
import { gateFor } from '../plan/gates.js';
import { describeLeftOut, listLeftOut } from '../plan/left-out.js';
import { countMails } from '../plan/mails.js';
import { describeRest, type StepId } from '../plan/next.js';
import { stageLabel } from '../report/rules.js';
import { isAtRest, isSecondHalfOptional, SECOND_HALF } from '../plan/recovery.js';
import { count } from '../report/figures.js';
import { printable } from '../report/text.js';
import { commandLine } from './question.js';
import type { ProjectView, Session } from './session.js';

const PHASES: readonly { readonly title: string; readonly about: string; readonly steps: readonly StepId[] }[] = [
  { title: 'Scan', about: 'done: the result is above', steps: [] },
  {
    title: 'Set-up',
    about: 'configuration, outbox, baseline and CI job, once',
    steps: ['init', 'baseline', 'outbox-table'],
  },
  {
    title: 'Rewrite',
    about: 'each handler stores its event, and the service resends a lost one',
    steps: ['dual-publish'],
  },
  { title: 'Check', about: 'your own tests prove a rewrite, and the CI job guards it', steps: [] },
  {
    title: 'Relay',
    about: 'takes over all sending, inside the service or as a separate process',
    steps: ['cut-over', 'relay'],
  },
  {
    title: 'Inboxes',
    about: 'subscribers skip duplicates',
    steps: ['inbox-table', 'inbox', 'repeat', 'relay-stable'],
  },
  { title: 'Outbox-only', about: 'each handler stops publishing directly', steps: ['outbox-only'] },
];

/** The phases after which a handler is protected. */
const FIRST_DAY = 4;

export function showOpening({ print, style }: Session, { summary, obstacles }: ProjectView): void {
  const phases = PHASES.map(
    ({ title, about }, index) =>
      `  ${index < FIRST_DAY ? `${index + 1}.` : ' -'} ${title.padEnd(14)}${style.dim(about)}`,
  );
  print(
    [
      style.bold('outboxify'),
      summary,
      ...obstacles.map((text) => `\n${style.yellow(printable(text))}`),
      '',
      'The first day:',
      ...phases.slice(0, FIRST_DAY),
      '',
      SECOND_HALF,
      ...phases.slice(FIRST_DAY),
      '',
      'Nothing changes until you confirm it. You can stop at any time and resume later.',
    ].join('\n'),
  );
}

/** Shows the phase that the next step belongs to, and how many handlers are at each stage. */
export function showPosition(
  { print, style }: Session,
  { facts, inFlight }: ProjectView,
  next: StepId | undefined,
): void {
  const index = PHASES.findIndex(({ steps }) => next !== undefined && steps.includes(next));
  const stages = (['legacy', 'dual-publish', 'outbox-only'] as const).map(
    (stage) => `${facts.handlers.filter((handler) => handler.stage === stage).length} ${stageLabel(stage)}`,
  );
  const waiting = inFlight.length === 0 ? '' : `; ${count(inFlight.length, 'branch', 'branches')} to merge`;
  const place = index < FIRST_DAY ? `Step ${index + 1} of ${FIRST_DAY}` : 'Later step';
  const remark = index >= FIRST_DAY && isSecondHalfOptional(facts) ? ' (optional)' : '';
  const title = index < 0 ? 'No automatic step is left' : `${place}: ${PHASES[index]?.title ?? ''}${remark}`;
  print(`\n${style.bold(title)}  ${style.dim(`Handlers: ${stages.join(', ')}${waiting}`)}`);
}

export function showChanges({ print, style, done }: Session): void {
  const lines = done.length === 0 ? ['  Nothing.'] : done.map((line) => `  - ${printable(line)}`);
  print(['', style.bold('What changed'), ...lines].join('\n'));
}

const MOST_LISTED = 3;

export function listSome(names: readonly string[]): string {
  return `${names.slice(0, MOST_LISTED).map(printable).join(', ')}${names.length > MOST_LISTED ? ', …' : ''}`;
}

export function showNext({ print, style, flags }: Session, view: ProjectView): void {
  const { steps, refused, unplanned, inFlight, facts } = view;
  const step = steps.find(({ id }) => id !== 'plan');
  const waitingFor = facts.handlers
    .filter((handler) => handler.stage === 'dual-publish' && !isAtRest(handler, facts))
    .flatMap((handler) =>
      gateFor('outbox-only', handler, facts)
        .slice(0, 1)
        .map(({ message }) => message),
    );
  const hasMigration = facts.services.some(({ outbox, inbox }) => (outbox.migration ?? inbox.migration) !== null);
  const isBeforeRelay = facts.services.every(({ hasRelay }) => !hasRelay);
  const lines = [
    ...view.ciWarnings.map((warning) => `CI: ${warning}`),
    ...(hasMigration && isBeforeRelay
      ? ['Run the new migrations in production before you deploy a rewritten handler or subscriber.']
      : []),
    ...(inFlight.length === 0 ? [] : [`Review and merge ${listSome(inFlight)}.`]),
    ...(isSecondHalfOptional(facts) ? [describeRest(facts)] : []),
    ...(step === undefined
      ? [...new Set(waitingFor)].slice(0, MOST_LISTED)
      : [`${step.title}: ${commandLine({ args: [...step.targets[0].args, ...flags] })}`]),
    ...(refused.length === 0
      ? []
      : [
          `${count(refused.length, 'handler or subscriber needs', 'handlers or subscribers need')} a change by hand. '${invocation} explain <name> --format markdown' says why, and how.`,
        ]),
    ...(unplanned > 0
      ? [
          `${count(unplanned, 'handler or subscriber is', 'handlers or subscribers are')} not checked yet. '${invocation} plan' checks all.`,
        ]
      : []),
    ...countMails(facts.mails),
    ...describeLeftOut(listLeftOut(facts.handlers)),
  ];
  const resume = `Run '${commandLine({ args: [...flags, ...facts.subscriberArgs] })}' to resume.`;
  const limits = limitsOf(view);
  const rest = lines.length + limits.length === 0 ? ['Nothing is left to migrate.'] : [...lines, ...limits, resume];
  print(['', style.bold('What comes next'), ...rest.map((line) => `  - ${printable(line)}`)].join('\n'));
}

/** Returns what the scan reported and no step can take up. */
function limitsOf({ figures: { guessed, inProcess, isComplete } }: ProjectView): readonly string[] {
  const scan = `'${invocation} scan'`;
  return [
    ...(guessed === 0
      ? []
      : [
          `${count(guessed, 'handler')} may publish through a package that outboxify does not know. ${scan} lists them. Name each real publisher under 'publishers' in outboxify.json.`,
        ]),
    ...(inProcess === 0
      ? []
      : [
          `${count(inProcess, 'handler')} can lose an in-process event, which no outbox can carry. ${scan} lists them.`,
        ]),
    ...(isComplete ? [] : [`Some files or calls could not be analysed. ${scan} names them.`]),
  ];
}
