import type { ExternalName, StackAdapter } from '../adapter.js';

const [AMQP, AMQP_EXCHANGE, AMQP_QUEUE] = ['amqp:AMQPClient', 'amqp:AMQPExchange', 'amqp:AMQPQueue'] as const;
const [TS_EXCHANGE, TS_QUEUE] = ['amqp-ts:Exchange', 'amqp-ts:Queue'] as const;
const [RABBIT, RABBIT_EXCHANGE, RABBIT_QUEUE] = [
  'jackrabbit:Rabbit',
  'jackrabbit:Exchange',
  'jackrabbit:Queue',
] as const;
/** One API under three names. */
const BROKERS: readonly ExternalName[] = ['rabbot:*', 'foo-foo-mq:*', 'wascally:*'];

/**
 * Libraries that make something of their own of RabbitMQ, most of them older than those of `rabbitmq-clients`. Facts from `@types/amqp` and the README of `amqp`, the typings of `amqp-ts`,
 * `src/index.js` of `rabbot` and `foo-foo-mq` (which says that Wascally's API is the same), `lib/` of `jackrabbit` and `bus/rabbitmq/bus.js` of `servicebus`.
 * @see https://github.com/postwait/node-amqp#exchange
 */
const rabbitmqLibraries = {
  name: 'rabbitmq-libraries',
  enablers: ['amqp', 'amqp-ts', 'rabbot', 'foo-foo-mq', 'wascally', 'jackrabbit', 'servicebus'],
  types: {
    [AMQP]: {
      members: { 'exchange()': AMQP_EXCHANGE, 'queue()': AMQP_QUEUE },
      targetOf: ['exchange', 'queue'],
      gives: { exchange: AMQP_EXCHANGE, queue: AMQP_QUEUE },
    },
    'amqp-ts:Connection': {
      members: { 'declareExchange()': TS_EXCHANGE, 'declareQueue()': TS_QUEUE },
      targetOf: ['declareExchange', 'declareQueue'],
    },
    [RABBIT]: {
      members: Object.fromEntries(
        ['default', 'direct', 'fanout', 'topic'].map((kind) => [`${kind}()`, RABBIT_EXCHANGE] as const),
      ),
      targetOf: ['direct', 'fanout', 'topic'],
    },
    [RABBIT_EXCHANGE]: {
      members: { 'queue()': RABBIT_QUEUE },
      targetAt: { queue: [{ argument: 0, property: 'name' }] },
    },
  },
  functions: {
    'amqp:createConnection': AMQP,
    'jackrabbit:default': RABBIT,
    'jackrabbit:*': RABBIT,
    'servicebus:bus': 'servicebus:Bus',
  },
  // Those that are given an address are for no one queue.
  madeFor: {
    [TS_EXCHANGE]: [1],
    [TS_QUEUE]: [1],
    'amqp:createConnection': [],
    'jackrabbit:default': [],
    'jackrabbit:*': [],
  },
  effects: [
    {
      effect: 'publish',
      on: [AMQP, AMQP_EXCHANGE],
      call: ['publish'],
      bus: 'node-amqp',
      transport: 'broker',
      destination: [0],
      isForOne: true,
      replyTo: 'replyTo',
      message: 1,
    },
    {
      effect: 'publish',
      on: [TS_EXCHANGE, TS_QUEUE],
      call: ['send', 'publish'],
      bus: 'amqp-ts',
      transport: 'broker',
      destination: [1],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['amqp-ts:Message'],
      call: ['sendTo'],
      bus: 'amqp-ts',
      transport: 'broker',
      destination: [1],
      message: 0,
    },
    {
      effect: 'request',
      on: [TS_EXCHANGE, TS_QUEUE],
      call: ['rpc'],
      bus: 'amqp-ts',
      transport: 'broker',
      destination: [1],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: BROKERS,
      call: ['publish'],
      bus: 'rabbot',
      transport: 'broker',
      destination: [{ argument: 1, property: 'type' }, { argument: 1, property: 'routingKey' }, 1, 0],
      message: { argument: 1, property: 'body' },
    },
    {
      effect: 'publish',
      on: BROKERS,
      call: ['bulkPublish'],
      bus: 'rabbot',
      transport: 'broker',
      destination: [{ argument: 0, property: 'type' }],
      message: 0,
    },
    {
      effect: 'request',
      on: BROKERS,
      call: ['request'],
      bus: 'rabbot',
      transport: 'broker',
      destination: [{ argument: 1, property: 'type' }, 0],
      message: { argument: 1, property: 'body' },
    },
    {
      effect: 'publish',
      on: [RABBIT_EXCHANGE],
      call: ['publish'],
      bus: 'jackrabbit',
      transport: 'broker',
      destination: [{ argument: 1, property: 'key' }],
      isForOne: true,
      asks: { argument: 1, property: 'reply' },
      message: 0,
    },
    {
      effect: 'publish',
      on: ['servicebus:Bus'],
      call: ['publish', 'send'],
      bus: 'servicebus',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: [AMQP_QUEUE],
      call: ['subscribe', 'subscribeRaw'],
      bus: 'node-amqp',
      destination: [],
      callback: [0, 1],
    },
    {
      by: 'call',
      on: [TS_EXCHANGE, TS_QUEUE],
      call: ['activateConsumer', 'startConsumer'],
      bus: 'amqp-ts',
      destination: [],
      callback: [0],
    },
    {
      by: 'call',
      on: BROKERS,
      call: ['handle'],
      bus: 'rabbot',
      destination: [0, { argument: 0, property: 'type' }],
      callback: [1, { argument: 0, property: 'handler' }],
    },
    { by: 'call', on: [RABBIT_QUEUE], call: ['consume'], bus: 'jackrabbit', destination: [], callback: [0] },
    {
      by: 'call',
      on: ['servicebus:Bus'],
      call: ['subscribe', 'listen'],
      bus: 'servicebus',
      destination: [0],
      callback: [1, 2],
    },
  ],
} satisfies StackAdapter;

export default rabbitmqLibraries;
