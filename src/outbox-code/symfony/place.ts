import type { NewFile } from '../../core/outcome.js';
import type { TableRole } from '../../sql/tables.js';
import { readGenerated } from '../../workspace/generated.js';
import { renderFlatClasses, keepRowName } from '../older-layouts/flat-php.js';
import { withChosenUnits, type UnitWishes } from '../common/relay-units.js';
import { outboxNamespace } from '../common/php-application.js';
import { hasClass, optionalClasses, optionalRelayClasses, testClasses } from './optional-parts.js';
import { renderWiring, usualWiring } from './wiring.js';
import { renderSymfonyDeployment } from './deployment.js';
import { classFile, placedName, readClass } from '../common/php-layout.js';
import { fillSettings } from '../common/php-settings.js';
import { mustReplace, readSource } from '../common/php-sources.js';
import { sortImports } from '../common/import-order.js';
import type { SymfonyTarget } from '../common/php-target.js';
import { layoutOf } from '../older-layouts/layouts.js';
import { bundleNamespace, usesBundle } from '../../workspace/bundle.js';
import { readBundleOptions } from '../common/bundle-config.js';
import { hasSendableStamp, toSendableStamp } from './sendable-stamp.js';
import { renderBundle } from './bundle-files.js';

/** What both the outbox and the inbox need. */
const shared = [
  '.gitattributes',
  'README.md',
  'OutboxSettings.php',
  'StorageSettings.php',
  'EventId.php',
  'EventIdStamp.php',
  'RecoveryMode.php',
  'Command/NumberOption.php',
  'Doctrine/CommitWatch.php',
  'Doctrine/HeldTransaction.php',
  'Doctrine/HoldingConnection.php',
  'Doctrine/InsertId.php',
  'Doctrine/LastWrite.php',
  'Doctrine/LockLimit.php',
  'Doctrine/LostSavepoints.php',
  'Doctrine/Purgeable.php',
  'Doctrine/Sql.php',
  'Doctrine/StatementKind.php',
  'Doctrine/Transactions.php',
  'Messenger/AfterCommitSubscriber.php',
  'Messenger/AmqpTransports.php',
  'Messenger/CapturingSender.php',
  'Messenger/CaptureStamp.php',
  'Messenger/ClosureMiddleware.php',
  'Messenger/ContentHash.php',
  'Messenger/DeduplicationLocks.php',
  'Messenger/Deliveries.php',
  'Messenger/EventIdSubscriber.php',
  'Messenger/IdStamps.php',
  'Messenger/OutboxMiddleware.php',
  'Messenger/OutboxSendersLocator.php',
  'Messenger/PostponedFlush.php',
  'Messenger/PostponedSentEvent.php',
  'Messenger/QuietSenders.php',
  'Messenger/ReceivedBodies.php',
  'Messenger/ReceivedEventIds.php',
  'Messenger/Redispatches.php',
  'Messenger/ScheduledRuns.php',
  'Messenger/SendError.php',
  'Messenger/TransportSetup.php',
  'Messenger/Transports.php',
  'Payload/MemoryLimit.php',
  'Scope/DeferredSend.php',
  'Scope/LegacySends.php',
  'Scope/OutsideFlush.php',
  'Scope/QuietPublish.php',
  'Scope/QuietScope.php',
  'Scope/QuietScopes.php',
  'Scope/Scope.php',
  'Scope/Scopes.php',
  'Scope/ScopeSwitch.php',
  'Scope/UnflushedMessages.php',
  'Trace/CallStack.php',
  'Trace/Redaction.php',
  'Trace/StatementLogger.php',
  'Trace/TracedMessage.php',
  'Trace/TraceFolder.php',
  'Trace/Tracer.php',
  'Trace/TraceRecord.php',
];

/** All that an application with the bundle has in its own namespace. */
const OWN_CLASSES = ['EventIdStamp.php', 'ClientCall.php', 'BeforeCommit.php'];

