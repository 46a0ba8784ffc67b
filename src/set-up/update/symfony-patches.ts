import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { describeRedo, type FaultCause } from '../../rewrite/engine/scope-faults.js';
import { readApiLevel } from '../../workspace/generated.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Project } from '../project.js';

/** The first API level whose patches have none of these faults. */
const FIXED_AT = 11;

const FAULTS: Partial<Record<FaultCause, string>> = {
  'unrelated-write': 'drops a message if an unrelated write fails',
  'later-callback': 'does not protect a message in a callback that runs after the commit',
  'observed-flush': 'commits only after others were told of its flush',
  'call-in-hold': 'makes an outside call before its commit',
};

/** Names the patches of earlier releases that have to be redone in the Symfony services among `services`. */
export async function findUnsafeSymfonyPatches(
  { workspace, config }: Project,
  services: readonly ServiceConfig[],
): Promise<readonly Reason[]> {
  const older = services.filter((each) => each.orm === 'doctrine' && (readApiLevel(workspace, each) ?? 0) < FIXED_AT);
  if (older.length === 0) return [];
  const { undoRecords } = await import('../../rewrite/engine/undo-records.js');
  if (!undoRecords(workspace).some(({ file }) => file.endsWith('.php'))) return [];
  const { findScopeFaults } = await import('../../rewrite/recheck.js');
  const { analyseState } = await import('../../analysis/recent.js');
  const all = resolveServices(workspace, config);
  const faults = await findScopeFaults({ workspace, config, analysis: analyseState('current', workspace, config) });
  return faults.flatMap(({ cause, handler, culprit }) => {
    const fault = FAULTS[cause];
    if (fault === undefined || !older.some(({ name }) => name === serviceOf(all, handler.file)?.name)) return [];
    return {
      code: 'unsafe-scope',
      message: `'${handler.name}' (${handler.file}:${handler.line}) ${fault}: ${culprit.description}. After the update, ${describeRedo(handler)}.`,
    };
  });
}
