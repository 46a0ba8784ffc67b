import { platformOf } from '../adapters/orms.js';
import type { SavingFlag } from '../core/invocation.js';
import type { Config, ServiceConfig } from '../core/config.js';
import type { Subscriber } from '../core/finding.js';
import type { ScanResult } from '../core/report.js';
import { withMigrations } from '../set-up/migrations/detect.js';
import { createsTable, migrationsIn } from '../set-up/migrations/existing.js';
import { createsCollection } from '../set-up/migrations/mongodb.js';
import type { MigrationSource } from '../set-up/migrations/tool.js';
import { parseCommitCounts, type CommitCount } from '../ops/commit-notes.js';
import type { TableRole } from '../sql/tables.js';
import { extensionOf, outboxLanguage } from '../outbox-code/common/language.js';
import { readRecovery } from '../outbox-code/node/recovery.js';
import type { RouteEntry } from '../outbox-code/node/routes.js';
import { readServiceRecovery, type ServiceRecovery } from '../set-up/relay/service-recovery.js';
import { readRepeat, type Repeat } from '../set-up/relay/settings.js';
import { findSymfonyObstacle, hasSymfonyCode } from '../outbox-code/common/php-application.js';
import { hasSymfonyRelay } from '../outbox-code/symfony/recovery.js';
import type { EvidenceRecord } from '../workspace/evidence.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import { resolveServices, serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import type { ConsumerFigures, Figures, OutboxFigures } from '../ops/figures.js';
import type { ConnectorProblem } from './connector-needs.js';
import { hasConnector, readConnector, type ConnectorFacts } from './connector.js';
import { findDiscards, type Discard } from './discards.js';
import { handlersOf, mailHandlersOf, type HandlerState } from './handlers.js';
import { toQueuedMails, type QueuedMail } from './mails.js';
import { findMissingIds, type MissingId } from './missing-ids.js';
import { findMissingRoutes, type MissingRoute } from './missing-routes.js';
import type { ProofState } from './proofs.js';
import { readStoredRoutes } from './route-subscribers.js';
import { findUnconfirmedRoutes, type UnconfirmedRoute } from './unconfirmed-routes.js';
import { withHandlerPackages } from '../rewrite/engine/handler-packages.js';
import { hasTableCode } from '../outbox-code/node/table-code.js';
import { findConsumers } from '../core/consumers.js';

/** What the code of a service shows of one table. */
export interface TableFacts {
  /** The migration that creates it; null: there is none. */
  readonly migration: string | null;
  /** Whether the generated code beside it is there. */
  readonly hasCode: boolean;
  /** Set on MongoDB. */
  readonly isCollection?: true;
}

export interface ServiceFacts {
  readonly config: ServiceConfig;
  /** Why the generated PHP would not run in it, as the end of a sentence. */
  readonly obstacle?: string;
  readonly outbox: TableFacts;
  readonly inbox: TableFacts;
  /** Of its generated code; missing: `.ts`. */
  readonly extension?: '.ts' | '.js';
  /** What `migration` needs besides `--service`, such as ` --tool sql`. */
  readonly migrationFlags?: string;
  /** Whether it has a relay: a process, or the service itself. */
  readonly hasRelay: boolean;
  /** What its relay or connector repeats, or what a new relay would. */
  readonly repeat: Repeat;
  readonly recovery: ServiceRecovery | null;
  readonly routes: readonly RouteEntry[];
  /** The types that its Debezium connector delivers; missing: it has none. */
  readonly connectorTypes?: readonly string[] | undefined;
  readonly connectorProblems?: readonly ConnectorProblem[] | undefined;
  /** Its handlers that call `discard`. */
  readonly discards?: readonly Discard[];
  readonly unconfirmedRoutes: readonly UnconfirmedRoute[];
  readonly missingRoutes: readonly MissingRoute[];
  /** Its handlers with a dual write or an outbox. */
  readonly handlers: readonly HandlerState[];
  readonly subscribers: readonly Subscriber[];
}

