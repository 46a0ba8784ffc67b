import type { Analysis } from '../../analysis/analysis.js';
import type { OutboxSeen } from '../../core/outbox.js';
import { findOutboxes } from '../../check/outboxes/check.js';
import { generatedFile } from '../../workspace/generated.js';
import { isInRuntime } from '../../workspace/layout.js';
import { isInFolder } from '../../workspace/paths.js';
import { outboxFolders } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';

/** Returns the project's hand-written outboxes and inboxes, without those that outboxify generated. */
export function findHandmadeOutboxes(analysis: Analysis, { workspace, config }: CommandContext): readonly OutboxSeen[] {
  const folders = outboxFolders(workspace, config).filter(
    (outbox) => workspace.read(generatedFile({ outbox })) !== null,
  );
  const isGenerated = ({ role, name, inserts, relays, guards }: OutboxSeen): boolean => {
    const uses = [...inserts, ...relays, ...guards];
    // The runtime does not use the model that set-up adds to a schema.
    if (uses.length === 0) return folders.length > 0 && bare(name) === bare(config.tables[role]);
    return uses.some(({ file }) => isInRuntime(file) || folders.some((folder) => isInFolder(file, folder)));
  };
  return findOutboxes(analysis, workspace).filter((outbox) => !isGenerated(outbox));
}

function bare(name: string): string {
  return name.replace(/[\W_]/g, '').toLowerCase();
}
