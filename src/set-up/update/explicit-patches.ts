/** What an update from release 0.11.0 means for the patches in the explicit form. */
import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { isTestFile, projectOf } from '../../editing/project.js';
import { insertsAtCommit, withoutInsertsAtCommit } from '../../outbox-code/node/settings.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { describeRedo } from '../../rewrite/engine/scope-faults.js';
import { readApiLevel } from '../../workspace/generated.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Project } from '../project.js';

/** The API level of that release. */
const FIRST_EXPLICIT = 11;

/** Names the patches in these services that have to be redone. */
export async function nameUnfitPatches(
  project: Project,
  services: readonly ServiceConfig[],
): Promise<readonly Reason[]> {
  const { workspace, config } = project;
  const older = services.filter((service) => (readApiLevel(workspace, service) ?? FIRST_EXPLICIT) === FIRST_EXPLICIT);
  if (older.length === 0) return [];
  const { undoRecords } = await import('../../rewrite/engine/undo-records.js');
  const hasPhpPatch = undoRecords(workspace).some(({ file }) => file.endsWith('.php'));
  const input = await (hasPhpPatch ? analyse(project) : analyseEvents(project));
  if (input === null) return [];
  const { findUnfitPatches } = await import('../../rewrite/recheck.js');
  const all = resolveServices(workspace, config);
  // The patch of a shared library may run in any service.
  const isOfOlder = (file: string): boolean => older.some((each) => (serviceOf(all, file) ?? each).name === each.name);
  return (await findUnfitPatches(input))
    .filter(({ cause, handler }) => !/^(?:observed-flush|unmended-deadlock)$/.test(cause) && isOfOlder(handler.file))
    .map(({ handler, culprit }) => ({
      code: 'unsafe-scope',
      message: `The patch of '${handler.name}' (${handler.file}:${handler.line}) has to be redone. ${culprit.description} After the update, ${describeRedo(handler)}.`,
    }));
}

/** Turns `insertsAtCommit` off in settings that are about to gain it, if a patch by hand needs each row at once. */
export async function keepEarlyInserts(
  project: Project,
  { file, before, after }: Readonly<Record<'file' | 'before' | 'after', string>>,
): Promise<{ readonly text: string; readonly reasons: readonly Reason[] }> {
  const isGained = insertsAtCommit(after) && !insertsAtCommit(before);
  const input = isGained ? await analyseEvents(project) : null;
  if (input === null) return { text: after, reasons: [] };
  const { findEarlyInserts } = await import('../../rewrite/typescript/explicit/early-inserts.js');
  // Services can share a runtime or a library, so a patch in any of them counts.
  const reasons = findEarlyInserts(input).map(({ handler, culprit }) => ({
    code: 'event-misused',
    message: `'${file}' gets 'insertsAtCommit: false', because in '${handler.name}', ${culprit.description}. Each 'store' goes on inserting at once, which is slower.`,
  }));
  return { text: reasons.length === 0 ? after : withoutInsertsAtCommit(after), reasons };
}

/** Returns null for a project that has no event in the explicit form, and so spares it the scan. */
async function analyseEvents({ workspace, config }: Project): Promise<RewriteInput | null> {
  const services = resolveServices(workspace, config);
  const project = projectOf(workspace);
  const hasEvent = (file: string): boolean =>
    !isTestFile(file) &&
    !services.some((service) => isRuntimeFile(service, file)) &&
    /\boutboxEvent[(<]/.test(project.text(file) ?? '');
  return project.filesMentioning('outboxEvent').some(hasEvent) ? analyse({ workspace, config }) : null;
}

async function analyse({ workspace, config }: Pick<Project, 'workspace' | 'config'>): Promise<RewriteInput> {
  const { analyseState } = await import('../../analysis/recent.js');
  return { workspace, config, analysis: analyseState('current', workspace, config) };
}