const own: Readonly<Record<TableRole, readonly string[]>> = {
  outbox: [
    'Outbox.php',
    'OutboxInterface.php',
    'OutboxMethods.php',
    'Doctrine/BundleHooks.php',
    'Doctrine/FlushTransaction.php',
    'Command/CheckCommand.php',
    'Messenger/BusMiddleware.php',
    'Messenger/ConfirmChannel.php',
    'Messenger/DirectConfirms.php',
    'Messenger/OtherServerException.php',
    'Messenger/Servers.php',
    'Payload/Decoder.php',
    'Payload/Encoder.php',
    'Routing/NestedClasses.php',
    'Routing/PortRoute.php',
    'Routing/Route.php',
    'Routing/Whitelist.php',
    'Schema/Index.php',
    'Schema/IndexCheck.php',
    'Schema/IndexFixes.php',
    'Schema/MysqlCatalog.php',
    'Schema/PostgresqlCatalog.php',
    'Schema/Predicate.php',
    'Schema/Problem.php',
    'Schema/Table.php',
    'Scope/BacklogGate.php',
    'Scope/ProtectionCheck.php',
    'Scope/RecoverableSends.php',
    'Scope/StoredMessage.php',
    'Scope/StoredMessages.php',
    'Storage/Aggregates.php',
    'Storage/Backlog.php',
    'Storage/BacklogWatch.php',
    'Storage/Destination.php',
    'Storage/DoctrineOutboxRepository.php',
    'Storage/HostMemory.php',
    'Storage/LegacyNotes.php',
    'Storage/OutboxMessageFactory.php',
    'Storage/OutboxRepository.php',
    'Storage/OutboxRow.php',
    'Storage/PayloadCipher.php',
    'Storage/WrittenEntities.php',
    'Trace/FailurePath.php',
    'Trace/RowCheck.php',
  ],
  inbox: [
    'Inbox.php',
    'InboxInterface.php',
    'InboxMethods.php',
    'Command/InboxMetricsCommand.php',
    'Command/InboxPurgeCommand.php',
    'Doctrine/ClaimConnection.php',
    'Doctrine/InboxClaims.php',
    'Doctrine/InboxTable.php',
    'Messenger/Fingerprints.php',
    'Messenger/PutOffCopies.php',
    'Messenger/Queues.php',
    'Messenger/RunningHandler.php',
  ],
};

const relay = [
  'Command/DispatchCommand.php',
  'Command/MetricsCommand.php',
  'Command/PurgeCommand.php',
  'Command/RetryFailedCommand.php',
  'Relay/AmqpConfirms.php',
  'Relay/AmqpPipeline.php',
  'Relay/AmqpProbe.php',
  'Relay/Leader.php',
  'Relay/EmptiedRowException.php',
  'Relay/Lifetime.php',
  'Relay/LifetimeEndedException.php',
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
  'Relay/ServerProbe.php',
  'Relay/SilentBrokers.php',
];

const recovery = [
  'RecoverySettings.php',
  'Relay/Recovery.php',
  'Relay/RecoverySubscriber.php',
  'Relay/SilentDatabase.php',
];

/** Returns the classes of the outbox or the inbox, and the configuration that registers them. */
export function renderSymfonyFiles(target: SymfonyTarget, role: TableRole): NewFile[] {
  return [
    ...placeClasses(target, [...shared, ...own[role], ...optionalClasses(target, role)]),
    ...(role === 'outbox' && getsRecovery(target) ? renderSymfonyRecovery(target) : []),
    ...(usesBundle(target.service) ? renderBundle(target.workspace, target.service) : placeWiring(target)),
  ];
}

/** A new outbox has recovery. One of an earlier release has it only after `outboxify recovery`. */
export function getsRecovery(target: SymfonyTarget): boolean {
  if (usesBundle(target.service)) return readBundleOptions(target.workspace, target.service)['mode'] !== null;
  const isNew = target.recorded === undefined && !own.outbox.some((name) => hasClass(target, name));
  return isNew || hasClass(target, 'RecoverySettings.php');
}

/** Whether the shared classes are from 0.8.0 or earlier, and lack what today's inbox and integration events call. */
export function predatesFingerprints({ workspace, service }: Pick<SymfonyTarget, 'workspace' | 'service'>): boolean {
  return readClass(workspace, service, 'Messenger/ReceivedEventIds.php')?.includes('function noteMapped') === false;
}

const INBOX_RETENTION = /^.*\bKEEP_INBOX_DAYS\b.*\n/m;

