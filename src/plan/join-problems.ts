import type { ServiceConfig } from '../core/config.js';
import { invocation, shellWord } from '../core/invocation.js';
import { canJoin } from '../templates/join.js';
import { findScope, isJoined } from '../workspace/joins.js';
import type { Workspace } from '../workspace/workspace.js';
import { poolNotJoined } from './code-rules.js';
import type { KeyedProblem } from './ratchet.js';

export function joinCommand({ name }: Pick<ServiceConfig, 'name'>): string {
  return `${invocation} update --join --service ${shellWord(name)} --write`;
}

/** Names a service that has scopes and could join its pool, but does not. */
export function joinProblems(workspace: Workspace, service: ServiceConfig): readonly KeyedProblem[] {
  const scope = canJoin(workspace, service) && !isJoined(workspace, service) ? findScope(workspace, service) : null;
  if (scope === null) return [];
  return [
    {
      rule: poolNotJoined.id,
      severity: poolNotJoined.severity,
      subject: 'code',
      object: scope.file,
      ...scope,
      key: service.root,
      handler: service.name,
      message: `'${service.name}' has scopes and no joined pool, so each query below them needs its own 'enlist'.`,
      fix: `Run '${joinCommand(service)}' to join the pool and take those calls out.`,
    },
  ];
}