/** All that plan, gates, status and wizard decide by. */
export interface ProjectFacts {
  /** How the commands that a gate names keep their changes. Missing: `--write`. */
  readonly saving?: SavingFlag;
  readonly services: readonly ServiceFacts[];
  /** Most painful first. */
  readonly handlers: readonly HandlerState[];
  /** The findings that are changed by hand. No stage or gate reads them. */
  readonly mails: readonly QueuedMail[];
  /** Those of this repository. A handler's own list also has the external ones. */
  readonly subscribers: readonly Subscriber[];
  /** Those of other repositories. */
  readonly externalSubscribers: readonly Subscriber[];
  /** `--subscribers` and its files, if the flag was given: suggested commands that have a gate must repeat it. */
  readonly subscriberArgs: readonly string[];
  /** The messages that reach a subscriber without an id, which its inbox cannot tell from a copy. */
  readonly missingIds: readonly MissingId[];
  /** How the inbox table names each subscriber. */
  readonly consumers: ReadonlyMap<Subscriber, string>;
  readonly evidence: readonly EvidenceRecord[];
  /** The results of `prove` and `crash`. No gate reads them. */
  readonly proofs?: ReadonlyMap<HandlerState, ProofState>;
  /** What databases said just now, by service. */
  readonly figures: ReadonlyMap<string, Figures>;
  /** Milliseconds; what is older than a week is no evidence of how a relay does. */
  readonly now: number;
}

export interface FactsInput {
  readonly workspace: Workspace;
  readonly config: Config;
  readonly result: ScanResult;
  readonly evidence: readonly EvidenceRecord[];
  readonly figures?: ReadonlyMap<string, Figures>;
  readonly externalSubscribers?: readonly Subscriber[];
  readonly subscriberFiles?: readonly string[] | undefined;
  readonly migrationFlags?: (service: ServiceConfig) => string;
  readonly now: number;
}

export function factsOf({
  workspace,
  config,
  result,
  evidence,
  figures = new Map(),
  externalSubscribers = [],
  subscriberFiles = [],
  migrationFlags,
  now,
}: FactsInput): ProjectFacts {
  const services = withHandlerPackages(workspace, resolveServices(workspace, config), { result });
  const handlers = handlersOf({ ...result, subscribers: [...result.subscribers, ...externalSubscribers] }, services);
  return {
    services: services.map((service) => ({
      config: service,
      ...obstacleFacts(workspace, service),
      outbox: tableFacts(workspace, config, { service, role: 'outbox' }),
      inbox: tableFacts(workspace, config, { service, role: 'inbox' }),
      extension: extensionOf(outboxLanguage(workspace, service)),
      migrationFlags: migrationFlags?.(service) ?? '',
      hasRelay: hasRelay(workspace, service),
      repeat: hasConnector(workspace, service) ? 'all' : readRepeat(workspace, service, hasRelay(workspace, service)),
      recovery: readServiceRecovery(workspace, service),
      routes: readStoredRoutes(workspace, service, result),
      ...toConnectorFields(readConnector(workspace, service, services)),
      discards: findDiscards(
        workspace,
        handlers.filter((handler) => handler.service === service.name),
      ),
      unconfirmedRoutes: findUnconfirmedRoutes(workspace, service),
      missingRoutes: findMissingRoutes(workspace, service, { stored: result.stored ?? [], services }),
      handlers: handlers.filter((handler) => handler.service === service.name),
      subscribers: result.subscribers.filter(({ file }) => serviceOf(services, file)?.name === service.name),
    })),
    handlers,
    mails: mailHandlersOf(result, services).flatMap(toQueuedMails),
    subscribers: result.subscribers,
    externalSubscribers,
    subscriberArgs: subscriberFiles.length === 0 ? [] : ['--subscribers', ...subscriberFiles],
    missingIds: findMissingIds({ workspace, config }, result, [...result.subscribers, ...externalSubscribers]),
    evidence,
    figures,
    now,
    consumers: new Map(
      result.subscribers.map((subscriber) => [
        subscriber,
        consumerIn(workspace, subscriber, result) ??
          `${serviceOf(services, subscriber.file)?.name ?? ''}.${subscriber.name}`,
      ]),
    ),
  };
}

export function hasRelay(workspace: Workspace, service: ServiceConfig): boolean {
  return (
    hasSymfonyRelay(workspace, service) ||
    readRecovery(workspace, service)?.relay === 'inside' ||
    workspace.files().some((file) => isInFolder(file, joinPath(service.outbox, 'relay')))
  );
}

