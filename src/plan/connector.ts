import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import { invocation, shellWord } from '../core/invocation.js';
import type { Reason } from '../core/outcome.js';
import { readRouteFiles, toRouteEntry } from '../outbox-code/node/captured-routes.js';
import { readCodeFile } from '../outbox-code/common/language.js';
import { findMissingHeaders } from '../outbox-code/node/connector.js';
import { readRoutes, type RouteEntry } from '../outbox-code/node/routes.js';
import { joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { readCapturedNeeds, type ConnectorProblem } from './connector-needs.js';
import { planSymfonyConnector } from './symfony-connector.js';

/** What a service's Debezium connector does with its events. */
export interface ConnectorFacts {
  /** The message types that it delivers. */
  readonly types: readonly string[];
  /** What it would send differently from the code, or although the code has taken it back. */
  readonly problems: readonly ConnectorProblem[];
}

function connectorFile({ root }: ServiceConfig): string {
  return joinPath(root, 'deploy', 'outbox-connector.json');
}

export function hasConnector(workspace: Workspace, service: ServiceConfig): boolean {
  return workspace.read(connectorFile(service)) !== null;
}

/** Returns undefined if the service has no connector. */
export function readConnector(
  workspace: Workspace,
  service: ServiceConfig,
  services: readonly ServiceConfig[],
): ConnectorFacts | undefined {
  const file = connectorFile(service);
  const text = workspace.read(file);
  if (text === null) return undefined;
  const { headers, problems } = readCapturedNeeds(workspace, service, services);
  if (platformOf(service) === 'symfony') return { types: planSymfonyConnector(workspace, service).types, problems };
  const routes = [
    ...(readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? []),
    ...readRouteFiles(workspace, service).map(toRouteEntry),
  ];
  const missing = headers === undefined ? [] : findMissingHeaders(text, headers);
  const ofScopes = [
    ...(missing === null ? [outdated(service, 'cannot read the rows of a scope')] : []),
    ...(missing ?? []).map((header) => outdated(service, `lacks the header '${header}'`)),
    ...problems,
  ];
  const ofRoute = (route: RouteEntry): readonly ConnectorProblem[] => {
    const { type, destination, captured } = route;
    const place = { file: captured?.file ?? file, line: 1, isExplicit: captured === undefined };
    const reasons = connectorReasons(service, [route]).map((reason) => ({ ...reason, ...place }));
    if (reasons.length > 0 || captured !== undefined) return reasons;
    // A type goes to the topic of its own name, unless the connector was written with another one for it.
    const hasTopic = (destination ?? type) === type || text.includes(JSON.stringify(destination));
    return hasTopic ? [] : [{ ...outdated(service, `lacks the topic of '${type}'`), ...place }];
  };
  const isDelivered = (route: RouteEntry): boolean =>
    ofRoute(route).length === 0 && (route.captured === undefined || ofScopes.length === 0);
  return {
    types: routes.filter(isDelivered).map(({ type }) => type),
    problems: [...routes.flatMap(ofRoute), ...ofScopes],
  };
}

function outdated(service: ServiceConfig, what: string): ConnectorProblem {
  const file = connectorFile(service);
  return {
    code: 'connector-outdated',
    file,
    line: 1,
    message: `The connector ${what}. Delete '${file.replace(/json$/, '*')}', run '${invocation} relay --cdc debezium --service ${shellWord(service.name)} --write', and deploy the new files before this code.`,
  };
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
  const misnamed = routes.flatMap(({ type, destination, captured }) =>
    (captured?.destinations ?? [destination ?? type])
      .filter((topic) => !/^[\w.-]{1,249}$/.test(captured === undefined ? topic : topic.replaceAll('*', '_')))
      .map((topic) => ({ type, topic, file: captured?.file ?? 'routes.ts' })),
  );
  return [
    ...misnamed.map(({ type, topic, file }) => ({
      code: 'topic-name',
      message: `'${type}' goes to the topic '${topic}', and Kafka has no topic of that name: it takes letters, digits, '.', '_' and '-'. Correct it in ${file}.`,
    })),
    ...elsewhere.map(({ type }) => ({
      code: 'route-not-kafka',
      message: `'${type}' does not go to Kafka, and Debezium's connector writes nowhere else: keep the relay, or move its subscribers first.`,
    })),
    ...special.map(({ type, settings }) => ({
      code: 'route-special',
      message: `The route of '${type}' has ${settings.map((name) => `'${name}'`).join(', ')}, which the connector does not know: its key is the id of the aggregate, and its headers are the same for all.`,
    })),
  ];
}
