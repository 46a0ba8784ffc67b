import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { readServiceRecovery, type ServiceRecovery } from '../../set-up/relay/service-recovery.js';
import { planRelaySettings } from '../../set-up/relay/settings.js';
import type { CommandContext } from '../context.js';
import { saveChanges } from '../git/save.js';
import { relaySummary } from '../git/summaries.js';
import type { RelayOptions } from '../options.js';
import type { RepeatPlan } from './repeat.js';
import { report } from './report.js';

const NO_ORDER: Reason = {
  code: 'order-not-kept',
  message: "The relay inside the service does not keep the order of events. For that, run 'relay' without '--inside'.",
};

/** `outboxify relay --inside`: recovery does the relay's work too. Only its settings change. */
export async function runInsideRelay(
  context: CommandContext,
  options: RelayOptions,
  service: ServiceConfig,
  repeats: RepeatPlan,
): Promise<ExitCode> {
  const { workspace } = context;
  const recovery = readServiceRecovery(workspace, service);
  const { gate, repeat, isAdjustment } = repeats;
  const obstacles = [...repeats.obstacles, ...(isAdjustment ? [] : findObstacles(service, recovery))];
  const reasons = [...obstacles, ...(options.force === undefined ? gate : [])];
  const isSymfony = platformOf(service) === 'symfony';
  const changes = await planRelaySettings(workspace, service, { relay: 'inside', repeat });
  const outcome: ChangeOutcome =
    reasons.length > 0
      ? { outcome: 'refused', reasons, files: [], patch: '' }
      : {
          ...(await saveChanges(
            context,
            options,
            changes,
            relaySummary(service.name, 'relay', options.force, repeats),
          )),
          reasons: [],
        };
  report(context, options, {
    outcome,
    service,
    repeats,
    passed: options.force === undefined ? [] : gate,
    warnings: reasons.length > 0 || isAdjustment ? [] : [NO_ORDER],
    steps: [],
    hasModule: false,
    needsCutOver: recovery?.needsCutOver === true,
    startSteps: [
      `deploy this: ${isSymfony ? 'the Messenger workers then send' : 'the service then sends'} the events of handlers at outbox-only`,
      ...(recovery?.relay === 'process' ? ['stop the relay process'] : []),
      "schedule 'outboxify ops purge --table inbox' for each database that has an inbox",
    ],
  });
  return reasons.length > 0 ? exitCode.findings : exitCode.ok;
}

function findObstacles({ name }: ServiceConfig, recovery: ServiceRecovery | null): readonly Reason[] {
  if (recovery === null) {
    const message = `The relay inside a service is its recovery, and '${name}' has none. Leave '--inside' out.`;
    return [{ code: 'no-recovery', message }];
  }
  return recovery.unrecoveredTypes.map((type) => ({
    code: 'route-not-recovered',
    message: `Recovery cannot send '${type}': its route is an entry of routes.ts, or does not call recoverRoute. Leave '--inside' out for a relay process, which sends every route.`,
  }));
}
