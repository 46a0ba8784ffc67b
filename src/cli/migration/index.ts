import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { shellWord } from '../../core/invocation.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import { formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { isAsRecorded } from '../../editing/same-code.js';
import { checkNewFiles } from '../../editing/types-check.js';
import { withConnection } from '../../check/schema/connection.js';
import { introspect } from '../../check/schema/introspect.js';
import type { TableRole } from '../../sql/tables.js';
import { renderCheck } from '../../scaffold/node/checks.js';
import { codeStyleOf } from '../../scaffold/node/code-style.js';
import { findOldDriver } from '../../scaffold/node/compiler-settings.js';
import { withFileNames } from '../../scaffold/node/javascript/convert.js';
import { planCompiler } from '../../scaffold/node/raise-target.js';
import { renderTests } from '../../generate/update/legacy/flat-tests.js';
import { readGenerated, recordName, tablesOf, writeGenerated, type GeneratedCode } from '../../workspace/generated.js';
import { isInFolder } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { assertServices, openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { saveChanges } from '../git/save.js';
import { migrationSummary } from '../git/summaries.js';
import type { MigrationOptions } from '../options.js';
import { findOnlyService, nameOne, serviceNamed } from '../service.js';
import { withChanges } from '../../workspace/changes.js';
import { withDeploySteps } from '../update/deploy-steps.js';
import { recordFiles } from '../../generate/update/record.js';
import { withEntry } from './entry.js';
import { withExistingCode } from '../../generate/set-up/existing-code.js';
import { assertForCollections, differing, flaggedTables, keepAnswers } from './flags.js';
import { inImportedLayout } from '../../generate/update/legacy/flat-imports.js';
import { analyseProject } from '../analyse.js';
import { hasOpenOrm, withWrittenOrms } from '../../generate/set-up/written-orm.js';
import { withJoin } from './join.js';
import { describeEdits, nextSteps, report } from './report.js';
import { withRecovery } from './recovery.js';
import { planMigration, type MigrationPlan, type MigrationRequest } from '../../generate/set-up/plan.js';
import { checkSymfonyCode } from '../../generate/set-up/symfony.js';
import { planTenants } from '../../generate/set-up/tenants.js';
import { withSlots } from './route-slots.js';
import { findUntriedVersions } from '../../generate/set-up/untried-versions.js';
import { withOrmDependency } from '../../generate/set-up/orm-dependency.js';
import { isRuntimeFile } from '../../workspace/layout.js';
import { findOtherKind } from '../../scaffold/node/runtime-kind.js';
import { renderSymfonyTest } from '../../scaffold/symfony/place.js';
import { usesPackage } from '../../workspace/runtime-package.js';

/** `outboxify migration outbox|inbox`. The clock is a parameter: the time is part of the migration's name. */
export async function runMigration(options: MigrationOptions, clock: () => number = Date.now): Promise<ExitCode> {
  const context = await openContext(options);
  assertServices(context);
  const chosen = chooseService(context, options.service);
  const written = await withWrittenOrm(context, chosen);
  const service = inImportedLayout(
    context.workspace,
    options.form === undefined ? written : { ...written, form: options.form },
  );
  if (service.database === 'mongodb') assertForCollections(options);
  const known = tablesOf(context.config, readGenerated(context.workspace, service));
  const asked = flaggedTables(options, known);
  const tenants = planTenants(
    context,
    { ...service, database: options.database ?? service.database },
    { ...known, ...asked },
  );
  const flagged = { ...asked, ...tenants.tables };
  const tables = { ...known, ...flagged };
  const live =
    options.db === undefined
      ? null
      : await withConnection(options.db, async (connection) => ({
          dialect: connection.dialect,
          table: await introspect(connection, tables, options.table),
        }));
  const request: MigrationRequest = {
    workspace: context.workspace,
    config: { ...context.config, tables },
    service,
    role: options.table,
    name: checkedName(options.name),
    now: clock(),
    tool: options.tool ?? null,
    database: live?.dialect ?? options.database ?? null,
    live: live?.table ?? null,
    isConcurrent: options.concurrently === true,
    isUpgrade: options.upgrade === true,
    isManual: options.manual === true,
  };
  const planned = options.tests === false ? planMigration(request) : withTests(request, planMigration(request));
  const joined = withRecovery(request, await withJoin(context, request, planned));
  const plan = withOrmDependency(request, await withEntry(context, request, joined));
  const toKeep = Object.keys(flagged).length === 0 ? {} : differing(tables, context.config.tables);
  const symfony = checkSymfonyCode(request, plan);
  const code = await withExistingCode(
    request,
    await formatNewChanges(context.workspace, plan.changes),
    await recordCode({ ...request, workspace: withChanges(request.workspace, symfony.changes) }, plan),
  );
  const compiler =
    plan.code.length > 0 && plan.changes.length > 0 && service.orm !== 'doctrine'
      ? planCompiler(context.workspace, service)
      : { changes: [], followUps: [], refusals: [] };
  const refusals = [
    ...plan.refusals,
    ...tenants.refusals,
    ...compiler.refusals,
    ...findOldDriver(context.workspace, service),
    ...findOtherKind(withChanges(context.workspace, code.changes), context.config.services, {
      ...service,
      database: plan.database ?? service.database,
    }),
    ...code.refusals,
    ...symfony.refusals,
    ...wouldRename(context, service, toKeep),
    ...wouldMove(
      flagged,
      (role) => planMigration({ ...request, role, live: null, isUpgrade: false, config: context.config }).isThere,
    ),
  ];
  // By default the join says which form a service has, so that several can be set up at once without a change of the configuration.
  const fields = {
    ...(written.orm === chosen.orm ? {} : { orm: written.orm }),
    ...(options.database === undefined || options.database === service.database ? {} : { database: options.database }),
    ...(options.form === undefined || options.form === chosen.form ? {} : { form: options.form }),
  };
  const listed = resolveServices(context.workspace, context.config);
  const among = [...new Set([...listed, chosen])];
  // A scan recognises the generated code only of a service that it knows.
  const isKnown = listed.includes(chosen) || plan.code.length === 0;
  const kept = keepAnswers(context, {
    tables: toKeep,
    service: isKnown && Object.keys(fields).length === 0 ? null : { name: service.name, fields, among },
  });
  const records =
    options.write === true && code.generated !== null
      ? [writeGenerated(context.workspace, service, code.generated)]
      : [];
  // The compiler reads its options from the disk, where a change of them is not yet.
  const typeErrors =
    options.write === true && refusals.length === 0 && compiler.changes.length === 0
      ? findTypeErrors(context, service, code.changes)
      : [];
  const outcome: ChangeOutcome =
    refusals.length > 0
      ? { outcome: 'refused', reasons: refusals, files: [], patch: '' }
      : {
          ...(await saveChanges(
            context,
            options,
            await withExemptions(context, [
              ...compiler.changes,
              ...symfony.changes,
              ...(await withSlots(context, service, code.changes)),
              ...(await formatNewChanges(context.workspace, [...kept.changes, ...records])),
            ]),
            withDeploySteps(
              migrationSummary(options.table, service.name, {
                isNew: !plan.isThere,
                howToMigrate: plan.howToMigrate,
                edits: (quote) => describeEdits(plan, service, quote),
                notes: [...typeErrors, ...compiler.followUps].map(({ message }) => message),
                runtime: plan.code.length > 0 && !usesPackage(service) ? service.runtime : undefined,
              }),
              [...plan.followUps, ...tenants.followUps, ...symfony.followUps],
            ),
          )),
          reasons: [
            ...typeErrors,
            ...compiler.followUps,
            ...plan.followUps,
            ...tenants.followUps,
            ...symfony.followUps,
            ...code.reasons,
            ...ownSchema(asked),
            ...kept.followUps,
            ...(plan.code.length > 0 && plan.changes.length > 0 ? findUntriedVersions(context.workspace, service) : []),
          ],
        };
  report(context, {
    options,
    service,
    outcome,
    edits: describeEdits(plan, service, (text) => `'${text}'`),
    next: withFileNames(
      nextSteps(options.table, plan, service, { isOnlyService: among.length === 1 }),
      codeStyleOf(context.workspace, service),
    ),
  });
  const hasConflict = outcome.reasons.some((reason) => reason.code === 'conflict');
  return outcome.outcome === 'refused' || hasConflict ? exitCode.findings : exitCode.ok;
}

function findTypeErrors(
  { workspace }: CommandContext,
  { outbox }: ServiceConfig,
  changes: readonly Change[],
): Reason[] {
  const [first, ...more] = checkNewFiles(workspace, changes, outbox);
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
  const message = `Your TypeScript rejects the generated code: ${first.replace(/\.$/, '')}${others}. This is a bug of outboxify: report it with your tsconfig.json.`;
  return [{ code: 'type-errors', message }];
}

/** With a test of the code, for the user's own database; one that is there stays. */
function withTests({ workspace, config, service, role }: MigrationRequest, plan: MigrationPlan): MigrationPlan {
  if (plan.code.length === 0) return plan;
  const target = {
    service: { ...service, database: plan.database },
    tables: config.tables,
    style: codeStyleOf(workspace, service),
  };
  const tests =
    service.orm === 'doctrine'
      ? renderSymfonyTest({ ...target, workspace }, role).filter(
          ({ file }) => !plan.code.some((each) => each.file === file),
        )
      : service.runtime === undefined
        ? renderTests(workspace, target.service, { ...target, role })
        : renderCheck(target, role, plan.code);
  const added = tests
    .filter(({ file }) => workspace.read(file) === null)
    .map(({ file, content }): Change => ({ file, before: null, after: content }));
  return { ...plan, changes: [...plan.changes, ...added], code: [...plan.code, ...tests] };
}

/** Later templates are merged with what the service makes of this code. */
async function recordCode(
  { workspace, config: { tables }, service }: MigrationRequest,
  { code, changes, database }: MigrationPlan,
): Promise<GeneratedCode | null> {
  if (code.length === 0) return null;
  // An older run time gets a table's new name in its text. That is not an edit of the team's.
  const recorded = readGenerated(workspace, service)?.files;
  const renamed = changes.filter(({ file, before }) => before !== null && isRuntimeFile(service, file));
  const extended = renamed
    .filter(({ file, before }) =>
      isAsRecorded(file, recorded?.get(path.posix.relative(service.outbox, file)) ?? '', before ?? ''),
    )
    .map(({ file, after }) => ({ file, content: after ?? '' }));
  const files = await formatNewFiles(workspace, code);
  return recordFiles(withChanges(workspace, renamed), { ...service, database }, { files, tables, extended });
}

/** The schema is that of both tables: a new one would make every command look for those that are there where they are not. */
function wouldMove({ schema }: Partial<TablesConfig>, isThere: (role: TableRole) => boolean): Reason[] {
  const there = schema === undefined ? [] : (['outbox', 'inbox'] as const).filter(isThere);
  return there.length === 0
    ? []
    : [
        {
          code: 'other-schema',
          message: `The ${there.join(' and the ')} would have to move to '${String(schema)}', and no migration is written for that. Move what is there by hand (ALTER TABLE … SET SCHEMA), and name the schema under 'tables' in outboxify.json.`,
        },
      ];
}

/** The tables of a configuration are those of all its services: code that another one has would be brought to names that its database does not have. */
function wouldRename(
  { workspace }: CommandContext,
  { name, root, outbox }: ServiceConfig,
  changed: Partial<TablesConfig>,
): Reason[] {
  if (Object.keys(changed).length === 0) return [];
  const others = workspace
    .files()
    .filter((file) => path.posix.basename(file) === recordName && !isInFolder(file, root) && !isInFolder(file, outbox))
    .map((file) => `'${path.posix.dirname(file)}'`);
  if (others.length === 0) return [];
  return [
    {
      code: 'tables-of-others',
      message: `'tables' in outboxify.json is about all services, and the code in ${others.join(', ')} would have to change with that of '${name}'. Give '${name}' a configuration of its own: run this with '--cwd ${shellWord(root)}', without '--service'.`,
    },
  ];
}

/** Who migrates need not be allowed to make schemas, not even to ask for one that is there. */
function ownSchema({ schema }: Partial<TablesConfig>): Reason[] {
  return schema == null
    ? []
    : [
        {
          code: 'schema-needed',
          message: `The migration does not create '${schema}': make it first if it is not there (CREATE SCHEMA ${schema}).`,
        },
      ];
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

async function withWrittenOrm(context: CommandContext, service: ServiceConfig): Promise<ServiceConfig> {
  const services = resolveServices(context.workspace, context.config);
  if (!hasOpenOrm(context.workspace, context.config, service)) return service;
  const { result } = await analyseProject(context);
  return withWrittenOrms(context, services, result)[services.indexOf(service)] ?? service;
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
