import type { Reason } from '../../core/outcome.js';
import { hasScope } from '../../outbox-code/node/delivery.js';
import { API_LEVEL, readGenerated, type GeneratedCode } from '../../workspace/generated.js';
import type { Change } from '../../workspace/sink.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { planUpdate } from '../update/plan.js';
import type { MigrationRequest } from './plan.js';
import type { ServiceConfig } from '../../core/config.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { findFilesBelow } from '../../outbox-code/older-layouts/api-level.js';
import { classFile } from '../../outbox-code/common/php-layout.js';
import { predatesFingerprints } from '../../outbox-code/symfony/place.js';
import type { Workspace } from '../../workspace/workspace.js';

/** The changes of `migration`, and the record of the generated code after them. */
export interface CodeChanges {
  readonly changes: readonly Change[];
  readonly generated: GeneratedCode | null;
  readonly refusals: readonly Reason[];
  /** Conflicts, and files that were left alone. */
  readonly reasons: readonly Reason[];
}

/** If the changes add `withOutbox`, or a file that needs a newer runtime, merges the existing code with today's templates, as `update` does. */
export async function withExistingCode(
  { workspace, config, service }: MigrationRequest,
  changes: readonly Change[],
  generated: GeneratedCode | null,
): Promise<CodeChanges> {
  const changed = withChanges(workspace, changes);
  const addsScope = !hasScope(workspace, service) && hasScope(changed, service);
  const addsNewer = addsToOlderRuntime(workspace, service, changes);
  if (generated === null || !(addsScope || addsNewer)) return { changes, generated, refusals: [], reasons: [] };
  const update =
    readGenerated(workspace, service) === null
      ? { changes: [], generated, reasons: [] }
      : await planUpdate({ workspace: changed, config }, service, generated);
  const updated = withChanges(changed, update.changes);
  const older = update.generated.apiLevel === undefined ? findFilesBelow(updated, service, 2) : [];
  const refusals = older.map((file) => ({
    code: 'older-code',
    message: `'${file}' is too old for the column 'delivery', and outboxify cannot merge it with its template. Move it away, run ${file.includes('/relay/rows.') ? "this again and then 'outboxify relay --write'" : 'this again'}, and copy your edits into the new file.`,
  }));
  const scopes = classFile(service, 'Scope/Scopes.php');
  if (addsNewer && findFilesBelow(updated, service, 4).includes(scopes))
    refusals.push({
      code: 'older-code',
      message: `'${scopes}' is too old for the new classes. Run 'outboxify update --write', then this again.`,
    });
  return { changes: chain(changes, update.changes), generated: update.generated, refusals, reasons: update.reasons };
}

/** True if a new file would use names that the files beside it lack, because they are below today's API level. */
function addsToOlderRuntime(workspace: Workspace, service: ServiceConfig, changes: readonly Change[]): boolean {
  const usesOthers = (file: string): boolean =>
    service.orm === 'doctrine'
      ? ['Outbox.php', 'Inbox.php', 'Doctrine/FlushTransaction.php'].some((name) => file === classFile(service, name))
      : isRuntimeFile(service, file);
  return (
    changes.some(({ file, before }) => before === null && usesOthers(file)) &&
    (findFilesBelow(workspace, service, API_LEVEL).length > 0 || predatesFingerprints({ workspace, service }))
  );
}
