import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { displayName, tableName } from '../../sql/identifiers.js';
import { withOwnColumns, type TableRole } from '../../sql/tables.js';
import type { Workspace } from '../../workspace/workspace.js';
import { unitName } from '../code/deployment.js';
import { readTemplate } from '../code/files.js';
import { withChosenUnits, type UnitWishes } from '../code/relay-units.js';
import { hasEventEntity, outboxNamespace } from './application.js';
import { hasClass, optionalClasses, optionalRelayClasses, testClasses, withoutClientCalls } from './optional-parts.js';
import { renderWiring, usualWiring, type WiringFile } from './wiring.js';
import { renderSymfonyDeployment } from './deployment.js';
import { classFile, placedName } from './layout.js';
import { readSplitTemplate } from './split.js';
import { sortImports } from './import-order.js';

/** What both the outbox and the inbox need. */
const shared = [
  'EventId.php',
  'EventIdStamp.php',
  'Command/NumberOption.php',
  'Doctrine/Sql.php',
  'Doctrine/Transactions.php',
  'Messenger/AfterCommitSubscriber.php',
  'Messenger/CapturingSender.php',
  'Messenger/DeduplicationLocks.php',
  'Messenger/EventIdSubscriber.php',
  'Messenger/OutboxMiddleware.php',
  'Messenger/OutboxSendersLocator.php',
  'Messenger/ReceivedEventIds.php',
  'Messenger/Transports.php',
  'Scope/DeferredSend.php',
  'Scope/LegacySends.php',
  'Scope/Scope.php',
  'Scope/Scopes.php',
];

const own: Readonly<Record<TableRole, readonly string[]>> = {
  outbox: [
    'Outbox.php',
    'OutboxInterface.php',
    'Payload/Decoder.php',
    'Payload/Encoder.php',
    'Routing/NestedClasses.php',
    'Routing/PortRoute.php',
    'Routing/Route.php',
    'Routing/Whitelist.php',
    'Storage/Aggregates.php',
    'Storage/Destination.php',
    'Storage/DoctrineOutboxRepository.php',
    'Storage/LegacyNotes.php',
    'Storage/OutboxMessageFactory.php',
    'Storage/OutboxRepository.php',
    'Storage/OutboxRow.php',
    'Storage/PayloadCipher.php',
    'Storage/WrittenEntities.php',
  ],
  inbox: [
    'Inbox.php',
    'InboxInterface.php',
    'Command/InboxMetricsCommand.php',
    'Command/InboxPurgeCommand.php',
    'Doctrine/InboxTable.php',
  ],
};

const relay = [
  'Command/DispatchCommand.php',
  'Command/PurgeCommand.php',
  'Command/RetryFailedCommand.php',
  'Relay/AmqpConfirms.php',
  'Relay/Leader.php',
  'Relay/Metrics.php',
  'Relay/MonitoringServer.php',
  'Relay/Outages.php',
  'Relay/Publisher.php',
  'Relay/RefusedException.php',
  'Relay/Relay.php',
  'Relay/RelayOptions.php',
  'Relay/RelayWorker.php',
  'Relay/RowOrder.php',
  'Relay/Sampling.php',
];

/** What only the layout with `Runtime/` has. */
const split = {
  shared: ['OutboxSettings.php', 'README.md', '.gitattributes'],
  outbox: ['OutboxMethods.php'],
  inbox: ['InboxMethods.php'],
};

/** A Symfony service, and the tables that its code is written for. */
export interface SymfonyTarget {
  readonly workspace: Workspace;
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  /** Where its kernels load the configuration. Missing: in config/packages. */
  readonly wiring?: readonly WiringFile[];
  /** The files in its record of generated code. */
  readonly recorded?: ReadonlyMap<string, string>;
}

/** Returns the classes of the outbox or the inbox, and the configuration that registers them. */
export function renderSymfonyFiles(target: SymfonyTarget, role: TableRole): NewFile[] {
  const optional = [
    ...optionalClasses(target, role),
    ...(target.service.runtime === undefined ? [] : [...split.shared, ...split[role]]),
  ];
  return [...placeClasses(target, [...shared, ...own[role], ...optional]), ...placeWiring(target)];
}

