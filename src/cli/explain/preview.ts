import { platformOf } from '../../adapters/orms.js';
import { adviseCommand } from '../../core/advice.js';
import type { Analysis } from '../../analysis/analysis.js';
import type { Config, ServiceConfig } from '../../core/config.js';
import { brokerFindingOf, isForOutbox, type Finding, type Subscriber } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { canLoseEvent } from '../../core/protection.js';
import type { RewriteVerdict } from '../../plan/checklist.js';
import { hasSymfonyCode } from '../../outbox-code/common/php-application.js';
import { MISSING_OUTBOX } from '../../outbox-code/common/php-layout.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import { overlay, type Workspace } from '../../workspace/workspace.js';
import type { CommandContext } from '../context.js';
import { isDatabaseOpen } from '../init/database.js';
import { withWrittenOrms } from '../../set-up/add-table/written-orm.js';
import { withHandlerPackages } from '../../rewrite/engine/handler-packages.js';
import { listCauses } from '../../core/causes.js';
import type { Reason } from '../../core/outcome.js';
import { nameForm } from '../../core/rewrite-record.js';
import type { RewritePreview } from '../../rewrite/execute.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { findOldLibraries } from '../../outbox-code/node/floor.js';
import { planEntry } from '../../outbox-code/node/entry.js';
import { tableExports, hasTableCode, missingTableCode } from '../../outbox-code/node/table-code.js';

/** What the next rewrite of a finding's handler would do. */
export interface Preview extends RewriteVerdict {
  /** Unified diff; empty when it is not possible. */
  readonly patch: string;
}

type HandlerPreview = Preview & Pick<RewritePreview, 'protections' | 'record'>;

export type PreviewOf = (finding: Finding) => Preview;

export interface Previews extends PreviewOf {
  /** Returns the project as the previews see it, after the set-up that a finding's service lacks. */
  inputFor(finding: Finding): RewriteInput;
}

/** True if a crash can lose the event of a finding, and no rewrite changes that. */
export function isUnprotected(finding: Finding, { protection, reasons }: Preview): boolean {
  if (finding.stage !== 'legacy') return canLoseEvent(finding.protection);
  return isForOutbox(finding) && (canLoseEvent(protection) || reasons.some(({ code }) => code !== 'no-outbox'));
}

/**
 * Asks the rewrite for each finding that is shown. Where the tables' code is not there yet, the answer is what the
 * rewrite would do once it is, with that as a reason. Loaded here, so that a plain scan need not wait for it.
 * The rewrites of PHP among `toVerify` are also verified, which takes another analysis for each.
 */
