import type { ServiceConfig } from '../../core/config.js';
import { planJoin } from '../../set-up/join/plan-join.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { choosePoolCall, isFirstSetUp } from '../../outbox-code/node/join.js';
import { assumeJoined } from '../../workspace/joins.js';
import type { Workspace } from '../../workspace/workspace.js';
import { assumeSharedPool } from '../../workspace/shared-pools.js';

/** Returns a function that lets the previews of a service count on the join, if its first `migration` is going to make one. */
export function expectJoins(project: RewriteInput, withCode: Workspace): (service: ServiceConfig | null) => void {
  const { workspace } = project;
  const seen = new Set<ServiceConfig>();
  return (service) => {
    if (service === null || withCode === workspace || seen.has(service)) return;
    seen.add(service);
    const call = isFirstSetUp(workspace, service) ? choosePoolCall(workspace, service) : null;
    const plan = call === null ? null : planJoin(project, service, call);
    if (plan === null || typeof plan === 'string') return;
    assumeJoined(withCode, service, plan);
    if (plan.sharedPool !== null) assumeSharedPool(withCode, service, plan.sharedPool);
  };
}
