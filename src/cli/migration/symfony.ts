import path from 'node:path';
import type { Reason } from '../../core/outcome.js';
import { isSameCode } from '../../rewrite/source/same-code.js';
import { outboxNamespace } from '../../templates/symfony/application.js';
import { findWiringProblems } from '../../templates/symfony/wiring-problems.js';
import { readGenerated } from '../../workspace/generated.js';
import { isInFolder } from '../../workspace/paths.js';
import type { MigrationPlan, MigrationRequest } from './plan.js';

interface Checked {
  readonly refusals: readonly Reason[];
  readonly followUps: readonly Reason[];
}

/** Returns what stands against the generated PHP, and what is left to do by hand. */
export function checkSymfonyCode(request: MigrationRequest, plan: MigrationPlan): Checked {
  if (request.service.orm !== 'doctrine' || plan.code.length === 0) return { refusals: [], followUps: [] };
  return { refusals: foreignFiles(request, plan), followUps: findManualSteps(request, plan) };
}

function findManualSteps(
  { workspace, service, config, role }: MigrationRequest,
  plan: MigrationPlan,
): readonly Reason[] {
  if (!plan.changes.some(({ file }) => isInFolder(file, service.outbox))) return [];
  const stamp = `${outboxNamespace(workspace, service) ?? ''}\\EventIdStamp`;
  const ofOutbox = [
    {
      code: 'deploy-stamp-first',
      message: `Stored messages carry the stamp '${stamp}', and Messenger rejects a message with a stamp that it cannot load. Deploy that class to every worker, also those of other applications, before a handler goes to dual-publish.`,
    },
    ...(config.tables.traceparent === true
      ? [
          {
            code: 'traceparent-not-filled',
            message:
              "The PHP code leaves the column 'traceparent' empty. A trace context that travels in a stamp is kept.",
          },
        ]
      : []),
  ];
  return [...findWiringProblems(workspace, service), ...(role === 'outbox' ? ofOutbox : [])];
}

/** A generated file that was edited stays. One that outboxify never wrote would leave the other classes broken. */
function foreignFiles({ workspace, service }: MigrationRequest, { code }: MigrationPlan): readonly Reason[] {
  const recorded = readGenerated(workspace, service)?.files;
  return code
    .filter(({ file, content }) => {
      const present = workspace.read(file);
      const isRecorded = recorded?.has(path.posix.relative(service.outbox, file)) === true;
      return present !== null && !isRecorded && !isSameCode(file, present, content);
    })
    .map(({ file }) => ({
      code: 'file-exists',
      message: `'${file}' exists, and outboxify did not write it. Rename it, or name another folder as 'outbox' of the service in outboxify.json.`,
    }));
}
