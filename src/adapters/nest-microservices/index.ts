import type { ArgumentPath, ExternalName, StackAdapter } from '../adapter.js';

const CLIENTS: readonly ExternalName[] = [
  'ClientProxy',
  'ClientRMQ',
  'ClientKafka',
  'ClientKafkaProxy',
  'ClientMqtt',
  'ClientNats',
  'ClientRedis',
  'ClientTCP',
].map((name): ExternalName => `@nestjs/microservices:${name}`);

/** A text, or an object: `{ cmd: 'register' }`. */
const PATTERN: readonly ArgumentPath[] = [0, { argument: 0, property: 'cmd' }];

/**
 * Nest's transports: `emit` publishes at once (its observable is hot); `send` waits for a reply, and for somebody who subscribes to that.
 * @see https://docs.nestjs.com/microservices/basics
 */
const nestMicroservices = {
  name: 'nest-microservices',
  enablers: ['@nestjs/microservices'],
  types: {
    '@nestjs/microservices:ClientKafka': {
      members: { 'connect()': 'kafkajs:Producer', producer: 'kafkajs:Producer', 'createClient()': 'kafkajs:Kafka' },
    },
  },
  // What it declares of KafkaJS itself, in `external/kafka.interface`.
  aliases: {
    '@nestjs-plugins/nestjs-nats-jetstream-transport:NatsJetStreamClientProxy': '@nestjs/microservices:ClientProxy',
    '@nestjs-plugins/nestjs-nats-jetstream-transport:NatsJetStreamClient': '@nestjs/microservices:ClientProxy',
    'nestjs-google-pubsub-microservice:GCPubSubClient': '@nestjs/microservices:ClientProxy',
    '@nestjs/microservices:Producer': 'kafkajs:Producer',
    '@nestjs/microservices:Consumer': 'kafkajs:Consumer',
    '@nestjs/microservices:Kafka': 'kafkajs:Kafka',
  },
  functions: { '@nestjs/microservices:ClientProxyFactory.create': '@nestjs/microservices:ClientProxy' },
  registers: {
    '@nestjs/microservices:ClientsModule.register': '@nestjs/microservices:ClientProxy',
    '@nestjs/microservices:ClientsModule.registerAsync': '@nestjs/microservices:ClientProxy',
  },
  effects: [
    {
      effect: 'publish',
      on: CLIENTS,
      call: ['emit', 'emitBatch'],
      bus: 'nest-clientproxy',
      transport: 'broker',
      destination: PATTERN,
      message: 1,
      route: { transport: 'nest', pattern: 0 },
    },
    {
      effect: 'request',
      isCold: true,
      on: CLIENTS,
      call: ['send'],
      bus: 'nest-clientproxy',
      transport: 'broker',
      destination: PATTERN,
      message: 1,
    },
  ],
  subscribers: [
    { by: 'decorator', decorator: '@nestjs/microservices:EventPattern', bus: 'nest-clientproxy', destination: PATTERN },
  ],
  entries: [
    { decorator: '@nestjs/microservices:EventPattern', entry: 'subscriber' },
    { decorator: '@nestjs/microservices:MessagePattern', entry: 'subscriber' },
    { decorator: '@nestjs/microservices:GrpcMethod', entry: 'http' },
  ],
} satisfies StackAdapter;

export default nestMicroservices;
