import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import type { SymfonyTarget } from '../../outbox-code/common/php-target.js';
import { planWiring, type WiringPlan } from '../../outbox-code/symfony/plan-wiring.js';
import { chain, withChanges } from '../../workspace/changes.js';
import type { GeneratedCode } from '../../workspace/generated.js';
import { planConfiguration, planInstallation } from '../bundle/install.js';
import { toTableOptions } from '../bundle/options.js';

/** Returns what an update changes in the team's own files. */
export function planSymfonyWiring(
  { workspace, service, tables }: SymfonyTarget,
  generated: GeneratedCode,
): Pick<WiringPlan, 'changes' | 'problems'> {
  const wiring = planWiring(workspace, service);
  const wired = withChanges(workspace, wiring.changes);
  const roles = (['outbox', 'inbox'] as const).filter((role) => hasSymfonyCode(workspace, service, role));
  // A value that the team has set stays until outboxify.json changes it.
  const changed = roles.flatMap((role) =>
    Object.entries(toTableOptions(tables, role)).filter(
      ([name, value]) => value !== toTableOptions(generated.tables, role)[name],
    ),
  );
  const configuration =
    roles.length === 0 ? [] : planConfiguration(wired, service, wiring.files, Object.fromEntries(changed));
  const { changes, steps } = planInstallation(wired, service);
  return { changes: chain(wiring.changes, [...configuration, ...changes]), problems: [...wiring.problems, ...steps] };
}
