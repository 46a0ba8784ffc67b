import { platformOf } from '../adapters/orms.js';
import { readMessengerRouting } from '../analysis/messenger-settings.js';
import type { ServiceConfig } from '../core/config.js';
import { invocation } from '../core/invocation.js';
import type { Reason } from '../core/outcome.js';
import { ts } from '../core/typescript.js';
import { findIn, unwrap, walk } from '../editing/ast.js';
import { projectOf, type Declared, type Project } from '../editing/project.js';
import { findDeclaration, findReachableNodes, propertyNameOf } from '../editing/reachable.js';
import { shortName } from '../ir/php.js';
import { readRouteFiles } from '../outbox-code/node/captured-routes.js';
import { findCodeFile } from '../outbox-code/common/language.js';
import { literalOf } from '../outbox-code/node/routes.js';
import { readSymfonyRoutes } from '../outbox-code/symfony/whitelist.js';
import type { Workspace } from '../workspace/workspace.js';
import { gateReason } from './reasons.js';
import { findRoutedMessages } from './symfony-messages.js';
import { hasTestName } from '../workspace/paths.js';

/** A route through a Nest client or a transport of Messenger on which `sent` does not prove that a broker has stored the message. */
export interface UnconfirmedRoute {
  /** Message type. */
  readonly type: string;
  /** False if the code does not show the client's transport, or if the relay gets confirms anyway. Such a route is reported but blocks no gate. */
  readonly isCertain: boolean;
  readonly message: string;
  /** Of Messenger only: the route's file, for `check`. */
  readonly file?: string;
}

/** What each transport without a confirmation does instead, by its name in Nest's `Transport`. */
const weaknesses: Readonly<Record<string, string>> = {
  REDIS: 'Redis Pub/Sub, which drops a message when no subscriber is connected',
  NATS: 'core NATS, which drops a message when no subscriber is connected',
  TCP: 'TCP, which acknowledges nothing',
  GRPC: 'gRPC, which has no events',
};
const confirming: readonly string[] = ['RMQ', 'KAFKA', 'MQTT'];

/** The Nest client of a route. */
export interface NestClient {
  readonly type: string;
  readonly token: string;
  /** What its registration can contain. */
  readonly nodes: readonly Declared<ts.Node>[];
  /** By their names in Nest's `Transport`. */
  readonly transports: readonly string[];
}

export function findNestClients(workspace: Workspace, service: ServiceConfig): readonly NestClient[] {
  const project = projectOf(workspace);
  const files = [
    findCodeFile(workspace, service, 'routes') ?? [],
    readRouteFiles(workspace, service).map(({ file }) => file),
  ].flat();
  return [...new Set(files)]
    .flatMap((file) => findNestRoutes(project, file))
    .map(({ type, token }) => {
      const nodes = findRegistrations(project, service, token).flatMap((each) => findReachableNodes(project, each));
      return { type, token, nodes, transports: nodes.flatMap(({ node }) => transportOf(node) ?? []) };
    });
}

/** Returns the routes of a service whose client does not confirm a message, or whose transport is unknown. */
export function findUnconfirmedRoutes(workspace: Workspace, service: ServiceConfig): readonly UnconfirmedRoute[] {
  if (platformOf(service) === 'symfony') return findUnconfirmedTransports(workspace, service);
  return findNestClients(workspace, service).flatMap(({ type, token, nodes, transports }) => {
    const weakness = findWeakness(transports, nodes);
    if (weakness === null && transports.some((name) => confirming.includes(name))) return [];
    const message =
      weakness === null
        ? `'${type}' goes through the Nest client '${token}', whose transport the code does not show. Only RabbitMQ, Kafka and MQTT confirm a message; on any other transport a row can be marked sent and its event lost.`
        : `'${type}' goes through the Nest client '${token}' over ${weakness}: a row can be marked sent and its event lost. Use a durable RabbitMQ queue, Kafka or MQTT, or a route to Redis Streams or NATS JetStream.`;
    return [{ type, isCertain: weakness !== null, message }];
  });
}

/** Returns one stored message for each AMQP transport whose direct sends get no confirms. */
function findUnconfirmedTransports(workspace: Workspace, service: ServiceConfig): readonly UnconfirmedRoute[] {
  const routes = readSymfonyRoutes(workspace, service);
  if (routes.length === 0) return [];
  const messenger = readMessengerRouting(workspace, service.root);
  return [...messenger.transports].flatMap(([name, { hasConfirms }]) => {
    // The bundle turns confirms on, unless the transport has its own setting.
    if (hasConfirms !== false) return [];
    const stored = findRoutedMessages(workspace, service, messenger).find(({ transports }) =>
      transports.includes(name),
    );
    const route = routes.find(({ type }) => type === stored?.allowedAs);
    if (route === undefined) return [];
    const fix =
      hasConfirms === undefined
        ? `Run '${invocation} update --write', which turns them on.`
        : "Remove its empty 'confirm_timeout'.";
    const message = `The transport '${name}' has no publisher confirms, so a message that RabbitMQ never took is marked as sent. ${fix}`;
    return [{ type: shortName(route.type), isCertain: false, message, file: route.file }];
  });
}

