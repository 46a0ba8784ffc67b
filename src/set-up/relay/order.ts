import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import type { RouteEntry } from '../../outbox-code/node/routes.js';
import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { librariesOf } from '../../workspace/prisma.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

/** A destination that delivers the messages of one key in order. */
interface OrderedKind {
  readonly transports: readonly string[];
  readonly name: string;
  /** Source text that shows its use. Without one, the transport always keeps the order. */
  readonly sign?: RegExp;
}

const orderedKinds: readonly OrderedKind[] = [
  { transports: ['sqs', 'sns'], name: 'FIFO message groups', sign: /\.fifo\b|\b(?:MessageGroupId|groupId)\b/ },
  { transports: ['kafka'], name: 'Kafka keys' },
  { transports: ['nest'], name: 'Kafka keys', sign: /\bClientKafka|\bTransport\.KAFKA\b/ },
  { transports: ['pubsub'], name: 'Pub/Sub ordering keys', sign: /\borderingKey\b|\bisOrdered: true/ },
  { transports: ['service-bus'], name: 'Service Bus sessions', sign: /\bsessionId\b|\bisOrdered: true/ },
  { transports: ['messenger'], name: 'FIFO message groups', sign: /\.fifo\b|AmazonSqsFifoStamp|MessageGroupAware/ },
  { transports: ['messenger'], name: 'Kafka keys', sign: /kafka(?:\+\w+)?:\/\// },
  { transports: ['messenger'], name: 'Pub/Sub ordering keys', sign: /\bOrderingKeyStamp\b/ },
];

/** Returns the kinds of ordered destination, such as `Kafka keys`, on which the service's subscribers may rely. */
export function findOrderedKinds(
  workspace: Workspace,
  service: ServiceConfig,
  routes: readonly Pick<RouteEntry, 'transport'>[],
): readonly string[] {
  const files = ownSources(workspace, service);
  // Symfony keeps the address of a transport there.
  files.push(...['.env', '.env.dist', '.env.prod'].map((name) => joinPath(service.root, name)));
  const used = orderedKinds
    .filter(({ transports }) => routes.some(({ transport }) => transports.includes(transport ?? '')))
    .filter(({ sign }) => sign === undefined || files.some((file) => sign.test(workspace.read(file) ?? '')));
  return [...new Set(used.map(({ name }) => name))];
}

/** Returns the code and configuration of a service and its libraries: with its routes, without tests and other generated code. */
export function ownSources(workspace: Workspace, { root, outbox }: ServiceConfig): string[] {
  const isGenerated = (file: string): boolean => isInFolder(file, outbox) && !file.startsWith(`${outbox}/routes`);
  return [root, ...librariesOf(workspace, root)]
    .flatMap((folder) => filesIn(workspace, folder))
    .filter((file) => /\.(?:[cm]?[jt]sx?|php|ya?ml)$/.test(file) && !isOfTests(file) && !isGenerated(file));
}

/** Says that the relay keeps the order by default, or else how to turn that on. */
export function describeOrder(kinds: readonly string[], isDefault: boolean): readonly Reason[] {
  if (kinds.length === 0) return [];
  const advice = isDefault
    ? 'so the relay sends the messages of each key in order. A failed row holds up the later ones of its key, unless OUTBOX_AFTER_FAILED=skip. OUTBOX_ORDER=none turns the ordering off.'
    : 'which a retry or a second relay changes. Set OUTBOX_ORDER=aggregate for every relay, and see that the rows of one key have one aggregate.';
  return [
    { code: 'ordered-destination', message: `Subscribers may rely on the order of ${kinds.join(' and ')}, ${advice}` },
  ];
}
