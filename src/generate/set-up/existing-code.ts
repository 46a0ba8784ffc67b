import type { Reason } from '../../core/outcome.js';
import { hasScope } from '../../scaffold/node/delivery.js';
import { readGenerated, type GeneratedCode } from '../../workspace/generated.js';
import type { Change } from '../../workspace/sink.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { planUpdate } from '../update/plan.js';
import type { MigrationRequest } from './plan.js';
import type { ServiceConfig } from '../../core/config.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { findFilesBelow } from '../../scaffold/legacy/api-level.js';
import { classFile, readClass, type Placed } from '../../scaffold/common/php-layout.js';
import type { Workspace } from '../../workspace/workspace.js';

/** The changes of `migration`, and the record of the generated code after them. */
export interface CodeChanges {
  readonly changes: readonly Change[];
  readonly generated: GeneratedCode | null;
  readonly refusals: readonly Reason[];
  /** Conflicts, and files that were left alone. */
  readonly reasons: readonly Reason[];
}

/** Where the changes add `withOutbox`, a file that needs a newer run time, or a PHP class that traces, to generated code that exists, merges that code with today's templates, as `update` does. */
export async function withExistingCode(
  { workspace, config, service }: MigrationRequest,
  changes: readonly Change[],
  generated: GeneratedCode | null,
): Promise<CodeChanges> {
  const changed = withChanges(workspace, changes);
  const addsScope = !hasScope(workspace, service) && hasScope(changed, service);
  if (
    generated === null ||
    !(addsScope || addsToOlderRuntime(workspace, service, changes) || lacksTracer(changed, service))
  )
    return { changes, generated, refusals: [], reasons: [] };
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
  if (lacksTracer(updated, service))
    refusals.push({
      code: 'older-code',
      message: `'${classFile(service, 'Scope/Scopes.php')}' is too old for the new classes. Run 'outboxify update --write', then this again.`,
    });
  return { changes: chain(changes, update.changes), generated: update.generated, refusals, reasons: update.reasons };
}

/** The files of Node's run time import names from each other that came with level 5. */
function addsToOlderRuntime(workspace: Workspace, service: ServiceConfig, changes: readonly Change[]): boolean {
  return (
    service.orm !== 'doctrine' &&
    changes.some(({ file, before }) => before === null && isRuntimeFile(service, file)) &&
    findFilesBelow(workspace, service, 5).length > 0
  );
}

/** Whether a PHP class uses the tracer of `Scopes`, which releases up to 0.3 do not have. */
function lacksTracer(workspace: Workspace, service: Placed): boolean {
  const traces = (name: string): boolean => readClass(workspace, service, name)?.includes('->tracer') === true;
  return ['Outbox.php', 'Doctrine/FlushTransaction.php'].some(traces) && !traces('Scope/Scopes.php');
}
