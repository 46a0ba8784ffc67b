import { platformOf } from '../../adapters/orms.js';
import { keepingAnalyses } from '../../analysis/recent.js';
import { POOL_PLACE, type ServiceConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { isForOutbox } from '../../core/finding.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { withConnection } from '../../check/schema/connection.js';
import { introspect } from '../../check/schema/introspect.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { withFileNames } from '../../outbox-code/node/javascript/convert.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { assertServices, openContext, type CommandContext } from '../context.js';
import { assertRuntimeVersion } from '../runtime-version.js';
import { bundleFolder } from '../../workspace/bundle.js';
import { joinPath } from '../../workspace/paths.js';
import { withExemptions } from '../exemptions.js';
import { wantsCommit } from '../git/flags.js';
import { migrationSummary } from '../git/summaries.js';
import type { MigrationOptions } from '../options.js';
import { saveWithPackage } from '../package/save.js';
import { findUncommittedInit } from '../package/uncommitted-init.js';
import { findOnlyService, nameOne, serviceNamed } from '../service.js';
import { withDeploySteps } from '../update/deploy-steps.js';
import { assertForCollections, flaggedTables } from './flags.js';
import { describeEdits, nextSteps, report } from './report.js';
import { analyseProject, analyserOf } from '../analyse.js';
import { planSetUp, type SetUp } from '../../set-up/add-table/set-up.js';
import { lintChanges } from '../../editing/format.js';
import { runAlerts } from './alerts.js';

/** `outboxify migration outbox|inbox`. The clock is a parameter: the time is part of the migration's name. */
export function runMigration(options: MigrationOptions, clock: () => number = Date.now): Promise<ExitCode> {
  // Up to four steps ask for the analysis.
  return keepingAnalyses(() => addTable(options, clock));
}

async function addTable(options: MigrationOptions, clock: () => number): Promise<ExitCode> {
  const context = await openContext(options);
  assertServices(context);
  assertRuntimeVersion(context);
  if (options.tests === false) context.out.note("'--no-tests' has no effect: the self-test is part of the runtime.");
  const { db, table: role } = options;
  const chosen = await chooseService(context, options.service);
  if (options.with === 'monitoring') return runAlerts(context, options, chosen);
  const setUp = await planSetUp(analyserOf(context), context, chosen, {
    role,
    name: checkedName(options.name),
    now: clock(),
    tool: options.tool ?? null,
    form: options.form,
    pool: checkedPool(options.pool),
    database: options.database,
    isConcurrent: options.concurrently === true,
    isUpgrade: options.upgrade === true,
    isManual: options.manual === true,
    isNamed: options.tableName !== undefined,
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
    next: withFileNames(
      nextSteps(role, plan, service, { isOnlyService, outcome }),
      codeStyleOf(context.workspace, service),
    ),
  });
  const hasConflict = outcome.reasons.some((reason) => reason.code === 'conflict');
  return outcome.outcome === 'refused' || hasConflict ? exitCode.findings : exitCode.ok;
}

async function save(context: CommandContext, options: MigrationOptions, setUp: SetUp): Promise<ChangeOutcome> {
  const { service, plan, changes, dependency, packageNotes, compilerNotes, followUps, otherNotes } = setUp;
  const earlier = wantsCommit(options) && changes.length > 0 ? await findUncommittedInit(context) : [];
  const summary = migrationSummary(options.table, service.name, {
    change: plan.isThere ? (plan.altersTable === true ? 'update' : 'none') : 'add',
    howToMigrate: plan.howToMigrate,
    edits: (quote) => describeEdits(plan, service, quote),
    notes: [...packageNotes, ...compilerNotes].map(({ message }) => message),
    configFile: earlier.length === 0 ? undefined : context.configFile,
    runtime:
      plan.code.length > 0 && platformOf(service) === 'symfony' ? joinPath(service.root, bundleFolder) : undefined,
  });
  const toDo = [...(summary.toDo ?? []), ...[...compilerNotes, ...otherNotes].map(({ message }) => message)];
  const saved = await saveWithPackage(
    context,
    { ...options, isLinted: true },
    {
      changes: await withExemptions(context, await lintChanges(context.workspace, changes)),
      description: withDeploySteps({ ...summary, toDo }, followUps),
      packings: dependency === null ? [] : [dependency],
      earlier,
    },
  );
  return { ...saved, reasons: [...packageNotes, ...saved.reasons, ...compilerNotes, ...followUps, ...otherNotes] };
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

function checkedPool(pool: string | undefined): string | undefined {
  if (pool === undefined || POOL_PLACE.test(pool)) return pool;
  throw new UsageError(`'--pool' takes a file and an expression in it, and got '${pool}'.`, {
    code: 'option-not-possible',
    hint: "Give both with a '#' between them, as in --pool 'src/db.ts#database.getPool()'.",
  });
}

async function chooseService(context: CommandContext, name: string | undefined): Promise<ServiceConfig> {
  const { workspace, config } = context;
  const services = resolveServices(workspace, config);
  if (name !== undefined) return serviceNamed(workspace, services, name);
  const writing = services.filter(({ orm }) => orm !== null);
  const candidates = writing.length > 0 ? writing : services;
  const findPublishing = async (): Promise<ServiceConfig | null> => {
    const { findings } = (await analyseProject(context)).result;
    const owners = new Set(findings.filter(isForOutbox).map(({ handler }) => serviceOf(services, handler.file)));
    return findOnlyService(workspace, candidates, (each) => owners.has(each));
  };
  const service = findOnlyService(workspace, candidates, () => true) ?? (await findPublishing());
  if (service === null)
    throw new UsageError('The project has several services.', {
      code: 'service-needed',
      hint: nameOne(services),
    });
  return service;
}
