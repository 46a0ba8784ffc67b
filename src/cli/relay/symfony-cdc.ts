import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { readCapturedNeeds } from '../../plan/connector-needs.js';
import { planSymfonyConnector } from '../../plan/symfony-connector.js';
import { connectorNames } from '../../outbox-code/node/connector.js';
import { readSymfonyRecoveryMode } from '../../outbox-code/symfony/recovery.js';
import { resolveServices } from '../../workspace/services.js';
import type { CommandContext } from '../context.js';
import type { RelayOptions } from '../options.js';
import type { Delivery } from './cdc.js';

/** Returns what Debezium is to deliver for a Symfony service, with the serializer that its consumers need. */
export function symfonyDelivery(
  context: CommandContext,
  options: RelayOptions,
  service: ServiceConfig,
): Omit<Delivery, 'open'> {
  const { workspace, config } = context;
  const { topics, undecoded, outdated, obstacles: ofRoutes } = planSymfonyConnector(workspace, service);
  const { problems } = readCapturedNeeds(workspace, service, resolveServices(workspace, config));
  const obstacles = [...ofRoutes, ...problems.map(({ code, message }) => ({ code, message }))];
  // The serializer can only be configured once it is written.
  if (options.switch !== undefined) return { service, topics, obstacles: [...obstacles, ...undecoded, ...outdated] };
  const warnings = [...undecoded, ...limitsOf(service, topics), ...describeRecovery(context, service)];
  return { service, topics, obstacles, warnings };
}

function describeRecovery({ workspace }: CommandContext, service: ServiceConfig): readonly Reason[] {
  if (readSymfonyRecoveryMode(workspace, service) !== 'relay') return [];
  const message = 'The relay also runs in the Messenger workers. To stop it there, give them OUTBOX_RECOVERY=off.';
  return [{ code: 'connector-limit', message }];
}

function limitsOf(service: ServiceConfig, topics: ReadonlyMap<string, string>): readonly Reason[] {
  const routes = [...topics].map(([name, topic]) => `'${name}' to the topic '${topic}'`).join(', ');
  return [
    `The connector sends ${routes === '' ? 'no transport to its topic' : `the transport ${routes}; check that production has these names`}. A row for a port, for several transports or for any other, as by a TransportNamesStamp, goes to '${connectorNames(service).connector}.unrouted', where no handler gets it.`,
    "The body is the row's payload, not what the transport's serializer writes. Every other application that reads these topics has to decode it too.",
    "The transport's sender does not run: a DelayStamp delays nothing, the key is the aggregate id, and no stamp or serializer sets a key, partition or header.",
    "Rows stay 'pending', so 'app:outbox:purge' deletes none of them: see outbox-connector.sql. Low-priority types are not sampled.",
    ...(service.database === 'mysql' || service.database === 'mariadb'
      ? [
          "'doctrine:migrations:diff' will propose to drop the column 'id_text', which the connector needs. Remove that statement.",
        ]
      : []),
  ].map((message) => ({ code: 'connector-limit', message }));
}
