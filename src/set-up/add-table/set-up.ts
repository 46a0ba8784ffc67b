// Plans all that `migration` changes: the migration itself, the code, the join, the runtime's package and the configuration.
import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { formatEntries, formatNewChanges, formatNewFiles } from '../../editing/format.js';
import { checkNewFiles } from '../../editing/types-check.js';
import { findOldLibraries, findOldPlatform, findOpenNodeRange } from '../../outbox-code/node/floor.js';
import {
  hasGeneratedCode,
  readGenerated,
  tablesOf,
  writeGenerated,
  type GeneratedCode,
} from '../../workspace/generated.js';
import { isInFolder } from '../../workspace/paths.js';
import { serviceOf, resolveServices } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { chain, withChanges } from '../../workspace/changes.js';
import { recordFiles } from '../update/record.js';
import { withEntry } from './entry.js';
import { noteSharedDatabase } from './shared-database.js';
import { hasOpenOrm, withWrittenOrms } from './written-orm.js';
import { configuredName, findFreeName } from './free-name.js';
import { withJoin } from './join.js';
import { withListedMigrations } from './migration-lists.js';
import { withInboxPurge, withRecovery } from './recovery.js';
import { planMigration, type MigrationPlan, type MigrationRequest } from './plan.js';
import { planDependency, type Dependency } from '../package/runtime-dependency.js';
import { checkSymfonyCode } from './symfony.js';
import { planTenants } from './tenants.js';
import { findUntriedVersions } from './untried-versions.js';
import { checkMysqlVersion } from './old-mysql.js';
import { withOrmDependency } from './orm-dependency.js';
import type { Analyser, Project } from '../project.js';
import { keepAnswers, differing } from './answers.js';
import { ownSchema, wouldRename, wouldMove } from './table-names.js';
import type { Dialect, TableRole } from '../../sql/tables.js';
import type { Finding } from '../../core/finding.js';
import { planOrmSchema } from './orm-schema.js';

export interface SetUpProject extends Project {
  readonly configFile: string;
}

/** What the user asks for. */
export interface SetUpWishes extends Pick<
  MigrationRequest,
  'role' | 'name' | 'now' | 'tool' | 'isConcurrent' | 'isUpgrade' | 'isManual'
> {
  readonly form: ServiceConfig['form'];
  readonly pool: ServiceConfig['pool'];
  readonly database: Dialect | undefined;
  /** True if the user names the table, which may then be one of the service's own. */
  readonly isNamed: boolean;
  /** True if the changes will be written. Only then is the code recorded. */
  readonly isWritten: boolean;
  /** Returns the settings of the service's tables that are to differ from the known ones. */
  changedTables(service: ServiceConfig, known: TablesConfig): Partial<TablesConfig>;
  /** Reads the table from the user's database, if one was named. */
  readLive?: ((tables: TablesConfig) => Promise<{ dialect: Dialect; table: MigrationRequest['live'] }>) | undefined;
}

export interface SetUp {
  readonly service: ServiceConfig;
  readonly isOnlyService: boolean;
  readonly plan: MigrationPlan;
  /** If there are any, there are no changes. */
  readonly refusals: readonly Reason[];
  readonly changes: readonly Change[];
  /** Set if the service gets the runtime's package with these changes. */
  readonly dependency: Dependency | null;
  /** Says so. */
  readonly packageNotes: readonly Reason[];
  /** Problems with the project's compiler. */
  readonly compilerNotes: readonly Reason[];
  /** Notes that may bear on the deployment. */
  readonly followUps: readonly Reason[];
  readonly otherNotes: readonly Reason[];
}

const UNCHECKED: Reason = {
  code: 'types-unchecked',
  message: 'The types of the generated code were not checked. Compile once your dependencies are installed.',
};

