import { platformOf } from '../adapters/orms.js';
import { isStorable, type Finding } from '../core/finding.js';
import type { SavingFlag } from '../core/invocation.js';
import { isLeftOut } from '../core/stake.js';
import { hasCodemod } from '../rewrite/typescript/reading/stacks/supported.js';
import { resolveServices, serviceOf } from '../workspace/services.js';
import type { CommandContext } from './context.js';

/** Returns the `Next:` line on the way to the first rewrite, without planning one. Null if there is no finding. */
export async function nextFirstStep(
  { workspace, config }: Pick<CommandContext, 'workspace' | 'config'>,
  findings: readonly Finding[],
  { hasConfig, saving }: { readonly hasConfig: boolean; readonly saving?: SavingFlag },
): Promise<string | null> {
  if (findings.length === 0) return null;
  const legacy = findings.filter((finding) => finding.stage === 'legacy' && isStorable(finding) && !isLeftOut(finding));
  if (legacy.length === 0) return "Next: see what is left to do. Run 'outboxify status'.";
  const rewritable = legacy.filter(hasCodemod);
  if (rewritable.length === 0) return "Next: write a checklist of the changes to make by hand. Run 'outboxify plan'.";
  if (!hasConfig) return "Next: detect the services and write outboxify.json. Run 'outboxify init'.";

  const { hasTableCode } = await import('../outbox-code/node/table-code.js');
  const { findSymfonyObstacle, hasSymfonyCode } = await import('../outbox-code/common/php-application.js');
  const { migrationAdvice } = await import('../set-up/add-table/command.js');
  const all = resolveServices(workspace, config);
  const services = [...new Set(rewritable.flatMap(({ handler }) => serviceOf(all, handler.file) ?? []))];
  const isSetUp = services.some((each) =>
    (platformOf(each) === 'symfony' ? hasSymfonyCode : hasTableCode)(workspace, each, 'outbox'),
  );
  // `rewrite` names the upgrade that an old application needs, and what works without it.
  const service = services.find((each) => platformOf(each) === 'node' || findSymfonyObstacle(workspace, each) === null);
  if (isSetUp || service === undefined)
    return "Next: see which handlers can be rewritten. Run 'outboxify rewrite --all'.";
  return migrationAdvice(
    'Next: add the outbox table.',
    { workspace, config, service, role: 'outbox', tool: null, database: null },
    saving,
  ).message;
}