/** The name that a subscriber's own code gives to its inbox, by whoever wrote it. Null: it gives none, or not as a text. */
function consumerIn(
  workspace: Workspace,
  { file, span, forwardsTo, branches = [] }: Subscriber,
  { stored = [] }: ScanResult,
): string | null {
  const text = workspace.read(file) ?? '';
  // Only the branch of a stored job gets copies.
  const storedJobs = stored.flatMap(({ jobs = [] }) => jobs);
  const fed = branches.filter(({ jobs }) => jobs.some((job) => storedJobs.includes(job))).map((each) => each.span);
  return (
    [...fed, span, forwardsTo?.span ?? span].flatMap(({ start, end }) => findConsumers(text.slice(start, end)))[0] ??
    null
  );
}

function obstacleFacts(workspace: Workspace, service: ServiceConfig): Pick<ServiceFacts, 'obstacle'> {
  const lacksCode = platformOf(service) === 'symfony' && !hasSymfonyCode(workspace, service, 'outbox');
  const obstacle = lacksCode ? findSymfonyObstacle(workspace, service) : null;
  return obstacle === null ? {} : { obstacle };
}

function tableFacts(
  workspace: Workspace,
  { tables }: Config,
  { service, role }: { readonly service: ServiceConfig; readonly role: TableRole },
): TableFacts {
  const directory = withMigrations(service, workspace).migrations?.directory;
  const sources = directory === undefined ? [] : migrationsIn(workspace, directory);
  const migration =
    service.database === 'mongodb'
      ? findCollectionScript(workspace, service, tables[role])
      : sources.find((source) => createsTable(source, tables[role]));
  const hasCode =
    platformOf(service) === 'symfony'
      ? hasSymfonyCode(workspace, service, role)
      : hasTableCode(workspace, service, role);
  return { migration: migration?.file ?? null, hasCode, ...(service.database === 'mongodb' && { isCollection: true }) };
}

/** A collection is made by a migration of migrate-mongo, or by a function that the service calls when it starts. */
function findCollectionScript(
  workspace: Workspace,
  { root, outbox }: ServiceConfig,
  name: string,
): MigrationSource | undefined {
  return workspace
    .files()
    .filter((file) => isInFolder(file, outbox) || (isInFolder(file, root) && /migrat/i.test(file)))
    .filter((file) => /\.[cm]?[jt]s$/.test(file))
    .map((file) => ({ file, text: workspace.read(file) ?? '' }))
    .find((source) => createsCollection(source, name));
}

export function serviceFacts(facts: ProjectFacts, name: string): ServiceFacts | null {
  return facts.services.find(({ config }) => config.name === name) ?? null;
}

/** Types of events that a service stores and does not publish anywhere itself: nothing but a relay delivers them. */
export function typesForRelay(facts: ProjectFacts, service: string): readonly string[] {
  const handlers = serviceFacts(facts, service)?.handlers ?? [];
  const eventsOf = (isStored: boolean): ReadonlySet<string> =>
    new Set(handlers.filter(({ stage }) => (stage === 'outbox-only') === isStored).flatMap(({ events }) => events));
  const published = eventsOf(false);
  return [...eventsOf(true)].filter((type) => !published.has(type));
}

/** A service that had recovery from the start has no backlog of rows that were sent. */
export function needsCutOver(service: ServiceFacts | null): boolean {
  return service?.recovery?.needsCutOver ?? true;
}

/** The cut-over of a service: the newest record of it. */
export function cutOverOf({ evidence }: ProjectFacts, service: string): EvidenceRecord | null {
  return evidence.findLast((record) => record.kind === 'cut-over' && record.service === service) ?? null;
}

