import { untriedVersion } from '../../check/code-rules.js';
import type { ServiceConfig } from '../../core/config.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import { listUntriedVersions } from '../../set-up/add-table/untried-versions.js';
import { readGenerated } from '../../workspace/generated.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Warns of each library of a set-up service that is tested in other major versions than the one that it has. */
export function findVersionProblems(workspace: Workspace, service: ServiceConfig): readonly KeyedProblem[] {
  if (readGenerated(workspace, service) === null) return [];
  const file = joinPath(service.root, 'package.json');
  return listUntriedVersions(workspace, service)
    .filter(({ version }) => version !== null)
    .map(({ name, text }) => ({
      rule: untriedVersion.id,
      severity: untriedVersion.severity,
      subject: 'code',
      object: file,
      file,
      line: 1,
      key: `${file}#${name}`,
      handler: service.name,
      message: `The generated code of '${service.name}' was never run with ${text}.`,
      fix: "Run 'outboxify update --write' with the latest outboxify, and try a rewritten handler on real servers. 'outboxify check --update-baseline' accepts it.",
    }));
}
