import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { printable } from '../../report/text.js';
import { joinPath } from '../../workspace/paths.js';
import type { CommandContext } from '../context.js';
import type { RelayOptions } from '../options.js';
import type { RepeatPlan } from './repeat.js';

/** What the command did for a service. */
export interface RelayResult {
  readonly outcome: ChangeOutcome;
  readonly service: ServiceConfig;
  readonly repeats: RepeatPlan;
  /** Reasons that `--force` passed over. */
  readonly passed: readonly Reason[];
  /** Limits of the relay's guarantees in this service. */
  readonly warnings: readonly Reason[];
  /** What its brokers need. */
  readonly steps: readonly string[];
  /** Whether the relay can run in the application of Nest, too. */
  readonly hasModule: boolean;
  readonly needsCutOver: boolean;
  /** Replaces the start of a new process, for a service that has recovery. */
  readonly startSteps?: readonly string[];
}

/** Prints it: JSON, or text with what to do next. */
export function report(
  { out }: CommandContext,
  options: RelayOptions,
  { outcome, service, passed, warnings, ...rest }: RelayResult,
): void {
  if (options.format === 'json') {
    out.print(
      JSON.stringify(
        { ...outcome, reasons: [...outcome.reasons, ...passed], ...(warnings.length === 0 ? {} : { warnings }) },
        null,
        2,
      ),
    );
    return;
  }
  for (const reason of passed) out.note(`Gate overridden (${options.force ?? ''}): ${reason.message}`);
  if (outcome.outcome === 'refused') {
    out.print('Nothing is written.');
    for (const { code, message } of outcome.reasons) out.print(`  ${code}  ${message}`);
    return;
  }
  if (outcome.outcome === 'nothing-to-do') out.print('The relay is there already; nothing to do.');
  else if (outcome.outcome === 'dry-run') out.print(outcome.patch);
  else for (const { path, change } of outcome.files) out.print(`${change}  ${path}`);
  for (const { code, message } of outcome.reasons) out.note(`  ${code}  ${message}`);
  for (const { message } of warnings) out.print(`Warning: ${printable(message)}`);
  out.note(nextSteps({ outcome, service, ...rest }));
}

function nextSteps({
  outcome,
  service,
  steps,
  hasModule,
  needsCutOver,
  startSteps,
  repeats,
}: Omit<RelayResult, 'passed' | 'warnings'>): string {
  const lines = [
    ...(outcome.outcome === 'dry-run' ? ['Run it again with --write to create these files.'] : []),
    printable(repeats.summary),
  ];
  const isSeparate = startSteps === undefined;
  if (repeats.isAdjustment) {
    const status = `outboxify status --service ${shellWord(service.name)} --db <url> --record`;
    return [
      ...lines,
      `Next: deploy the service${isSeparate ? ', then the relay' : ''}. After some events, run: ${status}`,
    ].join('\n');
  }
  const trial = `before outbox-only, try it with both copies: 'outboxify relay --repeat --service ${shellWord(service.name)} --write'`;
  const needsTrial = isSeparate && repeats.needsTrial;
  const cutOver = [
    `run 'outboxify ops cut-over --service ${shellWord(service.name)} --write', unless that is done: it marks the directly published rows as sent, and prints the instant`,
    'set OUTBOX_CUT_OVER_AT to that instant; without it the relay does not start',
  ];
  const start = startSteps ?? [
    `start ${platformOf(service) === 'symfony' ? "'bin/console app:outbox:dispatch'" : 'the relay'} as a process of its own (units in ${joinPath(service.root, 'deploy')})${hasModule ? ", or with RelayModule in the application's module" : ''}`,
    'schedule the purges with an outbox-purge unit, and set INBOX_MESSAGE_DAYS and INBOX_RETRY_DAYS for it',
  ];
  const numbered = [...steps, ...(needsCutOver ? cutOver : []), ...start, ...(needsTrial ? [trial] : [])].map(
    (step, index) => `  ${index + 1}. ${step}`,
  );
  return [...lines, 'Next, to put the relay into service:', ...numbered].join('\n');
}
