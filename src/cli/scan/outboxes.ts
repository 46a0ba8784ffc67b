import type { Analysis } from '../../analysis/analysis.js';
import type { OutboxSeen } from '../../core/outbox.js';
import { findOutboxes } from '../../check/outboxes/check.js';
import { generatedFile } from '../../workspace/generated.js';
import { isInFolder } from '../../workspace/paths.js';
import { outboxFolders } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import { recordedRuntime } from '../../workspace/shared-runtimes.js';

/** Returns the project's hand-written outboxes and inboxes, without those that outboxify generated. */
export function findHandmadeOutboxes(analysis: Analysis, { workspace, config }: CommandContext): readonly OutboxSeen[] {
  const folders = outboxFolders(workspace, config)
    .filter((outbox) => workspace.read(generatedFile({ outbox })) !== null)
    .flatMap((outbox) => [outbox, recordedRuntime(workspace, outbox)?.runtime ?? outbox]);
  return findOutboxes(analysis, workspace).filter(
    ({ inserts, relays, guards }) =>
      ![...inserts, ...relays, ...guards].some(({ file }) => folders.some((folder) => isInFolder(file, folder))),
  );
}