export async function createPreview(
  analysis: Analysis,
  { workspace, config, hasPatch = true }: Pick<CommandContext, 'workspace' | 'config'> & { hasPatch?: boolean },
  toVerify: readonly Finding[] = [],
  onProgress?: RewriteInput['onProgress'],
): Promise<Previews> {
  const { previewRewrite } = await import('../../rewrite/execute.js');
  const { services, assumed } = expectServices(analysis, { workspace, config });
  const complete: Config = { ...config, services };
  const withNodeCode = await addNodeCode(
    workspace,
    { ...config, services: reachedServices(services, analysis) },
    'outbox',
  );
  const { workspace: withOutbox, obstacles } = await addSymfonyCode(withNodeCode, complete, 'outbox');
  const failures = await verifyPhp({ analysis, workspace: withOutbox, config: complete, onProgress }, toVerify);
  const { neededFlags } = await import('../../set-up/add-table/command.js');
  const { expectJoins } = await import('./future-join.js');
  const expectJoin = expectJoins({ analysis, workspace, config: complete }, withOutbox);
  const flags = new Map<ServiceConfig, readonly string[]>();
  const flagsOf = (service: ServiceConfig): readonly string[] => {
    const found =
      flags.get(service) ??
      neededFlags({
        workspace,
        config,
        service: assumed.get(service) ?? service,
        role: 'outbox',
        tool: null,
        database: null,
      });
    flags.set(service, found);
    return found;
  };
  const setUpRefusalsOf = await expectSetUp({ workspace, config }, 'outbox');
  const { findStatedCauses } = await import('../../rewrite/stated-causes.js');
  const statedCausesOf = await findStatedCauses({ analysis, workspace, config });
  /** One rewrite takes all findings of a handler. */
  const known = new Map<string, HandlerPreview>();
  const previewOf = (finding: Finding): HandlerPreview => {
    const service = serviceOf(services, finding.handler.file);
    // A handler outside all services is planned for the first one.
    expectJoin(service ?? services[0] ?? null);
    const { needsNoOutbox = false, ...planned } = previewRewrite(
      { analysis, workspace: withOutbox, config: complete },
      finding,
      {},
      hasPatch,
    );
    if (!service) return planned;
    const isOfPhp = isPhp(finding.handler.file);
    const hasCode = isOfPhp ? hasSymfonyCode(workspace, service, 'outbox') : hasTableCode(workspace, service, 'outbox');
    const stops =
      (isOfPhp && !needsNoOutbox ? obstacles.get(service) : undefined) ??
      (planned.possible ? failures.get(keyOf(finding)) : undefined);
    if (stops !== undefined) return { possible: false, reasons: stops, patch: '' };
    if (hasCode || needsNoOutbox) return planned;
    const refusals = isOfPhp ? [] : setUpRefusalsOf(service);
    if (refusals.length > 0) return withRefusals(planned, refusals);
    const onlyAsks = isOfPhp && planned.reasons.length === 0;
    if (!planned.possible && !(onlyAsks && service.database === null)) return planned;
    if (service.database === null) {
      const message = `The database of '${service.name}' is not known, so its outbox cannot be generated. Set 'database' of the service in outboxify.json.`;
      return { possible: false, reasons: [{ code: 'database-unsupported', message }], patch: '' };
    }
    const missing = isOfPhp ? MISSING_OUTBOX : missingTableCode(service, 'outbox');
    const command = ['migration', 'outbox', '--service', service.name, ...flagsOf(service), '--write'];
    const { message } = adviseCommand(`${missing}.`, command, ' first');
    return {
      ...planned,
      reasons: [{ code: 'no-outbox', message: assumed.has(service) ? `${message} ${ASSUMED}` : message, command }],
    };
  };
  const preview = (finding: Finding): Preview => {
    const isShared = isPhp(finding.handler.file) || brokerFindingOf(analysis.result.findings, finding) !== undefined;
    const key = isShared ? keyOf(finding) : finding.id;
    const own = selectFinding(
      known.getOrInsertComputed(key, () => previewOf(finding)),
      finding,
    );
    return finding.protection === undefined ? own : { ...own, causes: statedCausesOf(finding) };
  };
  const inputFor = ({ handler }: Finding): RewriteInput => {
    expectJoin(serviceOf(services, handler.file) ?? services[0] ?? null);
    return { analysis, workspace: withOutbox, config: complete };
  };
  return Object.assign(preview, { inputFor });
}

/** Returns what the preview of a handler says of one of its findings. */
function selectFinding({ protections, record, ...found }: HandlerPreview, { id }: Finding): Preview {
  const own = found.protection === undefined ? undefined : protections?.[id];
  // A helper's message in the same scope is no finding of this handler, but lowers what its patch states.
  const isLowered = !Object.values(protections ?? {}).some((each) => each === found.protection);
  const protection = own === undefined || isLowered ? found.protection : own;
  if (record === undefined || protection === undefined)
    return protection === undefined ? found : { ...found, protection };
  const alike = record.messages.filter((each) => each.protection === protection);
  const ofFinding = alike.filter(({ finding }) => finding === id);
  const causes = listCauses(ofFinding.length > 0 ? ofFinding : alike);
  return { ...found, protection, causes, form: nameForm(record) };
}

const ASSUMED = "The service's database was not found, so this assumes PostgreSQL: 'outboxify init' asks for it.";

interface Expected {
  readonly services: readonly ServiceConfig[];
  /** For each service whose database is only assumed, the service as it was detected. */
  readonly assumed: ReadonlyMap<ServiceConfig, ServiceConfig>;
}

