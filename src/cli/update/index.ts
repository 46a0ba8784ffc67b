import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { UsageError, ToolError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { joinProblems } from '../../plan/join-problems.js';
import { generatedFile, readGenerated, recordName, writeGenerated } from '../../workspace/generated.js';
import { libraryOutboxes } from '../../workspace/library-outboxes.js';
import { resolveServices } from '../../workspace/services.js';
import { lintChanges } from '../../editing/format.js';
import type { Change } from '../../workspace/sink.js';
import { assertServices, openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { updateSummary } from '../git/summaries.js';
import type { UpdateOptions } from '../options.js';
import { saveWithPackage } from '../package/save.js';
import { planTarballUpgrade } from '../../set-up/sharing/tarball-upgrade.js';
import type { Dependency } from '../../set-up/sharing/runtime-dependency.js';
import { serviceNamed } from '../service.js';
import { findDeploySteps, withDeploySteps } from './deploy-steps.js';
import { withJoin, withRegistration } from './join.js';
import { generatedLibraries } from '../../set-up/update/libraries.js';
import { findMove, offerMove, planMove } from './move.js';
import { planUpdate } from '../../set-up/update/plan.js';
import { followCreatedFiles } from '../../set-up/update/undo-records.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { findPackageUpgrade } from '../../outbox-code/node/package-upgrade.js';
import { sharesRuntime } from '../../workspace/layout.js';
import { findOtherKind } from '../../outbox-code/node/runtime-kind.js';
import { findBundleAround } from '../../workspace/bundle.js';

/** A runtime that is replaced or moved in part may not work, so with one of these reasons nothing is written. */
const REFUSALS = ['runtime-edited', 'not-movable'];

/** `outboxify update`: the generated code of each service and shared library, merged with the templates of this version. */
export async function runUpdate(options: UpdateOptions): Promise<ExitCode> {
  const context = await openContext(options);
  assertServices(context);
  const { workspace } = context;
  const services = [
    ...chooseServices(context, options.service),
    ...(options.service === undefined ? generatedLibraries(context) : []),
  ];
  if (options.bundle === true && services.every(({ service }) => service.orm !== 'doctrine'))
    throw new UsageError("'--bundle' is for a Symfony service, and none is being updated.", {
      code: 'option-not-possible',
      hint: 'Leave it out.',
    });
  const moved = movedRecords(context);
  const plans = [];
  let planned: readonly Change[] = [];
  let { config } = context;
  for (const { service: given, generated } of services) {
    // Services may share a runtime or the pool of a library, so each sees what the earlier ones did.
    const current = { ...context, config, workspace: planned.length > 0 ? withChanges(workspace, planned) : workspace };
    const move = await planMove(current, given, generated, options);
    const service = move?.service ?? given;
    if (move !== null)
      config = { ...config, services: config.services.map((each) => (each === given ? service : each)) };
    const updated = move ?? (await planUpdate(current, service, generated, options));
    const plan = await (options.join === true ? withJoin : withRegistration)({ ...current, config }, service, updated);
    plans.push({ service, ...plan });
    planned = chain(planned, plan.changes);
  }
  const upgrades: Dependency[] = [];
  const upgraded = plans.filter(({ service }) => planTarballUpgrade(workspace, service) !== null);
  for (const { service } of upgraded) {
    // An earlier service may have had the same tarball.
    const upgrade = planTarballUpgrade(withChanges(workspace, planned), service);
    if (upgrade === null) continue;
    upgrades.push(upgrade);
    planned = chain(planned, upgrade.changes);
  }
  const planReasons = plans.flatMap((plan) =>
    plan.reasons.filter(({ code }) => !upgraded.includes(plan) || code !== 'runtime-outdated'),
  );
  // Each service that shares a runtime reports on its files.
  const reasons = [...new Map(planReasons.map((each) => [each.message, each])).values()];
  const refusals = [
    ...reasons.filter(({ code }) => REFUSALS.includes(code)),
    ...plans.flatMap(({ service, generated }) =>
      findOtherKind(withChanges(workspace, planned), config.services, { ...service, ...generated.stack }),
    ),
  ];
  if (refusals.length > 0) {
    report(context, options, { outcome: 'refused', reasons: refusals, files: [], patch: '' });
    return exitCode.findings;
  }
  const offers =
    options.join === true
      ? []
      : services
          .filter(({ service }) => !libraryOutboxes(workspace).includes(service.outbox))
          .flatMap(({ service }) => joinProblems(workspace, service));
  planned = await lintChanges(workspace, planned);
  if (options.write === true)
    planned = chain(planned, await followCreatedFiles(withChanges(workspace, planned), planned));
  // The records come last: of an update that is cut off, the next one knows what it still has to do.
  const records =
    options.write === true
      ? plans.map(({ service, generated }): Change => writeGenerated(workspace, service, generated))
      : [];
  const all = await withExemptions({ ...context, config }, chain(planned, records));
  const steps = plans.flatMap((plan) => [
    ...findDeploySteps(workspace, plan.service, plan.changes),
    ...(upgraded.includes(plan) ? [] : findPackageUpgrade(plan.changes)),
  ]);
  const saved = await saveWithPackage(
    context,
    { ...options, isLinted: true },
    {
      changes: all,
      description: withDeploySteps(updateSummary(options, upgrades), [
        ...steps,
        ...reasons.filter(({ code }) => ['runtime-overwritten', 'dependency-added'].includes(code)),
      ]),
      packings: upgrades,
    },
  );
  const outcome = {
    ...saved,
    reasons: [
      ...reasons,
      ...saved.reasons,
      ...moved,
      ...steps,
      ...offers.map(({ rule, message, fix }) => ({ code: rule, message: `${message} ${fix}` })),
    ],
  };
  report(context, options, outcome);
  for (const target of plans.flatMap(({ service }) => findMove(context, service, options) ?? []))
    context.out.note(offerMove(target));
  return outcome.reasons.some(({ code }) => code === 'conflict') ? exitCode.findings : exitCode.ok;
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

function chooseServices(
  { workspace, config }: CommandContext,
  name: string | undefined,
): readonly { readonly service: ServiceConfig; readonly generated: NonNullable<ReturnType<typeof readGenerated>> }[] {
  const all = resolveServices(workspace, config);
  const named = name === undefined ? null : serviceNamed(workspace, all, name);
  // The files of every service on a runtime have to fit its version.
  const sharers = all.filter((each) => each !== named && sharesRuntime(each) && each.runtime === named?.runtime);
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

/** The move to the bundle deletes one folder and creates another, which would bury the team's own files. */
function toRuntimeFolder(file: string): string {
  return findBundleAround(file)?.concat('/') ?? file.replace(/(?<=\/Outbox\/Runtime\/).*/, '');
}

function report({ out }: CommandContext, { format, bundle }: UpdateOptions, outcome: ChangeOutcome): void {
  if (format === 'json') {
    out.print(JSON.stringify(outcome, null, 2));
    return;
  }
  if (outcome.outcome === 'nothing-to-do') out.print('The generated code is up to date.');
  else if (outcome.outcome === 'dry-run') out.print(outcome.patch.replace(/\n$/, ''));
  else
    for (const line of new Set(
      outcome.files.map(({ path, change }) => `${change}  ${bundle === true ? toRuntimeFolder(path) : path}`),
    ))
      out.print(line);
  for (const { code, message } of outcome.reasons) out.print(`  ${code}  ${message}`);
  if (outcome.outcome === 'refused') out.note('Nothing was written.');
  if (outcome.outcome === 'dry-run') out.note("Nothing was written. Run it again with '--write'.");
}
