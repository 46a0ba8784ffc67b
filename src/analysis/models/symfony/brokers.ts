/** Models PHP clients that publish straight to a broker, without Messenger: php-amqplib, ext-amqp, Enqueue and Redis. */
import { redisLists } from '../../../adapters/redis-messaging/index.js';
import { UNKNOWN, type Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { isCalledAnywhere } from '../../interpreter/call-sites.js';
import { toPublish } from './effects.js';
import { libraryValue, type LibraryType } from './library-types.js';

interface Publisher {
  readonly bus: string;
  readonly methods: readonly string[];
  /** Positions of the arguments that may name the destination, best first. */
  readonly destination: readonly number[];
}

const PUBLISHERS: Partial<Record<LibraryType, Publisher>> = {
  'amqplib-channel': { bus: 'php-amqplib', methods: ['basic_publish', 'batch_basic_publish'], destination: [2, 1] },
  'amqplib-producer': { bus: 'php-amqplib', methods: ['publish'], destination: [1] },
  'amqp-exchange': { bus: 'ext-amqp', methods: ['publish'], destination: [1] },
  'enqueue-client': { bus: 'enqueue', methods: ['sendEvent', 'sendCommand'], destination: [0] },
  'enqueue-producer': { bus: 'enqueue', methods: ['send'], destination: [] },
  redis: { bus: 'redis-list', methods: redisLists.pushes, destination: [0] },
};

/** @internal For the scripts that write the manual's tables. */
export const BROKER_BUSES: ReadonlySet<string> = new Set(Object.values(PUBLISHERS).map(({ bus }) => bus));

export const BROKER_METHODS: readonly string[] = Object.values(PUBLISHERS).flatMap(({ methods }) => methods);

/** The interfaces by which these libraries call a consumer, and the method. */
export const CONSUMERS: readonly { readonly type: string; readonly method: string; readonly bus: string }[] = [
  { type: 'OldSound\\RabbitMqBundle\\RabbitMq\\ConsumerInterface', method: 'execute', bus: 'php-amqplib' },
  { type: 'Interop\\Queue\\Processor', method: 'process', bus: 'enqueue' },
];

export function pushesOntoQueue(state: InterpreterState, { method, args: [list] }: Call): boolean {
  const { pushes, pops, queueName, noCache } = redisLists;
  const name = list?.kind === 'string' ? list.value : '';
  if (!pushes.includes(method ?? '') || !noCache.test(name)) return false;
  return queueName.test(name) || pops.some((each) => isCalledAnywhere(state, `.${each}`));
}

/** Evaluates a call on a broker's client, and adds a publish for `$channel->basic_publish(…)` and the like. Null for unknown methods. */
export function callBroker(frame: Frame, type: LibraryType, call: Call): Value | null {
  const method = call.method ?? '';
  if (type === 'amqplib-connection' && method === 'channel') return libraryValue('amqplib-channel');
  if (type === 'amqplib-producer' && method === 'getChannel') return libraryValue('amqplib-channel');
  if (type === 'enqueue-context' && method === 'createProducer') return libraryValue('enqueue-producer');
  const publisher = PUBLISHERS[type];
  if (publisher === undefined) return null;
  if (!publisher.methods.includes(method)) return method.startsWith('set') ? libraryValue(type) : null;
  const names = publisher.destination.flatMap((position) => {
    const value = call.args[position];
    return value?.kind === 'string' && value.value !== '' ? value.value : [];
  });
  const needsReply = call.args[2];
  const isRequest = method === 'sendCommand' && needsReply?.kind === 'boolean' && needsReply.value;
  frame.nodes.push(
    toPublish(frame, call, { bus: publisher.bus, transport: 'broker', destination: names[0] ?? null, isRequest }),
  );
  return UNKNOWN;
}
