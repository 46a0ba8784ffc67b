import type { ServiceConfig } from '../core/config.js';
import { invocation } from '../core/invocation.js';
import { joinCommand, canJoin, hasLostJoin, LOST_JOIN } from '../outbox-code/node/join.js';
import { findScope, findUnjoinedRouter, hasDatabase } from '../workspace/joins.js';
import { joinPath } from '../workspace/paths.js';
import { findUnqualifiedTables } from '../workspace/tenants.js';
import type { Workspace } from '../workspace/workspace.js';
import { poolNotJoined, schemaNotNamed, type CodeRule } from '../check/code-rules.js';
import type { KeyedProblem } from './ratchet.js';

/** Names a service whose scopes miss its pool, its replicas or its tables. */
export function joinProblems(workspace: Workspace, service: ServiceConfig): readonly KeyedProblem[] {
  const problems: KeyedProblem[] = [];
  const report = (
    rule: CodeRule,
    { file, line }: { file: string; line: number },
    message: string,
    fix: string,
  ): void => {
    const place = { object: file, file, line, key: service.root, handler: service.name };
    problems.push({ rule: rule.id, severity: rule.severity, subject: 'code', ...place, message, fix });
  };
  const scope = canJoin(workspace, service) && !hasDatabase(workspace, service) ? findScope(workspace, service) : null;
  if (scope !== null)
    report(
      poolNotJoined,
      scope,
      `'${service.name}' has scopes and no joined pool, so each query below them needs its own 'enlist'.`,
      `Run '${joinCommand(service)}'. It joins the pool and takes those calls out, or names the call that you have to add.`,
    );
  if (hasLostJoin(workspace, service))
    report(
      { ...poolNotJoined, severity: 'error' },
      { file: joinPath(service.root, 'package.json'), line: 1 },
      `'${service.name}' passes its ORM to 'joinPool' in vain.`,
      LOST_JOIN,
    );
  const router = findUnjoinedRouter(workspace, service);
  if (router !== null)
    report(
      poolNotJoined,
      router,
      `'${service.name}' sends reads to a replica, which cannot see the writes of a scope.`,
      `Write 'joinPool(withReplicas(…))', and run '${invocation} update --write'.`,
    );
  const tables = findUnqualifiedTables(workspace, service);
  if (tables !== null)
    report(
      tables.keepsPublic ? { ...schemaNotNamed, severity: 'warning' } : schemaNotNamed,
      tables,
      tables.message,
      tables.fix,
    );
  return problems;
}