/** Only a new set-up gets the setting, so that an existing one never starts to delete. */
function purgesInbox(target: SymfonyTarget): boolean {
  const { workspace, service, recorded = readGenerated(workspace, service)?.files } = target;
  const name = 'RecoverySettings.php';
  const settings = recorded?.get(placedName(service, name)) ?? readClass(workspace, service, name);
  if (settings !== null) return INBOX_RETENTION.test(settings);
  return !hasClass(target, 'Outbox.php') && !hasClass(target, 'Inbox.php');
}

/** Returns the relay without its deployment units, and what runs it in Messenger's workers. */
export function renderSymfonyRecovery(target: SymfonyTarget): NewFile[] {
  return placeClasses(target, [...recovery, ...relay, ...optionalRelayClasses(target, [])]);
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

/** Returns the outbox's or the inbox's part of `app:outbox:test`. */
export function renderSymfonyTest(target: SymfonyTarget, role: TableRole): NewFile[] {
  const hasRelay = role === 'outbox' && (getsRecovery(target) || hasClass(target, 'Relay/Relay.php'));
  const ofRelay = hasRelay ? ['SelfTest/RelayChecks.php'] : [];
  return placeClasses(target, [...testClasses[role], ...ofRelay]);
}

/** Returns all that a service was given, as it would be written today. */
export function renderSymfonyAgain(target: SymfonyTarget): readonly NewFile[] {
  const isBundle = usesBundle(target.service);
  const has = (name: string): boolean =>
    isBundle ? hasClass(target, name) : target.recorded?.has(placedName(target.service, name)) === true;
  // With recovery, only the deployment units show that `outboxify relay` has run.
  const hasRelay =
    isBundle || has('RecoverySettings.php')
      ? [...(target.recorded?.keys() ?? [])].some((name) => name.endsWith('deploy/outbox-purge.sh'))
      : has('Relay/Relay.php');
  const rendered = [
    // Queued messages need the stamp even if the configuration is gone.
    ...(isBundle
      ? [...placeClasses(target, OWN_CLASSES.filter(has)), ...renderBundle(target.workspace, target.service)]
      : []),
    ...(has('Outbox.php') ? renderSymfonyFiles(target, 'outbox') : []),
    ...(has('Integration/Mapping.php') ? renderSymfonyIntegration(target) : []),
    ...(has('Inbox.php') ? renderSymfonyFiles(target, 'inbox') : []),
    ...(hasRelay ? renderSymfonyRelay(target) : []),
  ];
  return [...new Map(rendered.map((each) => [each.file, each])).values()];
}

/** Returns the named classes in the service's namespace, except those that its bundle has. */
export function placeClasses(target: SymfonyTarget, names: readonly string[]): NewFile[] {
  const { workspace, service } = target;
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  const has = (name: string): boolean => names.includes(name) || hasClass(target, name);
  const render = (name: string): string => {
    const text = readSource(name);
    if (usesBundle(service)) return text.replaceAll('App\\Outbox\\Runtime', bundleNamespace);
    if (name === 'OutboxInterface.php' && has('ClientCall.php'))
      return mustReplace(text, ' {}', ', Runtime\\ClientMethods {}');
    if (name === 'RecoverySettings.php' && !purgesInbox(target)) return mustReplace(text, INBOX_RETENTION, '');
    return /^(?:Outbox|Storage)Settings\./.test(name) ? fillSettings(target, text) : text;
  };
  const wanted = [...new Set(names)].filter((name) => !usesBundle(service) || OWN_CLASSES.includes(name));
  const sources = renderFlatClasses(target, wanted) ?? wanted.map((name) => [name, render(name)] as const);
  return sources.map(([name, source]) => {
    const isSendable = name === 'EventIdStamp.php' && hasSendableStamp(workspace, service);
    const kept = keepRowName(isSendable ? toSendableStamp(source) : source, has);
    const text = sortImports(kept).replace(/(?<=^(?:namespace|use) )App\\Outbox\b/gm, namespace);
    // Edited files are merged, so their imports keep the order that they have in `App\Outbox`.
    const content = layoutOf(service).separatesRuntime ? sortImports(text) : text;
    return { file: classFile(service, keepRowName(name, has)), content };
  });
}
