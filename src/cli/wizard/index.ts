import { CancelledError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { invocation } from '../../core/invocation.js';
import type { ProjectFacts } from '../../plan/facts.js';
import { noStep, describeRest, eachStep, type NextStep } from '../../plan/next.js';
import { commandLine } from '../../wizard/question.js';
import type { Session } from '../../wizard/session.js';
import { runSession } from '../../wizard/wizard.js';
import { openContext } from '../context.js';
import { readProject } from '../facts.js';
import type { WizardOptions } from '../options.js';
import { readProgress } from '../progress.js';
import type { Ui } from '../ui.js';
import { sharingWorkspaces } from '../same-state.js';
import { askToRetry } from '../../wizard/saving.js';
import { withEmbedding } from '../embedding.js';

/** `outboxify` alone: leads through the migration on a terminal. Elsewhere it says what is next, and asks nothing. */
export async function runWizard(options: WizardOptions): Promise<ExitCode> {
  const flags = [
    ...(options.cwd === undefined ? [] : ['--cwd', options.cwd]),
    ...(options.config === undefined ? [] : ['--config', options.config]),
  ];
  const context = await openContext(options);
  const { out } = context;
  if (!out.isTerminal || options.format === 'json') {
    const progress = await readProgress(context, await readProject(context));
    sayNext(options, { out, steps: eachStep(progress), flags, facts: progress.facts });
    return exitCode.ok;
  }
  const [
    { terminalAsker },
    { openRepository },
    { readView },
    { runCommand, runOnTrial, runSetUp },
    { keepingAnalyses },
  ] = await Promise.all([
    import('../../wizard/ask.js'),
    import('./repository.js'),
    import('./view.js'),
    import('./commands.js'),
    import('../../analysis/recent.js'),
  ]);
  const session: Session = {
    asker: terminalAsker,
    style: out.style,
    print: out.print,
    // Opened anew each time: the command before may have changed the files.
    read: async ({ plansAll = false } = {}) => readView(await openContext(options), plansAll),
    run: runCommand,
    runOnTrial: (change, args) => runOnTrial(context, change, args),
    runSetUp: (request) => runSetUp(() => openContext(options), request),
    flags,
    git: await openRepository(context),
    done: [],
    refused: [],
  };
  try {
    await withEmbedding({ wrapsLines: true, shouldRetry: (error, branch) => askToRetry(session, error, branch) }, () =>
      sharingWorkspaces(() => keepingAnalyses(() => runSession(session))),
    );
  } catch (error) {
    // The command that was cancelled has said so.
    if (error instanceof CancelledError) return exitCode.cancelled;
    throw error;
  }
  return exitCode.ok;
}

interface Next {
  readonly out: Ui;
  readonly steps: Iterable<NextStep>;
  readonly flags: readonly string[];
  readonly facts: ProjectFacts;
}

function sayNext({ format }: WizardOptions, { out, steps, flags, facts }: Next): void {
  const commands = (step: NextStep): readonly string[] =>
    step.targets.map(({ args }) => commandLine({ args: [...args, ...flags] }));
  if (format === 'json') {
    const next = [...steps].map((step) => ({ step: step.id, title: step.title, commands: commands(step) }));
    out.print(JSON.stringify({ schemaVersion: 1, next }, null, 2));
    return;
  }
  const [next] = steps;
  if (next?.targets[0].isOptional === true) out.print(describeRest(facts));
  out.print(next === undefined ? noStep : `Next: ${next.title}.\n  ${commands(next).join('\n  ')}`);
  out.note(`Nothing is asked without a terminal. Commands: ${invocation} --help`);
}
