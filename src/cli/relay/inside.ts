import type { ServiceConfig } from '../../core/config.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { planRelaySetting } from '../../scaffold/node/recovery.js';
import { readServiceRecovery, type ServiceRecovery } from '../../generate/relay/service-recovery.js';
import { planRelayMode } from '../../scaffold/symfony/recovery.js';
import { recoveryCommand } from '../../plan/recovery.js';
import type { CommandContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { relaySummary } from '../git/summaries.js';
import type { RelayOptions } from '../options.js';
import { report } from './report.js';

const NO_ORDER: Reason = {
  code: 'order-not-kept',
  message: "The relay inside the service does not keep the order of events. For that, run 'relay' without '--inside'.",
};

/** `outboxify relay --inside`: recovery sends every row from now on. `gate` has what stands against any relay. */
export async function runInsideRelay(
  context: CommandContext,
  options: RelayOptions,
  { service, gate }: { readonly service: ServiceConfig; readonly gate: readonly Reason[] },
): Promise<ExitCode> {
  const { workspace } = context;
  const recovery = readServiceRecovery(workspace, service);
  const reasons = [...findObstacles(service, recovery), ...(options.force === undefined ? gate : [])];
  const isSymfony = service.orm === 'doctrine';
  const changes = isSymfony ? planRelayMode(workspace, service) : planRelaySetting(workspace, service, 'inside');
  const outcome: ChangeOutcome =
    reasons.length > 0
      ? { outcome: 'refused', reasons, files: [], patch: '' }
      : {
          ...(await saveChanges(context, options, changes, relaySummary(service.name, 'relay', options.force))),
          reasons: [],
        };
  report(context, options, {
    outcome,
    service,
    passed: options.force === undefined ? [] : gate,
    warnings: reasons.length > 0 ? [] : [NO_ORDER],
    steps: [],
    hasModule: false,
    needsCutOver: recovery?.needsCutOver === true,
    startSteps: [
      `deploy the inboxes first, then this: ${isSymfony ? 'the Messenger workers then send' : 'the service then sends'} every stored event`,
      ...(recovery?.relay === 'process' ? ['stop the relay process'] : []),
      "schedule 'outboxify ops purge --table inbox' for each database that has an inbox",
    ],
  });
  return reasons.length > 0 ? exitCode.findings : exitCode.ok;
}

function findObstacles({ name }: ServiceConfig, recovery: ServiceRecovery | null): readonly Reason[] {
  if (recovery === null) {
    const message = `The relay inside a service is its recovery, and '${name}' has none. Run '${recoveryCommand(name)}' first, or leave '--inside' out.`;
    return [{ code: 'no-recovery', message }];
  }
  return recovery.unrecoveredTypes.map((type) => ({
    code: 'route-not-recovered',
    message: `Recovery cannot send '${type}': its route is an entry of routes.ts, or does not call recoverRoute. Leave '--inside' out for a relay process, which sends every route.`,
  }));
}
