import type { StackAdapter } from '../adapter.js';

/**
 * Clients of RabbitMQ beside amqplib: rabbitmq-client, @cloudamqp/amqp-client, rabbitmq-stream-js-client, nestjs-rmq, graphql-amqp-subscriptions. Facts from their typings and READMEs.
 * @see https://cody-greene.github.io/node-rabbitmq-client/
 */
const rabbitmqClients = {
  name: 'rabbitmq-clients',
  enablers: [
    'rabbitmq-client',
    '@cloudamqp/amqp-client',
    'rabbitmq-stream-js-client',
    'nestjs-rmq',
    'graphql-amqp-subscriptions',
  ],
  types: {
    'rabbitmq-client:Connection': {
      members: {
        'createPublisher()': 'rabbitmq-client:Publisher',
        'createConsumer()': 'rabbitmq-client:Consumer',
        'acquire()': 'rabbitmq-client:Channel',
      },
    },
    '@cloudamqp/amqp-client:AMQPClient': {
      members: { 'connect()': '@cloudamqp/amqp-client:AMQPClient', 'channel()': '@cloudamqp/amqp-client:AMQPChannel' },
    },
    '@cloudamqp/amqp-client:AMQPChannel': {
      members: { 'queue()': '@cloudamqp/amqp-client:AMQPQueue' },
      targetOf: ['queue'],
    },
    'rabbitmq-stream-js-client:Client': {
      members: { 'declarePublisher()': 'rabbitmq-stream-js-client:Publisher' },
      targetAt: { declarePublisher: [{ argument: 0, property: 'stream' }] },
    },
  },
  aliases: {
    '@cloudamqp/amqp-client:AMQPWebSocketClient': '@cloudamqp/amqp-client:AMQPClient',
    '@cloudamqp/amqp-client:AMQPBaseClient': '@cloudamqp/amqp-client:AMQPClient',
  },
  implementations: { 'graphql-subscriptions:PubSubEngine': 'graphql-amqp-subscriptions:AMQPPubSub' },
  functions: { 'rabbitmq-stream-js-client:connect': 'rabbitmq-stream-js-client:Client' },
  effects: [
    {
      effect: 'publish',
      on: ['rabbitmq-client:Publisher', 'rabbitmq-client:Channel'],
      call: ['send', 'basicPublish'],
      bus: 'rabbitmq-client',
      transport: 'broker',
      destination: [0, { argument: 0, property: 'routingKey' }, { argument: 0, property: 'exchange' }],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['@cloudamqp/amqp-client:AMQPChannel'],
      call: ['basicPublish'],
      bus: 'amqp-client',
      transport: 'broker',
      destination: [1, 0],
      message: 2,
    },
    {
      effect: 'publish',
      on: ['@cloudamqp/amqp-client:AMQPQueue'],
      call: ['publish'],
      bus: 'amqp-client',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['rabbitmq-stream-js-client:Publisher'],
      call: ['send', 'basicSend'],
      bus: 'rabbitmq-stream',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['nestjs-rmq:RMQService'],
      call: ['notify'],
      bus: 'nestjs-rmq',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'request',
      on: ['nestjs-rmq:RMQService'],
      call: ['send'],
      bus: 'nestjs-rmq',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['graphql-amqp-subscriptions:AMQPPubSub'],
      call: ['publish'],
      bus: 'graphql-amqp-subscriptions',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['rabbitmq-client:Connection'],
      call: ['createConsumer'],
      bus: 'rabbitmq-client',
      destination: [{ argument: 0, property: 'queue' }],
      callback: [1],
    },
    {
      by: 'call',
      on: ['@cloudamqp/amqp-client:AMQPQueue'],
      call: ['subscribe'],
      bus: 'amqp-client',
      destination: [],
      callback: [0, 1],
    },
    { by: 'decorator', decorator: 'nestjs-rmq:RMQRoute', bus: 'nestjs-rmq', destination: [0] },
  ],
  entries: [{ decorator: 'nestjs-rmq:RMQRoute', entry: 'subscriber' }],
} satisfies StackAdapter;

export default rabbitmqClients;