/** Returns the services as set-up will leave them. A database that it has yet to ask for counts as PostgreSQL. */
function expectServices(
  analysis: Analysis,
  { workspace, config }: Pick<CommandContext, 'workspace' | 'config'>,
): Expected {
  const assumed = new Map<ServiceConfig, ServiceConfig>();
  const detected = withWrittenOrms({ workspace, config }, resolveServices(workspace, config), analysis.result);
  const services = withHandlerPackages(workspace, detected, analysis).map((service) => {
    if (!isDatabaseOpen(workspace, service)) return service;
    if ((platformOf(service) === 'symfony' ? hasSymfonyCode : hasTableCode)(workspace, service, 'outbox'))
      return service;
    const expected: ServiceConfig = { ...service, database: 'postgresql' };
    assumed.set(expected, service);
    return expected;
  });
  return { services, assumed };
}

/** Returns the services that the findings run through. No plan needs the generated code of another. */
function reachedServices(services: readonly ServiceConfig[], { result }: Analysis): readonly ServiceConfig[] {
  const places = result.findings.flatMap(({ handler, publish, writes }) => [
    handler,
    ...[publish, ...writes].flatMap((effect) => [effect, ...effect.path]),
  ]);
  const files = new Set(places.map(({ span }) => span.file));
  const folders = new Set([...files].map((file) => (serviceOf(services, file) ?? services[0])?.outbox));
  return services.filter(({ outbox }) => folders.has(outbox));
}

function keyOf({ handler }: Finding): string {
  return `${handler.file}:${handler.span.start}`;
}

/** Returns, by handler, why `rewrite` would refuse. */
async function verifyPhp(
  input: RewriteInput,
  findings: readonly Finding[],
): Promise<ReadonlyMap<string, readonly Reason[]>> {
  const { prepareRewrite } = await import('../../rewrite/execute.js');
  const { findingsOfHandler } = await import('../../rewrite/planner.js');
  const failures = new Map<string, readonly Reason[]>();
  for (const [key, finding] of new Map(findings.map((each) => [keyOf(each), each]))) {
    if (!isPhp(finding.handler.file)) continue;
    const all = findingsOfHandler(input.analysis, finding) ?? [finding];
    const { reasons } = await prepareRewrite(input, all, finding.stage === 'legacy' ? 'dual-publish' : 'outbox-only');
    if (reasons.length > 0) failures.set(key, reasons);
  }
  return failures;
}

/** Asks for each subscriber whether its inbox can be put in. Where the inbox's code is not there yet, the answer is as if it were. */
export async function createInboxPreview(
  analysis: Analysis,
  { workspace, config }: Pick<CommandContext, 'workspace' | 'config'>,
): Promise<(subscriber: Subscriber) => RewriteVerdict> {
  const { previewInbox } = await import('../../rewrite/execute.js');
  const { services } = expectServices(analysis, { workspace, config });
  const { workspace: withInbox, obstacles } = await addAllCode(workspace, { ...config, services });
  const { expectJoins } = await import('./future-join.js');
  const expectJoin = expectJoins({ analysis, workspace, config: { ...config, services } }, withInbox);
  const setUpRefusalsOf = await expectSetUp({ workspace, config }, 'inbox');
  return (subscriber) => {
    const service = serviceOf(services, subscriber.file);
    expectJoin(service);
    const stops = service !== null && isPhp(subscriber.file) ? obstacles.get(service) : undefined;
    if (stops !== undefined) return { possible: false, reasons: stops };
    const planned = previewInbox({ analysis, workspace: withInbox, config: { ...config, services } }, subscriber);
    if (service === null || platformOf(service) === 'symfony' || hasTableCode(workspace, service, 'inbox'))
      return planned;
    return withRefusals(planned, setUpRefusalsOf(service));
  };
}

/** The ORMs whose schema has to get the table too, which not every schema can. */
const WITH_SCHEMA = /^(?:prisma|drizzle|mikro-orm)$/;

