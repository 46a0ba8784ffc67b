import { inboxEarlyAck } from '../../check/code-rules.js';
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { hasTableCode } from '../../outbox-code/node/table-code.js';
import { readApiLevel } from '../../workspace/generated.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Project } from '../project.js';

/** The API level from which `inbox` asks about a message that is acknowledged before its work. */
const ASKS_ABOUT_EARLY_ACK = 11;

/** Names the inboxes that an earlier release wrote in these services without that question. */
export async function nameLossyInboxes(
  { workspace, config }: Project,
  services: readonly ServiceConfig[],
): Promise<readonly Reason[]> {
  const older = services.filter(
    (service) =>
      service.orm !== 'doctrine' &&
      hasTableCode(workspace, service, 'inbox') &&
      (readApiLevel(workspace, service) ?? 0) < ASKS_ABOUT_EARLY_ACK,
  );
  if (older.length === 0) return [];
  const { analyseState } = await import('../../analysis/recent.js');
  const { findLossyInboxes } = await import('../../rewrite/lossy-inboxes.js');
  const all = resolveServices(workspace, config);
  // The subscriber of a shared library may run in any service.
  const isOfOlder = (file: string): boolean => older.some((each) => (serviceOf(all, file) ?? each).name === each.name);
  return (await findLossyInboxes({ workspace, config, analysis: analyseState('current', workspace, config) }))
    .filter(({ subscriber }) => isOfOlder(subscriber.file))
    .map(({ message, fix }) => ({ code: inboxEarlyAck.id, message: `${message} ${fix}` }));
}
