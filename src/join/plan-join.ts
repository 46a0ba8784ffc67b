import type { Analysis } from '../analysis/analysis.js';
import type { Config, ServiceConfig } from '../core/config.js';
import { contextFor } from '../rewrite/engine/context.js';
import { toChanges } from '../rewrite/engine/proof.js';
import { guarded } from '../rewrite/engine/refusal.js';
import { Verdict } from '../rewrite/engine/verdict.js';
import { ScopeEdits } from '../rewrite/typescript/captured/scope-edits.js';
import { Code } from '../rewrite/typescript/trace/code.js';
import type { Change } from '../workspace/sink.js';
import type { Workspace } from '../workspace/workspace.js';
import { addCall } from './add-call.js';
import { findSites } from './sites.js';

interface Project {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly analysis: Analysis;
}

/** Returns the edits of a service's own code that join its pool, or why there are none. */
export function planJoin(project: Project, service: ServiceConfig): readonly Change[] | string {
  const code = new Code({ ...contextFor(project, service.outbox, {}), service });
  const sites = findSites(code);
  if (typeof sites === 'string') return sites;
  const verdict = new Verdict({});
  const edits = new ScopeEdits(code, verdict);
  const result = guarded(() => {
    for (const site of sites) {
      addCall(edits.set, site);
      edits.need(site.node, 'joinPool', 'join');
    }
    return { kind: 'edits', edits: edits.finish(), followUps: [] };
  });
  const [reason] = result.kind === 'skip' ? [result.reason] : verdict.reasons;
  return result.kind === 'edits' && reason === undefined
    ? toChanges(project.workspace, result.edits)
    : (reason?.message.replace(/\.$/, '') ?? '');
}
