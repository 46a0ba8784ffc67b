import type { Reason } from '../../core/outcome.js';
import { hasScope } from '../../generate/code/delivery.js';
import { codeFile, readCodeFile } from '../../generate/code/language.js';
import { readGenerated, type GeneratedCode } from '../../workspace/generated.js';
import type { Change } from '../../workspace/sink.js';
import { chain, withChanges } from '../join.js';
import { planUpdate } from '../update/plan.js';
import type { MigrationRequest } from './plan.js';

/** The changes of `migration`, and the record of the generated code after them. */
export interface CodeChanges {
  readonly changes: readonly Change[];
  readonly generated: GeneratedCode | null;
  readonly refusals: readonly Reason[];
  /** Conflicts, and files that were left alone. */
  readonly reasons: readonly Reason[];
}

/** What `withOutbox` needs of files that an older version may have written. */
const needs = [
  { name: 'rows', sign: /[{,]\s+delivery\b/, lack: "does not write the column 'delivery'" },
  { name: 'store', sign: /\btoAggregateId\b/, lack: "has no function 'toAggregateId'" },
  { name: 'relay/rows', sign: /\bstoredDelivery\b/, lack: "does not select the column 'delivery'" },
] as const;

/** Where the changes add `withOutbox` to generated code that exists, merges that code with today's templates, as `update` does. */
export async function withExistingCode(
  { workspace, config, service }: MigrationRequest,
  changes: readonly Change[],
  generated: GeneratedCode | null,
): Promise<CodeChanges> {
  const changed = withChanges(workspace, changes);
  if (generated === null || hasScope(workspace, service) || !hasScope(changed, service))
    return { changes, generated, refusals: [], reasons: [] };
  const update =
    readGenerated(workspace, service) === null
      ? { changes: [], generated, reasons: [] }
      : await planUpdate({ workspace: changed, config }, service, generated);
  const updated = withChanges(changed, update.changes);
  const refusals = needs
    .filter(({ name, sign }) => {
      const text = readCodeFile(updated, service, name);
      return text !== null && !sign.test(text);
    })
    .map(({ name, lack }) => ({
      code: 'older-code',
      message: `'${codeFile(workspace, service, name)}' ${lack}, and outboxify cannot merge it with its template. Move it away, run ${name.startsWith('relay/') ? "this again and then 'outboxify relay --write'" : 'this again'}, and copy your edits into the new file.`,
    }));
  return { changes: chain(changes, update.changes), generated: update.generated, refusals, reasons: update.reasons };
}