export async function planSetUp(
  analyser: Analyser,
  project: SetUpProject,
  chosen: ServiceConfig,
  wishes: SetUpWishes,
): Promise<SetUp> {
  const written = await withWrittenOrm(analyser, project, chosen);
  const { workspace, config } = project;
  const { form, pool, database, isWritten } = wishes;
  const answers = { ...(form === undefined ? {} : { form }), ...(pool === undefined ? {} : { pool }) };
  const service = form === undefined && pool === undefined ? written : { ...written, ...answers };
  const known = tablesOf(config, readGenerated(workspace, service));
  const given = wishes.changedTables(service, known);
  const named = { ...wishes, workspace, config: { ...config, tables: { ...known, ...given } }, service };
  const free = wishes.isNamed
    ? configuredName
    : findFreeName({
        ...named,
        database: database ?? null,
        live: (await wishes.readLive?.(named.config.tables))?.table ?? null,
      });
  const asked = { ...given, ...free.tables };
  // What has the default name is then no table of ours.
  const before =
    Object.keys(free.tables).length === 0 ? config : { ...config, tables: { ...config.tables, ...free.tables } };
  const onDatabase = { ...service, database: database ?? service.database };
  const isThere = (role: TableRole): boolean =>
    planMigration({
      ...wishes,
      workspace,
      config: before,
      service,
      role,
      database: database ?? null,
      live: null,
      isUpgrade: false,
    }).isThere;
  const ofOrm =
    (asked.schema ?? known.schema) === null
      ? planOrmSchema(project, onDatabase, () => isThere('outbox') || isThere('inbox'))
      : { tables: {}, followUps: [] };
  const tenants = planTenants(project, onDatabase, { ...known, ...asked, ...ofOrm.tables });
  const flagged = { ...asked, ...ofOrm.tables, ...tenants.tables };
  const tables = { ...known, ...flagged };
  const live = await wishes.readLive?.(tables);
  const request: MigrationRequest = {
    ...wishes,
    workspace,
    config: { ...config, tables },
    service,
    database: live?.dialect ?? database ?? null,
    live: live?.table ?? null,
  };
  const findings = (): Promise<readonly Finding[]> => findingsOfService(analyser, project, service);
  const planned = planMigration(request);
  const joined = withRecovery(request, await withJoin(analyser, request, planned));
  const listing = await withListedMigrations(request, await withEntry(findings, request, joined));
  const plan = withOrmDependency(request, withInboxPurge(request, listing));
  const symfony = checkSymfonyCode(request, plan);
  const changes = await formatNewChanges(workspace, await formatEntries(workspace, plan.changes));
  const generated = await recordCode({ ...request, workspace: withChanges(workspace, symfony.changes) }, plan);
  const writesCode = plan.code.length > 0 && plan.changes.length > 0;
  const isForNode = writesCode && platformOf(service) === 'node';
  const getsPackage = isForNode && !hasGeneratedCode(workspace, service);
  const dependency = getsPackage ? planDependency(withChanges(workspace, changes), service) : null;
  const toKeep = Object.keys(flagged).length === 0 ? {} : differing(tables, config.tables);
  const mysql = checkMysqlVersion(workspace, { ...service, database: plan.database ?? service.database });
  const refusals = [
    ...mysql.refusals,
    ...plan.refusals,
    ...tenants.refusals,
    ...(isForNode ? findOldPlatform(workspace, service) : []),
    ...(isForNode ? findOldLibraries(workspace, { ...service, database: plan.database }) : []),
    ...symfony.refusals,
    ...wouldRename(project, service, toKeep),
    ...wouldMove(
      flagged,
      (role) => planMigration({ ...request, role, live: null, isUpgrade: false, config: before }).isThere,
    ),
  ];
  // By default the join says which form a service has, so that several can be set up at once without a change of the configuration.
  const fields = {
    ...(service.orm === chosen.orm ? {} : { orm: service.orm }),
    ...(database === undefined || database === service.database ? {} : { database }),
    ...(form === undefined || form === chosen.form ? {} : { form }),
    ...(service.pool === undefined || service.pool === chosen.pool ? {} : { pool: service.pool }),
  };
  const listed = resolveServices(workspace, config);
  const among = [...new Set([...listed, chosen])];
  // A scan recognises the generated code only of a service that it knows.
  const isKnown = listed.includes(chosen) || plan.code.length === 0;
  const kept = keepAnswers(project, {
    tables: toKeep,
    service: isKnown && Object.keys(fields).length === 0 ? null : { name: service.name, fields, among },
  });
  const packageNotes = dependency === null ? [] : [describePackage(service, dependency)];
  const result = { service, isOnlyService: among.length === 1, plan, refusals, dependency, packageNotes };
  if (refusals.length > 0)
    return {
      ...result,
      refusals: [...refusals, ...free.notes],
      changes: [],
      compilerNotes: [],
      followUps: [],
      otherNotes: [],
    };
  const records = isWritten && generated !== null ? [writeGenerated(workspace, service, generated)] : [];
  const withPackage = withChanges(workspace, dependency?.changes ?? []);
  if (isForNode) analyser.progress('Checking types…');
  const typeErrors = checkNewFiles(withPackage, changes, service.outbox);
  analyser.progress(null);
  return {
    ...result,
    changes: [
      ...symfony.changes,
      ...chain(changes, dependency?.changes ?? []),
      ...(await formatNewChanges(workspace, [...kept.changes, ...records])),
    ],
    compilerNotes: describeTypeErrors(typeErrors ?? []),
    followUps: [
      ...(dependency?.advice === undefined ? [] : [{ code: 'dependency-added', message: dependency.advice }]),
      ...plan.followUps,
      ...(isForNode && !plan.followUps.some(({ code }) => code === 'pool-shared')
        ? noteSharedDatabase(project, service, wishes.role)
        : []),
      ...ofOrm.followUps,
      ...tenants.followUps,
      ...symfony.followUps,
      ...mysql.followUps,
      ...(isForNode ? findOpenNodeRange(workspace, service) : []),
    ],
    otherNotes: [
      ...free.notes,
      ...ownSchema(asked),
      ...kept.followUps,
      ...(writesCode ? findUntriedVersions(workspace, service) : []),
      ...(typeErrors === null ? [UNCHECKED] : []),
    ],
  };
}

