import path from 'node:path';
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { ToolError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { joinProblems } from '../../plan/join-problems.js';
import {
  generatedFile,
  readGenerated,
  recordName,
  writeGenerated,
  type GeneratedCode,
} from '../../workspace/generated.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { resolveServices } from '../../workspace/services.js';
import { isInFolder } from '../../workspace/paths.js';
import { formatEntries, lintChanges } from '../../editing/format.js';
import type { Change } from '../../workspace/sink.js';
import { assertServiceRoots, openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { updateSummary } from '../git/summaries.js';
import type { UpdateOptions } from '../options.js';
import { saveWithPackage } from '../package/save.js';
import { planBundleMove } from '../../set-up/move/to-bundle.js';
import { planPackageMove } from '../../set-up/move/to-package.js';
import { findOtherRuntime } from '../../workspace/older-runtime.js';
import { toVersionError } from '../runtime-version.js';
import { planRuntimeSettings } from './runtime-settings.js';
import type { Project } from '../../set-up/project.js';
import type { Workspace } from '../../workspace/workspace.js';
import { planTarballUpgrade } from '../../set-up/package/tarball-upgrade.js';
import { hasOwnPackageSource, planDependency, type Dependency } from '../../set-up/package/runtime-dependency.js';
import { serviceNamed } from '../service.js';
import { findDeploySteps, withDeploySteps } from './deploy-steps.js';
import { withJoin, withRegistration } from './join.js';
import { generatedLibraries } from '../../set-up/update/libraries.js';
import { planUpdate, type UpdatePlan } from '../../set-up/update/plan.js';
import { followCreatedFiles } from '../../set-up/update/undo-records.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { findPackageUpgrade } from '../../outbox-code/node/package-upgrade.js';
import { findBundleAround } from '../../workspace/bundle.js';

/** A runtime that is replaced or moved in part may not work, so with one of these reasons nothing is written. */
const REFUSALS = ['runtime-edited', 'not-movable'];

/** `outboxify update`: the generated code of each service and shared library, merged with the templates of this version. */
export async function runUpdate(options: UpdateOptions): Promise<ExitCode> {
  const context = await openContext(options);
  assertServiceRoots(context);
  const { workspace } = context;
  const services = [
    ...chooseServices(context, options.service),
    ...(options.service === undefined ? generatedLibraries(context) : []),
  ];
  if (options.moveRuntime === true || options.bundle === true)
    context.out.note("'--move-runtime' and '--bundle' have no effect: every update replaces a copy of the runtime.");
  const moved = movedRecords(context);
  const copies = services.flatMap(({ service }) => findCopy(workspace, service) ?? []);
  const plans = [];
  const dependencies: Dependency[] = [];
  const settings = planRuntimeSettings(context);
  let planned: readonly Change[] = settings.changes;
  for (const { service, generated } of services) {
    // Services may share a tarball or the pool of a library, so each sees what the earlier ones did.
    const current = { ...context, workspace: planned.length > 0 ? withChanges(workspace, planned) : workspace };
    const updated = await planService(current, workspace, { service, generated }, options.overwrite === true);
    const plan = await (options.join === true ? withJoin : withRegistration)(current, service, updated);
    planned = chain(planned, plan.changes);
    const dependency = planPackage(withChanges(workspace, planned), workspace, service);
    plans.push({ service, ...plan });
    if (dependency === null) continue;
    dependencies.push(dependency);
    planned = chain(planned, dependency.changes);
  }
  // Each service that has shared a copy reports on its files.
  const reasons = [...new Map(plans.flatMap((plan) => plan.reasons).map((each) => [each.message, each])).values()];
  const refusals = reasons.filter(({ code }) => REFUSALS.includes(code));
  if (refusals.length > 0) {
    report(context, options, copies, { outcome: 'refused', reasons: refusals, files: [], patch: '' });
    return exitCode.findings;
  }
  const offers =
    options.join === true
      ? []
      : services
          .filter(({ service }) => !libraryOutboxes(workspace).includes(service.outbox))
          .flatMap(({ service }) => joinProblems(workspace, service));
  planned = await lintChanges(workspace, await formatEntries(workspace, planned));
  if (options.write === true)
    planned = chain(planned, await followCreatedFiles(withChanges(workspace, planned), planned));
  // The records come last: of an update that is cut off, the next one knows what it still has to do.
  const records =
    options.write === true
      ? plans.map(({ service, generated }): Change => writeGenerated(workspace, service, generated))
      : [];
  const all = await withExemptions(context, chain(planned, records));
  const steps = [
    ...plans.flatMap(({ service, changes }) => [
      ...findDeploySteps(workspace, service, changes),
      ...(hasOwnPackageSource(workspace, service) ? findPackageUpgrade(changes) : []),
    ]),
    ...dependencies.flatMap(({ advice }) =>
      advice === undefined ? [] : { code: 'dependency-added', message: advice },
    ),
  ];
  const saved = await saveWithPackage(
    context,
    { ...options, isLinted: true },
    {
      changes: all,
      description: withDeploySteps(updateSummary(options, dependencies), [
        ...steps,
        ...reasons.filter(({ code }) => ['runtime-overwritten', 'dependency-added'].includes(code)),
      ]),
      packings: dependencies,
    },
  );
  const outcome = {
    ...saved,
    reasons: [
      ...reasons,
      ...saved.reasons,
      ...moved,
      ...settings.reasons,
      ...steps,
      ...offers.map(({ rule, message, fix }) => ({ code: rule, message: `${message} ${fix}` })),
    ],
  };
  report(context, options, copies, outcome);
  return outcome.reasons.some(({ code }) => code === 'conflict') ? exitCode.findings : exitCode.ok;
}

interface Recorded {
  readonly service: ServiceConfig;
  readonly generated: GeneratedCode;
}

/** `original` is the project before the update of any service. */
function planService(
  project: Project,
  original: Workspace,
  { service, generated }: Recorded,
  overwrite: boolean,
): Promise<UpdatePlan> {
  const other = findOtherRuntime(original, service);
  if (other?.kind === 'flat' || other?.kind === 'newer') throw toVersionError(service, other);
  if (other?.kind !== 'copy') return planUpdate(project, service, generated, { overwrite });
  const move = { service, generated, folder: other.folder, overwrite };
  return platformOf(service) === 'symfony' ? planBundleMove(project, move) : planPackageMove(project, original, move);
}

/** Returns the dependency of a Node service that had a copy, or the tarball of an earlier release. */
function planPackage(updated: Workspace, original: Workspace, service: ServiceConfig): Dependency | null {
  if (platformOf(service) === 'symfony' || libraryOutboxes(original).includes(service.outbox)) return null;
  const upgrade = planTarballUpgrade(updated, service);
  if (upgrade !== null) return upgrade;
  return findOtherRuntime(original, service)?.kind === 'copy' ? planDependency(updated, service) : null;
}

/** Code whose folder was renamed has its record with it. */
function movedRecords({ workspace, config }: Pick<CommandContext, 'workspace' | 'config'>): readonly Reason[] {
  const libraries = libraryOutboxes(workspace).map((outbox) => ({ outbox }));
  const known = [...resolveServices(workspace, config), ...libraries].map(generatedFile);
  const moved = workspace.files().filter((file) => path.posix.basename(file) === recordName && !known.includes(file));
  return moved.map((file) => ({
    code: 'moved',
    message: `'${path.posix.dirname(file)}' has generated code, and is the outbox folder of no service: name it as 'outbox' of its service in outboxify.json to have it updated.`,
  }));
}

/** Returns the folder of a service's copy of the runtime. */
function findCopy(workspace: Workspace, service: ServiceConfig): string | null {
  const other = findOtherRuntime(workspace, service);
  return other?.kind === 'copy' ? other.folder : null;
}

function chooseServices({ workspace, config }: CommandContext, name: string | undefined): readonly Recorded[] {
  const all = resolveServices(workspace, config);
  const named = name === undefined ? null : serviceNamed(workspace, all, name);
  // The update deletes a copy, so all services that share it move together.
  const copy = named === null ? null : findCopy(workspace, named);
  const sharers = all.filter((each) => each !== named && copy !== null && findCopy(workspace, each) === copy);
  const found = (named === null ? all : [named, ...sharers]).flatMap((service) => {
    const generated = readGenerated(workspace, service);
    return generated === null ? [] : [{ service, generated }];
  });
  if (found.length > 0 || (name === undefined && movedRecords({ workspace, config }).length > 0)) return found;
  throw new ToolError(
    `${name === undefined ? 'No service' : `'${name}'`} has generated code that outboxify has a record of.`,
    {
      code: 'nothing-generated',
      hint: "'outboxify migration' and 'outboxify relay' keep one with '--write', also of files that are there just as they would be written.",
    },
  );
}

/** The many files of a runtime would bury the team's own. */
function toRuntimeFolder(file: string, copies: readonly string[]): string {
  const folder = findBundleAround(file) ?? copies.find((each) => isInFolder(file, each));
  return folder === undefined ? file : `${folder}/`;
}

function report(
  { out }: CommandContext,
  { format }: UpdateOptions,
  copies: readonly string[],
  outcome: ChangeOutcome,
): void {
  if (format === 'json') {
    out.print(JSON.stringify(outcome, null, 2));
    return;
  }
  if (outcome.outcome === 'nothing-to-do') out.print('The generated code is up to date.');
  else if (outcome.outcome === 'dry-run') out.print(outcome.patch.replace(/\n$/, ''));
  else
    for (const line of new Set(outcome.files.map(({ path, change }) => `${change}  ${toRuntimeFolder(path, copies)}`)))
      out.print(line);
  for (const { code, message } of outcome.reasons) out.print(`  ${code}  ${message}`);
  if (outcome.outcome === 'refused') out.note('Nothing was written.');
  if (outcome.outcome === 'dry-run') out.note("Nothing was written. Run it again with '--write'.");
}
