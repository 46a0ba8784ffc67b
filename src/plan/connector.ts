import type { ServiceConfig } from '../core/config.js';
import type { Reason } from '../core/outcome.js';
import { readCodeFile } from '../scaffold/common/language.js';
import { readRoutes, type RouteEntry } from '../scaffold/node/routes.js';
import { joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { planSymfonyConnector } from './symfony-connector.js';

/** Returns the message types that a service's Debezium connector delivers. Undefined if the service has no connector. */
export function findConnectorTypes(workspace: Workspace, service: ServiceConfig): readonly string[] | undefined {
  const text = workspace.read(joinPath(service.root, 'deploy', 'outbox-connector.json'));
  if (text === null) return undefined;
  if (service.orm === 'doctrine') return planSymfonyConnector(workspace, service).types;
  // A type goes to the topic of its own name, unless the connector was written with another one for it.
  const hasTopic = ({ type, destination }: RouteEntry): boolean =>
    (destination ?? type) === type || text.includes(JSON.stringify(destination));
  return (readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? [])
    .filter((route) => hasTopic(route) && connectorReasons(service, [route]).length === 0)
    .map(({ type }) => type);
}

/** Buses whose clients speak to Kafka, those that Nest's Kafka client stands on among them. */
const kafkaBuses: readonly string[] = ['kafkajs', 'node-rdkafka', 'kafka-node', 'platformatic-kafka'];

/** Null and 'unknown': the text does not tell. What is unresolved is refused anyway. */
const mayBeKafka: readonly (string | null)[] = ['kafka', 'unknown', 'unresolved', null];

/** The connector writes to Kafka, and nowhere else. */
export function connectorReasons(service: ServiceConfig, routes: readonly RouteEntry[]): readonly Reason[] {
  const hasKafka = service.buses.some((bus) => kafkaBuses.includes(bus));
  const elsewhere = routes.filter(({ transport }) =>
    transport === 'nest' ? !hasKafka : !mayBeKafka.includes(transport),
  );
  const special = routes.flatMap(({ type, transport, settings = [] }) =>
    transport === 'kafka' && settings.length > 0 ? [{ type, settings }] : [],
  );
  // https://kafka.apache.org/documentation/#topicconfigs: letters, digits, '.', '_' and '-', at most 249 of them.
  const misnamed = routes.flatMap(({ type, destination }) =>
    /^[\w.-]{1,249}$/.test(destination ?? type) ? [] : [{ type, topic: destination ?? type }],
  );
  return [
    ...misnamed.map(({ type, topic }) => ({
      code: 'topic-name',
      message: `'${type}' goes to the topic '${topic}', and Kafka has no topic of that name: it takes letters, digits, '.', '_' and '-'. Correct it in routes.ts.`,
    })),
    ...elsewhere.map(({ type }) => ({
      code: 'route-not-kafka',
      message: `'${type}' does not go to Kafka, and Debezium's connector writes nowhere else: keep the relay, or move its subscribers first.`,
    })),
    ...routes.flatMap(({ type, captured }) =>
      captured === undefined
        ? []
        : [
            {
              code: 'route-captured',
              message: `The rows of '${type}' (${captured.file}) carry their topic, key, headers and encoding in the column 'delivery', which the connector does not read: keep the relay.`,
            },
          ],
    ),
    ...special.map(({ type, settings }) => ({
      code: 'route-special',
      message: `The route of '${type}' has ${settings.map((name) => `'${name}'`).join(', ')}, which the connector does not know: its key is the id of the aggregate, and its headers are the same for all.`,
    })),
  ];
}
