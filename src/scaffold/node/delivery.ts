import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findCodeFile } from '../common/language.js';
import { isExported } from '../../workspace/entry.js';

/** Whether the service can use `withOutbox`: it has the code, and its table has the column `delivery`. */
export function hasScope(
  workspace: Pick<Workspace, 'read'>,
  service: Pick<ServiceConfig, 'outbox' | 'runtime'>,
): boolean {
  if (service.runtime !== undefined) return isExported(workspace, service, 'withOutbox');
  // A service with an older outbox, or with none, also gets `scope` for `withInbox`.
  return ['scope', 'delivery-column'].every((name) => findCodeFile(workspace, service, name) !== null);
}

/** Returns the command that gives an older outbox the column `delivery` and the code of `withOutbox`. */
export function upgradeCommand({ name }: Pick<ServiceConfig, 'name'>): string {
  return `outboxify migration outbox --upgrade --service ${shellWord(name)} --write`;
}
