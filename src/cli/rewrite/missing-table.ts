import type { Reason } from '../../core/outcome.js';
import { resolveServices, serviceAt, serviceOf } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { findOwnRoot } from '../../rewrite/engine/handler-packages.js';

const ROLES: Readonly<Record<string, 'outbox' | 'inbox'>> = { 'no-outbox': 'outbox', 'no-inbox': 'inbox' };

/** Completes the `migration` command that a refusal names with the flags that this project needs. */
export async function withMigrationFlags(
  { workspace, config }: Pick<CommandContext, 'workspace' | 'config'>,
  file: string,
  reason: Reason,
): Promise<Reason> {
  const role = ROLES[reason.code];
  if (role === undefined) return reason;
  const services = resolveServices(workspace, config);
  const root = findOwnRoot(workspace, services, file);
  const service = root === null ? (serviceOf(services, file) ?? services[0]) : serviceAt(workspace, root);
  if (service === undefined) return reason;
  const { migrationAdvice } = await import('../../generate/set-up/command.js');
  const advice = migrationAdvice({ workspace, config, service, role, tool: null, database: null });
  return { ...reason, message: reason.message.replace(`Run 'outboxify migration ${role} --write'.`, () => advice) };
}
