import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { displayName, tableName } from '../../schema/identifiers.js';
import { withOwnColumns, type TableRole } from '../../schema/tables.js';
import { joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readTemplate } from '../files.js';
import { outboxNamespace } from './application.js';
import { renderWiring } from './wiring.js';

/** What both the outbox and the inbox need. */
const shared = [
  'EventId.php',
  'EventIdStamp.php',
  'Doctrine/Sql.php',
  'Doctrine/Transactions.php',
  'Messenger/AfterCommitSubscriber.php',
  'Messenger/CapturingSender.php',
  'Messenger/OutboxMiddleware.php',
  'Messenger/OutboxSendersLocator.php',
  'Messenger/ReceivedEventIds.php',
  'Messenger/Transports.php',
  'Scope/DeferredSend.php',
  'Scope/Scope.php',
  'Scope/Scopes.php',
];

const own: Readonly<Record<TableRole, readonly string[]>> = {
  outbox: [
    'Outbox.php',
    'Payload/Decoder.php',
    'Payload/Encoder.php',
    'Routing/NestedClasses.php',
    'Routing/PortRoute.php',
    'Routing/Route.php',
    'Routing/Whitelist.php',
    'Storage/Destination.php',
    'Storage/DoctrineOutboxRepository.php',
    'Storage/OutboxMessage.php',
    'Storage/OutboxMessageFactory.php',
    'Storage/OutboxRepository.php',
  ],
  inbox: ['Inbox.php'],
};

/** A Symfony service, and the tables that its code is written for. */
export interface SymfonyTarget {
  readonly workspace: Workspace;
  readonly service: ServiceConfig;
  readonly tables: TablesConfig;
}

/** Returns the classes of the outbox or the inbox, and the configuration that registers them. */
export function renderSymfonyFiles(target: SymfonyTarget, role: TableRole): NewFile[] {
  return [...placeClasses(target, [...shared, ...own[role]]), renderWiring(target.workspace, target.service)];
}

/** Returns templates of `templates/symfony` in the service's namespace, with its table and column names. */
export function placeClasses({ workspace, service, tables }: SymfonyTarget, names: readonly string[]): NewFile[] {
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  return names.map((name) => {
    const text = readTemplate(`symfony/${name}`)
      .replace(/^(namespace|use) App\\Outbox\b/gm, (_, keyword: string) => `${keyword} ${namespace}`)
      .replace(/(const TABLE = ')(outbox|inbox)'/, (_, start: string, role: TableRole) => {
        tableName(tables, role); // refuses names that would need escaping
        return `${start}${displayName(tables, role)}'`;
      });
    return {
      file: joinPath(service.outbox, name),
      content: name === 'Storage/DoctrineOutboxRepository.php' ? withOwnColumns(text, tables) : text,
    };
  });
}
