import type { Config, ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import type { TableRole } from '../../sql/tables.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findCodeObstacle } from '../../outbox-code/symfony/kernel-needs.js';
import { completions } from '../../set-up/add-table/command.js';
import { withFreeName } from '../../set-up/add-table/free-name.js';
import { planMigration } from '../../set-up/add-table/plan.js';
import { checkSymfonyCode } from '../../set-up/add-table/symfony.js';
import { findTenantRefusals } from '../../set-up/add-table/tenants.js';

/** What `migration` would do for a PHP service that lacks the generated code. */
export interface PhpSetup {
  readonly changes: readonly Change[];
  /** Why it would stop, or write the table alone. */
  readonly obstacle: Reason | null;
}

/** Plans the command itself, so that a preview cannot promise more than it does. */
export function planPhpSetup(workspace: Workspace, config: Config, service: ServiceConfig, role: TableRole): PhpSetup {
  const given = { workspace, config, service, role, tool: null, database: null };
  const plain = { ...given, config: withFreeName(given) };
  const request = { ...(completions(plain)[0] ?? plain), name: null, now: Date.now(), live: null, isConcurrent: false };
  const plan = planMigration(request);
  const checked = checkSymfonyCode(request, plan);
  const why = findCodeObstacle(workspace, service);
  const [refusal] = [...plan.refusals, ...checked.refusals, ...findTenantRefusals(plain, service)];
  const cause = why === null ? refusal?.message : `${why}.`;
  if (cause === undefined) return { changes: [...plan.changes, ...checked.changes], obstacle: null };
  const message = `The ${role} of '${service.name}' cannot be generated: ${cause}`;
  return { changes: [], obstacle: { code: `no-${role}`, message } };
}