/** What is known of a service's outbox: now, or as it was recorded within the last week. Undefined: nothing; null: the table is missing. */
export function outboxFigures(
  facts: ProjectFacts,
  service: string,
): (Pick<OutboxFigures, 'oldestPendingSeconds' | 'lastSentAt'> & { readonly failed: number }) | null | undefined {
  const live = facts.figures.get(service);
  if (live !== undefined) return live.outbox === null ? null : { ...live.outbox, failed: live.outbox.failed.count };
  const record = facts.evidence.findLast(({ kind, service: of }) => kind === 'outbox-figures' && of === service);
  if (record === undefined || !isRecent(facts, record)) return undefined;
  const { failed, oldestPendingSeconds, lastSentAt } = record.details;
  return {
    failed: Number(failed ?? 0),
    oldestPendingSeconds: oldestPendingSeconds === undefined ? null : Number(oldestPendingSeconds),
    lastSentAt: lastSentAt === undefined ? null : String(lastSentAt),
  };
}

/** Whether the relay has published a row of this type, by the live figures or by any of the last week. */
export function hasRelayed(facts: ProjectFacts, service: string, type: string): boolean {
  if (facts.figures.get(service)?.outbox?.relayedTypes.includes(type) === true) return true;
  return listRecordedTypes(facts, service, 'relayedTypes').includes(type);
}

/** Returns the rows' commit notes by service: as they are now, or else as they were last recorded within a week. */
export function listCommitCounts(facts: ProjectFacts): ReadonlyMap<string, readonly CommitCount[]> {
  const recorded = facts.evidence
    .filter((record) => record.kind === 'outbox-figures' && isRecent(facts, record) && !facts.figures.has(''))
    .map(({ service, details }) => [service, parseCommitCounts(String(details['commits'] ?? ''))] as const);
  const live = [...facts.figures].map(([service, { outbox }]) => [service, outbox?.commits ?? []] as const);
  return new Map([...recorded, ...live]);
}

/** Returns the types that the records of the last week list in a field. */
export function listRecordedTypes(
  facts: ProjectFacts,
  service: string,
  field: 'relayedTypes' | 'storedTypes',
): readonly string[] {
  return facts.evidence
    .filter((record) => record.kind === 'outbox-figures' && record.service === service && isRecent(facts, record))
    .flatMap(({ details }) => String(details[field] ?? '').split('\n'));
}

function toConnectorFields(connector?: ConnectorFacts): Pick<ServiceFacts, 'connectorTypes' | 'connectorProblems'> {
  return { connectorTypes: connector?.types, connectorProblems: connector?.problems };
}

/** Whether a service has a connector in the place of a relay. */
export function hasOnlyConnector(service: ServiceFacts | null): boolean {
  return service?.connectorTypes !== undefined && !service.hasRelay;
}

/** What was wrong with a service's connector when it was recorded, within the last week. Null: nothing. Undefined: there is no such record. */
export function connectorProblem(facts: ProjectFacts, service: string): string | null | undefined {
  const record = facts.evidence.findLast(({ kind, service: of }) => kind === 'connector' && of === service);
  if (record === undefined || !isRecent(facts, record)) return undefined;
  return record.details['problem'] === undefined ? null : String(record.details['problem']);
}

/** Whether a service's database was read, now or within the last week. An inbox without rows leaves no figures of its own. */
export function hasFigures(facts: ProjectFacts, service: string): boolean {
  return (
    facts.figures.has(service) ||
    facts.evidence.some(
      (record) =>
        record.service === service &&
        ['inbox-figures', 'outbox-figures'].includes(record.kind) &&
        isRecent(facts, record),
    )
  );
}

/** What is known of the duplicates that a consumer's inbox dropped. Undefined: nothing. */
export function consumerFigures(
  facts: ProjectFacts,
  consumer: string,
): Pick<ConsumerFigures, 'messages' | 'duplicates'> | undefined {
  const seen = [...facts.figures.values()].flatMap(({ inbox }) => inbox?.consumers ?? []);
  const live = seen.find((figures) => figures.consumer === consumer);
  if (live !== undefined) return live;
  const record = facts.evidence.findLast(({ kind, subject }) => kind === 'inbox-figures' && subject === consumer);
  return record === undefined || !isRecent(facts, record)
    ? undefined
    : { messages: Number(record.details['messages'] ?? 0), duplicates: Number(record.details['duplicates'] ?? 0) };
}

const week = 7 * 24 * 60 * 60 * 1000;

function isRecent({ now }: ProjectFacts, { recordedAt }: EvidenceRecord): boolean {
  return now - Date.parse(recordedAt) <= week;
}
