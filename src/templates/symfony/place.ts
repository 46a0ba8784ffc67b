import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { displayName, tableName } from '../../schema/identifiers.js';
import { withOwnColumns, type TableRole } from '../../schema/tables.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { unitName } from '../deployment.js';
import { readTemplate } from '../files.js';
import { hasEventEntity, outboxNamespace } from './application.js';
import { ifPresent, leaderClasses, optionalOutboxClasses, renderSymfonyPurge } from './optional-parts.js';
import { renderWiring, usualWiring, type WiringFile } from './wiring.js';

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
    'ClientCall.php',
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
    'Storage/WrittenEntities.php',
    'Testing/InMemoryOutbox.php',
  ],
  inbox: [
    'Inbox.php',
    'InboxInterface.php',
    'Command/InboxMetricsCommand.php',
    'Command/InboxPurgeCommand.php',
    'Doctrine/InboxTable.php',
    'Testing/InMemoryInbox.php',
  ],
};

const relay = [
  'Command/DispatchCommand.php',
  'Command/PurgeCommand.php',
  'Command/RetryFailedCommand.php',
  'Relay/AmqpConfirms.php',
  'Relay/BackPressure.php',
  'Relay/Leader.php',
  'Relay/Metrics.php',
  'Relay/MonitoringServer.php',
  'Relay/OrderedRows.php',
  'Relay/Outages.php',
  'Relay/Publisher.php',
  'Relay/RefusedException.php',
  'Relay/Relay.php',
  'Relay/RelayOptions.php',
  'Relay/RelayWorker.php',
];

/** The alert rules and the dashboard are those of Node's relay, which has the same metrics. */
const units = [
  'symfony/deploy/outbox-relay.service',
  'symfony/deploy/outbox-relay.supervisord.conf',
  'symfony/deploy/outbox-relay.yaml',
  'deploy/outbox-relay.alerts.yaml',
  'deploy/outbox-relay.dashboard.json',
];

/** A Symfony service, and the tables that its code is written for. */
export interface SymfonyTarget {
  readonly workspace: Workspace;
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
  /** Where its kernels load the configuration. Missing: in config/packages. */
  readonly wiring?: readonly WiringFile[];
}

/** Returns the classes of the outbox or the inbox, and the configuration that registers them. */
export function renderSymfonyFiles(target: SymfonyTarget, role: TableRole): NewFile[] {
  const optional = role === 'outbox' ? optionalOutboxClasses(target) : [];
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
export function renderSymfonyRelay(target: SymfonyTarget, addsLeader = false): NewFile[] {
  const { root, name } = target.service;
  return [
    ...placeClasses(target, [...relay, ...(addsLeader ? leaderClasses : ifPresent(target, leaderClasses))]),
    ...renderSymfonyPurge(target),
    ...units.map((unit) => ({
      file: joinPath(root, 'deploy', path.posix.basename(unit)),
      content: readTemplate(unit).replaceAll('example-service', unitName(name)),
    })),
  ];
}

/** Returns templates of `templates/symfony` in the service's namespace, with its table and column names. */
export function placeClasses(target: SymfonyTarget, names: readonly string[]): NewFile[] {
  const { workspace, service, tables } = target;
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  // A project that has the row class under its earlier name keeps that, since its own code may use it.
  const row =
    workspace.read(joinPath(service.outbox, 'Storage/OutboxMessage.php')) === null ? 'OutboxRow' : 'OutboxMessage';
  const withRow = (text: string): string => text.replace(/\bOutbox(?:Row|Message)\b/g, row);
  return names.map((name) => {
    const text = readTemplate(`symfony/${name}`)
      .replace(/^(namespace|use) App\\Outbox\b/gm, (_, keyword: string) => `${keyword} ${namespace}`)
      .replace(/(const TABLE = ')(outbox|inbox)'/, (_, start: string, role: TableRole) => {
        tableName(tables, role); // refuses names that would need escaping
        return `${start}${displayName(tables, role)}'`;
      });
    return { file: joinPath(service.outbox, withRow(name)), content: adapt(target, name, withRow(text)) };
  });
}

function adapt({ workspace, service, tables }: SymfonyTarget, name: string, text: string): string {
  if (name === 'Storage/DoctrineOutboxRepository.php')
    return withOwnColumns(text, tables).replace(
      'IS_PARTITIONED = false',
      `IS_PARTITIONED = ${tables.partitions != null}`,
    );
  if (name.startsWith('Relay/')) return withOwnColumns(text, tables).replace('example-service', unitName(service.name));
  // Two tickets for one concert would share an `eventId`, and the inbox would drop the second.
  if (name === 'EventId.php' && hasEventEntity(workspace, service))
    return text.replace("PROPERTY = 'eventId'", 'PROPERTY = null');
  return text;
}