/** Returns why a handler of these events may not go to outbox-only. */
export function toUnconfirmedReasons(
  routes: readonly UnconfirmedRoute[],
  events: readonly string[],
): readonly Reason[] {
  return routes
    .filter(({ type, isCertain }) => isCertain && events.includes(type))
    .map(({ message }) => gateReason('unconfirmed-transport', message));
}

function findNestRoutes(project: Project, file: string): readonly { readonly type: string; readonly token: string }[] {
  const source = project.source(file);
  const routes: { readonly type: string; readonly token: string }[] = [];
  if (source === null) return routes;
  walk(source, (node) => {
    const route =
      (ts.isPropertyAssignment(node) || ts.isVariableDeclaration(node)) && node.initializer
        ? unwrap(node.initializer)
        : null;
    if (route === null || !ts.isObjectLiteralExpression(route)) return;
    const type = ts.isVariableDeclaration(node) ? literalOf(route, 'type') : propertyNameOf(node);
    if (type === null) return;
    const [transport, client] = [valueOf(route, 'transport'), valueOf(route, 'client')];
    if (transport !== null && client !== null && tokenOf(project, file, transport) === 'nest')
      routes.push({ type, token: tokenOf(project, file, client) });
  });
  return routes;
}

/** Returns the `{ name }` entries of ClientsModule and the `{ provide }` providers for a token, preferring the service's own. */
function findRegistrations(project: Project, service: ServiceConfig, token: string): readonly Declared<ts.Node>[] {
  const search = (root: string): readonly Declared<ts.Node>[] => {
    const found: Declared<ts.Node>[] = [];
    for (const file of new Set(
      ['Client', 'Transport', 'provide'].flatMap((word) => project.filesMentioning(word, root)),
    )) {
      const source = hasTestName(file) ? null : project.source(file);
      if (source === null) continue;
      walk(source, (node) => {
        const key = ts.isObjectLiteralExpression(node) ? (valueOf(node, 'provide') ?? valueOf(node, 'name')) : null;
        const name = ts.isClassDeclaration(node) ? node.name?.text : key === null ? null : tokenOf(project, file, key);
        if (name === token) found.push({ file, node });
      });
    }
    return found;
  };
  const own = search(service.root);
  return own.length > 0 || service.root === '.' ? own : search('.');
}

/** Returns the string that a token stands for, or its source text if it is a symbol or a class. */
function tokenOf(project: Project, file: string, expression: ts.Expression): string {
  const node = unwrap(expression);
  if (ts.isStringLiteralLike(node)) return node.text;
  const owner = ts.isPropertyAccessExpression(node) ? node.expression : node;
  const declared = ts.isIdentifier(owner) ? findDeclaration(project, file, owner.text)?.node : undefined;
  const isMember = (each: ts.Node): boolean =>
    hasInitializer(each) && ts.isPropertyAccessExpression(node) && each.name.getText() === node.name.text;
  const holder = declared === undefined || owner === node ? declared : findIn(declared, isMember);
  const value = holder !== undefined && hasInitializer(holder) ? holder.initializer : undefined;
  const literal = value === undefined ? null : unwrap(value);
  return literal !== null && ts.isStringLiteralLike(literal) ? literal.text : node.getText();
}

function hasInitializer(node: ts.Node): node is ts.VariableDeclaration | ts.EnumMember | ts.PropertyAssignment {
  return ts.isVariableDeclaration(node) || ts.isEnumMember(node) || ts.isPropertyAssignment(node);
}

function valueOf(object: ts.ObjectLiteralExpression, name: string): ts.Expression | null {
  const member = object.properties.find((each) => propertyNameOf(each) === name);
  if (member === undefined) return null;
  if (ts.isShorthandPropertyAssignment(member)) return member.name;
  return ts.isPropertyAssignment(member) ? member.initializer : null;
}

/** Returns the transport that a node selects: `Transport.NATS`, `ClientNats`, or options without a transport, which mean TCP. */
function transportOf(node: ts.Node): string | null {
  if (ts.isPropertyAccessExpression(node))
    return /\bTransport$/.test(node.expression.getText()) ? node.name.text : null;
  if (ts.isIdentifier(node))
    return /^Client(RMQ|Kafka|Mqtt|Redis|Nats|TCP)$/.exec(node.text)?.[1]?.toUpperCase() ?? null;
  if (!ts.isObjectLiteralExpression(node)) return null;
  const names = node.properties.map(propertyNameOf);
  const isClient = names.includes('options') || (ts.isArrayLiteralExpression(node.parent) && names.includes('name'));
  return isClient && names.every((name) => name === 'name' || name === 'options') ? 'TCP' : null;
}

function findWeakness(transports: readonly string[], nodes: readonly Declared<ts.Node>[]): string | null {
  const [weakness] = transports.flatMap((name) => weaknesses[name] ?? []);
  if (weakness !== undefined) return weakness;
  const isTransient = nodes.some(
    ({ node }) => ts.isObjectLiteralExpression(node) && valueOf(node, 'durable')?.kind === ts.SyntaxKind.FalseKeyword,
  );
  return transports.includes('RMQ') && isTransient
    ? "a RabbitMQ queue with 'durable: false', which a restart of the broker deletes"
    : null;
}
