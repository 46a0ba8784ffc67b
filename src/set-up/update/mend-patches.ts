import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { describeRedo, type FaultCause, type ScopeFault } from '../../rewrite/engine/scope-faults.js';
import type { MendedScopes } from '../../rewrite/typescript/mend-scopes.js';
import { supports } from '../../outbox-code/api-level.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { readApiLevel } from '../../workspace/generated.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Project } from '../project.js';

/** The API level whose patches rely on a runtime that delays all output until the commit. */
const ALL_OUTPUT_HELD = 9;

/** The last API level whose patches can have one of the faults in `UNSAFE`. */
const LAST_UNSAFE = 10;

/** Mends the scopes of release 0.9.0, and names the unsafe ones of that and the next. Whatever gives these services a newer runtime has to make these changes first. */
export async function mendPatches(project: Project, services: readonly ServiceConfig[]): Promise<MendedScopes> {
  const { config } = project;
  const onNode = services.filter((service) => service.orm !== 'doctrine');
  const mendable = onNode.filter((service) => mayRelyOnHeldOutput(project, service));
  const older = onNode.filter(
    (service) => mendable.includes(service) || readApiLevel(project.workspace, service) === LAST_UNSAFE,
  );
  let mended: MendedScopes = { changes: [], undoRecords: [], reasons: [] };
  if (older.length === 0) return mended;
  const { findHoldingScopes } = await import('../../rewrite/typescript/unmarked-calls.js');
  const { findScopes } = await import('../../rewrite/typescript/undo/other-scopes.js');
  const { findScopeFaults } = await import('../../rewrite/recheck.js');
  const { mendScopes } = await import('../../rewrite/typescript/mend-scopes.js');
  const { analyse } = await import('../../analysis/analyse.js');
  const all = resolveServices(project.workspace, config);
  // The scope of a shared library may run in any service.
  const runsIn = (service: ServiceConfig, file: string): boolean =>
    !all.some((each) => isRuntimeFile(each, file)) && (serviceOf(all, file) ?? service).name === service.name;
  let { workspace } = project;
  if (!findScopes(workspace).some((scope) => older.some((service) => runsIn(service, scope.getSourceFile().fileName))))
    return mended;
  let analysis: ReturnType<typeof analyse> | undefined = analyse(workspace, config);
  const unsafe = (await findScopeFaults({ workspace, config, analysis }))
    .filter(({ handler }) => older.some((service) => runsIn(service, handler.file)))
    .flatMap(describeUnsafe);
  for (const service of mendable) {
    const [first, ...rest] = findHoldingScopes(workspace).filter((scope) =>
      runsIn(service, scope.getSourceFile().fileName),
    );
    if (first === undefined) continue;
    analysis ??= analyse(workspace, config);
    const own = await mendScopes({ workspace, config, analysis }, service, [first, ...rest]);
    if (own.changes.length === 0) continue;
    mended = {
      changes: chain(mended.changes, own.changes),
      undoRecords: chain(mended.undoRecords, own.undoRecords),
      reasons: [...mended.reasons, ...own.reasons],
    };
    // The next service may share a helper with this one.
    [workspace, analysis] = [withChanges(project.workspace, [...mended.changes, ...mended.undoRecords]), undefined];
  }
  return { ...mended, reasons: [...mended.reasons, ...unsafe] };
}

/** The faults that only a new rewrite removes. */
const UNSAFE: Partial<Record<FaultCause, string>> = {
  'stored-ahead': 'stores a message before its write',
  'second-connection': 'stores a message beside its transaction, on a second connection',
  'weak-spot': 'states more protection than it has',
  'shared-limiter': 'enters a shared limiter inside its scope',
  'awaited-job': 'may wait inside a transaction for a message that follows the commit',
  'moved-send': 'has a message that must not wait for the commit',
  'unfit-patch': 'has to be redone',
};

function describeUnsafe({ cause, handler, culprit }: ScopeFault): Reason | [] {
  const fault = UNSAFE[cause];
  if (fault === undefined) return [];
  return {
    code: cause === 'weak-spot' ? 'protection-untrue' : 'unsafe-scope',
    message: `'${handler.name}' (${handler.file}:${handler.line}) ${fault}: ${culprit.description.replace(/\.$/, '')}. After the update, ${describeRedo(handler)}.`,
  };
}

/** Code without a recorded level may be of that release. Mending a newer scope does no harm. */
function mayRelyOnHeldOutput({ workspace }: Project, service: ServiceConfig): boolean {
  const level = readApiLevel(workspace, service);
  return level === undefined ? supports(workspace, service, 'heldOutput') : level === ALL_OUTPUT_HELD;
}