function placeWiring({ workspace, service, wiring = [usualWiring(workspace, service)] }: SymfonyTarget): NewFile[] {
  return wiring.map((file) => renderWiring(workspace, service, file));
}

/** Returns what converts between messages and their integration events. */
export function renderSymfonyIntegration(target: SymfonyTarget): NewFile[] {
  return placeClasses(target, [
    'Integration/Mapping.php',
    'Integration/MappingHandlersLocator.php',
    'Integration/Properties.php',
  ]);
}

/** Returns the relay, its commands and its deployment units. */
export function renderSymfonyRelay(target: SymfonyTarget, wishes: UnitWishes = {}): NewFile[] {
  return [
    ...placeClasses(target, [...relay, ...optionalRelayClasses(target, wishes.with ?? [])]),
    ...withChosenUnits(target.workspace, target.service, renderSymfonyDeployment(target), wishes),
  ];
}

/** Returns the outbox's or the inbox's part of `app:outbox:test`. The flat layout has none. */
export function renderSymfonyTest(target: SymfonyTarget, role: TableRole): NewFile[] {
  const ofRelay = role === 'outbox' && hasClass(target, 'Relay/Relay.php') ? ['SelfTest/RelayChecks.php'] : [];
  return target.service.runtime === undefined ? [] : placeClasses(target, [...testClasses[role], ...ofRelay]);
}

/** Returns all that a service was given, as it would be written today. */
export function renderSymfonyAgain(target: SymfonyTarget): readonly NewFile[] {
  const has = (name: string): boolean => target.recorded?.has(placedName(target.service, name)) === true;
  const rendered = [
    ...(has('Outbox.php') ? renderSymfonyFiles(target, 'outbox') : []),
    ...(has('Integration/Mapping.php') ? renderSymfonyIntegration(target) : []),
    ...(has('Inbox.php') ? renderSymfonyFiles(target, 'inbox') : []),
    ...(has('Relay/Relay.php') ? renderSymfonyRelay(target) : []),
  ];
  return [...new Map(rendered.map((each) => [each.file, each])).values()];
}

/** Returns templates of `templates/symfony` in the service's namespace, with its table and column names. */
export function placeClasses(target: SymfonyTarget, names: readonly string[]): NewFile[] {
  const { workspace, service, tables } = target;
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  // A project that has the row class under its earlier name keeps that, since its own code may use it.
  const row = hasClass(target, 'Storage/OutboxMessage.php') ? 'OutboxMessage' : 'OutboxRow';
  const withRow = (text: string): string => text.replace(/\bOutbox(?:Row|Message)\b/g, row);
  const hasClientCall = names.includes('ClientCall.php') || hasClass(target, 'ClientCall.php');
  return [...new Set(names)].map((name) => {
    const template = service.runtime === undefined ? readTemplate(`symfony/${name}`) : readSplitTemplate(name);
    const text = (hasClientCall ? template : withoutClientCalls(template))
      .replace(/^(namespace|use) App\\Outbox\b/gm, (_, keyword: string) => `${keyword} ${namespace}`)
      .replace(/(const TABLE = ')(outbox|inbox)'/, (_, start: string, role: TableRole) => {
        tableName(tables, role); // refuses names that would need escaping
        return `${start}${displayName(tables, role)}'`;
      });
    const content = adapt(target, name, withRow(text));
    return {
      file: classFile(service, withRow(name)),
      content: service.runtime === undefined ? content : sortImports(content),
    };
  });
}

function adapt({ workspace, service, tables }: SymfonyTarget, name: string, text: string): string {
  if (name === 'Storage/DoctrineOutboxRepository.php')
    return withOwnColumns(text, tables).replace(
      'IS_PARTITIONED = false',
      `IS_PARTITIONED = ${tables.partitions != null}`,
    );
  // This class compares the name with the mapping's, which leaves `public` out.
  if (name === 'Doctrine/PartitionedSchema.php') return text.replace("TABLE = 'public.", "TABLE = '");
  if (name.startsWith('Relay/')) return withOwnColumns(text, tables).replace('example-service', unitName(service.name));
  // Two tickets for one concert would share an `eventId`, and the inbox would drop the second.
  if (text.includes("PROPERTY = 'eventId'") && hasEventEntity(workspace, service))
    return text.replace("PROPERTY = 'eventId'", 'PROPERTY = null');
  return text;
}
