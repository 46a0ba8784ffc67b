import type { StackAdapter } from '../adapter.js';

export const CORE_NATS = 'NATS without JetStream';

/**
 * NATS and JetStream, of the packages `nats` and `@nats-io/*`, and node-nats-streaming. `request` waits for a reply.
 * @see https://github.com/nats-io/nats.js
 */
const nats = {
  name: 'nats',
  enablers: [
    'nats',
    'nats.ws',
    'ts-nats',
    '@nats-io/nats-core',
    '@nats-io/transport-node',
    '@nats-io/jetstream',
    'node-nats-streaming',
  ],
  types: {
    'nats:NatsConnection': {
      members: { 'jetstream()': 'nats:JetStreamClient', 'subscribe()': 'nats:Subscription' },
      targetOf: ['subscribe'],
    },
    'nats:JetStreamClient': {
      members: {
        consumers: 'nats:Consumers',
        'subscribe()': 'nats:Subscription',
        'pullSubscribe()': 'nats:Subscription',
      },
      targetOf: ['subscribe', 'pullSubscribe'],
    },
    'nats:Consumers': { members: { 'get()': 'nats:Consumer' } },
    'nats:Consumer': { members: { 'consume()': 'nats:ConsumerMessages', 'fetch()': 'nats:ConsumerMessages' } },
    'node-nats-streaming:Stan': {
      members: { 'subscribe()': 'node-nats-streaming:Subscription' },
      targetOf: ['subscribe'],
    },
  },
  aliases: {
    'nats.ws:NatsConnection': 'nats:NatsConnection',
    'nats.ws:JetStreamClient': 'nats:JetStreamClient',
    'nats.ws:Subscription': 'nats:Subscription',
    'nats.ws:Consumer': 'nats:Consumer',
    'nats:Client': 'nats:NatsConnection',
    'ts-nats:Client': 'nats:NatsConnection',
    '@nats-io/nats-core:NatsConnection': 'nats:NatsConnection',
    '@nats-io/transport-node:NatsConnection': 'nats:NatsConnection',
    '@nats-io/jetstream:JetStreamClient': 'nats:JetStreamClient',
    '@nats-io/nats-core:Subscription': 'nats:Subscription',
    '@nats-io/transport-node:Subscription': 'nats:Subscription',
    'nats:JetStreamSubscription': 'nats:Subscription',
    'nats:JetStreamPullSubscription': 'nats:Subscription',
    '@nats-io/jetstream:Consumer': 'nats:Consumer',
    '@nats-io/jetstream:ConsumerMessages': 'nats:ConsumerMessages',
  },
  functions: {
    'nats:connect': 'nats:NatsConnection',
    'nats.ws:connect': 'nats:NatsConnection',
    '@nats-io/nats-core:wsconnect': 'nats:NatsConnection',
    'ts-nats:connect': 'nats:NatsConnection',
    '@nats-io/transport-node:connect': 'nats:NatsConnection',
    '@nats-io/jetstream:jetstream': 'nats:JetStreamClient',
    'node-nats-streaming:connect': 'node-nats-streaming:Stan',
  },
  effects: [
    {
      effect: 'publish',
      on: ['nats:NatsConnection'],
      call: ['publish'],
      bus: 'nats',
      transport: 'broker',
      notKeptBy: CORE_NATS,
      destination: [0],
      replyTo: 'reply',
      message: 1,
    },
    {
      effect: 'publish',
      on: ['nats:JetStreamClient', 'node-nats-streaming:Stan'],
      call: ['publish'],
      bus: 'nats',
      transport: 'broker',
      destination: [0],
      replyTo: 'reply',
      message: 1,
    },
    {
      effect: 'request',
      on: ['nats:NatsConnection'],
      call: ['request', 'requestMany'],
      bus: 'nats',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['nats:NatsConnection'],
      call: ['subscribe'],
      bus: 'nats',
      destination: [0],
      callback: [{ argument: 1, property: 'callback' }],
    },
    {
      by: 'call',
      on: ['nats:Consumer'],
      call: ['consume'],
      bus: 'nats',
      destination: [],
      callback: [{ argument: 0, property: 'callback' }],
    },
    { by: 'loop', on: ['nats:Subscription', 'nats:ConsumerMessages'], bus: 'nats' },
    {
      by: 'call',
      on: ['node-nats-streaming:Subscription'],
      call: ['on'],
      events: ['message'],
      bus: 'nats',
      destination: [],
      callback: [1],
    },
  ],
} satisfies StackAdapter;

export default nats;
