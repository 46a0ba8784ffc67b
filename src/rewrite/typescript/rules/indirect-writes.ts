/**
 * Checks writes that bypass their driver's usual query methods, such as a prepared statement's `execute()`.
 *
 * They enter the scope's transaction only through a joined pool (`joinPool`).
 */
import { callsIn } from '../../../editing/ast.js';
import { describe, isWrite } from '../reading/code/steps.js';
import type { PlanState } from './plan-state.js';

const INDIRECT_WRITES = new Set([
  'mysql2:PreparedStatementInfo.execute',
  'mongodb:BulkOperation.execute',
  'mongodb:MongoClient.bulkWrite',
  'postgres:Sql.file',
]);

/** Refuses the rewrite if such a write, for example a prepared statement's `execute()`, would commit on its own. */
export function checkIndirectWrites({ code, steps, verdict }: PlanState): void {
  if (code.isJoined) return;
  const { service } = code.context;
  for (const call of steps.filter(isWrite).flatMap(({ node }) => callsIn(node))) {
    const callee = code.resolved(call)?.callee;
    if (callee?.kind !== 'external') continue;
    if (!INDIRECT_WRITES.has(`${callee.module}:${callee.type ?? ''}.${callee.member ?? ''}`)) continue;
    verdict.refuse(
      'query-unsupported',
      `${describe(call)} would commit by itself with the code in '${service.outbox}'. Run 'outboxify update --join --write'.`,
    );
  }
}
