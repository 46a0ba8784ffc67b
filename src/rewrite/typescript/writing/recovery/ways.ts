/**
 * Writes the fields of a route file that tell recovery how to reach the broker. These fields and their imports are
 * called a way, and there are two:
 *
 *     client: 'amqp', resender: amqpResender   // through a client that the service lends with `recoverWith('amqp', …)`
 *     publisher: () => …                       // through one of the relay's publishers, with a connection of its own
 */
import { ts } from '../../../../core/typescript.js';
import { findVariable } from '../../../../editing/scope.js';
import { readTemplate } from '../../../../outbox-code/common/files.js';
import { findBrokerVariables, withBrokerVariables } from '../../../../outbox-code/node/broker-variables.js';
import { entryOf, publishers, relayTransports, serves, settingsIn } from '../../../../outbox-code/node/publishers.js';
import type { RouteWay } from '../../../../outbox-code/node/route-recovery.js';
import { wordsOf, type NewRoute } from '../../../../outbox-code/node/route-file.js';
import { isPlainFunction } from '../../reading/calls/package-publish.js';
import type { Code } from '../../reading/code/code.js';
import { sourcesWith } from '../../reading/code/sources.js';
import type { PublishStep } from '../../reading/code/steps.js';
import type { BusRewriter } from '../../reading/stacks/seams.js';

const MAX_WORDS = 8;

type Address = Pick<NewRoute, 'transport' | 'connection' | 'client' | 'findClient' | 'heldClient'> & {
  readonly lentAs?: string;
};

/** By transport: the file in `recovery/resend`, and its export. */
const RESENDERS: Readonly<Record<string, readonly [file: string, name: string]>> = {
  amqp: ['amqp', 'amqpResender'],
  bull: ['jobs', 'jobResender'],
  bullmq: ['jobs', 'jobResender'],
  call: ['call', 'callResender'],
  eventbridge: ['aws', 'eventBridgeResender'],
  kafka: ['kafka', 'kafkaResender'],
  nats: ['nats', 'natsResender'],
  nest: ['nest', 'nestResender'],
  pubsub: ['pubsub', 'pubSubResender'],
  'redis-pubsub': ['redis', 'redisResender'],
  'redis-stream': ['redis', 'redisResender'],
  'service-bus': ['service-bus', 'serviceBusResender'],
  sns: ['aws', 'snsResender'],
  sqs: ['aws', 'sqsResender'],
};

const AWS_COMMANDS: Readonly<Record<string, string>> = {
  eventbridge: 'PutEventsCommand',
  sns: 'PublishCommand',
  sqs: 'SendMessageCommand',
};

/**
 * Returns the name under which a route's client is lent, such as `bullmq`, `amqp:reports` or `nest:orders-bus`. Routes
 * that may use the same client get the same name.
 */
export function clientName({ transport, connection, client, findClient, heldClient, lentAs }: Address): string {
  if (lentAs !== undefined) return lentAs.replace(/[^\w$.:-]/g, '-');
  const clientText = (connection ?? client?.text ?? findClient?.text ?? heldClient ?? '').replace(
    /^[^]*it has to return |\bfind\(/g,
    '',
  );
  return [transport, wordsOf(clientText).slice(0, MAX_WORDS).join('-')].filter((part) => part !== '').join(':');
}

/** A row does not name the queue of a Nest client. So a name that is cut short, or a token that is registered twice, could lead to another's. */
export function mayShareName(code: Code, { transport, client, findClient }: Address): boolean {
  if (transport !== 'nest') return false;
  if (client?.text === undefined) return wordsOf(findClient?.text ?? '').length > MAX_WORDS;
  const token = client.text.split(/['"]/).map(RegExp.escape).join(`['"]`);
  const registration = new RegExp(String.raw`\b(?:name|provide)\s*:\s*${token}\s*[,}]`, 'g');
  return sourcesWith(code, registration).flatMap(({ text }) => text.match(registration) ?? []).length > 1;
}

/**
 * Returns the way through a lent client. Null for a transport without a resender, and for node-rdkafka, whose
 * serializers would encode a stored message a second time.
 */
export function throughClient(route: Address, bus: BusRewriter): RouteWay | null {
  const [file, name] = RESENDERS[route.transport] ?? [];
  if (file === undefined || name === undefined || bus.file === 'node-rdkafka') return null;
  const command = bus.file === 'aws' ? AWS_COMMANDS[route.transport] : undefined;
  const sdk = command ? [{ name: command, from: `@aws-sdk/client-${route.transport}`, isPackage: true }] : [];
  const resender = file === 'aws' ? `${name}(${command ?? ''})` : name;
  return {
    fields: [`client: '${clientName(route)}'`, `resender: ${resender}`],
    imports: [...sdk, { name, from: `recovery/resend/${file}` }],
  };
}

/**
 * Returns the relay's publisher for a route and the variables that it reads, or null if the service lacks what that
 * needs.
 */
export function throughPublisher(
  { context: { workspace, service }, project }: Code,
  { transport, connection }: Address,
): (RouteWay & { readonly variables: readonly string[] }) | null {
  const isInstalled = (name: string): boolean => project.dependency(service.root, name) !== null;
  const chosen = relayTransports.find(
    (each) => serves(each, transport) && publishers[each].packages.every(isInstalled),
  );
  if (chosen === undefined || chosen === 'nest' || chosen === 'call') return null;
  const { className, file } = publishers[chosen];
  const usual = entryOf(readTemplate('outbox/relay/publishers.ts'), className).trim();
  let entry: string;
  if (connection === undefined) entry = withBrokerVariables(usual, findBrokerVariables(workspace, service, ''));
  else {
    // A named connection has variables of its own, which start with its name.
    const prefix = `${wordsOf(connection).join('_').toUpperCase()}_`;
    entry = usual.replace(/(?<=\bsetting\(')/g, prefix);
  }
  const variables = settingsIn(entry);
  return {
    fields: [`publisher: () => ${entry}`],
    imports: [
      { name: className, from: `relay/${file.replace(/\.ts$/, '')}` },
      ...(variables.length === 0 ? [] : [{ name: 'setting', from: 'relay/setting' }]),
    ],
    variables,
  };
}

/** Whether the runtime gets this publish's client. An object of the project may hold a request's data, so no other can replace it. */
export function canTakeNewest(step: PublishStep): boolean {
  const isClient = isPlainFunction(step) ? isGivenMethod(step) : (step.repeated?.at ?? 'client') === 'client';
  return isClient && /^(?:call|nest|bull|bullmq)$/.test(step.bus.transport);
}

/** True for a client's method that is taken from a parameter, as in `(payload, { addJob }) => addJob(…)`. */
export function isGivenMethod({ call, method, repeated }: PublishStep): boolean {
  return (
    repeated === undefined && ts.findAncestor(findVariable(call, method) ?? undefined, ts.isParameter) !== undefined
  );
}