/** Returns a function that tells why `migration` would refuse a Node service, given the flags that it asks for. */
async function expectSetUp(
  { workspace, config }: Pick<CommandContext, 'workspace' | 'config'>,
  role: 'outbox' | 'inbox',
): Promise<(service: ServiceConfig) => readonly Reason[]> {
  const { completions } = await import('../../set-up/add-table/command.js');
  const { findOldPlatform } = await import('../../outbox-code/node/floor.js');
  const { planMigration } = await import('../../set-up/add-table/plan.js');
  const { findTenantRefusals } = await import('../../set-up/add-table/tenants.js');
  const { withFreeName } = await import('../../set-up/add-table/free-name.js');
  const { planOrmSchema } = await import('../../set-up/add-table/orm-schema.js');
  return oncePerObject((service: ServiceConfig) => {
    const hasSchema = WITH_SCHEMA.test(service.orm ?? '') && service.database !== 'mongodb';
    const ofOrm =
      hasSchema && config.tables.schema === null && planOrmSchema({ workspace, config }, service, () => false);
    const expected = ofOrm === false ? config : { ...config, tables: { ...config.tables, ...ofOrm.tables } };
    const plain = { workspace, config: expected, service, role, tool: null, database: null };
    const [request] = hasSchema ? completions({ ...plain, config: withFreeName(plain) }) : [];
    const plan = request && planMigration({ ...request, name: null, now: Date.now(), live: null, isConcurrent: false });
    // A file in the way only needs another 'outbox' folder, and says nothing about the handler.
    const ofSchema = plan?.refusals.filter(({ code }) => code !== 'file-exists') ?? [];
    return [
      ...(hasCodeFor(service) ? findOldPlatform(workspace, service) : []),
      ...(hasCodeFor(service) ? findOldLibraries(workspace, service) : []),
      ...findTenantRefusals({ workspace, config }, service),
      ...ofSchema,
    ];
  });
}

/** While `migration` refuses the service, no edit of a handler would help, so its own reasons are left out. */
function withRefusals(planned: Preview, refusals: readonly Reason[]): Preview {
  return refusals.length === 0 ? planned : { possible: false, reasons: refusals, patch: '' };
}

interface WithCode {
  readonly workspace: Workspace;
  /** Why a PHP service cannot get the code. */
  readonly obstacles: ReadonlyMap<ServiceConfig, readonly Reason[]>;
}

async function addAllCode(workspace: Workspace, config: Config): Promise<WithCode> {
  return addCode((await addCode(workspace, config, 'outbox')).workspace, config, 'inbox');
}

async function addCode(workspace: Workspace, config: Config, role: 'outbox' | 'inbox'): Promise<WithCode> {
  return addSymfonyCode(await addNodeCode(workspace, config, role), config, role);
}

async function addSymfonyCode(workspace: Workspace, config: Config, role: 'outbox' | 'inbox'): Promise<WithCode> {
  const missing = config.services.filter(
    (service) => platformOf(service) === 'symfony' && !hasSymfonyCode(workspace, service, role),
  );
  if (missing.length === 0) return { workspace, obstacles: new Map() };
  const { planPhpSetup } = await import('./php-setup.js');
  const setups = missing.map((service) => ({ service, ...planPhpSetup(workspace, config, service, role) }));
  return {
    workspace: overlay(
      workspace,
      new Map(setups.flatMap(({ changes }) => changes.map(({ file, after }) => [file, after]))),
    ),
    obstacles: new Map(setups.flatMap(({ service, obstacle }) => (obstacle === null ? [] : [[service, [obstacle]]]))),
  };
}

async function addNodeCode(
  workspace: Workspace,
  { services, tables }: Config,
  role: 'outbox' | 'inbox',
): Promise<Workspace> {
  const missing = services.filter((service) => hasCodeFor(service) && !hasTableCode(workspace, service, role));
  if (missing.length === 0) return workspace;
  const { renderServiceFiles } = await import('../../outbox-code/node/support-files.js');
  const files = missing.flatMap((service) => renderServiceFiles(workspace, service, tables, []));
  const texts = new Map<string, string | null>(files.map(({ file, content }) => [file, content]));
  for (const service of missing)
    for (const { file, after } of planEntry(workspace, service, tableExports(service, role))) texts.set(file, after);
  return overlay(workspace, texts);
}
