import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { formatNewChanges } from '../../editing/format.js';
import { renderRecoveryAlerts } from '../../outbox-code/node/deployment.js';
import { readRecovery } from '../../outbox-code/node/recovery.js';
import type { CommandContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { alertsSummary } from '../git/summaries.js';
import type { MigrationOptions } from '../options.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { printable } from '../../report/text.js';

/** `outboxify migration outbox --with monitoring`: writes the alert rules once. From then on they are the team's. */
export async function runAlerts(
  context: CommandContext,
  options: MigrationOptions,
  service: ServiceConfig,
): Promise<ExitCode> {
  const outcome = await addAlerts(context, options, service);
  report(context, options, outcome);
  return outcome.outcome === 'refused' ? exitCode.findings : exitCode.ok;
}

async function addAlerts(
  context: CommandContext,
  options: MigrationOptions,
  service: ServiceConfig,
): Promise<ChangeOutcome> {
  const { workspace } = context;
  const unchanged = (outcome: 'refused' | 'nothing-to-do', message: string): ChangeOutcome => ({
    outcome,
    reasons: [{ code: 'recovery-alert', message }],
    files: [],
    patch: '',
  });
  if (platformOf(service) === 'symfony')
    return unchanged(
      'refused',
      "These rules are for Node. On Symfony, 'bin/console app:outbox:metrics' prints the gauges: alert on 'outbox_pending_seconds' and 'outbox_failed_count'.",
    );
  if (readRecovery(workspace, service) === null)
    return unchanged('refused', `'${service.name}' has no recovery. Set up its outbox first, without '--with'.`);
  const { file, content } = renderRecoveryAlerts(service);
  if (workspace.read(file) !== null) return unchanged('nothing-to-do', `'${file}' exists already.`);
  const changes = await formatNewChanges(workspace, [{ file, before: null, after: content }]);
  return saveChanges(context, options, changes, alertsSummary(service.name));
}

function report({ out }: CommandContext, { format }: MigrationOptions, outcome: ChangeOutcome): void {
  if (format === 'json') return out.print(JSON.stringify(outcome, null, 2));
  for (const { message } of outcome.reasons) out.print(printable(message));
  if (outcome.outcome === 'written') for (const { path, change } of outcome.files) out.print(`${change}  ${path}`);
  if (outcome.outcome !== 'dry-run') return;
  out.print(outcome.patch.replace(/\n$/, ''));
  out.note('Run it again with --write to create this file.');
}
