import type { ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { withConnection } from '../../check/schema/connection.js';
import { introspect } from '../../check/schema/introspect.js';
import { codeStyleOf } from '../../scaffold/node/code-style.js';
import { withFileNames } from '../../scaffold/node/javascript/convert.js';
import { packRuntime, removeTarball } from '../../workspace/pack-runtime.js';
import { resolveServices } from '../../workspace/services.js';
import { assertServices, openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import type { Description } from '../git/description.js';
import { assertCanSave, saveChanges } from '../git/save.js';
import type { Change } from '../../workspace/sink.js';
import { migrationSummary } from '../git/summaries.js';
import type { MigrationOptions } from '../options.js';
import { findOnlyService, nameOne, serviceNamed } from '../service.js';
import { withDeploySteps } from '../update/deploy-steps.js';
import { assertForCollections, flaggedTables } from './flags.js';
import { describeEdits, nextSteps, report } from './report.js';
import { usesPackage } from '../../workspace/runtime-package.js';
import { analyserOf } from '../analyse.js';
import { planSetUp, type SetUp } from '../../generate/set-up/set-up.js';

/** `outboxify migration outbox|inbox`. The clock is a parameter: the time is part of the migration's name. */
export async function runMigration(options: MigrationOptions, clock: () => number = Date.now): Promise<ExitCode> {
  const context = await openContext(options);
  assertServices(context);
  const { db, table: role } = options;
  const setUp = await planSetUp(analyserOf(context), context, chooseService(context, options.service), {
    role,
    name: checkedName(options.name),
    now: clock(),
    tool: options.tool ?? null,
    form: options.form,
    database: options.database,
    isConcurrent: options.concurrently === true,
    isUpgrade: options.upgrade === true,
    isManual: options.manual === true,
    hasTests: options.tests !== false,
    isWritten: options.write === true,
    changedTables(service, known) {
      if (service.database === 'mongodb') assertForCollections(options);
      return flaggedTables(options, known);
    },
    readLive:
      db === undefined
        ? undefined
        : (tables) =>
            withConnection(db, async (connection) => ({
              dialect: connection.dialect,
              table: await introspect(connection, tables, role),
            })),
  });
  const { service, plan, refusals, isOnlyService } = setUp;
  const outcome: ChangeOutcome =
    refusals.length > 0
      ? { outcome: 'refused', reasons: refusals, files: [], patch: '' }
      : await save(context, options, setUp);
  report(context, {
    options,
    service,
    outcome,
    edits: describeEdits(plan, service, (text) => `'${text}'`),
    next: withFileNames(nextSteps(role, plan, service, { isOnlyService }), codeStyleOf(context.workspace, service)),
  });
  const hasConflict = outcome.reasons.some((reason) => reason.code === 'conflict');
  return outcome.outcome === 'refused' || hasConflict ? exitCode.findings : exitCode.ok;
}

async function save(context: CommandContext, options: MigrationOptions, setUp: SetUp): Promise<ChangeOutcome> {
  const { service, plan, changes, compilerNotes, followUps, otherNotes } = setUp;
  const summary = migrationSummary(options.table, service.name, {
    isNew: !plan.isThere,
    howToMigrate: plan.howToMigrate,
    edits: (quote) => describeEdits(plan, service, quote),
    notes: compilerNotes.map(({ message }) => message),
    runtime: plan.code.length > 0 && !usesPackage(service) ? service.runtime : undefined,
  });
  const all = await withExemptions(context, changes);
  const saved = await saveWithTarball(context, options, setUp.tarball, [all, withDeploySteps(summary, followUps)]);
  return { ...saved, reasons: [...compilerNotes, ...followUps, ...otherNotes] };
}

/** Packs the run time before the changes are saved, and takes that back if they are not. */
async function saveWithTarball(
  context: CommandContext,
  options: MigrationOptions,
  tarball: string | null,
  [changes, description]: readonly [readonly Change[], Description],
): Promise<ChangeOutcome> {
  if (tarball === null || options.write !== true) return saveChanges(context, options, changes, description);
  const { cwd, out } = context;
  const files = changes.map(({ file }) => file);
  await assertCanSave(cwd, options, files);
  out.note(`Packing the run time as '${tarball}'.`);
  const isNew = await packRuntime(cwd, tarball);
  try {
    return await saveChanges(context, { ...options, allowDirty: true, attached: [tarball] }, changes, description);
  } catch (error) {
    if (isNew) removeTarball(cwd, tarball);
    throw error;
  }
}

function checkedName(name: string | undefined): string | null {
  if (name === undefined) return null;
  if (/^[A-Za-z][A-Za-z0-9 _-]*$/.test(name) && name.length <= 80) return name;
  throw new UsageError(
    `'${name}' can't be the name of a migration: letters, digits, spaces, '-' and '_' are allowed, a letter first.`,
    {
      code: 'bad-migration-name',
      hint: "Give a name such as '--name create-outbox'.",
    },
  );
}

function chooseService({ workspace, config }: CommandContext, name: string | undefined): ServiceConfig {
  const services = resolveServices(workspace, config);
  if (name !== undefined) return serviceNamed(workspace, services, name);
  const writing = services.filter(({ orm }) => orm !== null);
  const service = findOnlyService(workspace, writing.length > 0 ? writing : services);
  if (service === null)
    throw new UsageError('The project has several services with a database.', {
      code: 'service-needed',
      hint: nameOne(services),
    });
  return service;
}
