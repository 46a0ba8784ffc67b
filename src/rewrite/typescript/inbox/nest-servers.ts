/** Finds the servers of @nestjs/microservices that can deliver to a subscriber, with their transport and `noAck`. */
import { ts } from '../../../core/typescript.js';
import { decoratorsOf, type FunctionNode } from '../../../editing/ast.js';
import { findReachableNodes, propertyNameOf } from '../../../editing/reachable.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { fileOf } from '../reading/code/steps.js';
import { configuresTransport } from '../rules/id-place.js';

export interface NestServer {
  /** A member of Nest's `Transport`, such as `RMQ`, or `CUSTOM` for a strategy of the project. */
  readonly transport: string;
  /** RabbitMQ's setting, which is on by default. Null if it is computed or was not found. */
  readonly noAck: boolean | null;
  /** Where the server is made, or else where its transport is named. */
  readonly node: ts.Node;
}

const CONTEXT_TYPE = /\b(Rmq|Kafka|Nats|Redis|Mqtt|Tcp)Context\b/;

/** If no server's options can be read, each transport that the service names counts as a server. */
export function findNestServers(code: Code, subscriber: FunctionNode): readonly NestServer[] {
  const servers = listServers(code, null);
  const own = readOwnTransport(subscriber);
  if (own === undefined) return servers;
  const matching = servers.filter(({ transport }) => transport === own);
  return matching.length > 0 ? matching : [{ transport: own, noAck: null, node: subscriber }];
}

/** Reads `@EventPattern(pattern, Transport.KAFKA)`, or the type of the context. */
function readOwnTransport(fn: FunctionNode): string | undefined {
  const named = decoratorsOf(fn).flatMap((each) => /\bTransport\.(\w+)/.exec(each.getText())?.[1] ?? []);
  const types = fn.parameters.flatMap(({ type }) => CONTEXT_TYPE.exec(type?.getText() ?? '')?.[1] ?? []);
  return [...named, ...types][0]?.toUpperCase();
}

const listServers = oncePerService((code, _: null): readonly NestServer[] => {
  const servers = findInSources(code, /Microservice/, ts.isCallExpression)
    .filter((call) => /^(?:create|connect)Microservice$/.test(methodOf(call)))
    .flatMap((call) => readServer(code, call));
  if (servers.length > 0) return servers;
  return findInSources(code, /Transport\./, isTransport)
    .filter((node) => configuresTransport(node.getSourceFile().text))
    .map((node) => ({ transport: node.name.text, noAck: null, node }));
});

function readServer({ project }: Code, call: ts.CallExpression): readonly NestServer[] {
  const options = call.arguments[methodOf(call) === 'createMicroservice' ? 1 : 0];
  if (options === undefined || isWithoutTransport(options)) return [{ transport: 'TCP', noAck: null, node: call }];
  const nodes = findReachableNodes(project, { file: fileOf(call), node: options }).map(({ node }) => node);
  const noAck = readNoAck(options, nodes);
  const transports = nodes.filter(isTransport).map(({ name }) => name.text);
  if (nodes.some((node) => propertyNameOf(node) === 'strategy')) transports.push('CUSTOM');
  return transports.map((transport) => ({ transport, noAck, node: call }));
}

function isWithoutTransport(options: ts.Expression): boolean {
  return (
    ts.isObjectLiteralExpression(options) &&
    options.properties.every(
      ({ name }) => name !== undefined && !/^(?:transport|strategy|use\w+)$/.test(name.getText()),
    )
  );
}

function isTransport(node: ts.Node): node is ts.PropertyAccessExpression {
  return ts.isPropertyAccessExpression(node) && /(?:^|\.)Transport$/.test(node.expression.getText());
}

function readNoAck(options: ts.Expression, nodes: readonly ts.Node[]): boolean | null {
  const settings = nodes.filter(
    (node) => (ts.isObjectLiteralElement(node) || ts.isParameter(node)) && node.name?.getText() === 'noAck',
  );
  // A helper may take the setting as an argument: `rmqOptions(queue, false)`.
  const isPassed = ts.isCallExpression(options) && settings.some(ts.isParameter);
  const values = [...(isPassed ? options.arguments : []), ...settings].map((each) => each.getText());
  const literal = values.flatMap((text) => /(?:^|^noAck\b.*[:=]\s*)(true|false)$/.exec(text)?.[1] ?? [])[0];
  if (literal !== undefined) return literal === 'true';
  return settings.length === 0 && !nodes.some(ts.isCallExpression) ? true : null;
}