function describePackage({ name }: ServiceConfig, { tarball }: Dependency): Reason {
  const source = tarball === null ? '' : `, packed as '${tarball}'`;
  return { code: 'dependency-added', message: `'${name}' gets the runtime as a package${source}.` };
}

async function withWrittenOrm(analyser: Analyser, project: Project, service: ServiceConfig): Promise<ServiceConfig> {
  const services = resolveServices(project.workspace, project.config);
  if (!hasOpenOrm(project.workspace, project.config, service)) return service;
  const { result } = await analyser.analyse(project);
  return withWrittenOrms(project, services, result)[services.indexOf(service)] ?? service;
}

async function findingsOfService(
  analyser: Analyser,
  project: Project,
  service: ServiceConfig,
): Promise<readonly Finding[]> {
  const services = resolveServices(project.workspace, project.config);
  return (await analyser.analyse(project)).result.findings.filter(
    ({ handler: { file } }) =>
      isInFolder(file, service.root) && (serviceOf(services, file) ?? service).name === service.name,
  );
}

function describeTypeErrors([first, ...more]: readonly string[]): Reason[] {
  if (first === undefined) return [];
  const others = more.length === 0 ? '' : ` (and ${more.length} more)`;
  const message = `Your TypeScript rejects the generated code: ${first.replace(/\.$/, '')}${others}. This is a bug of outboxify: report it with your tsconfig.json.`;
  return [{ code: 'type-errors', message }];
}

/** Later templates are merged with what the service makes of this code. */
async function recordCode(
  { workspace, config: { tables }, service }: MigrationRequest,
  { code, database }: MigrationPlan,
): Promise<GeneratedCode | null> {
  if (code.length === 0) return null;
  return recordFiles(workspace, { ...service, database }, { files: await formatNewFiles(workspace, code), tables });
}
